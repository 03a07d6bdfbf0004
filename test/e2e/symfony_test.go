//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// shopRetention stands for Symfony's 7 days. A one-minute schedule requires over three minutes.
const shopRetention = 200 * time.Second

// phpShop runs the application in testdata/shop on one database.
type phpShop struct{ url string }

// newPHPShop returns a shop whose order "parked" is shipped and also waits in the failure queue.
func newPHPShop(t *testing.T, url string) phpShop {
	t.Helper()
	shop := phpShop{url}
	pgtest.ExecuteAt(t, url, symfony.InboxTable, symfony.InboxIndex)
	shop.console(t, "setup")
	shop.console(t, "send", "parked")
	shop.console(t, "consume", "orders", "--fail-after-commit")
	must.Equal(t, shop.shipments(t, "parked"), 1, "shipments before the retry")
	return shop
}

func (s phpShop) console(t *testing.T, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "php", append([]string{"testdata/shop/console.php"}, args...)...)
	cmd.Env = append(os.Environ(), "DATABASE_URL="+s.url, fmt.Sprintf("INBOX_RETENTION=%.0f", shopRetention.Seconds()))
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("console.php %v: %v\n%s", args, err, output)
	}
}

// ship sends and handles a new order, which runs the garbage collection.
func (s phpShop) ship(t *testing.T, order string) {
	t.Helper()
	s.console(t, "send", order)
	s.console(t, "consume", "orders")
}

// retryFailed consumes the only message of the failure queue.
func (s phpShop) retryFailed(t *testing.T) {
	t.Helper()
	const failed = "SELECT count(*) FROM messenger_messages WHERE queue_name = 'failed'"
	must.Equal(t, pgtest.ValueAt[int](t, s.url, failed), 1, "failed messages before the retry")
	s.console(t, "consume", "failed")
	must.Equal(t, pgtest.ValueAt[int](t, s.url, failed), 0, "failed messages after the retry")
}

func (s phpShop) shipments(t *testing.T, order string) int {
	t.Helper()
	return pgtest.ValueAt[int](t, s.url, "SELECT count(*) FROM shipments WHERE order_number = $1", order)
}

func (s phpShop) hasRecord(t *testing.T, order string) bool {
	t.Helper()
	return pgtest.ValueAt[bool](t, s.url, "SELECT EXISTS (SELECT FROM messenger_inbox WHERE message_id = $1)", order)
}

// Two shops get the same traffic, and only one has a MessagingInbox. No row is backdated.
func TestRenewal_PreventsSecondEffectInSymfonyWorker(t *testing.T) {
	t.Parallel()
	operated := newTeam(t)
	control := newPHPShop(t, env.Postgres.NewDatabase(t))
	protected := newPHPShop(t, operated.url)
	retryAt := time.Now().Add(3 * shopRetention)
	operated.apply(t, fmt.Sprintf(`
retention: {period: %[1]s, applicationPeriod: %[1]s, marginPercent: 0}
redelivery: {maxDowntime: 2s, maxHandlerTime: 1s}
pruning: {schedule: '* * * * *', maxDuration: 1m}
transports:
- {name: orders, type: doctrine, failureTransport: failed, redelivery: %[2]s}
- {name: failed, type: doctrine, inbox: false, redelivery: %[2]s}`,
		shopRetention, "{redeliverTimeout: 2s, checkDelayedInterval: 0s, retryStrategy: {maxRetries: 0}}"))
	operated.awaitReady(t)

	traffic := time.NewTicker(10 * time.Second)
	defer traffic.Stop()
	for n := 1; time.Now().Before(retryAt); n++ {
		<-traffic.C
		protected.ship(t, fmt.Sprint("order-", n))
		control.ship(t, fmt.Sprint("order-", n))
		if !protected.hasRecord(t, "parked") {
			t.Fatalf("the record of the failed message was deleted:\n%s",
				kubectl(t, "-n", operated.namespace, "describe", "messaginginbox,job"))
		}
	}
	must.Equal(t, protected.shipments(t, "order-1"), 1, "shipments of an ordinary order")
	must.Equal(t, protected.hasRecord(t, "order-1"), false, "the expired record of an ordinary order exists")

	protected.retryFailed(t)
	control.retryFailed(t)
	must.Equal(t, protected.shipments(t, "parked"), 1, "shipments with the operator")
	must.Equal(t, control.shipments(t, "parked"), 2, "shipments without the operator")
	operated.awaitReady(t)
}
