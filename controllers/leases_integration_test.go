//go:build integration

package controllers

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/leasetable"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// newCluster creates a resource with its own manager for the target database.
func newCluster(t *testing.T, target, spec string) *harness {
	t.Helper()
	s := newHarness(t, spec)
	putSecret(t, s.inbox.Namespace, "url", target)
	return s
}

const countLeaseRows = "SELECT count(*) FROM messenger_inbox WHERE consumer = '" + lease.TransportName + "'"

// pruneManually simulates a manual "inbox prune" without a resource.
func pruneManually(t *testing.T, s *harness, target string) pruner.Report {
	t.Helper()
	return must.Get(pruner.Prune(t.Context(), connect.Open(t, target), pruner.Options{
		Contract: contractOf(s.inbox), Transports: []string{"orders"},
		Retention: 48 * time.Hour, BatchSize: 1000, MaxDuration: time.Minute,
	}, nil)).Or(t)
}

// Two clusters, blue and green, share one database.
func TestLease_TwoClustersShareDatabase(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	blue := newCluster(t, target,
		"retention: {period: 400h, applicationPeriod: 400h}\n"+
			"  transports: [{name: orders, type: amqp, redelivery: {window: 300h}}]")
	blue.step(t)
	if rows := pgtest.ValueAt[int64](t, target, countLeaseRows); rows != 1 {
		t.Fatalf("%d leases of blue, want 1:\n%s", rows, describe(blue.inbox))
	}
	green := newCluster(t, target, "retention: {period: 48h}\n  pruning: {schedule: '* * * * *'}")
	green.step(t)
	pgtest.ExecuteAt(t, target, hourlyRecords)
	green.advance(t, 2*time.Minute)

	uid := blue.inbox.Status.Retention.Lease
	green.mustPruneAfter(t, 330*time.Hour)
	green.mustListOtherLease(t, uid, 330*time.Hour)
	must.Equal(t, configOf(t, &green.mustHaveJobs(t, 1)[0]).Prune.Retention.Duration, 330*time.Hour)
	if report := pruneManually(t, green, target); report.Result != pruner.ResultDone || time.Since(*report.Cutoff) < 330*time.Hour {
		t.Errorf("manual run: %+v", report)
	}
	blue.step(t)
	blue.mustBeSafe(t)
	blue.mustListOtherLease(t, green.inbox.Status.Retention.Lease, *green.state().Required)

	// Blue is deleted and stops renewing its lease, which lasts for its 330-hour window plus two
	// days.
	must.Succeed(t, kube.Delete(t.Context(), blue.inbox))
	backdate.Lease(t, target, uid, 15*day)
	green.step(t)
	green.mustPruneAfter(t, 330*time.Hour)
	backdate.Lease(t, target, uid, day)
	green.step(t)
	green.mustPruneAfter(t, 48*time.Hour)
	must.Equal(t, configOf(t, &green.jobs(t)[0]).Prune.Lease, green.inbox.Status.Retention.Lease)
	if leases := green.inbox.Status.Retention.OtherLeases; len(leases) != 0 {
		t.Errorf("green's status still lists %+v", leases)
	}
	if report := pruneManually(t, green, target); report.Result != pruner.ResultDone || report.RowsDeleted < 2 {
		t.Errorf("manual run: %+v", report)
	}
}

// Messages of a transport removed from the spec can still be redelivered within its previous window.
func TestLease_ProtectsRemovedTransport(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	const both = "retention: {period: 400h, applicationPeriod: 400h}\n" +
		"  transports: [{name: mail, type: amqp, redelivery: {window: 300h}}, " +
		"{name: orders, type: amqp, redelivery: {window: 300h}}]"
	before := newCluster(t, target, both)
	before.step(t)
	mail := func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Transports, spec.Retention.Period = spec.Transports[:1], periodOf(48*time.Hour)
		spec.Transports[0].Redelivery = nil
		spec.Pruning.Schedule = "* * * * *"
	}
	green := newCluster(t, target, both)
	change(t, green.inbox, mail)
	green.inbox = get(t, green.inbox)
	peer := before.addPeer(t, before.inbox.Namespace, "peer", mail)
	change(t, before.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Transports = spec.Transports[1:] })
	before.step(t)
	for _, other := range []*harness{green, peer} {
		other.now = time.Now().Add(2 * time.Minute)
		other.step(t)
		other.mustPruneAfter(t, 330*time.Hour)
	}
}

func (s *harness) mustPruneAfter(t *testing.T, age time.Duration) {
	t.Helper()
	must.Equal(t, s.inbox.Status.Retention.PruneAfter.Duration, age, "pruneAfter")
}

