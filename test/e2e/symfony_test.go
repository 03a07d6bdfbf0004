//go:build e2e

package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/phpshop"
)

// shopRetention stands for Symfony's 7 days. A one-minute schedule requires over three minutes.
const shopRetention = 200 * time.Second

// newPHPShop returns a shop whose order "parked" is shipped and also waits in the failure queue.
func newPHPShop(t *testing.T, url string) phpshop.Shop {
	t.Helper()
	shop := phpshop.Shop{DatabaseURL: url, Retention: shopRetention}
	shop.Console(t, "setup")
	shop.Console(t, "send", "parked")
	shop.Console(t, "consume", "orders", "--fail-after-commit")
	must.Equal(t, shop.Shipments(t, "parked"), 1, "shipments before the retry")
	return shop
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
		protected.Ship(t, fmt.Sprint("order-", n))
		control.Ship(t, fmt.Sprint("order-", n))
		if !protected.HasRecord(t, "parked") {
			t.Fatalf("the record of the failed message was deleted:\n%s",
				kubectl(t, "-n", operated.namespace, "describe", "messaginginbox,job"))
		}
	}
	must.Equal(t, protected.Shipments(t, "order-1"), 1, "shipments of an ordinary order")
	must.Equal(t, protected.HasRecord(t, "order-1"), false, "the expired record of an ordinary order exists")

	protected.RetryFailed(t)
	control.RetryFailed(t)
	must.Equal(t, protected.Shipments(t, "parked"), 1, "shipments with the operator")
	must.Equal(t, control.Shipments(t, "parked"), 2, "shipments without the operator")
	operated.awaitReady(t)
}
