package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/consumer"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

//go:embed inbox.yaml
var baseManifest string

const (
	database      = "orders"
	aloneDatabase = "symfony_alone"
	// initialHold covers the spacing of snapshots: twice the manifest's maxHandlerTime plus the margin,
	// and rounding. A scan is the second mark only that long after the first.
	initialHold = 5 * time.Second
	// ageMargin makes a message slightly older than its nominal age. PostgreSQL rounds created_at to
	// the nearest second, which can be in the future, and the audit rounds ages down: 2d would be 47h.
	ageMargin = time.Minute
)

// The explanations that the demo prints.
const (
	introduction = `When a Symfony worker handles a message, it writes a record to the inbox table.
If the message arrives again, the worker finds that record and skips the message.

This demo takes one order through the same events twice: with Symfony alone, and
then with the operator. The database is a real PostgreSQL server. No PHP runs:
the worker is a Go program that reproduces Symfony's SQL.
After each step, a line that starts with "=>" shows what is in the database.`

	failureNote = `The worker shipped the order, but crashed before it acknowledged the message.
The demo moves the message to the failure queue, as if every redelivery had
failed during a database outage. It then makes the message and its record
8 days old, and adds 999 old records of other messages, and a recent one.`

	renewalNote = `Renewing resets the record's age, so Symfony keeps it. The first run puts
deletion on hold, in case a worker is handling an old message right now.
The run uses this manifest, inbox.yaml:`

	auditNote = `Row 1 is our order. For comparison, the demo adds two messages without a record.
Row 2 is recent: had it been handled, its record would still be there.
Row 3 is so old that its record may have been deleted.`

	refusalNote = `A message can be redelivered much later than that, and would find no record.
The demo adds "period: 1h" to the manifest's retention.`
)

// backdateSQL moves the only message to the failure queue, makes it and its record 8 days old,
// and adds 999 other expired records. The extra minute is ageMargin. One recent record shows the audit
// that the inbox is on.
const backdateSQL = `
	UPDATE messenger_messages SET queue_name = 'failed', delivered_at = NULL,
		headers = headers::jsonb || jsonb_build_object('type', 'App\Message\Order',
			'X-Message-Stamp-Symfony\Component\Messenger\Stamp\SentToFailureTransportStamp',
			'[{"originalReceiverName":"async"}]'),
		created_at = created_at - interval '8 days 1 minute', available_at = available_at - interval '8 days';
	UPDATE messenger_inbox SET handled_at = handled_at - interval '8 days';
	INSERT INTO messenger_inbox VALUES ('async', 'recent', (now() AT TIME ZONE 'utc') - interval '3 days');
	INSERT INTO messenger_inbox
	SELECT 'async', md5(n::text), (now() AT TIME ZONE 'utc') - interval '8 days' FROM generate_series(1, 999) n`

// orderRecordSQL describes the inbox record of the waiting message. It returns no row if the queues are empty.
const orderRecordSQL = `
	SELECT coalesce(extract(day FROM (now() AT TIME ZONE 'utc') - handled_at) || ' days old', 'deleted')
	FROM messenger_messages
	LEFT JOIN messenger_inbox ON consumer = 'async' AND message_id = headers::jsonb ->> 'message_id'`

// driver performs the operator's steps, in a cluster or with the CLI.
type driver interface {
	// start applies the manifest and returns the number of records that the first run renewed.
	start(ctx context.Context, manifest string) (int, error)
	// prune performs another run.
	prune(ctx context.Context, manifest string) error
	// refuse applies an unsafe manifest and fails unless it is refused.
	refuse(ctx context.Context, manifest string) error
}

type demo struct {
	out    io.Writer
	binary string // path of the CLI
	keep   bool
	// epilogue is printed last, unless keep is set.
	epilogue string
	shop     consumer.Shop
	result   result
}

// result is the outcome of both acts.
type result struct {
	shipmentsAlone, shipmentsWithOperator int64
	renewed                               int
}

// state is what the database holds after a step.
type state struct {
	shipments, records int64
	orderRecord        string // empty once the message has left the queue
}

type step struct {
	title string
	run   func() error
	want  state
}

