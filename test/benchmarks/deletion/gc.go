package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/symfony"
)

// gcSQL is Symfony's garbage collection. It runs in the transaction of one message in gcInterval.
const gcSQL = `DELETE FROM messenger_inbox WHERE consumer = 'orders' AND handled_at < $1`

const (
	gcInterval      = 1000
	failedMessages  = 100
	daysUntilRetry  = 10
	queryCanceled   = "57014"
	uniqueViolation = "23505"
)

// setup says who deletes records. Symfony's GC has no off switch, so it runs in every setup.
type setup struct {
	name        string
	operator    bool
	gcRetention time.Duration
}

var setups = []setup{
	{"Symfony alone", false, retention},
	{"Operator, default `inbox.retention`", true, retention},
	{"Operator, long `inbox.retention`, `period: 7d`", true, 100 * retention},
}

// againstGC compares the operator with Symfony's own garbage collection.
func (b *benchmark) againstGC(ctx context.Context) error {
	printHeader(fmt.Sprintf("Retry of %d handled messages after %d days", failedMessages, daysUntilRetry), "Setup", "Handled twice")
	for _, s := range setups[:2] {
		if err := b.lateRetry(ctx, s); err != nil {
			return err
		}
	}
	printHeader(fmt.Sprintf("The first %s after a backlog, at %d messages/s", b.duration, messagesPerSecond),
		"Setup", "statement_timeout", "Handler p99, ms", "Worst, ms", "Failed messages", "Expired records left")
	for _, timeout := range []time.Duration{0, b.statementTimeout} {
		for _, s := range setups {
			if err := b.backlog(ctx, s, timeout); err != nil {
				return err
			}
		}
	}
	return nil
}

// deliver runs Symfony's statements for one message with an empty handler.
func (s setup) deliver(ctx context.Context, conn *pgx.Conn, id string, collect bool) error {
	_, err := s.deliverAt(ctx, conn, id, ago(0), collect)
	return err
}

// deliverAt is like deliver for a worker whose clock shows now. It returns the number of records that
// the GC deleted.
func (s setup) deliverAt(ctx context.Context, conn *pgx.Conn, id string, now time.Time, collect bool) (int64, error) {
	var collected pgconn.CommandTag
	err := pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		err := pgx.BeginFunc(ctx, tx, func(savepoint pgx.Tx) error {
			_, err := savepoint.Exec(ctx, insertSQL, id, now)
			return err
		})
		if err == nil && collect {
			collected, err = tx.Exec(ctx, gcSQL, now.Add(-s.gcRetention))
		}
		return err
	})
	return collected.RowsAffected(), err
}

func (b *benchmark) backlog(ctx context.Context, s setup, timeout time.Duration) error {
	conn, err := b.freshTable(ctx, 1)
	if err != nil {
		return err
	}
	defer disconnect(ctx, conn)
	_, err = conn.Exec(ctx, fmt.Sprintf("ALTER DATABASE %s SET statement_timeout = %d", measured, timeout.Milliseconds()))
	if err != nil {
		return err
	}
	var delivered, failed atomic.Int64
	handle := func(worker *pgx.Conn, id string) error {
		deliveryErr := s.deliver(ctx, worker, id, delivered.Add(1)%gcInterval == 0)
		if hasCode(deliveryErr, queryCanceled) {
			failed.Add(1)
			return nil
		}
		return deliveryErr
	}
	cutoff := ago(retention)
	latencies, err := b.latencyDuring(ctx, handle, func() (pruneErr error) {
		end := time.Now().Add(b.duration)
		if s.operator {
			_, pruneErr = prune(ctx, conn, pruneOptions(1, b.duration))
		}
		return errors.Join(pruneErr, sleep(ctx, time.Until(end)))
	})
	if err != nil {
		return err
	}
	var left int64
	if err = conn.QueryRow(ctx, `SELECT count(*) FROM messenger_inbox WHERE handled_at < $1`, cutoff).Scan(&left); err != nil {
		return err
	}
	fmt.Printf("| %s | %s | %.1f | %.0f | %d | %d |\n",
		s.name, timeout, latencies.quantile(0.99), latencies.quantile(1), failed.Load(), left)
	return nil
}

// lateRetry handles messages, leaves a copy of each in the failure queue, and retries the copies
// after Symfony's retention.
func (b *benchmark) lateRetry(ctx context.Context, s setup) error {
	err := b.exec(ctx, "postgres", "DROP TABLE IF EXISTS messenger_inbox, messenger_messages",
		symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable)
	if err != nil {
		return err
	}
	conn, err := b.connect(ctx, "postgres")
	if err != nil {
		return err
	}
	defer disconnect(ctx, conn)
	for n := range failedMessages {
		headers, body := symfony.PHP(fmt.Sprint(n))
		_, err = conn.Exec(ctx, `INSERT INTO messenger_messages (headers, body, queue_name) VALUES ($1, $2, 'failed')`, headers, body)
		if err = errors.Join(err, s.deliver(ctx, conn, fmt.Sprint(n), false)); err != nil {
			return err
		}
	}
	for range daysUntilRetry {
		if err = b.passDay(ctx, conn, s); err != nil {
			return err
		}
	}
	duplicates := 0
	for n := range failedMessages {
		if err = s.deliver(ctx, conn, fmt.Sprint(n), false); err == nil {
			duplicates++
		} else if !hasCode(err, uniqueViolation) {
			return err
		}
	}
	fmt.Printf("| %s | %d |\n", s.name, duplicates)
	return nil
}

// passDay ages the records by a day, and then runs Symfony's GC and the operator once.
func (b *benchmark) passDay(ctx context.Context, conn *pgx.Conn, s setup) error {
	_, err := conn.Exec(ctx, `UPDATE messenger_inbox SET handled_at = handled_at - interval '1 day' WHERE consumer = 'orders'`)
	if err != nil {
		return err
	}
	if _, err = conn.Exec(ctx, gcSQL, ago(s.gcRetention)); err != nil || !s.operator {
		return err
	}
	config, err := connect.Parse(b.server.URL("postgres"))
	if err != nil {
		return err
	}
	queue := queuescan.NewDoctrineTarget("failed", "doctrine://default", queuescan.Place{}, config)
	options := pruneOptions(1, time.Minute)
	options.Renewal = &pruner.Renewal{
		Rule: lease.Rule{Required: 56 * time.Hour, Threshold: 12 * time.Hour},
		Scan: func(ctx context.Context, visit func(queuescan.Message) error) ([]queuesource.Source, error) {
			return queuescan.Scan(ctx, []queuescan.Target{queue}, visit)
		},
	}
	_, err = prune(ctx, conn, options)
	return err
}

func hasCode(err error, code string) bool {
	var pgErr *pgconn.PgError
	return errors.As(err, &pgErr) && pgErr.Code == code
}
