//go:build integration

package controllers

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/telemetry/metrics"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// restart simulates a manager restart, which loses all state except the status.
func (s *harness) restart(t *testing.T) {
	t.Helper()
	s.Reconciler = &Reconciler{
		Client: kube, Live: kube, Events: s.events, Gate: postgres.NewGate(postgres.Limits{}, s.Clock), JobTemplate: s.JobTemplate,
		Clock: s.Clock, Recheck: s.Recheck, SlowRecheck: s.SlowRecheck, Egress: s.Egress,
	}
}

// stepUntil reconciles until done returns true, because table statistics lag.
func (s *harness) stepUntil(t *testing.T, done func() bool) {
	t.Helper()
	if !wait.Within(waitTimeout, 100*time.Millisecond, func() bool { s.step(t); return done() }) {
		t.Fatalf("timed out; the table's status is %+v and the conditions are\n%s", s.inbox.Status.Table,
			describe(s.inbox))
	}
}

// hourlyRecords inserts one record for each recent hour.
const hourlyRecords = `INSERT INTO messenger_inbox SELECT 'orders', n::text, date_trunc('second', ` +
	`now() AT TIME ZONE 'utc' - n * interval '1 hour') FROM generate_series(0, 330) n`

func TestTable_DetectsApplicationPurge(t *testing.T) {
	t.Parallel()
	for owner, policy := range tableOwners {
		t.Run(owner, func(t *testing.T) {
			t.Parallel()
			mustDetectPurge(t, newOwned(t, "retention: {period: 336h, applicationPeriod: 3650d}\n  pruning: {schedule: '@yearly'}"+policy))
		})
	}
}

func TestTable_DetectsPurgeBeforeApplicationPeriod(t *testing.T) {
	t.Parallel()
	mustDetectPurge(t, newReconciled(t, "retention: {period: 720h, applicationPeriod: 336h}\n  pruning: {schedule: '@yearly'}"))
}

func mustDetectPurge(t *testing.T, s *harness) {
	t.Helper()
	target := s.target(t)
	pgtest.ExecuteAt(t, target, hourlyRecords)
	s.now = time.Now().Add(-time.Minute) // behind the clock of the client that deletes
	s.stepUntil(t, func() bool { return s.inbox.Status.Table.Rows == 331 })
	s.mustBeSafe(t)

	pgtest.ExecuteAt(t, target,
		"DELETE FROM messenger_inbox WHERE handled_at < now() AT TIME ZONE 'utc' - interval '168 hours'")
	s.step(t)
	pgtest.ExecuteAt(t, target,
		"DELETE FROM messenger_inbox WHERE handled_at < now() AT TIME ZONE 'utc' - interval '167 hours'")
	s.step(t)
	s.mustWarn(t, v1alpha1.ReasonForeignPurge, "should last 14d", "applicationPeriod")
	age := s.inbox.Status.Transports[0].ForeignPurge.Age
	must.Equal(t, age.Round(time.Hour), 167*time.Hour, "the age of the purge")
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)

	s.now = s.now.Add(10 * time.Minute)
	s.restart(t)
	version := s.inbox.ResourceVersion
	s.step(t)
	must.Equal(t, s.inbox.ResourceVersion, version, "a restart changed the status:", describe(s.inbox))

	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Retention.ApplicationPeriod = v1alpha1.NewDuration(167 * time.Hour)
	})
	s.step(t)
	s.mustBeSafe(t)
	must.Equal(t, s.inbox.Status.Transports[0].ForeignPurge, nil)
}

// countedWrites counts attempted status writes.
type countedWrites struct {
	client.Client
	count int
}

func (c *countedWrites) Status() client.SubResourceWriter {
	c.count++
	return c.Client.Status()
}

func TestTable_IdleCausesNoWrites(t *testing.T) {
	t.Parallel()
	s := newHarness(t,
		"migration: {policy: Verify}\n  pruning: {suspend: true}\n  retention: {period: 336h}\n"+
			"  transports: [{name: orders, type: amqp}, {name: quiet, type: amqp}]")
	pgtest.ExecuteAt(t, s.target(t), "CREATE TABLE messenger_inbox (consumer varchar(190), message_id varchar(190), "+
		"handled_at timestamp NOT NULL, PRIMARY KEY (consumer, message_id))",
		"CREATE INDEX ON messenger_inbox (consumer, handled_at)")
	pgtest.ExecuteAt(t, s.target(t), hourlyRecords,
		"INSERT INTO messenger_inbox VALUES ('orders', 'x', clock_timestamp() - interval '333 hours')")
	s.stepUntil(t, func() bool { return s.inbox.Status.Table != nil && s.inbox.Status.Table.Rows == 332 })
	s.flushStatistics(t) // the sessions above may not have flushed their statistics
	s.step(t)
	table, writes := s.inbox.Status.Table.DeepCopy(), &countedWrites{Client: kube}
	s.Client = writes
	for range 20 {
		s.advance(t, 5*time.Minute)
	}
	s.restart(t)
	s.Client = writes
	s.step(t)
	if writes.count != 0 {
		t.Errorf("the status was written %d times although nothing changed:\n%+v\n%+v", writes.count, table,
			s.inbox.Status.Table)
	}
	orders := s.inbox.Status.Transports[0]
	must.Equal(t, orders.Oldest.ID, "x", "the followed record, whose time has a fraction of a second")
}

