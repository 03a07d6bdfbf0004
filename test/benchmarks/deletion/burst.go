package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/internal/standalone"
	"github.com/messaginginbox/operator/test/symfony"
)

const defaultManifest = `
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: orders}
spec:
  database: {secretRef: {name: database}}
  retention: {applicationPeriod: 7d}
  transports:
  - {name: orders, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false}
`

const (
	// burstAge is the age of the burst's newest record at the start. Symfony deletes it nine hours later.
	burstAge = retention - 9*time.Hour
	// burstHours is the number of simulated hours.
	burstHours = 11
	// shortestHour is the least real time that a simulated hour takes. The GC runs at least once in it.
	shortestHour = gcInterval * time.Second / messagesPerSecond * 5 / 4
)

// spreadSQL spreads $2 records with the id prefix $1 over the time from $3 to $4.
const spreadSQL = `
	INSERT INTO messenger_inbox
	SELECT 'orders', $1::text || lpad(n::text, 11, '0') || left(md5(n::text), 24),
		$3::timestamp + ($4::timestamp - $3::timestamp) * n / $2::bigint
	FROM generate_series(0, $2::bigint - 1) n`

// trial plays burstHours hours on a clock that starts in the past, because a run refuses a database whose
// clock is ahead of its own.
type trial struct {
	name string
	// burst is the number of records in the burst.
	burst int
	// spec is appended to defaultManifest.
	spec string
	// hours is the least real time for each hour. The trial replaces it with the time taken.
	hours [burstHours]time.Duration

	behind                    atomic.Int64 // how far the simulated clock is behind, as a time.Duration
	collected, failed, pruned atomic.Int64
	latencies                 samples
}

// burst lets a burst of records age past Symfony's retention while the operator runs hourly.
func (b *benchmark) burst(ctx context.Context) error {
	defaults := &trial{name: "Burst, all defaults", burst: b.records}
	if err := b.play(ctx, defaults); err != nil {
		return err
	}
	// The worst latency grows with the number of messages, so the reference takes equally long.
	reference := &trial{name: "No burst, all defaults", hours: defaults.hours}
	late := &trial{name: "Burst, `period: 168h`", burst: b.records, spec: "  retention: {period: 168h}"}
	if err := errors.Join(b.play(ctx, reference), b.play(ctx, late)); err != nil {
		return err
	}
	printHeader(fmt.Sprintf("A burst of %d records expires, at %d messages/s with a statement_timeout of %s",
		b.records, messagesPerSecond, b.statementTimeout),
		"Setup", "Pruned", "Deleted by the GC", "Failed messages", "Handler p99, ms", "Worst, ms", "Worst relative to no burst")
	for _, t := range []*trial{reference, defaults, late} {
		worst := t.latencies.quantile(1)
		fmt.Printf("| %s | %d | %d | %d | %.1f | %.1f | %.2f |\n", t.name, t.pruned.Load(), t.collected.Load(), t.failed.Load(),
			t.latencies.quantile(0.99), worst, worst/reference.latencies.quantile(1))
	}
	return nil
}

func (b *benchmark) play(ctx context.Context, t *trial) error {
	conn, err := b.burstTable(ctx, t)
	if err != nil {
		return err
	}
	defer disconnect(ctx, conn)
	inboxes, err := manifest.Parse(t.name, []byte(defaultManifest+t.spec))
	if err != nil {
		return err
	}
	env := runconfig.Env{runconfig.DatabasePrefix + runconfig.URLSuffix: b.server.URL(measured)}
	plan := standalone.PlanPruning(ctx, inboxes[0], env, false)
	if plan.Refusal != nil {
		return fmt.Errorf("pruning was refused: %s", plan.Refusal.Message)
	}
	var delivered atomic.Int64
	handle := func(worker *pgx.Conn, id string) error {
		collected, deliveryErr := setup{gcRetention: retention}.deliverAt(ctx, worker, id, t.now(), delivered.Add(1)%gcInterval == 0)
		t.collected.Add(collected)
		if hasCode(deliveryErr, queryCanceled) {
			t.failed.Add(1)
			return nil
		}
		return deliveryErr
	}
	t.latencies, err = b.latencyDuring(ctx, handle, func() error {
		for hour := range t.hours {
			started := time.Now()
			if hourErr := t.passHour(ctx, conn, *plan.Run, env.ForCLI(inboxes[0].Spec.Database)); hourErr != nil {
				return hourErr
			}
			if hourErr := sleep(ctx, max(shortestHour, t.hours[hour])-time.Since(started)); hourErr != nil {
				return hourErr
			}
			t.hours[hour] = time.Since(started)
		}
		return nil
	})
	return err
}

