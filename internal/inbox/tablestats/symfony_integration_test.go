//go:build integration

package tablestats

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// deliver runs Symfony's statements for one message. handle ends the transaction of a new message.
func deliver(t *testing.T, conn *pgx.Conn, id int, handle string) {
	t.Helper()
	pgtest.Execute(t, conn, "BEGIN; SAVEPOINT inbox")
	insert := fmt.Sprintf("INSERT INTO messenger_inbox VALUES ('orders', '%d', now() AT TIME ZONE 'UTC')", id)
	if _, err := conn.Exec(t.Context(), insert); err != nil {
		must.Contain(t, err.Error(), "23505")
		pgtest.Execute(t, conn, "ROLLBACK TO SAVEPOINT inbox; COMMIT")
		return
	}
	pgtest.Execute(t, conn, "RELEASE SAVEPOINT inbox; "+handle)
}

func TestAdvance_CountsOnlyDuplicatesAndRollbacks(t *testing.T) {
	w := watch(t, symfony.InboxTable+" WITH (autovacuum_enabled = off); "+symfony.InboxIndex+`; INSERT INTO messenger_inbox
		SELECT 'orders', 'old-' || n, now() - n * interval '1 hour' FROM generate_series(1, 1000) n`)
	const (
		expire = "DELETE FROM messenger_inbox WHERE consumer = 'orders' AND handled_at < now() - interval "
		forget = "DELETE FROM messenger_inbox WHERE consumer = 'orders' AND message_id = '500'"
		renew  = "UPDATE messenger_inbox SET handled_at = now() WHERE handled_at < now() - interval '1 day'"
	)
	conn := w.connect()
	deliveries := func(from, to int, handle string) func() {
		return func() {
			for id := from; id < to; id++ {
				deliver(t, conn, id, handle)
			}
		}
	}
	for _, step := range []struct {
		name    string
		run     func()
		aborted int64
	}{
		{"new messages", deliveries(0, 100, "COMMIT"), 0},
		{"duplicates among new messages", deliveries(70, 120, "COMMIT"), 30},
		{"rollbacks", deliveries(200, 210, "ROLLBACK"), 10},
		{"retries", deliveries(200, 210, "COMMIT"), 0},
		{"pruning", func() { pgtest.Execute(t, conn, expire+"'14 days'") }, 0},
		{"duplicates and GC", deliveries(205, 211, expire+"'7 days'; COMMIT"), 5},
		{"forget", deliveries(500, 501, forget+"; COMMIT"), 0},
		{"aborted renewal", func() { pgtest.Execute(t, conn, "BEGIN", renew, "ROLLBACK") }, 0},
		{"renewal", func() { pgtest.Execute(t, conn, renew) }, 0},
	} {
		before := w.history
		step.run()
		pgtest.FlushStatistics(t, conn)
		after := w.sample()
		must.Equal(t, after.DuplicatesAndRollbacks-before.DuplicatesAndRollbacks, step.aborted, step.name)
	}
}

// renewWhere renews the matching records like a run whose scan started 20 minutes ago.
func (g *steadyTable) renewWhere(condition string) {
	g.t.Helper()
	scan := g.now.Add(-20 * time.Minute)
	g.run(fmt.Sprintf(`UPDATE messenger_inbox SET handled_at = %s WHERE (consumer, message_id) IN (
		SELECT consumer, message_id FROM messenger_inbox WHERE handled_at < %s AND %s FOR NO KEY UPDATE SKIP LOCKED)`,
		g.literal(scan), g.literal(scan.Add(-6*time.Hour)), condition))
}

func (g *steadyTable) mustFindNothing() {
	g.t.Helper()
	pgtest.FlushStatistics(g.t, g.conn)
	if history := g.sample(); history.Lost != nil || history.EarlyPurge != nil {
		g.t.Fatalf("lost %+v, vanished %+v", history.Lost, history.EarlyPurge)
	}
}

