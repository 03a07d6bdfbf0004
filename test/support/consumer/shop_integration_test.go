//go:build integration

package consumer_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/consumer"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

// newShop runs the inbox statements in a new database and publishes the given number of orders.
func newShop(t *testing.T, orders int, inbox ...string) consumer.Shop {
	t.Helper()
	shop := consumer.Shop{DatabaseURL: pgtest.Shared(t).NewDatabase(t), Queue: "orders", RedeliverTimeout: time.Second}
	pgtest.ExecuteAt(t, shop.DatabaseURL, inbox...)
	must.Succeed(t, shop.Publish(t.Context(), orders))
	return shop
}

func TestWork_CollectsExpiredRecordsOfItsTransport(t *testing.T) {
	shop := newShop(t, 1, symfony.InboxTable, `INSERT INTO messenger_inbox VALUES
		('orders', 'expired', now() - interval '8 days'),
		('orders', 'recent', now() - interval '6 days'),
		('mail', 'other', now() - interval '8 days')`)
	must.Get(shop.Work(t.Context())).Or(t)
	kept := pgtest.ValueAt[string](t, shop.DatabaseURL, `SELECT string_agg(message_id, ' ' ORDER BY message_id)
		FROM messenger_inbox WHERE handled_at < now() - interval '1 day'`)
	must.Equal(t, kept, "other recent", "old records")
}

func TestWork_DoesNotCreateInboxTable(t *testing.T) {
	_, err := newShop(t, 1).Work(t.Context())
	must.Fail(t, err, "SQLSTATE 42P01", "in the inbox")
}

func TestWork_WritesUTCInAnyTimeZone(t *testing.T) {
	t.Setenv("TZ", "Asia/Tokyo")
	for _, column := range []string{"timestamp(0) without time zone", "timestamp with time zone"} {
		t.Run(column, func(t *testing.T) {
			shop := newShop(t, 1, strings.Replace(symfony.InboxTable, "timestamp(0)", column, 1),
				`DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET timezone = ''America/New_York''', current_database()); END $$`)
			must.Get(shop.Work(t.Context())).Or(t)
			// Use a UTC session, so that a timestamp without a time zone is interpreted as UTC.
			pgtest.ExecuteAt(t, shop.DatabaseURL, "SET timezone = 'UTC'", `DO $$ BEGIN
				ASSERT (SELECT handled_at BETWEEN now() - interval '5 minutes' AND now() + interval '1 second' FROM messenger_inbox);
			END $$`)
		})
	}
}
