package queuescan

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
)

const (
	// prefixLength is the number of characters of the headers and of the body that are read first. The
	// id stamp is normally within the first kilobyte, which base64 enlarges by a third.
	prefixLength = 1536
	// maxTextLength is the number of characters that are read if the prefix is inconclusive. PHP
	// serializes the stamps before the message, so a longer body usually still yields its id.
	maxTextLength = 1 << 20
	// maxListedRows limits the row ids that are kept for the second query. With more inconclusive
	// rows, that query reads every row.
	maxListedRows = 50_000
)

// selectMessages returns the first $1 characters of headers and bodies. It returns them as bytes,
// because a SQL_ASCII database can hold text that is not valid UTF-8.
const selectMessages = `
SELECT id::text, left(queue_name, 190), created_at, %s,
       convert_to(CASE WHEN octet_length(headers) > $1::int THEN substr(headers, 1, $1) ELSE headers END, encoding),
       convert_to(CASE WHEN octet_length(body) > $1 THEN substr(body, 1, $1) ELSE body END, encoding)
FROM %s, (
    SELECT CASE getdatabaseencoding() WHEN 'SQL_ASCII' THEN 'SQL_ASCII' ELSE 'UTF8' END::name AS encoding OFFSET 0
) AS database`

// whereListed limits selectMessages to the rows whose ids are in the JSON array $2.
const whereListed = ` WHERE id::text IN (SELECT jsonb_array_elements_text($2::jsonb))`

const selectIsSubscribed = `
SELECT EXISTS (SELECT FROM pg_catalog.pg_subscription_rel WHERE srrelid = $1::text::regclass)`

const selectHasAvailableAt = `
SELECT EXISTS (SELECT FROM pg_catalog.pg_attribute WHERE attrelid = $1::text::regclass AND attname = 'available_at')`

// scanTable reads all queues of a Doctrine table in a single snapshot, so it cannot miss a message
// that moves from one queue to another during the scan.
func scanTable(ctx context.Context, target Target, details bool, visit func(Message) error) (queuesource.Source, error) {
	pool, err := target.open(ctx)
	if err != nil {
		return queuesource.Source{}, err
	}
	defer pool.Close()
	// Raise the idle timeout too: the server considers the transaction idle while visit handles the
	// rows that it has already sent.
	limits := postgres.Limits{StatementTimeout: Timeout, IdleInTransactionTimeout: Timeout}
	var source queuesource.Source
	var partial error
	err = limits.Read(ctx, pool, func(tx pgx.Tx) (err error) {
		var repeatable bool
		if !details {
			if repeatable, err = keepSnapshot(ctx, tx, target); err != nil {
				return err
			}
		}
		table, err := lockTable(ctx, tx, target)
		if refused := (*errclass.Failure)(nil); errors.As(err, &refused) {
			// The table may lack messages, but the records of the visible ones must still be renewed.
			name, _ := target.doctrineTable()
			table = name.Sanitize()
			partial = err
			_, err = tx.Exec(ctx, "SET LOCAL row_security = on")
		}
		if err != nil {
			return err
		}
		source = tableSource(target, table)
		withAvailable, err := readsAvailableAt(ctx, tx, table, details)
		if err != nil {
			return err
		}
		reader := newTableReader(tx, table, source, withAvailable)
		if repeatable {
			return reader.readPrefixesFirst(ctx, visit)
		}
		return reader.each(ctx, maxTextLength, nil, func(m Message, headers, body []byte) error {
			read(headers, body).fill(&m, details)
			return visit(m)
		})
	})
	return source, cmp.Or(partial, nameLockHolders(ctx, pool, target, err))
}

// readsAvailableAt reports whether a scan reads the column available_at. Only ScanDetails uses it, and
// a copy that renewal can read may lack it.
func readsAvailableAt(ctx context.Context, tx pgx.Tx, table string, details bool) (exists bool, err error) {
	if details {
		err = tx.QueryRow(ctx, selectHasAvailableAt, table).Scan(&exists)
	}
	return exists, err
}

// tableSource returns the source of a target whose table has this quoted name.
func tableSource(target Target, quoted string) queuesource.Source {
	name := strings.ReplaceAll(quoted, `"`, "")
	if target.InInboxDatabase() {
		return queuesource.Parse(name) // Whatever its name, the source must equal the one parsed from a report.
	}
	return queuesource.Source{Name: name, Server: target.database.Address()}
}

// nameLockHolders replaces a lock timeout with a failure that names the blocking sessions, if it finds them.
func nameLockHolders(ctx context.Context, q postgres.Querier, target Target, err error) error {
	if err == nil || postgres.Classify(err).Reason != errclass.ReasonLockTimeout {
		return err
	}
	name, _ := target.doctrineTable()
	var oid uint32
	if q.QueryRow(ctx, "SELECT $1::text::regclass::oid", name.Sanitize()).Scan(&oid) != nil {
		return err
	}
	holders, _ := postgres.LockHolders(ctx, q, oid) // empty after an error
	if holders == "" {
		return err
	}
	return &errclass.Failure{
		Class: errclass.Transient, Reason: errclass.ReasonLockTimeout,
		Message: fmt.Sprintf("%s is locked by %s: wait for that transaction to end", name.Sanitize(), holders),
	}
}

