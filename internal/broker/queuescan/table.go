package queuescan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/postgres"
)

// maxTextLength is the number of characters that are read of the headers and of the body. PHP
// serializes the stamps before the message, so a longer body usually still yields its id.
const maxTextLength = 1 << 20

// selectMessages returns headers and bodies as bytes, because a SQL_ASCII database can hold text
// that is not valid UTF-8.
const selectMessages = `
SELECT id::text, left(queue_name, 190), created_at, %s,
       convert_to(CASE WHEN octet_length(headers) > $1 THEN substr(headers, 1, $1) ELSE headers END, encoding),
       convert_to(CASE WHEN octet_length(body) > $1 THEN substr(body, 1, $1) ELSE body END, encoding)
FROM %s, (
    SELECT CASE getdatabaseencoding() WHEN 'SQL_ASCII' THEN 'SQL_ASCII' ELSE 'UTF8' END::name AS encoding OFFSET 0
) AS database`

const selectIsSubscribed = `
SELECT EXISTS (SELECT FROM pg_catalog.pg_subscription_rel WHERE srrelid = $1::text::regclass)`

// scanTable reads all queues of a Doctrine table with one query. The query sees a single snapshot, so
// it cannot miss a message that moves from one queue to another during the scan.
func scanTable(ctx context.Context, target probe.Target, details bool, visit func(Message) error) (string, error) {
	pool, err := target.Open(ctx)
	if err != nil {
		return "", err
	}
	// Raise the idle timeout too: the server considers the transaction idle while visit handles the
	// rows that it has already sent.
	limits := postgres.Limits{StatementTimeout: timeout, IdleInTransactionTimeout: timeout}
	var source string
	var partial error
	err = limits.Read(ctx, pool, func(tx pgx.Tx) (err error) {
		table, err := lockTable(ctx, tx, target)
		if refused := (*postgres.Failure)(nil); errors.As(err, &refused) {
			// The table may lack messages, but the records of the visible ones must still be renewed.
			name, _ := target.DoctrineTable()
			table, partial = name.Sanitize(), err
			_, err = tx.Exec(ctx, "SET LOCAL row_security = on")
		}
		if err != nil {
			return err
		}
		source = strings.ReplaceAll(table, `"`, "")
		if !target.InInboxDatabase() {
			source += " at " + target.Broker()
		}
		available := `'0001-01-01'::timestamp` // the zero time, so that renewal needs no privilege on the column
		if details {
			available = "available_at"
		}
		rows, err := tx.Query(ctx, fmt.Sprintf(selectMessages, available, table), int32(maxTextLength)) //nolint:rowserrcheck // ForEachRow checks it
		if err != nil {
			return err
		}
		m := Message{Source: source}
		var headers, body pgtype.DriverBytes
		_, err = pgx.ForEachRow(rows, []any{&m.Row, &m.Queue, &m.Created, &m.Available, &headers, &body}, func() error {
			read(headers, body).fill(&m, details)
			return visit(m)
		})
		return err
	})
	return source, cmp.Or(partial, err)
}

// lockTable keeps the table from being replaced and returns its quoted name. The error is a
// *postgres.Failure if a query might miss messages. That includes a table on a standby or one that
// logical replication fills, because such a copy can lag by days.
func lockTable(ctx context.Context, tx pgx.Tx, target probe.Target) (string, error) {
	facts, err := postgres.ReadFacts(ctx, tx)
	if err != nil {
		return "", err
	}
	if facts.InRecovery {
		return "", facts.Check()
	}
	table, err := target.HoldTable(ctx, tx)
	if err != nil {
		return "", err
	}
	var subscribed bool
	if err = tx.QueryRow(ctx, selectIsSubscribed, table).Scan(&subscribed); err == nil && subscribed {
		err = &postgres.Failure{
			Class:   postgres.WaitingOnUser,
			Reason:  postgres.ReasonSchemaMismatch,
			Message: table + " is filled by a subscription and may lack messages: point the URL at the publisher",
		}
	}
	return table, err
}

// TableIsEmpty reports whether the table of a Doctrine transport has no message in any queue. A
// message that a worker is handling still has its row. A missing table is an error, because it
// may be in the middle of a restore.
func TableIsEmpty(ctx context.Context, target probe.Target) (empty bool, err error) {
	pool, err := target.Open(ctx)
	if err != nil {
		return false, err
	}
	limits := postgres.Limits{StatementTimeout: 5 * time.Second, LockTimeout: 500 * time.Millisecond}
	err = limits.Read(ctx, pool, func(tx pgx.Tx) error {
		table, lockErr := lockTable(ctx, tx, target)
		if lockErr != nil {
			return lockErr
		}
		return tx.QueryRow(ctx, "SELECT NOT EXISTS (SELECT FROM "+table+")").Scan(&empty)
	})
	return empty && err == nil, err
}
