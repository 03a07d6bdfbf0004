//go:build integration

package controllers

import (
	"strings"
	"testing"
	"time"

	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// fixedPeriod begins the spec of a resource with an explicit period.
const fixedPeriod = "retention: {period: 168h}\n  "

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

// Both retentions cover the window. The resource with the shorter one deletes the records.
func TestSharedTable_PeerRunsAreNotEarlyPurges(t *testing.T) {
	t.Parallel()
	for name, elsewhere := range map[string]bool{"same namespace": false, "different namespaces": true} {
		t.Run(name, func(t *testing.T) {
			long := newHarness(t, "retention: {period: 720h}\n  pruning: {schedule: '0 0 29 2 *'}")
			long.step(t)
			target, namespace := long.target(t), long.inbox.Namespace
			if elsewhere {
				namespace = newNamespace(t)
			}
			pgtest.ExecuteAt(t, target, hourlyRecords)
			short := long.addPeer(t, namespace, "short", func(spec *v1alpha1.MessagingInboxSpec) {
				spec.Retention.Period = periodOf(168 * time.Hour)
				spec.Pruning.Schedule = "@monthly"
			})
			long.stepUntil(t, func() bool { return long.inbox.Status.Table.Rows == 331 })

			long.now = long.now.AddDate(0, 1, 0)
			short.step(t)
			jobs := short.mustHaveJobs(t, 1)
			pgtest.ExecuteAt(t, target,
				"DELETE FROM messenger_inbox WHERE handled_at < now() AT TIME ZONE 'utc' - interval '168 hours'")
			long.flushStatistics(t)
			long.step(t) // while the Job is active
			cutoff := time.Now().Add(-168 * time.Hour).UTC()
			short.finishJob(t, &jobs[0], 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 163, Cutoff: &cutoff})
			long.advance(t, 5*time.Minute) // the report is not recorded yet
			short.step(t)
			long.step(t)

			history := long.history()
			if history.Last.Deleted != 163 || history.EarlyPurge != nil {
				t.Errorf("deleted %d, early purge %+v", history.Last.Deleted, history.EarlyPurge)
			}
			long.mustBeSafe(t)
			if text := describe(long.inbox); elsewhere && strings.Contains(text, namespace) {
				t.Errorf("the status names another namespace:\n%s", text)
			}
		})
	}
}

func TestSharedTable_AllowsDisjointTransports(t *testing.T) {
	t.Parallel()
	orders := newHarness(t,
		"retention: {period: 720h, applicationPeriod: 720h}\n"+
			"  transports: [{name: orders, type: amqp, redelivery: {window: 300h}}]\n  pruning: {schedule: '* * * * *'}")
	orders.now = orders.inbox.CreationTimestamp.Time // no tick is due yet
	orders.step(t)
	mail := orders.addPeer(t, orders.inbox.Namespace, "mail", func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Retention.Period = periodOf(48 * time.Hour)
		spec.Transports = []v1alpha1.Transport{{Name: "mail", Type: v1alpha1.TransportAMQP}}
	})
	pgtest.ExecuteAt(t, orders.target(t),
		`INSERT INTO messenger_inbox SELECT CASE n % 2 WHEN 0 THEN 'orders' ELSE 'mail' END, n::text, `+
			`now() AT TIME ZONE 'utc' - n * interval '1 hour' FROM generate_series(0, 400) n`)
	orders.stepUntil(t, func() bool { return orders.inbox.Status.Table.Rows == 401 })

	mail.now = orders.now.Add(2 * time.Minute)
	orders.now = mail.now
	mail.step(t)
	jobs := mail.mustHaveJobs(t, 1)
	pgtest.ExecuteAt(t, orders.target(t),
		"DELETE FROM messenger_inbox WHERE consumer = 'mail' AND handled_at < now() AT TIME ZONE 'utc' - interval '48 hours'")
	mail.finishJob(t, &jobs[0], 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 176})
	mail.step(t)
	orders.step(t)
	orders.mustBeSafe(t)

	change(t, mail.inbox, func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Transports = append(spec.Transports, v1alpha1.Transport{Name: "orders", Type: v1alpha1.TransportAMQP})
	})
	mail.step(t)
	mail.mustPruneAfter(t, 330*time.Hour)
}

// Runs for mail never delete records of orders, so their cutoff cannot explain the loss.
func TestSharedTable_DetectsLossDespitePeerPruning(t *testing.T) {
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
	orders.mustHaveLost(t, lossdetect.CauseDeleted)
}

// awaitEvent waits for an event with the given reason on the resource and returns its note.
func awaitEvent(t *testing.T, inbox *v1alpha1.MessagingInbox, reason string) string {
	t.Helper()
	for deadline := time.Now().Add(waitTimeout); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		var list eventsv1.EventList
		must.Succeed(t, kube.List(t.Context(), &list, client.InNamespace(inbox.Namespace)))
		for i := range list.Items {
			if event := &list.Items[i]; event.Regarding.UID == inbox.UID && event.Regarding.Kind == "MessagingInbox" &&
				event.Reason == reason {
				return event.Note
			}
		}
	}
	t.Fatalf("no event %s about %s", reason, client.ObjectKeyFromObject(inbox))
	return ""
}

// Neither resource reveals the other's name or namespace.
func TestSharedTable_ConflictHidesOtherNamespace(t *testing.T) {
	t.Parallel()
	shortNamespace, longNamespace := newNamespace(t), newNamespace(t)
	startManager(t, shortNamespace, longNamespace)
	target := pgtest.Shared(t).NewDatabase(t)
	putSecret(t, shortNamespace, "url", target)
	putSecret(t, longNamespace, "url", target)
	long := newInbox(t, longNamespace, "transports: [{name: orders, type: custom}]") // unbounded
	long.Name = "payroll"
	apply(t, long)
	await(t, long, v1alpha1.ConditionSchemaReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	short := newInbox(t, shortNamespace, "retention: {period: 48h}")
	short.Name = "webshop"
	apply(t, short)
	refused := await(t, short, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse,
		v1alpha1.ReasonLeaseUnbounded, "of another MessagingInbox", "unbounded")

	event := awaitEvent(t, short, v1alpha1.ReasonLeaseUnbounded)
	for _, secret := range []string{longNamespace, "payroll"} {
		if strings.Contains(event+describe(refused), secret) {
			t.Errorf("the event or status reveals the other team: %s\n%s", event, describe(refused))
		}
	}
	for _, secret := range []string{shortNamespace, "webshop"} {
		if strings.Contains(describe(get(t, long)), secret) {
			t.Errorf("the status reveals the other team: %s", describe(get(t, long)))
		}
	}
}
