//go:build integration

package tablestats

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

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

func TestAbortedInsertsSince_CountsOnlyDuplicatesAndRollbacks(t *testing.T) {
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
		before := w.counters()
		step.run()
		pgtest.FlushStatistics(t, conn)
		must.Equal(t, w.counters().AbortedInsertsSince(before), step.aborted, step.name)
	}
}

func TestReadTransports_RenewalIsNoWorkerActivity(t *testing.T) {
	w := watch(t, table+`; INSERT INTO messenger_inbox
		SELECT 'orders', n::text, timestamp '2026-03-02 12:00' - n * interval '1 hour' FROM generate_series(0, 9) n`)
	for id := 1; id <= 3; id++ {
		pgtest.Execute(t, w.operator, fmt.Sprintf(`UPDATE messenger_inbox SET handled_at = '2026-03-03 0%[1]d:00'
			WHERE message_id IN (SELECT message_id FROM messenger_inbox WHERE message_id = '%[1]d' FOR NO KEY UPDATE)`, id))
	}
	found := must.Get(ReadTransports(t.Context(), w.operator, contract, w.observed(), Names{Covered: []string{"orders"}})).Or(t)
	must.Equal(t, found.LastRecords["orders"].UTC(), time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC))
}
