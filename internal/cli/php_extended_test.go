//go:build integration && extended

package cli

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/messaginginbox/operator/internal/inbox/audit"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/phpshop"
)

// phpShopSpec declares the shop on RabbitMQ. The application creates the inbox table.
const phpShopSpec = `migration: {policy: Verify}, retention: {applicationPeriod: 168h},
	transports: [{name: orders, type: amqp, failureTransport: failed}, {name: failed, type: doctrine, inbox: false}]`

// Two shops get the same traffic for ten simulated days, and only one has a daily inbox prune.
func TestPrune_PreventsSecondEffectOfLateRetryInSymfonyWorker(t *testing.T) {
	t.Parallel()
	rabbitMQ := brokers.Run(t, brokers.StartRabbitMQ)
	alone := newRabbitMQShop(t, rabbitMQ, "alone")
	managed := newRabbitMQShop(t, rabbitMQ, "managed")
	file := writeManifest(t, phpShopSpec)

	killWorkerOnLastTry(t, alone, "parked")
	killWorkerOnLastTry(t, managed, "parked")
	for day := 1; day <= 10; day++ {
		finish(t, command(managed.DatabaseURL, "prune", "-f", file), nil).must(t, exitDone)
		for _, s := range []phpshop.Shop{alone, managed} {
			backdateByOneDay(t, pgtest.Connect(t, s.DatabaseURL))
			s.Ship(t, fmt.Sprint("order-", day))
		}
	}
	must.Equal(t, managed.Shipments(t, "order-1"), 1, "shipments of an ordinary order")
	must.Equal(t, managed.HasRecord(t, "order-1"), false, "the expired record of an ordinary order exists")
	mustHaveVerdicts(t, auditList(t, alone.DatabaseURL), audit.Unknown)
	mustHaveVerdicts(t, auditList(t, managed.DatabaseURL), audit.Handled)

	alone.RetryFailed(t)
	managed.RetryFailed(t)
	must.Equal(t, alone.Shipments(t, "parked"), 2, "shipments with Symfony alone")
	must.Equal(t, managed.Shipments(t, "parked"), 1, "shipments with inbox prune")
}

// newRabbitMQShop sets up a shop with Symfony's default retention and number of retries.
func newRabbitMQShop(t *testing.T, rabbitMQ *brokers.RabbitMQ, queue string) phpshop.Shop {
	t.Helper()
	s := phpshop.Shop{
		DatabaseURL: pgtest.Shared(t).NewDatabase(t),
		AMQPDSN:     rabbitMQ.URL() + "%2f/" + queue,
		MaxRetries:  3,
		Retention:   defaultRetention,
	}
	s.Console(t, "setup")
	return s
}

// killWorkerOnLastTry sends an order that ends up both shipped and in the failure queue.
func killWorkerOnLastTry(t *testing.T, s phpshop.Shop, order string) {
	t.Helper()
	s.Console(t, "send", order)
	for range s.MaxRetries {
		s.Console(t, "consume", "orders", "--fail-before-commit")
	}
	must.Equal(t, s.Shipments(t, order), 0, "shipments before the last try")

	must.Fail(t, s.Run(t.Context(), "consume", "orders", "--kill-after-commit"), "signal: killed")
	must.Equal(t, s.Shipments(t, order), 1, "shipments after the last try")

	// Symfony rejects RabbitMQ's redelivery before the inbox sees it, and no retry is left.
	s.Console(t, "consume", "orders")
	must.Equal(t, s.FailedMessages(t), 1, "failed messages after the redelivery")
}

// If Symfony has its own inbox, that inbox creates the table.
func TestCheck_AcceptsTableOfPHPShop(t *testing.T) {
	t.Parallel()
	s := phpshop.Shop{DatabaseURL: pgtest.Shared(t).NewDatabase(t)}
	s.Console(t, "setup")
	file := writeManifest(t, phpShopSpec)

	finish(t, command(s.DatabaseURL, "check", "-f", file), nil).must(t, exitDone)
	migration := finish(t, command(s.DatabaseURL, "migrate", "-f", file, "--dry-run"), nil).must(t, exitDone)
	must.Equal(t, migration.stdout, "", "pending SQL")
}

func TestPHPShop_RefusesStandInOnSymfony82(t *testing.T) {
	t.Setenv("SYMFONY_AUTOLOAD", must.Get(filepath.Abs("testdata/symfony-without-inbox.php")).Or(t))
	must.Fail(t, phpshop.Shop{}.Run(t.Context(), "about"), "Symfony 8.2.0 must be tested with its own inbox", "DoctrineInbox")
}