// keepSnapshot makes all queries of a new transaction see one snapshot, and reports whether it could.
//
// It locks the table first, because a table that a migration rewrites after the snapshot appears
// empty. LOCK is the only statement that takes no snapshot, and a role with only column privileges
// cannot use it.
func keepSnapshot(ctx context.Context, tx pgx.Tx, target Target) (bool, error) {
	name, _ := target.doctrineTable()
	_, err := tx.Exec(ctx, "SAVEPOINT before_lock; LOCK TABLE "+name.Sanitize()+" IN ACCESS SHARE MODE; "+
		"RELEASE before_lock; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
	// Classes 42 and 3F cover privileges, and missing or unsuitable relations. lockTable explains these.
	if refused := (*pgconn.PgError)(nil); errors.As(err, &refused) &&
		(strings.HasPrefix(refused.Code, "42") || strings.HasPrefix(refused.Code, "3F")) {
		_, err = tx.Exec(ctx, "ROLLBACK TO before_lock; RELEASE before_lock")
		return false, err
	}
	return err == nil, err
}

// tableReader queries the messages of one table.
type tableReader struct {
	tx        pgx.Tx
	query     string
	source    queuesource.Source
	maxListed int
}

func newTableReader(tx pgx.Tx, table string, source queuesource.Source, withAvailable bool) tableReader {
	available := `'0001-01-01'::timestamp` // the zero time, so that renewal needs no privilege on the column
	if withAvailable {
		available = "available_at"
	}
	query := fmt.Sprintf(selectMessages, available, table)
	return tableReader{tx: tx, query: query, source: source, maxListed: maxListedRows}
}

// readPrefixesFirst reads the start of every row, and then the rest of those rows whose start is
// inconclusive. Both queries must see the same snapshot.
func (t tableReader) readPrefixesFirst(ctx context.Context, visit func(Message) error) error {
	var inconclusive []string
	err := t.each(ctx, prefixLength, nil, func(m Message, headers, body []byte) error {
		if r, ok := readPrefix(headers, body); ok {
			r.fill(&m, false)
			return visit(m)
		}
		if len(inconclusive) <= t.maxListed {
			inconclusive = append(inconclusive, m.Row)
		}
		return nil
	})
	if err != nil || len(inconclusive) == 0 {
		return err
	}
	if len(inconclusive) > t.maxListed {
		inconclusive = nil
	}
	return t.each(ctx, maxTextLength, inconclusive, func(m Message, headers, body []byte) error {
		if _, visited := readPrefix(headers, body); visited {
			return nil
		}
		read(headers, body).fill(&m, false)
		return visit(m)
	})
}

// readPrefix reads the first prefixLength bytes of a row, and reports whether they suffice. It cuts
// by bytes, so that the result does not depend on how many characters a query returned.
func readPrefix(headers, body []byte) (*reading, bool) {
	r := read(headers[:min(len(headers), prefixLength)], body[:min(len(body), prefixLength)])
	return r, r.conclusive() || max(len(headers), len(body)) < prefixLength
}

// each calls visit with the first length characters of the listed rows, or of all rows if rowIDs is
// nil. The headers and the body are valid only during the call.
func (t tableReader) each(
	ctx context.Context, length int, rowIDs []string, visit func(m Message, headers, body []byte) error,
) error {
	query := t.query
	arguments := [][]byte{[]byte(strconv.Itoa(length))}
	if rowIDs != nil {
		list, err := json.Marshal(rowIDs)
		if err != nil {
			return err
		}
		query += whereListed
		arguments = append(arguments, list)
	}
	// tx.Query would request the text format, in which bytes travel as hex at twice their size.
	const text, binary = pgx.TextFormatCode, pgx.BinaryFormatCode
	formats := []int16{text, text, text, text, binary, binary}
	conn := t.tx.Conn()
	result := conn.PgConn().ExecParams(ctx, query, arguments, nil, nil, formats)
	m := Message{Source: t.source}
	var headers, body pgtype.DriverBytes
	_, err := pgx.ForEachRow(pgx.RowsFromResultReader(conn.TypeMap(), result), //nolint:rowserrcheck // ForEachRow checks it
		[]any{&m.Row, &m.Queue, &m.Created, &m.Available, &headers, &body},
		func() error { return visit(m, headers, body) })
	return err
}

// lockTable keeps the table from being replaced and returns its quoted name. The error is a
// *errclass.Failure if a query might miss messages. That includes a table on a standby or one that
// logical replication fills, because such a copy can lag by days.
func lockTable(ctx context.Context, tx pgx.Tx, target Target) (string, error) {
	facts, err := postgres.ReadFacts(ctx, tx)
	if err != nil {
		return "", err
	}
	if facts.InRecovery {
		return "", facts.Check()
	}
	table, err := target.resolveAndLock(ctx, tx)
	if err != nil {
		return "", err
	}
	var subscribed bool
	if err = tx.QueryRow(ctx, selectIsSubscribed, table).Scan(&subscribed); err == nil && subscribed {
		err = &errclass.Failure{
			Class:  errclass.WaitingOnUser,
			Reason: errclass.ReasonSchemaMismatch,
			Message: table + " is filled by a subscription and may lack messages: point the URL at the publisher, " +
				"or drop the subscription if the workers now use this database",
		}
	}
	return table, err
}

// TableIsEmpty reports whether the table of a Doctrine transport has no message in any queue. A
// message that a worker is handling still has its row. A missing table is an error, because it
// may be in the middle of a restore.
func TableIsEmpty(ctx context.Context, target Target) (empty bool, err error) {
	pool, err := target.open(ctx)
	if err != nil {
		return false, err
	}
	defer pool.Close()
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
