package main

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/messaginginbox/operator/test/support/consumer"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

//go:embed inbox.yaml
var baseManifest string

const (
	database        = "orders"
	unsafeRetention = "  retention: {period: 1h}\n"
	// initialHold covers the manifest's maxHandlerTime plus the margin. A new resource deletes no
	// records for that long after its first scan.
	initialHold = 3 * time.Second
)

// backdateSQL moves the only message to the failure queue, makes it and its record 40 days old,
// and adds 999 other expired records.
const backdateSQL = `
	UPDATE messenger_messages SET queue_name = 'failed', delivered_at = NULL,
		headers = headers::jsonb || jsonb_build_object('type', 'App\Message\Order',
			'X-Message-Stamp-Symfony\Component\Messenger\Stamp\SentToFailureTransportStamp',
			'[{"originalReceiverName":"async"}]'),
		created_at = created_at - interval '40 days', available_at = available_at - interval '40 days';
	UPDATE messenger_inbox SET handled_at = handled_at - interval '40 days';
	INSERT INTO messenger_inbox
	SELECT 'async', md5(n::text), (now() AT TIME ZONE 'utc') - interval '30 days' FROM generate_series(1, 999) n`

// driver performs the operator's steps, in a cluster or with the CLI.
type driver interface {
	// start applies the manifest and returns after the first run.
	start(ctx context.Context, manifest string) error
	// prune performs another run.
	prune(ctx context.Context, manifest string) error
	// refuse applies an unsafe manifest and fails unless it is refused.
	refuse(ctx context.Context, manifest string) error
}

type demo struct {
	out    io.Writer
	binary string // path of the CLI
	keep   bool
	shop   consumer.Shop
}

func (d *demo) play(ctx context.Context, server *pgtest.Server, operator driver) error {
	// The next scheduled run is 55 minutes away, so it cannot interfere with the steps.
	minute := time.Now().UTC().Add(-5 * time.Minute).Minute()
	manifest := baseManifest + fmt.Sprintf("  pruning: {schedule: '%d * * * *'}\n", minute)
	d.shop = consumer.Shop{DatabaseURL: server.URL(database), Queue: "async", RedeliverTimeout: time.Hour}

	for i, step := range []struct {
		title              string
		run                func() error
		shipments, records int64 // expected afterwards
	}{
		{"An order was shipped 40 days ago, but its message is still in the failure queue.", func() error {
			d.indent("Symfony deletes inbox records after 7 days. A later retry would ship the order again.")
			return d.failOrder(ctx, server)
		}, 1, 1000},
		{"The first run finds the failed message and renews its record.", func() error {
			d.indent(manifest)
			return operator.start(ctx, manifest)
		}, 1, 1000},
		{"The audit says whether this message and two other failed ones were handled.", func() error {
			return d.audit(ctx, server)
		}, 1, 1000},
		{"The next run deletes the other 999 expired records.", func() error {
			time.Sleep(initialHold)
			return operator.prune(ctx, manifest)
		}, 1, 1},
		{"A new order triggers Symfony's garbage collection. Then the failed message is retried.", func() error {
			return d.retry(ctx, server)
		}, 2, 2},
		{"A retention of one hour is unsafe, so pruning is refused.", func() error {
			return operator.refuse(ctx, manifest+unsafeRetention)
		}, 2, 2},
	} {
		d.printf("\n%d. %s", i+1, step.title)
		if err := step.run(); err != nil {
			return err
		}
		stats, err := d.shop.Stats(ctx)
		if err != nil {
			return err
		}
		d.printf("   => inbox records: %d, shipments: %d, orders shipped twice: %d", stats.Records, stats.Total, stats.ShippedTwice)
		if stats.Total != step.shipments || stats.Records != step.records {
			return fmt.Errorf("expected %d inbox records and %d shipments", step.records, step.shipments)
		}
	}
	return nil
}

func (d *demo) failOrder(ctx context.Context, server *pgtest.Server) error {
	if err := server.CreateDatabase(ctx, database); err != nil {
		return err
	}
	if err := server.Exec(ctx, database, symfony.MessagesTable+";"+symfony.InboxTable+";"+symfony.InboxIndex); err != nil {
		return err
	}
	if err := d.shop.Publish(ctx, 1); err != nil {
		return err
	}
	if _, err := d.shop.WorkAndCrash(ctx); err != nil {
		return err
	}
	return server.Exec(ctx, database, backdateSQL)
}

// audit lists the shipped order with two messages that have no record, and then removes those two.
func (d *demo) audit(ctx context.Context, server *pgtest.Server) error {
	for _, age := range []time.Duration{48 * time.Hour, 90 * 24 * time.Hour} {
		headers, body := symfony.FailedJSON(symfony.UUIDv7(time.Now().Add(-age)), "async")
		err := server.Exec(ctx, database, fmt.Sprintf(`INSERT INTO messenger_messages (headers, body, queue_name, created_at)
			VALUES ('%s', '%s', 'failed', now() AT TIME ZONE 'utc' - interval '%f hours')`, headers, body, age.Hours()))
		if err != nil {
			return err
		}
	}
	cmd := exec.CommandContext(ctx, d.binary, "audit", "--list")
	cmd.Env = append(os.Environ(), "INBOX_DATABASE_URL="+d.shop.DatabaseURL)
	output, err := cmd.CombinedOutput()
	d.indent("$ inbox audit --list\n" + string(output))
	if err != nil {
		return err
	}
	for _, verdict := range []string{"do not retry", "not-handled", "unknown"} {
		if !strings.Contains(string(output), verdict) {
			return fmt.Errorf("the list lacks the verdict %q", verdict)
		}
	}
	return server.Exec(ctx, database, "DELETE FROM messenger_messages WHERE id > 1")
}

func (d *demo) retry(ctx context.Context, server *pgtest.Server) error {
	if err := d.shop.Publish(ctx, 1); err != nil {
		return err
	}
	if _, err := d.shop.Work(ctx); err != nil {
		return err
	}
	if err := server.Exec(ctx, database, "UPDATE messenger_messages SET queue_name = 'async'"); err != nil {
		return err
	}
	outcomes, err := d.shop.Work(ctx)
	if err != nil {
		return err
	}
	if outcomes[consumer.Skipped] != 1 {
		return fmt.Errorf("the worker did not skip the retried message: %v", outcomes)
	}
	d.indent("The worker found the renewed record and skipped the duplicate.")
	return nil
}

func (d *demo) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(d.out, format+"\n", args...)
}

func (d *demo) indent(text string) {
	d.printf("   %s", strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n   "))
}
