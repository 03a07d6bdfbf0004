//go:build integration

package controllers

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// Another team creates a table with the same names and OID on its own server, and claims to have
// pruned everything.
func TestTableIdentity_ImpostorCannotHideLoss(t *testing.T) {
	t.Parallel()
	s := newHarness(t,
		"retention: {period: 720h, applicationPeriod: 720h}\n"+
			"  transports: [{name: orders, type: amqp, redelivery: {window: 300h}}]\n  pruning: {schedule: '* * * * *'}")
	target := s.target(t)
	// Advance the OID counter past that of a new server.
	pgtest.ExecuteAt(t, target, "SELECT count(lo_creat(-1)) FROM generate_series(1, 100)")
	s.now = s.inbox.CreationTimestamp.Time // no tick is due yet
	s.step(t)
	pgtest.ExecuteAt(t, target,
		"INSERT INTO messenger_inbox SELECT 'orders', n::text, now() AT TIME ZONE 'utc' - n * interval '1 hour' "+
			"FROM generate_series(0, 400) n")

	namespace := newNamespace(t)
	putSecret(t, namespace, "url", newLookalike(t, target))
	other := &v1alpha1.MessagingInbox{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "impostor"}, Spec: *s.inbox.Spec.DeepCopy(),
	}
	apply(t, other)
	impostor := &harness{Reconciler: s.Reconciler, inbox: other, events: s.events}
	impostor.step(t)
	must.Equal(t, impostor.inbox.Status.Schema.TableID, s.inbox.Status.Schema.TableID, "tableID")
	s.stepUntil(t, func() bool { return s.inbox.Status.Table.Rows == 401 })

	s.now = s.now.Add(2 * time.Minute)
	impostor.now = s.now
	impostor.step(t)
	cutoff := time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC)
	impostor.finishJob(t, &impostor.mustHaveJobs(t, 1)[0], 0, &pruner.Report{Result: pruner.ResultDone, Cutoff: &cutoff})
	impostor.step(t)
	pgtest.ExecuteAt(t, target, "DELETE FROM messenger_inbox WHERE handled_at < now() AT TIME ZONE 'utc' - interval '50 hours'")
	s.flushStatistics(t)
	s.advance(t, 5*time.Minute)
	s.mustHaveLost(t, lossdetect.CauseDeleted)
}

// The cluster also has a resource for a restored copy, with a longer window than the original.
func TestTableIdentity_CopyDoesNotBlockPruning(t *testing.T) {
	t.Parallel()
	s := newHarness(t, fixedPeriod+"pruning: {schedule: '* * * * *'}")
	// Advance the OID counter past that of a new server.
	pgtest.ExecuteAt(t, s.target(t), "SELECT count(lo_creat(-1)) FROM generate_series(1, 100)")
	s.now = s.inbox.CreationTimestamp.Time // no tick is due yet
	s.step(t)
	namespace := newNamespace(t)
	putSecret(t, namespace, "url", newLookalike(t, s.target(t)))
	other := &v1alpha1.MessagingInbox{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "staging"}, Spec: *s.inbox.Spec.DeepCopy(),
	}
	extendWindow(&other.Spec)
	apply(t, other)
	staging := &harness{Reconciler: s.Reconciler, inbox: other, events: s.events}
	staging.step(t)
	must.Equal(t, staging.inbox.Status.Schema.TableID, s.inbox.Status.Schema.TableID, "tableID")
	s.step(t)
	s.request(t, v1alpha1.RequestPrune)
	s.advance(t, 2*time.Minute)
	s.mustHaveJobs(t, 1)

	putSecret(t, namespace, "url", s.target(t)) // now it is the same table
	staging.step(t)
	s.advance(t, time.Minute)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonTooShortForOthers)
	s.mustHaveJobs(t, 0)
}

// Records pruned from a restored copy with a shorter window still exist in the original.
func TestTableIdentity_PruningCopyDoesNotAffectOriginal(t *testing.T) {
	t.Parallel()
	s := newHarness(t,
		"retention: {period: 500h, applicationPeriod: 500h}\n"+
			"  transports: [{name: orders, type: amqp, redelivery: {window: 300h}}]\n  pruning: {schedule: '* * * * *'}")
	// Advance the OID counter past that of a new server.
	pgtest.ExecuteAt(t, s.target(t), "SELECT count(lo_creat(-1)) FROM generate_series(1, 100)")
	s.step(t)
	putSecretValues(t, s.inbox.Namespace, "staging", map[string]string{"url": newLookalike(t, s.target(t))})
	staging := s.addPeer(t, s.inbox.Namespace, "staging", func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Database.SecretRef.Name = "staging"
		spec.Retention.Period = periodOf(48 * time.Hour)
		spec.Transports[0].Redelivery = nil
	})
	must.Equal(t, staging.inbox.Status.Schema.TableID, s.inbox.Status.Schema.TableID, "tableID")
	cutoff := s.now.Add(-48 * time.Hour)
	staging.finishJob(t, &staging.mustHaveJobs(t, 1)[0], 0, &pruner.Report{
		Result: pruner.ResultDone, RowsDeleted: 3, Cutoff: &cutoff,
	})
	staging.step(t)
	s.step(t)
	s.mustBeSafe(t)
}

// newLookalike returns the URL of a new server that hides its system identifier and has a table
// with the original's OID. Large objects consume the preceding OIDs.
func newLookalike(t *testing.T, original string) string {
	t.Helper()
	name, oid := pgtest.DatabaseOf(t, original), pgtest.ValueAt[int64](t, original,
		"SELECT 'messenger_inbox'::regclass::oid::bigint")
	server := pgtest.Run(t, pgtest.Options{})
	must.Succeed(t, server.CreateDatabase(t.Context(), name))
	pgtest.ExecuteAt(t, server.URL(name), "CREATE ROLE impostor LOGIN PASSWORD 'impostor'",
		"GRANT ALL ON SCHEMA public TO impostor", "REVOKE EXECUTE ON FUNCTION pg_control_system() FROM PUBLIC")
	next := pgtest.ValueAt[int64](t, server.URL(name), "SELECT lo_creat(-1)::bigint") + 1
	pgtest.ExecuteAt(t, server.URL(name), fmt.Sprintf("SELECT count(lo_creat(-1)) FROM generate_series(1, %d)", oid-next))
	table := server.URLFor("impostor", "impostor", name)
	pgtest.ExecuteAt(t, table, observedTable)
	return table
}
