//go:build (integration && extended) || e2e

package docs

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/consumer"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// handleMessage sends a message to the transport async, and lets a worker handle it with Symfony's SQL.
func handleMessage(t *testing.T, databaseURL string) {
	t.Helper()
	shop := consumer.Shop{DatabaseURL: databaseURL, Queue: "async", RedeliverTimeout: time.Hour}
	must.Succeed(t, shop.Publish(t.Context(), 1))
	outcomes := must.Get(shop.Work(t.Context())).Or(t)
	must.Equal(t, outcomes[consumer.Handled], 1, "handled messages")
}

// survivorsOf gives each message a record that is 300 days old, prunes, and returns the ids whose records are left.
func survivorsOf(t *testing.T, databaseURL string, prune func(), ids ...string) []string {
	t.Helper()
	conn := pgtest.Connect(t, databaseURL)
	must.Get(conn.Exec(t.Context(), `
		INSERT INTO messenger_inbox SELECT 'async', unnest($1::text[]), now() - interval '300 days'
		ON CONFLICT (consumer, message_id) DO UPDATE SET handled_at = excluded.handled_at`, ids)).Or(t)
	prune()
	return pgtest.Values[string](t, conn, "SELECT message_id FROM messenger_inbox WHERE message_id = ANY($1) ORDER BY 1", ids)
}
