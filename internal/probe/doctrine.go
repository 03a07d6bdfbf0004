package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/redelivery"
)

func init() {
	register(redelivery.Doctrine, kind{
		look:       doctrine,
		url:        "doctrine://CONNECTION, or the URL of the database",
		inDatabase: true,
		readURL: func(_ *Target, rawURL string) (understood bool, err error) {
			return rawURL == "", nil // the database's URL was read apart
		},
		explain: func(t Target, err error) error {
			table, _ := t.DoctrineTable()
			return databaseFailure(t, table.Sanitize(), err)
		},
		// A database is silent for one table and not for the next; its pools know when it is silent for all.
		silentAlone: func(Target) bool { return true },
	})
}

// DoctrineTable is the name of a doctrine transport's table, with its schema when that is
// declared, and its queue name.
func (t Target) DoctrineTable() (table pgx.Identifier, queueName string) {
	name := cmp.Or(t.Place.Table, t.option("table_name", "messenger_messages"))
	return strings.SplitN(name, ".", 2), cmp.Or(t.Place.QueueName, t.option("queue_name", "default"))
}

// countTimeLimit of counting the rows of a queue. What is longer is estimated.
const countTimeLimit = time.Second

// countMessages sorts the rows of one queue by state. Symfony writes the columns in UTC
// without a zone. A row of the year 9999 is a tombstone that MySQL needs. The clock is read
// once, not for each of perhaps a million rows, and only the queue's name is left to choose
// an index by.
const countMessages = `
	WITH now AS MATERIALIZED (SELECT (clock_timestamp() AT TIME ZONE 'UTC')::timestamp(0) AS clock)
	SELECT count(*) FILTER (WHERE delivered_at IS NULL AND available_at <= (SELECT clock FROM now)),
	       count(*) FILTER (WHERE delivered_at IS NULL AND available_at > (SELECT clock FROM now)),
	       count(*) FILTER (WHERE delivered_at >= (SELECT clock - $2::interval FROM now) AND delivered_at < '9999-01-01'),
	       count(*) FILTER (WHERE delivered_at < (SELECT clock - $2::interval FROM now)),
	       min(available_at) FILTER (WHERE delivered_at < '9999-01-01' OR delivered_at IS NULL AND available_at <= (SELECT clock FROM now)) AT TIME ZONE 'UTC',
	       pg_is_in_recovery()
	FROM %s WHERE queue_name = $1`

// tableLook is one look at a queue in a table.
type tableLook struct {
	pool             *pgxpool.Pool
	table            pgx.Identifier
	queueName        string
	redeliverTimeout time.Duration
}

// doctrine counts the rows of one queue in the messages table.
func doctrine(ctx context.Context, target Target) (Observation, error) {
	pool, err := target.Open(ctx)
	if err != nil {
		return Observation{}, databaseFailure(target, "", err)
	}
	defer target.database.pools.Trim(target.database.owner)
	table, queueName := target.DoctrineTable()
	look := tableLook{pool, table, queueName, target.RedeliverTimeout}
	var seen Observation
	err = look.read(ctx, func(tx pgx.Tx, held string) (readErr error) {
		seen, readErr = look.count(ctx, tx, held)
		return readErr
	})
	if isCanceled(err) {
		if estimated, estimateErr := look.estimate(ctx); estimateErr == nil {
			return estimated, nil
		}
	}
	if err != nil {
		return Observation{}, databaseFailure(target, table.Sanitize(), err)
	}
	return seen, nil
}

// read runs in a transaction whose statements end before we would leave them, and that holds
// the table: a queue that is seen in part must not look like one that is short. One process of
// the server counts, and does not compile first what it runs for less time than that takes.
func (l tableLook) read(ctx context.Context, run func(tx pgx.Tx, held string) error) error {
	limits := database.Limits{StatementTimeout: countTimeLimit, LockTimeout: countTimeLimit / 2}
	return limits.Read(ctx, l.pool, func(tx pgx.Tx) error {
		held, err := database.HoldTable(ctx, tx, l.table)
		if err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, `SELECT set_config('max_parallel_workers_per_gather', '0', true), set_config('jit', 'off', true)`); err != nil {
			return err
		}
		return run(tx, held)
	})
}

// count sorts the rows of the table, or of a sample of it.
func (l tableLook) count(ctx context.Context, tx pgx.Tx, from string) (Observation, error) {
	var (
		seen    Observation
		oldest  *time.Time
		replica bool
	)
	row := tx.QueryRow(ctx, fmt.Sprintf(countMessages, from), l.queueName, pgtype.Interval{Microseconds: l.redeliverTimeout.Microseconds(), Valid: true})
	if err := row.Scan(&seen.Pending, &seen.Delayed, &seen.InFlight, &seen.Stuck, &oldest, &replica); err != nil {
		return Observation{}, err
	}
	if oldest != nil {
		seen.sawOldest(*oldest)
	}
	if replica {
		seen.gap("messages that this read-only replica has not received yet. A run that needs to know them refuses to prune: point the URL at the primary")
	}
	return seen, nil
}

// isCanceled says that the server ended a statement whose time was up.
func isCanceled(err error) bool {
	var answer *pgconn.PgError
	return errors.As(err, &answer) && answer.Code == queryCanceled
}

const queryCanceled = "57014"

// databaseFailure names the table and the right where PostgreSQL's answer is about it.
func databaseFailure(target Target, table string, err error) error {
	var refused *database.TableError
	if errors.As(err, &refused) {
		return failed(refused.Reason, "%s (observe.table, or table_name in the DSN)", refused.Message)
	}
	var answer *pgconn.PgError
	if errors.As(err, &answer) && !database.HidesRows(err) {
		switch answer.Code {
		case "42703": // undefined_column
			return failed(ReasonQueueNotFound, "the table %s is not one of Symfony's doctrine transport: %s", table, answer.Message)
		case "42501": // insufficient_privilege
			return failed(ReasonPermissionDenied, "the role may not read the messages: GRANT SELECT ON %s to it", table)
		case queryCanceled:
			return failed(ReasonNoAnswer, "reading %s took too long: an index on queue_name is needed, or the queue is too long", table)
		}
	}
	if errors.Is(err, database.ErrNotFound) {
		return failed(ReasonQueueNotFound, "%s has no table %s: check observe.table, or table_name in the DSN", target.Broker(), table)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return failed(ReasonNoAnswer, "%s did not answer within %s", target.Broker(), DefaultTimeLimit)
	}
	failure := database.Classify(err)
	if failure.Reason == ReasonTLSFailed {
		failure.Message += " (observe.caSecretRef, or else spec.database.caSecretRef, has the authorities)"
	}
	return &Failure{Reason: failure.Reason, Message: failure.Message}
}
