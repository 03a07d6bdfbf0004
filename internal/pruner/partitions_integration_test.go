//go:build integration

package pruner

import (
	"fmt"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestPrune_KeepsRecordsOfDetachedPartition(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.partitioned("HASH (message_id)", fourByHash...)
	i.fill(4000, week+time.Hour)
	var detached int64
	i.during(i.options(), func() {
		i.exec("ALTER TABLE messenger_inbox DETACH PARTITION part1")
		detached = i.number("SELECT count(*) FROM part1")
	})
	if left := i.number("SELECT count(*) FROM part1"); left != detached || left == 0 {
		t.Errorf("%d of %d records remain in the detached partition", left, detached)
	}
}

var fourByHash = []string{"FOR VALUES WITH (MODULUS 4, REMAINDER 0)", "FOR VALUES WITH (MODULUS 4, REMAINDER 1)",
	"FOR VALUES WITH (MODULUS 4, REMAINDER 2)", "FOR VALUES WITH (MODULUS 4, REMAINDER 3)"}

// partitioned replaces the inbox table with a partitioned table.
func (i *inbox) partitioned(by string, partitions ...string) {
	i.t.Helper()
	i.exec("DROP TABLE messenger_inbox")
	i.exec(`CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, handled_at timestamp NOT NULL,
		PRIMARY KEY (consumer, message_id)) PARTITION BY ` + by)
	for n, bound := range partitions {
		i.exec(fmt.Sprintf(`CREATE TABLE part%d PARTITION OF messenger_inbox %s`, n, bound))
	}
	i.exec("CREATE INDEX ON messenger_inbox (consumer, handled_at)")
}

func TestPrune_DeletesFromAllPartitions(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.partitioned("HASH (message_id)", fourByHash...)
	i.fill(9000, week+time.Hour)
	i.exec(`INSERT INTO messenger_inbox SELECT 'mails', n::text, now() - interval '6 days'
		FROM generate_series(1, 500) n`)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 9000)
	if left := i.count(); left != 500 {
		t.Errorf("%d records are left, want 500", left)
	}
}

func TestPrune_NeedsNoPrivilegesOnPartitions(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.partitioned("HASH (message_id)", fourByHash...)
	i.fill(3000, week+time.Hour)
	role := i.as("GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}")
	i.expect(must.Get(Prune(t.Context(), i.connect(role.URL), i.options(), nil)).Or(t), ResultDone, ReasonCompleted, 3000)
}

func TestPrune_FiresStatementTriggersOfParent(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.partitioned("HASH (message_id)", fourByHash...)
	i.fill(3000, week+time.Hour)
	i.exec(`CREATE TABLE audit (records bigint)`)
	i.exec(`CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit SELECT count(*)
		FROM gone; RETURN NULL; END'`)
	i.exec(`CREATE TRIGGER audit AFTER DELETE ON messenger_inbox REFERENCING OLD TABLE AS gone
		FOR EACH STATEMENT EXECUTE FUNCTION audit()`)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 3000)
	if audited := i.number("SELECT sum(records)::bigint FROM audit"); audited != 3000 {
		t.Errorf("the trigger saw %d deleted records, want 3000", audited)
	}
}

// After an interrupted DETACH CONCURRENTLY, the partition no longer belongs to the inbox.
func TestPrune_KeepsRecordsOfPartitionPendingDetach(t *testing.T) {
	t.Parallel()
	if pgtest.MajorVersion(t) < 14 {
		t.Skip("this version detaches in one transaction")
	}
	i := newInbox(t)
	// The lease row's id is random. With hash partitions, it could belong to the one that leaves.
	i.partitioned("RANGE (message_id)", "FOR VALUES FROM ('4') TO (MAXVALUE)", "FOR VALUES FROM (MINVALUE) TO ('4')")
	i.fill(3000, week+time.Hour)
	reader, other := i.connect(i.url), i.connect(i.url)
	pgtest.Execute(t, reader, "BEGIN", "SELECT FROM messenger_inbox")
	pgtest.Execute(t, other, "SET statement_timeout = '500ms'")
	_, err := other.Exec(t.Context(), "ALTER TABLE messenger_inbox DETACH PARTITION part1 CONCURRENTLY")
	must.Equal(t, sqlState(err), queryCanceled)
	pgtest.Execute(t, reader, "COMMIT")
	archived := i.number("SELECT count(*) FROM part1")
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 3000-archived)
	must.Equal(t, i.number("SELECT count(*) FROM part1"), archived, "records of the partition that left")
}

func TestPrune_ReportsRecordsOfAttachedPartition(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.partitioned("LIST (consumer)", "FOR VALUES IN ('orders', 'messaginginbox.lease')")
	i.fill(1000, week+time.Hour)
	i.exec("CREATE TABLE more (LIKE messenger_inbox)")
	i.exec("INSERT INTO more SELECT 'mails', message_id, handled_at FROM messenger_inbox")
	r := i.during(i.options(), func() {
		i.exec("ALTER TABLE messenger_inbox ATTACH PARTITION more FOR VALUES IN ('mails')")
	})
	// The run does not return to the time range of its first batch.
	i.expect(r, ResultIncomplete, ReasonRecordsLeft, 1900)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 100)
}

// Records in different partitions have the same ctid.
func TestPrune_DistinguishesTiesByPartition(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.partitioned("LIST (consumer)", "FOR VALUES IN ('orders')", "FOR VALUES IN ('newsletter')", "DEFAULT")
	i.exec(`INSERT INTO messenger_inbox SELECT transport, n::text, '2026-01-01 10:00:00.123456+00'
		FROM generate_series(1, 3000) n, unnest(ARRAY['orders', 'newsletter']) transport`)
	o := i.options()
	o.BatchSize, o.Transports = 100, []string{"orders"}
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 3000)
	if kept := i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'newsletter'"); kept != 3000 || i.count() != 3000 {
		t.Errorf("%d records of the transport that is not pruned are left, want 3000 of %d", kept, i.count())
	}
}