func TestMetrics_CountDuplicatesAndDeadRows(t *testing.T) {
	t.Parallel()
	const aborted, dead = "messaginginbox_duplicates_and_rollbacks_total", "messaginginbox_table_dead_rows"
	s := newReconciled(t, noTickSpec)
	s.Metrics = &metrics.Collector{}
	sample := func() map[string]float64 {
		s.flushStatistics(t)
		s.step(t)
		return scrape(t, s.Metrics)
	}
	const rollBackThree = "BEGIN; INSERT INTO messenger_inbox SELECT 'orders', 'r' || n, now() FROM generate_series(1, 3) n; ROLLBACK"
	pgtest.ExecuteAt(t, s.target(t), hourlyRecords, rollBackThree)
	values := sample()
	must.Equal(t, values[aborted], 3, "after three rollbacks")
	must.Equal(t, values[dead], 3, "after three rollbacks")

	_, err := pgtest.Connect(t, s.target(t)).Exec(t.Context(), "INSERT INTO messenger_inbox VALUES ('orders', '1', now())")
	must.Contain(t, fmt.Sprint(err), "duplicate key")
	pgtest.ExecuteAt(t, s.target(t), "DELETE FROM messenger_inbox WHERE message_id IN ('329', '330')")
	values = sample()
	must.Equal(t, values[aborted], 4, "after a duplicate and two deletions")
	must.Equal(t, values[dead], 6, "after a duplicate and two deletions")

	s.restart(t)
	s.Metrics = &metrics.Collector{}
	must.Equal(t, sample()[aborted], 0, "after a restart")
}

func TestMetrics_FollowResourceLifecycle(t *testing.T) {
	t.Parallel()
	s := newHarness(t,
		`transports: [{name: orders, type: amqp, failureTransport: failed}, `+
			`{name: failed, type: doctrine, scan: false, inbox: false, redelivery: {maxAge: 24h}}]`)
	s.Metrics = &metrics.Collector{}
	names := func() []string { return slices.Collect(maps.Keys(scrape(t, s.Metrics))) }
	s.step(t)
	for _, want := range []string{
		"messaginginbox_table_size_bytes", "messaginginbox_retention_required_seconds", "messaginginbox_transport_window_seconds",
		"messaginginbox_condition_status", "messaginginbox_duplicates_and_rollbacks_total",
		"messaginginbox_pruned_rows_total",
	} {
		if !slices.Contains(names(), want) {
			t.Errorf("no series of %s", want)
		}
	}
	must.Succeed(t, kube.Delete(t.Context(), s.inbox))
	must.Get(s.Reconcile(testLogContext(t), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(s.inbox)})).Or(t)
	if left := names(); len(left) != 0 {
		t.Errorf("series remain after the resource was deleted: %q", left)
	}
}

// InboxUnprotected must not fire when access is denied: SchemaReady is False, but the table is not
// known to be broken.
func TestMetrics_DistinguishDeniedFromBrokenTable(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "migration: {policy: Verify}")
	target := s.target(t)
	pgtest.ExecuteAt(t, target, doctrineTable)
	role := pgtest.NewRole(t, target, "GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}")
	putSecret(t, s.inbox.Namespace, "url", role.URL)
	s.Metrics = &metrics.Collector{}
	for _, test := range []struct {
		statement string
		status    metav1.ConditionStatus
		inspected float64
	}{
		{"SELECT 1", metav1.ConditionTrue, 1},
		{"REVOKE SELECT ON messenger_inbox FROM {role}", metav1.ConditionFalse, 0},
		{
			"GRANT SELECT ON messenger_inbox TO {role}; ALTER TABLE messenger_inbox DROP CONSTRAINT messenger_inbox_pkey",
			metav1.ConditionFalse,
			1,
		},
	} {
		pgtest.ExecuteAt(t, target, role.In(test.statement))
		s.advance(t, time.Minute)
		must.Equal(t, meta.FindStatusCondition(s.inbox.Status.Conditions, v1alpha1.ConditionSchemaReady).Status,
			test.status, "SchemaReady after", test.statement)
		must.Equal(t, scrape(t, s.Metrics)["messaginginbox_schema_inspected"], test.inspected,
			"messaginginbox_schema_inspected after", test.statement)
	}
}
