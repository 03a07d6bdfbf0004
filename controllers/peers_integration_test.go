//go:build integration

package controllers

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// shortenWindow turns longWindow into the spec of a resource with a period of 48h.
func shortenWindow(spec *v1alpha1.MessagingInboxSpec) {
	spec.Retention.Period = periodOf(48 * time.Hour)
	spec.Transports[0].Redelivery = nil
}

// addPeer creates another resource for the same table, reconciled by the same manager.
func (s *harness) addPeer(t *testing.T, namespace, name string, edit func(*v1alpha1.MessagingInboxSpec)) *harness {
	t.Helper()
	if namespace != s.inbox.Namespace {
		putSecret(t, namespace, "url", s.target(t))
	}
	other := &v1alpha1.MessagingInbox{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, Spec: *s.inbox.Spec.DeepCopy(),
	}
	edit(&other.Spec)
	apply(t, other)
	second := &harness{Reconciler: s.Reconciler, inbox: other, events: s.events}
	second.step(t)
	return second
}

// The two resources are in different namespaces, and neither reveals the other.
func TestSharedTable_HonorsOtherKeep(t *testing.T) {
	t.Parallel()
	long := newHarness(t, longWindow)
	long.runNow(t)
	short := long.addPeer(t, newNamespace(t), "short", shortenWindow)
	pgtest.ExecuteAt(t, long.target(t), hourlyRecords)

	run := short.mustPruneAfter(t, 330*time.Hour)
	must.Contain(t, run.Message, "another manifest", "DELETE FROM")
	must.Equal(t, strings.Contains(describe(short.inbox), long.inbox.Namespace), false, "the status names the other namespace")
	long.mustPruneAfter(t, 400*time.Hour)

	// The runs of long end.
	backdate.Leases(t, long.target(t), 329*time.Hour)
	short.mustPruneAfter(t, 330*time.Hour)
	backdate.Leases(t, long.target(t), 2*time.Hour)
	short.mustPruneAfter(t, 48*time.Hour)
	must.Equal(t, len(short.leaseIDs(t)), 1, "lease rows")
}

// Both periods cover the window.
func TestSharedTable_ShorterPeriodIsForeignPurge(t *testing.T) {
	t.Parallel()
	long := newReconciled(t, "retention: {period: 720h, applicationPeriod: 720h}\n  pruning: {schedule: '@yearly'}")
	pgtest.ExecuteAt(t, long.target(t), hourlyRecords)
	long.stepUntil(t, func() bool { return long.inbox.Status.Table.Rows == 331 })
	short := long.addPeer(t, long.inbox.Namespace, "short", func(*v1alpha1.MessagingInboxSpec) {})

	for _, period := range []time.Duration{168 * time.Hour, 167 * time.Hour} { // The second deletion stands for the next hour's.
		change(t, short.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Retention.Period = periodOf(period) })
		short.mustPruneAfter(t, period)
		long.step(t)
	}
	must.Equal(t, long.mustWarn(t, v1alpha1.ReasonForeignPurge, "should last 30d").Critical, false, "critical")
	short.mustBeSafe(t)
}

func TestSharedTable_ReportsOtherTransportsAsUndeclared(t *testing.T) {
	t.Parallel()
	orders := newHarness(t, "retention: {period: 168h}")
	orders.runNow(t)
	mail := orders.addPeer(t, orders.inbox.Namespace, "mail", func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Retention.Period = periodOf(48 * time.Hour)
		spec.Transports[0].Name = "mail"
	})
	pgtest.ExecuteAt(t, orders.target(t), `INSERT INTO messenger_inbox
		SELECT name, age, now() - age::interval FROM unnest('{orders,mail}'::text[]) name, unnest('{1h,100h}'::text[]) age`)
	orders.advance(t, time.Minute)
	must.Equal(t, mail.mustPruneAfter(t, 48*time.Hour).RowsDeleted, 1, "records of mail that were deleted")

	orders.advance(t, time.Minute)
	mail.step(t)
	orders.mustBeSafe(t)
	orders.mustHaveCoverage(t, metav1.ConditionFalse, v1alpha1.ReasonUncoveredRecords, `"mail"`)
	mail.mustHaveCoverage(t, metav1.ConditionFalse, v1alpha1.ReasonUncoveredRecords, `"orders"`)
}

// Runs for mail never delete records of orders, so their cutoff cannot explain the deletion.
func TestSharedTable_DetectsPurgeDespitePeerPruning(t *testing.T) {
	t.Parallel()
	orders := newHarness(t,
		"retention: {period: 720h, applicationPeriod: 720h}\n"+
			"  transports: [{name: orders, type: amqp, redelivery: {window: 300h}}]\n  pruning: {schedule: '@yearly'}")
	orders.now = orders.inbox.CreationTimestamp.Time
	orders.step(t)
	mail := orders.addPeer(t, orders.inbox.Namespace, "mail", func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Retention.Period = periodOf(48 * time.Hour)
		spec.Pruning.Schedule = "* * * * *"
		spec.Transports = []v1alpha1.Transport{{Name: "mail", Type: v1alpha1.TransportAMQP}}
	})
	pgtest.ExecuteAt(t, orders.target(t),
		"INSERT INTO messenger_inbox SELECT 'orders', n::text, now() AT TIME ZONE 'utc' - n * interval '1 hour' "+
			"FROM generate_series(0, 400) n")
	orders.stepUntil(t, func() bool { return orders.inbox.Status.Table.Rows == 401 })

	orders.now = orders.now.Add(2 * time.Minute)
	mail.step(t)
	cutoff := time.Now().Add(-48 * time.Hour).UTC()
	mail.finishJob(t, &mail.mustHaveJobs(t, 1)[0], 0, &pruner.Report{Result: pruner.ResultDone, Cutoff: &cutoff})
	mail.step(t)
	pgtest.ExecuteAt(t, orders.target(t),
		"DELETE FROM messenger_inbox WHERE handled_at < now() AT TIME ZONE 'utc' - interval '50 hours'")
	orders.advance(t, 5*time.Minute)
	orders.mustWarn(t, v1alpha1.ReasonForeignPurge, `"orders"`)
}