func (d *demo) play(ctx context.Context, server *pgtest.Server, operator driver) (err error) {
	// The next scheduled run is 55 minutes away, so it cannot interfere with the steps.
	minute := time.Now().UTC().Add(-5 * time.Minute).Minute()
	manifest := baseManifest + fmt.Sprintf("  pruning: {schedule: '%d * * * *'} # hourly, but not during the demo\n", minute)
	const (
		failed  = "An order was shipped 8 days ago, but its message is in the failure queue."
		cleanup = "Symfony's garbage collection deletes records that are older than 7 days."
		retry   = "The failed message is retried."
	)
	input := state{1, 1001, "8 days old"}
	collect := func() error { return d.shop.CollectGarbage(ctx) }

	d.printf("\n%s", introduction)
	d.printf("\n=== Act one: Symfony alone ===")
	d.result.shipmentsAlone, err = d.act(ctx, server.URL(aloneDatabase), []step{
		{failed, func() error {
			d.indent(failureNote)
			return d.failOrder(ctx, server, aloneDatabase)
		}, input},
		{cleanup, collect, state{1, 1, "deleted"}},
		{retry, func() error { return d.retry(ctx, server, aloneDatabase) }, state{2, 2, ""}},
	})
	if err != nil {
		return err
	}

	d.printf("\n=== Act two: with the operator ===")
	d.result.shipmentsWithOperator, err = d.act(ctx, server.URL(database), []step{
		{failed, func() error { return d.failOrder(ctx, server, database) }, input},
		{"The operator's first run finds the message and renews its record.", func() (err error) {
			d.indent(renewalNote + "\n\n" + manifest)
			d.printf("")
			d.result.renewed, err = operator.start(ctx, manifest)
			return err
		}, state{1, 1001, "0 days old"}},
		{"Before you retry failed messages, the audit tells you which were already handled.", func() error {
			d.indent(auditNote)
			return d.audit(ctx, server)
		}, state{1, 1001, "0 days old"}},
		{"The next run has nothing left to renew, and deletes the 999 old records.", func() error {
			time.Sleep(initialHold)
			return operator.prune(ctx, manifest)
		}, state{1, 2, "0 days old"}},
		{"Keeping records for only one hour would be unsafe, so the operator refuses it.", func() error {
			d.indent(refusalNote)
			tooShort := strings.Replace(manifest, "retention: {", "retention: {period: 1h, ", 1)
			return operator.refuse(ctx, tooShort)
		}, state{1, 2, "0 days old"}},
		{cleanup, collect, state{1, 2, "0 days old"}},
		{retry, func() error { return d.retry(ctx, server, database) }, state{1, 2, ""}},
	})
	if err != nil {
		return err
	}

	d.printf("\n=== Shipments of the one order ===\n\nSymfony alone:     %d\nWith the operator: %d (records renewed: %d)",
		d.result.shipmentsAlone, d.result.shipmentsWithOperator, d.result.renewed)
	return nil
}

// act runs the steps against the database at url, checks the state after each, and returns the
// number of shipments.
func (d *demo) act(ctx context.Context, url string, steps []step) (int64, error) {
	d.shop = consumer.Shop{DatabaseURL: url, Queue: "async", RedeliverTimeout: time.Hour}
	var got state
	for i, step := range steps {
		d.printf("\n%d. %s", i+1, step.title)
		err := step.run()
		if err != nil {
			return 0, err
		}
		if got, err = d.readState(ctx); err != nil {
			return 0, err
		}
		line := fmt.Sprintf("=> shipments: %d, inbox records: %d", got.shipments, got.records)
		if got.orderRecord != "" {
			line += ", the order's record: " + got.orderRecord
		}
		d.indent(line)
		if got != step.want {
			return 0, fmt.Errorf("step %d: got %+v, want %+v", i+1, got, step.want)
		}
	}
	return got.shipments, nil
}

func (d *demo) readState(ctx context.Context) (state, error) {
	stats, err := d.shop.Stats(ctx)
	if err != nil {
		return state{}, err
	}
	conn, err := pgx.Connect(ctx, d.shop.DatabaseURL)
	if err != nil {
		return state{}, err
	}
	s := state{shipments: stats.Total, records: stats.Records}
	err = conn.QueryRow(ctx, orderRecordSQL).Scan(&s.orderRecord)
	if errors.Is(err, pgx.ErrNoRows) {
		err = nil
	}
	return s, errors.Join(err, conn.Close(ctx))
}

func (d *demo) failOrder(ctx context.Context, server *pgtest.Server, database string) error {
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
		created := time.Now().UTC().Add(-age - ageMargin)
		headers, body := symfony.FailedJSON(symfony.UUIDv7(created), "async")
		err := server.Exec(ctx, database, fmt.Sprintf(`INSERT INTO messenger_messages (headers, body, queue_name, created_at)
			VALUES ('%s', '%s', 'failed', '%s')`, headers, body, created.Format(time.DateTime)))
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
	for _, verdict := range []string{"Its work is done", "no-record", "unknown"} {
		if !strings.Contains(string(output), verdict) {
			return fmt.Errorf("the list lacks the verdict %q", verdict)
		}
	}
	return server.Exec(ctx, database, "DELETE FROM messenger_messages WHERE id > 1")
}

func (d *demo) retry(ctx context.Context, server *pgtest.Server, database string) error {
	if err := server.Exec(ctx, database, "UPDATE messenger_messages SET queue_name = 'async'"); err != nil {
		return err
	}
	outcomes, err := d.shop.Work(ctx)
	switch {
	case err != nil:
		return err
	case outcomes[consumer.Skipped] > 0:
		d.indent("The worker finds the renewed record and skips the message.")
	default:
		d.indent("The worker finds no record and ships the order again.")
	}
	return nil
}

func (d *demo) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(d.out, format+"\n", args...)
}

func (d *demo) indent(text string) {
	d.printf("   %s", strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n   "))
}