// mustListOtherLease asserts that the status lists exactly one other lease, with the given ID and
// retention.
func (s *harness) mustListOtherLease(t *testing.T, uid string, retention time.Duration) {
	t.Helper()
	if leases := s.inbox.Status.Retention.OtherLeases; len(leases) != 1 || leases[0].ID != uid ||
		leases[0].Retention.Round(time.Second) != retention.Round(time.Second) {
		t.Errorf("the status lists %+v, want %s with %s", leases, uid, retention)
	}
}

func TestLease_WrittenOnlyOnChange(t *testing.T) {
	t.Parallel()
	s := newHarness(t,
		"retention: {period: 400h, applicationPeriod: 400h}\n  suspend: true\n  schema: {policy: Verify}\n"+
			"  transports: [{name: orders, type: amqp, redelivery: {window: 300h}}, {name: mail, type: amqp}]")
	target := s.target(t)
	pgtest.ExecuteAt(t, target, observedTable)
	expect := func(want int64, when string) {
		t.Helper()
		s.step(t)
		if rows := pgtest.ValueAt[int64](t, target, countLeaseRows); rows != want {
			t.Fatalf("%d leases %s, want %d:\n%s", rows, when, want, describe(s.inbox))
		}
	}
	expect(2, "of a resource that is suspended and only observes")
	expect(2, "at the next reconcile")
	before := s.inbox.ResourceVersion
	expect(2, "at the third reconcile")
	must.Equal(t, s.inbox.ResourceVersion, before, "the status was written although nothing changed")
	s.flushStatistics(t) // PostgreSQL ignores a deletion that is counted before its insertion.
	pgtest.ExecuteAt(t, target, "DELETE FROM messenger_inbox")
	s.addRecord(t) // Symfony collects garbage while it handles a message.
	expect(2, "after the application purged them")
	pgtest.ExecuteAt(t, target, "DELETE FROM messenger_inbox WHERE message_id = 'new'")
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Transports[0].Redelivery.Window.Duration.Duration = 310 * time.Hour
	})
	expect(2, "after the window grew")
	must.Equal(t, s.readLeases(t).Retention(s.inbox.Status.Retention.Lease), 341*time.Hour)
	backdate.Inbox(t, target, 30*day)
	expect(2, "after a refresh")
	must.Equal(t, s.readLeases(t).Retention(s.inbox.Status.Retention.Lease), 341*time.Hour)
	s.stepUntil(t, func() bool { return s.inbox.Status.Table.Rows == 0 })
	if table := s.inbox.Status.Table; table.Rows != 0 || table.OldestRecord != nil || s.state().NewestRecord != nil {
		t.Errorf("the leases are shown as records: %+v", table)
	}
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Transports = spec.Transports[:1] })
	expect(2, "after a transport was removed")
}

const observedTable = `CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL,
	handled_at timestamp(0) NOT NULL, PRIMARY KEY (consumer, message_id)); CREATE INDEX ON messenger_inbox (consumer, handled_at)`

// A resource that cannot write its lease reports the failure and continues pruning.
func TestLease_ReportsWriteFailure(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		table, fix string
		want       []string
	}{
		"no INSERT privilege": {observedTable, `GRANT INSERT ON messenger_inbox TO cleaner`,
			[]string{
				"lease cannot be written",
				"The role lacks INSERT on public.messenger_inbox",
				`GRANT INSERT ON "public"."messenger_inbox" TO "cleaner"`,
			}},
		"no partition": {strings.Replace(observedTable, "message_id));",
			"message_id)) PARTITION BY LIST (consumer); CREATE TABLE orders PARTITION OF messenger_inbox "+
				"FOR VALUES IN ('orders');", 1) + "; GRANT INSERT ON messenger_inbox TO cleaner",
			`CREATE TABLE others PARTITION OF messenger_inbox DEFAULT`,
			[]string{"has no partition for the transport messaginginbox.lease", "FOR VALUES IN ('messaginginbox.lease')"}},
		"check constraint": {strings.Replace(observedTable, "PRIMARY KEY",
			"CONSTRAINT known CHECK (consumer = 'orders'), PRIMARY KEY", 1) +
			"; GRANT INSERT ON messenger_inbox TO cleaner",
			`ALTER TABLE messenger_inbox DROP CONSTRAINT known`,
			[]string{"rejects rows of the transport messaginginbox.lease"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newHarness(t,
				"database: {secretRef: {name: database}, pruningSecretRef: {name: pruning}}\n"+
					"  schema: {policy: Verify}\n  retention: {period: 400h}\n  pruning: {schedule: '* * * * *'}")
			target := s.target(t)
			pgtest.ExecuteAt(t, target,
				"DO $$ BEGIN CREATE ROLE cleaner LOGIN PASSWORD 'cleaner'; EXCEPTION WHEN duplicate_object THEN NULL; END $$")
			pgtest.ExecuteAt(t, target, test.table)
			pgtest.ExecuteAt(t, target, "GRANT SELECT, UPDATE, DELETE ON messenger_inbox TO cleaner")
			putSecretValues(t, s.inbox.Namespace, "pruning", map[string]string{"url": editURL(target, func(u *url.URL) {
				u.User = url.UserPassword("cleaner", "cleaner")
			})})
			s.advance(t, 2*time.Minute)
			s.mustBe(t, v1alpha1.ConditionRecordsProtected, metav1.ConditionFalse, v1alpha1.ReasonLeaseUnwritable, test.want...)
			s.mustHaveJobs(t, 1)
			pgtest.ExecuteAt(t, target, test.fix)
			s.step(t)
			s.mustBeSafe(t)
			if rows := pgtest.ValueAt[int64](t, target, countLeaseRows); rows == 0 {
				t.Error("no lease was written after the fix")
			}
		})
	}
}

