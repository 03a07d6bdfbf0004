//go:build integration

package pruner

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
)

// The pages that a run accesses hardly depend on how busy the machine is.
func TestPartitionsCostNoMorePagesThanAPlainTable(t *testing.T) {
	const records = 120_000
	pages := func(partitions ...string) float64 {
		i := newInbox(t, "timestamptz")
		if len(partitions) > 0 {
			i.partitioned(partitions[0], symfonyLayout, partitions[1:]...)
		}
		i.fill(records, 0)
		i.exec("VACUUM ANALYZE " + i.table)
		conn := i.connect(i.url)
		before := i.accessed(conn)
		r := must.Get(Prune(t.Context(), conn, i.options(), nil)).Or(t)
		if r.Result != ResultDone || r.RowsDeleted < records/2-10 {
			t.Fatalf("%+v", r)
		}
		return float64(i.accessed(conn)-before) / float64(r.RowsDeleted)
	}
	plain, list, hash := pages(), pages("LIST (consumer)", "FOR VALUES IN ('orders')", "DEFAULT"), pages(append([]string{"HASH (message_id)"}, fourByHash...)...)
	t.Logf("pages for each deleted record: plain %.3f, LIST %.3f, HASH %.3f", plain, list, hash)
	// On a busy machine the slices are smaller, and each costs some pages of every partition.
	if list > 1.3*plain || hash > 1.3*plain {
		t.Errorf("pages for each deleted record: plain %.3f, LIST %.3f, HASH %.3f, want at most 1.3 times those of the plain table", plain, list, hash)
	}
}

// accessed is how many pages the given session and that of the test accessed, once both have said so.
func (i *inbox) accessed(conn *pgx.Conn) int64 {
	i.t.Helper()
	for _, session := range []*pgx.Conn{conn, i.conn} {
		postgres.FlushStatistics(i.t, session)
	}
	return i.number(`SELECT sum(heap_blks_read + heap_blks_hit + coalesce(idx_blks_read + idx_blks_hit, 0))::bigint FROM pg_statio_user_tables`)
}

// A role may have rights on the inbox and none on its partitions. Then each slice takes records of all of them.
func TestARoleWithoutRightsOnThePartitions(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.partitioned("HASH (message_id)", symfonyLayout, fourByHash...)
	i.fill(3000, week+time.Hour)
	role := i.as("GRANT SELECT, DELETE ON messenger_inbox TO {role}")
	i.expect(must.Get(Prune(t.Context(), i.connect(role.URL), i.options(), nil)).Or(t), ResultDone, ReasonCompleted, 3000)
}

// What happens once for each DELETE by the name of the inbox also happens while a run prunes it.
func TestATriggerForEachStatementStillRuns(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.partitioned("HASH (message_id)", symfonyLayout, fourByHash...)
	i.fill(3000, week+time.Hour)
	i.exec(`CREATE TABLE audit (records bigint)`)
	i.exec(`CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit SELECT count(*) FROM gone; RETURN NULL; END'`)
	i.exec(`CREATE TRIGGER audit AFTER DELETE ON messenger_inbox REFERENCING OLD TABLE AS gone FOR EACH STATEMENT EXECUTE FUNCTION audit()`)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 3000)
	if audited := i.number("SELECT sum(records)::bigint FROM audit"); audited != 3000 {
		t.Errorf("the trigger saw %d deleted records, want 3000", audited)
	}
}

// An interrupted DETACH CONCURRENTLY leaves a partition that is no longer part of the inbox, for as long as nobody ends it.
func TestAPartitionWhoseDetachWasInterrupted(t *testing.T) {
	if postgres.MajorVersion(t) < 14 {
		t.Skip("this version detaches in one transaction")
	}
	i := newInbox(t, "timestamptz")
	i.partitioned("HASH (message_id)", symfonyLayout, fourByHash...)
	i.fill(3000, week+time.Hour)
	reader, other := i.connect(i.url), i.connect(i.url)
	postgres.Execute(t, reader, "BEGIN", "SELECT FROM messenger_inbox")
	postgres.Execute(t, other, "SET statement_timeout = '500ms'")
	_, err := other.Exec(t.Context(), "ALTER TABLE messenger_inbox DETACH PARTITION part1 CONCURRENTLY")
	must.Equal(t, sqlState(err), queryCanceled)
	postgres.Execute(t, reader, "COMMIT")
	archived := i.number("SELECT count(*) FROM part1")
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 3000-archived)
	must.Equal(t, i.number("SELECT count(*) FROM part1"), archived, "records of the partition that left")
}

func TestPrune_KeepsRecordsOfDetachedPartition(t *testing.T) {
	for _, layout := range layouts {
		t.Run(layout.name, func(t *testing.T) {
			i := newInbox(t, "timestamptz")
			i.partitioned("HASH (message_id)", layout, fourByHash...)
			i.fill(4000, week+time.Hour)
			var detached int64
			i.during(i.options(), func() {
				i.exec("ALTER TABLE messenger_inbox DETACH PARTITION part1")
				detached = i.number("SELECT count(*) FROM part1")
			})
			if left := i.number("SELECT count(*) FROM part1"); left != detached || left == 0 {
				t.Errorf("%d of %d records remain in the detached partition", left, detached)
			}
		})
	}
}

func TestPrune_ReportsLockedPartition(t *testing.T) {
	for _, mode := range []string{"ACCESS EXCLUSIVE", "SHARE"} {
		t.Run(mode, func(t *testing.T) {
			i := newInbox(t, "timestamptz")
			i.partitioned("HASH (message_id)", symfonyLayout, fourByHash...)
			i.fill(200, week+time.Hour)
			other := i.connect(i.url)
			postgres.Execute(t, other, "BEGIN", "LOCK TABLE part1 IN "+mode+" MODE")
			o := i.options()
			o.MaxDuration = 3 * time.Second
			r := i.prune(o)
			i.expect(r, ResultTimeLimit, ReasonLockTimeout, 0)
			must.Say(t, r.Message, "Lock on part1")
			postgres.Execute(t, other, "COMMIT")
			i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 200)
		})
	}
}
