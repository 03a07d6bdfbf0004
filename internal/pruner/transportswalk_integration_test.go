//go:build integration

package pruner

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
)

// Each transport has its own oldest record, and some have none.
func TestTheIndexOfSymfonyServesOneTransportAfterTheOther(t *testing.T) {
	i := symfonyLayout.newInbox(t, "timestamp(0) without time zone")
	i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, (now() AT TIME ZONE 'utc') - interval '1 day' - n * interval '1 second' FROM generate_series(1, 200000) n`)
	i.exec(`INSERT INTO messenger_inbox SELECT 'mails', n::text, (now() AT TIME ZONE 'utc') - interval '9 days' - n * interval '1 second' FROM generate_series(1, 70) n`)
	i.exec(`INSERT INTO messenger_inbox SELECT 'newsletter', n::text, '2026-01-01' FROM generate_series(1, 6) n`)
	i.exec(`INSERT INTO messenger_inbox SELECT 'forgotten', n::text, '2026-01-01' FROM generate_series(1, 5) n`)
	i.exec("VACUUM ANALYZE " + i.table)

	i.transports = []string{"newsletter", "orders", "mails", "unused"}
	conn := i.connect(i.url)
	before := i.accessed(conn)
	report := must.Get(Prune(t.Context(), conn, i.options(), nil)).Or(t)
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
	const records = 2*maxListedTies + 1
	i := symfonyLayout.newInbox(t, "timestamp(0)")
	i.exec("ALTER TABLE messenger_inbox SET (autovacuum_enabled = false)")
	i.exec(`INSERT INTO messenger_inbox VALUES ('orders', 'young', now())`)
	i.exec("ANALYZE messenger_inbox")
	i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, '2026-01-01' FROM generate_series(1, $1::int) n`, records)
	postgres.Execute(t, i.connect(i.url), "BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT 1")
	conn := i.connect(i.url)
	before := i.accessed(conn)
	var deleted int64
	o := i.options()
	o.Pace = new(time.Duration)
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

func TestPrune_StartsWithOldestTransport(t *testing.T) {
	i := symfonyLayout.newInbox(t, "timestamp(0)")
	i.exec(`INSERT INTO messenger_inbox VALUES ('a', '1', '2020-02-01'), ('b', '1', '2020-01-01'), ('c', '1', '2020-03-01')`)
	report := i.during(i.options(), func() {
		must.Equal(t, i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'b'"), 0, "records of b")
	})
	i.expect(report, ResultDone, ReasonCompleted, 3)
}