func TestAdvance_RenewalIsNoLossOrPurge(t *testing.T) {
	g := newSteadyTable(t, naiveShape)
	for range 3 {
		g.renewWhere("true")
		// A forget raises the delete counter in the same interval.
		g.run("INSERT INTO messenger_inbox VALUES ('mail', 'x', now()); DELETE FROM messenger_inbox WHERE message_id = 'x'")
		g.restart()
		g.mustFindNothing()
		g.pass(12 * time.Hour)
		g.mustFindNothing()
	}
	g.run("DELETE FROM messenger_inbox")
	must.Equal(t, g.sample().Lost != nil, true, "a real loss is found")
}

func TestAdvance_RenewedCanaryDoesNotNarrowALoss(t *testing.T) {
	g := newSteadyTable(t, naiveShape)
	g.renewWhere("message_id = '" + g.history.Canaries[0].ID + "'")
	g.run("DELETE FROM messenger_inbox WHERE handled_at < " + g.literal(g.now.Add(-day)))
	if lost := g.sample().Lost; lost == nil || g.now.Sub(lost.From) != steadyWindow {
		t.Errorf("lost = %+v, want a loss from the start of the window", lost)
	}
}

func TestAdvance_SymfonyGCIsNoLossOrPurge(t *testing.T) {
	g := newSteadyTable(t, naiveShape)
	g.window = g.period // canaries reach the age at which the GC deletes
	for run := range 12 {
		g.pass(9 * time.Hour)
		g.renewWhere("message_id LIKE '%7'")
		g.run(fmt.Sprintf("DELETE FROM messenger_inbox WHERE consumer = '%s' AND handled_at < %s",
			declared[run%len(declared)], g.literal(g.now.Add(-g.period))))
		g.mustFindNothing()
	}
}

func TestReadAges_IgnoresLeases(t *testing.T) {
	g := newSteadyTable(t, naiveShape)
	g.run(fmt.Sprintf("INSERT INTO messenger_inbox VALUES ('%[1]s', 'a', '-infinity'), ('%[1]s', 'b', '2100-01-01')",
		lease.TransportName))
	ages := must.Get(ReadAges(t.Context(), g.conn, g.contract, g.observed(), []string{"orders"})).Or(t)
	must.Equal(t, ages.OldestRecords[0].Key, lossdetect.Key{Transport: "orders", ID: "1"}, "oldest record")
	must.Equal(t, g.now.Sub(*ages.Oldest), steadyPeriod, "age of the oldest record")
	must.Equal(t, g.now.Sub(*ages.Newest), 10*time.Minute, "age of the newest record")
}

func TestReadAges_ListsOldestRecordsOfCoveredTransportsByLastUse(t *testing.T) {
	w := watch(t, table+`; INSERT INTO messenger_inbox VALUES ('removed', 'a', '2000-01-01'), ('odd', 'b', 'infinity'),
		('mail', 'c', '2001-01-01'), ('orders', 'd', '2002-01-01'), ('orders', 'e', '2004-01-01'), ('long', repeat('€', 190), '2003-01-01')`)
	covered := []string{"long", "mail", "odd", "orders", "unused"}
	ages := must.Get(ReadAges(t.Context(), w.operator, contract, w.observed(), covered)).Or(t)
	var records []string
	for _, record := range ages.OldestRecords {
		records = append(records, fmt.Sprintf("%s/%s/%d", record.Transport, record.ID, record.Handled.UTC().Year()))
	}
	must.EqualList(t, records, []string{"orders/d/2002", "long//2003", "mail/c/2001"})
	must.Equal(t, ages.OldestCovered().UTC().Year(), 2001)
	must.Equal(t, ages.Oldest.UTC().Year(), 2000)
}

func TestReadTransports_RenewalIsNoWorkerActivity(t *testing.T) {
	g := newSteadyTable(t, naiveShape)
	last := func() time.Time {
		found := must.Get(ReadTransports(t.Context(), g.conn, g.contract, g.observed(), Names{Covered: declared})).Or(t)
		return found.LastRecords["orders"]
	}
	before := last()
	for digit := range 3 {
		g.now = g.now.Add(time.Hour)
		g.renewWhere(fmt.Sprintf("message_id LIKE '%%%d'", digit))
	}
	must.Equal(t, last(), before, "last record")
}