// burstTable replaces the measured database with one that holds the burst, the steady traffic since
// then and an empty failure queue.
func (b *benchmark) burstTable(ctx context.Context, t *trial) (*pgx.Conn, error) {
	t.behind.Store(int64((burstHours + 1) * time.Hour))
	end := t.now().Add(-burstAge)
	err := errors.Join(
		b.server.DropDatabase(ctx, measured),
		b.server.CreateDatabase(ctx, measured),
		b.exec(ctx, measured, symfony.InboxTable, symfony.MessagesTable),
		b.server.Exec(ctx, measured, spreadSQL, "a", t.burst, end.Add(-time.Hour), end),
		b.server.Exec(ctx, measured, spreadSQL, "b", b.records/10, end, t.now()),
		b.exec(ctx, measured, symfony.InboxIndex, "VACUUM (ANALYZE) messenger_inbox", "CHECKPOINT",
			fmt.Sprintf("ALTER DATABASE %s SET statement_timeout = %d", measured, b.statementTimeout.Milliseconds())))
	if err != nil {
		return nil, err
	}
	conn, err := b.connect(ctx, measured)
	if err != nil {
		return nil, err
	}
	// A replaced built-in function takes effect because the planner inlines it.
	statements := "SET statement_timeout = 0; SET vacuum_cost_delay = '2ms'; SET allow_system_table_mods = on; " + t.clockSQL()
	for _, builtIn := range []string{"now", "statement_timestamp", "clock_timestamp"} {
		statements += defineClockSQL(builtIn, "simulated_time()")
	}
	if _, err = conn.Exec(ctx, statements); err != nil {
		disconnect(ctx, conn)
		return nil, err
	}
	return conn, nil
}

// passHour advances the clock and executes a run. Then it stands in for autovacuum, whose timer is real.
func (t *trial) passHour(ctx context.Context, conn *pgx.Conn, config runconfig.Config, env runconfig.Connections) error {
	t.behind.Add(-int64(time.Hour))
	if _, err := conn.Exec(ctx, t.clockSQL()); err != nil {
		return err
	}
	report, err := runner.Prune(ctx, config, env, nil)
	if err != nil {
		return err
	}
	if report.Result != pruner.ResultDone {
		return fmt.Errorf("the run did not complete: %s", report.Message)
	}
	t.pruned.Add(report.RowsDeleted)
	var threshold float64
	err = conn.QueryRow(ctx, `SELECT 50 + 0.2 * reltuples FROM pg_class WHERE oid = 'messenger_inbox'::regclass`).Scan(&threshold)
	if err == nil && float64(report.RowsDeleted) > threshold {
		_, err = conn.Exec(ctx, "VACUUM messenger_inbox")
	}
	return err
}

func (t *trial) now() time.Time { return ago(time.Duration(t.behind.Load())) }

// clockSQL sets the database's clock to that of the trial.
func (t *trial) clockSQL() string {
	return defineClockSQL("simulated_time",
		fmt.Sprintf("transaction_timestamp() - interval '%.0f hours'", time.Duration(t.behind.Load()).Hours()))
}

func defineClockSQL(name, expression string) string {
	return fmt.Sprintf("CREATE OR REPLACE FUNCTION pg_catalog.%s() RETURNS timestamptz LANGUAGE sql STABLE AS $$ SELECT %s $$;",
		name, expression)
}
