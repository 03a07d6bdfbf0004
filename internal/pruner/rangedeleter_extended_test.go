//go:build integration && extended

package pruner

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestPrune_UsesSymfonyIndex(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.exec(`INSERT INTO messenger_inbox
		SELECT 'orders', n::text, (now() AT TIME ZONE 'utc') - interval '1 day' - n * interval '1 second'
		FROM generate_series(1, 200000) n`)
	i.exec(`INSERT INTO messenger_inbox
		SELECT 'mails', n::text, (now() AT TIME ZONE 'utc') - interval '9 days' - n * interval '1 second'
		FROM generate_series(1, 70) n`)
	i.exec(`INSERT INTO messenger_inbox SELECT 'newsletter', n::text, '2026-01-01' FROM generate_series(1, 6) n`)
	i.exec(`INSERT INTO messenger_inbox SELECT 'forgotten', n::text, '2026-01-01' FROM generate_series(1, 5) n`)
	i.exec("VACUUM ANALYZE " + i.table)

	o := i.options()
	o.Transports = []string{"newsletter", "orders", "mails", "unused"}
	conn := i.connect(i.url)
	before := i.accessed(conn)
	report := must.Get(Prune(t.Context(), conn, o, nil)).Or(t)
	i.expect(report, ResultDone, ReasonCompleted, 76)
	if pages, whole := i.accessed(conn)-before, i.number("SELECT pg_relation_size('messenger_inbox') / 8192"); pages > whole/2 {
		t.Errorf("%d pages were accessed, and the table has %d", pages, whole)
	}
	if left := i.count(); left != 200005 {
		t.Errorf("%d records are left, want 200005", left)
	}
}

// Renewed records share one timestamp and expire together. The cost per record must stay constant,
// even if an open snapshot keeps the deleted index entries alive and the statistics are stale.
func TestPrune_DeletesManyTiesAtLinearCost(t *testing.T) {
	// Not parallel: a run uses full batches only while no other session writes to the server.
	const records = 2*maxListedTies + 1
	i := newInbox(t)
	i.exec("ALTER TABLE messenger_inbox SET (autovacuum_enabled = false)")
	i.exec(`INSERT INTO messenger_inbox VALUES ('orders', 'young', now())`)
	i.exec("ANALYZE messenger_inbox")
	i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, '2026-01-01' FROM generate_series(1, $1::int) n`, records)
	pgtest.Execute(t, i.connect(i.url), "BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT 1")
	conn := i.connect(i.url)
	before := i.accessed(conn)
	var deleted int64
	o := i.options()
	report := must.Get(Prune(t.Context(), conn, o, func(p Progress) {
		if batch := p.RowsDeleted - deleted; batch > int64(o.BatchSize) {
			t.Errorf("a batch deleted %d records, want at most %d", batch, o.BatchSize)
		}
		deleted = p.RowsDeleted
	})).Or(t)
	i.expect(report, ResultDone, ReasonCompleted, records)
	// One access fetches a record and one deletes it.
	if pages := i.accessed(conn) - before; pages > 3*records {
		t.Errorf("%d page accesses for %d records, want at most 3 per record", pages, records)
	}
}

// More ties survive the DELETE than one listing holds. Deletion must still reach the others.
func TestPrune_GetsPastTiesThatATriggerKeeps(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, '2026-01-01' FROM generate_series(1, 500) n`)
	i.exec(`CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql
		AS 'BEGIN RETURN CASE WHEN OLD.message_id::int > 450 THEN OLD END; END'`)
	i.exec(`CREATE TRIGGER keep BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION keep()`)
	o := i.options()
	o.BatchSize = 1
	i.expect(i.prune(o), ResultRefused, ReasonDeleteSwallowed, 50)
}

// accessed flushes the statistics of conn and of the test's session, and returns the database's
// total page accesses.
func (i *inbox) accessed(conn *pgx.Conn) int64 {
	i.t.Helper()
	for _, session := range []*pgx.Conn{conn, i.conn} {
		pgtest.FlushStatistics(i.t, session)
	}
	return i.number(`SELECT sum(heap_blks_read + heap_blks_hit + coalesce(idx_blks_read + idx_blks_hit, 0))::bigint
		FROM pg_statio_user_tables`)
}