// A migration renames a column, so the lease cannot be written.
func TestLease_ReportsWrongColumns(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "retention: {period: 400h}")
	s.step(t)
	s.mustBeSafe(t)
	pgtest.ExecuteAt(t, s.target(t), "ALTER TABLE messenger_inbox RENAME handled_at TO processed_at")
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonSchemaMismatch, `no column "handled_at"`)
	s.mustBe(t, v1alpha1.ConditionRecordsProtected, metav1.ConditionFalse, v1alpha1.ReasonLeaseUnwritable, "See SchemaReady")
}

func TestLease_UnreadableLeaseBlocksPruning(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "retention: {period: 400h}")
	s.step(t)
	pgtest.ExecuteAt(t, s.target(t),
		"INSERT INTO messenger_inbox SELECT consumer, 'not valid', handled_at FROM messenger_inbox")
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonLeaseUnreadable,
		"rows under the transport name messaginginbox.lease")
}

func (s *harness) readLeases(t *testing.T) lease.Set {
	t.Helper()
	conn, contract := connect.Open(t, s.target(t)), contractOf(s.inbox)
	observed := must.Get(dbschema.Inspect(t.Context(), conn, contract)).Or(t)
	return must.Get(leasetable.New(contract, observed).Read(t.Context(), conn)).Or(t)
}

func TestLease_IsInheritedBySuccessor(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		predecessor string
		retention   time.Duration
	}{
		"unbounded": {
			"transports: [{name: orders, type: amqp, failureTransport: f}, {name: f, type: amqp}]", 168 * time.Hour,
		},
		"longer window": {"transports: [{name: orders, type: amqp, redelivery: {window: 300h}}]", 330 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			s := newHarness(t, test.predecessor)
			s.step(t)
			must.Equal(t, len(s.readLeases(t).RowIDs) > 0, true, "the predecessor has a lease")
			must.Succeed(t, kube.Delete(t.Context(), s.inbox))

			s.inbox = newInbox(t, s.inbox.Namespace, "retention: {period: 168h}\n  pruning: {schedule: '* * * * *'}")
			apply(t, s.inbox)
			s.advance(t, 10*time.Minute)
			pgtest.ExecuteAt(t, s.target(t), "INSERT INTO messenger_inbox VALUES ('orders', 'old', now() - interval '30 days')")
			must.Equal(t, configOf(t, &s.mustHaveJobs(t, 1)[0]).Prune.Retention.Duration, test.retention)
			must.Equal(t, s.runJob(t).RowsDeleted, 1)
		})
	}
}

func TestLease_AbandonedIsReleasedWhenAcknowledged(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	blue := newCluster(t, target,
		"retention: {period: 400h, applicationPeriod: 400h}\n"+
			"  transports: [{name: orders, type: amqp, redelivery: {window: 300h}}]")
	blue.step(t)
	green, id := newCluster(t, target, "retention: {period: 48h}"), blue.inbox.Status.Retention.Lease
	abandon := func(age time.Duration) string {
		t.Helper()
		backdate.Lease(t, target, id, age)
		green.step(t)
		green.mustBe(t, v1alpha1.ConditionRecordsProtected, metav1.ConditionFalse, v1alpha1.ReasonAbandonedLease, id)
		return green.inbox.Status.Warnings[0].ID
	}
	acknowledge := func(event string) {
		t.Helper()
		green.inbox.Annotations = map[string]string{v1alpha1.AcknowledgeAnnotation: event}
		must.Succeed(t, kube.Update(t.Context(), green.inbox))
		green.step(t)
		green.mustBe(t, v1alpha1.ConditionRecordsProtected, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	}

	// Blue's manager returns before green's acts on the annotation.
	first := abandon(30 * time.Hour)
	blue.step(t)
	acknowledge(first)
	green.mustListOtherLease(t, id, 330*time.Hour)

	// The annotation does not cover the next outage.
	second := abandon(26 * time.Hour)
	green.step(t)
	green.mustPruneAfter(t, 330*time.Hour)

	acknowledge(second)
	must.Equal(t, green.readLeases(t).Retention(id), 0)
	green.mustPruneAfter(t, 48*time.Hour)
}
