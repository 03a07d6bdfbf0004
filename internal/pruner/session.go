package pruner

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/postgres"
)

// errClockMovedBack means that the clock may have been wrong when the cutoff was computed.
var errClockMovedBack = errors.New("the clock of the database was set back")

// transactionSettingsSQL starts every transaction, and returns the clock and the next transaction id.
// The settings last only for the transaction, so they work behind a pooler. Commits are asynchronous,
// because the next run repeats any deletion or renewal lost in a crash. The lease row is written
// after the renewals, so it cannot survive without them. Sequential scans and sorts are disabled, so
// that outdated statistics cannot make a batch read the whole table.
const transactionSettingsSQL = `SELECT clock_timestamp(), pg_snapshot_xmax(pg_current_snapshot())::text::bigint,
	set_config('lock_timeout', $1, true), set_config('statement_timeout', $2, true),
	set_config('synchronous_commit', 'off', true), set_config('row_security', 'off', true),
	set_config('enable_seqscan', 'off', true), set_config('enable_sort', 'off', true),
	set_config('plan_cache_mode', 'force_generic_plan', true), set_config('jit', 'off', true),
	set_config('max_parallel_workers_per_gather', '0', true)`

// clockTolerance is how far time synchronisation may set the clock back.
const clockTolerance = time.Second

// session runs short transactions.
type session struct {
	conn             *pgx.Conn
	pooled           bool // a pooler may run each transaction in a different server session
	lockTimeout      time.Duration
	statementTimeout time.Duration
	earliest         time.Time // when the cutoff was computed; an earlier reading means that the clock was set back
	writes           writeCounter
}

// sessionFactsSQL returns whether the backend's process id differs from $1, and deadlock_timeout in ms.
const sessionFactsSQL = `SELECT pg_backend_pid() <> $1::bigint, setting::bigint
	FROM pg_settings WHERE name = 'deadlock_timeout'`

// openSession prepares a connection for a run. It detects a pooler by the process id announced at
// connection time, which then differs from pg_backend_pid(). It also keeps the lock timeout below
// deadlock_timeout, so that in a deadlock with Symfony's garbage collection the run gives up before
// PostgreSQL aborts the handler.
func openSession(ctx context.Context, conn *pgx.Conn, o Options) (*session, error) {
	s := &session{conn: conn, lockTimeout: o.LockTimeout, statementTimeout: o.StatementTimeout}
	request, done := s.requestContext(ctx, s.timeFor(1))
	var deadlockTimeout int64
	err := conn.QueryRow(request, sessionFactsSQL, int64(conn.PgConn().PID())).Scan(&s.pooled, &deadlockTimeout)
	done()
	if err != nil {
		return nil, fmt.Errorf("read the session settings: %w", err)
	}
	s.lockTimeout = min(s.lockTimeout, time.Duration(deadlockTimeout)*time.Millisecond/2)
	if !s.pooled {
		err = s.setKeepalive(ctx)
	}
	return s, err
}

// keepaliveSQL keeps the session open while the run pauses, and ends it about a minute after the
// client is lost. With PostgreSQL's defaults, a lost client would hold the advisory lock for hours.
// The join omits settings that the server lacks.
const keepaliveSQL = `SELECT count(set_config(name, value, false)) FROM pg_settings
	JOIN (VALUES ('idle_session_timeout', '0'),
		('tcp_keepalives_idle', '30'), ('tcp_keepalives_interval', '10'), ('tcp_keepalives_count', '3'),
		('tcp_user_timeout', '60000')) AS wanted (name, value) USING (name)`

// setKeepalive must not be called behind a pooler, where the settings would leak to other clients.
// The settings are optional, so a refusal by the server is ignored.
func (s *session) setKeepalive(ctx context.Context) error {
	request, done := s.requestContext(ctx, s.timeFor(1))
	defer done()
	var refused *pgconn.PgError
	if _, err := s.conn.Exec(request, keepaliveSQL); err != nil && !errors.As(err, &refused) {
		return fmt.Errorf("configure keepalives: %w", err)
	}
	return nil
}

// timeFor returns the client-side timeout for a number of statements. It exceeds the server's
// timeout, so that the server's error arrives first.
func (s *session) timeFor(statements int) time.Duration {
	return time.Duration(statements)*s.statementTimeout + time.Second
}

// prepare prepares the statement and returns its name, because a run executes the same few statements
// many times. Behind a pooler, where the next transaction may use another server session, it returns
// the SQL text instead.
func (s *session) prepare(ctx context.Context, sql string) (string, error) {
	if s.pooled {
		return sql, nil
	}
	// pgx prepares a name only once.
	name := fmt.Sprintf("inbox_prune_%x", sha256.Sum256([]byte(sql)))[:40]
	_, err := s.conn.Prepare(ctx, name, sql)
	return name, err
}

// statement is an SQL statement and the destination of its result: one of rowsAffected, row and each.
type statement struct {
	sql          string
	arguments    []any
	rowsAffected *int64               // receives the number of deleted or updated rows
	row          []any                // receives the values of the only row
	each         func(pgx.Rows) error // is called for each row
}

func (s statement) receive(results pgx.BatchResults) error {
	switch {
	case s.row != nil:
		return results.QueryRow().Scan(s.row...)
	case s.each != nil:
		rows, err := results.Query()
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			if err = s.each(rows); err != nil {
				return err
			}
		}
		return rows.Err()
	default:
		tag, err := results.Exec()
		*s.rowsAffected = tag.RowsAffected()
		return err
	}
}

// read scans the result of a single-value query. It returns pgx.ErrNoRows if there is no row.
func (s *session) read(ctx context.Context, value any, sql string, arguments ...any) error {
	return s.transaction(ctx, statement{sql: sql, arguments: arguments, row: []any{value}})
}

// transaction runs the statements as one implicit transaction, in one round trip. After an
// *unknownOutcome error, the transaction may have committed.
func (s *session) transaction(ctx context.Context, statements ...statement) error {
	ctx, done := s.requestContext(ctx, s.timeFor(len(statements)+1))
	defer done()
	batch := &pgx.Batch{}
	writes := false
	settings := statement{
		sql:       transactionSettingsSQL,
		arguments: []any{postgres.Milliseconds(s.lockTimeout), postgres.Milliseconds(s.statementTimeout)},
	}
	all := append([]statement{settings}, statements...)
	for _, statement := range all {
		name, err := s.prepare(ctx, statement.sql)
		if err != nil {
			return err
		}
		batch.Queue(name, statement.arguments...)
		writes = writes || statement.rowsAffected != nil
	}

	results := s.conn.SendBatch(ctx, batch)
	clock, nextXID, err := receiveSettings(results)
	for _, statement := range statements {
		if err == nil {
			err = statement.receive(results)
		}
	}
	if closeErr := results.Close(); err == nil {
		err = closeErr
	}
	s.writes.observe(nextXID, wrote(statements, err))
	switch {
	case err != nil && writes && !rolledBack(err):
		return &unknownOutcome{cause: err}
	case err == nil && clock.Add(clockTolerance).Before(s.earliest):
		return fmt.Errorf("%w from %s to %s", errClockMovedBack,
			s.earliest.UTC().Format(time.RFC3339), clock.UTC().Format(time.RFC3339))
	}
	return err
}

// wrote reports whether the transaction changed any row, or may have done so before it failed.
func wrote(statements []statement, err error) bool {
	return slices.ContainsFunc(statements, func(s statement) bool {
		return s.rowsAffected != nil && (err != nil || *s.rowsAffected > 0)
	})
}

// receiveSettings reads the result of transactionSettingsSQL.
func receiveSettings(results pgx.BatchResults) (clock time.Time, nextXID int64, err error) {
	rows, err := results.Query()
	if err != nil {
		return clock, nextXID, err
	}
	values, err := pgx.CollectExactlyOneRow(rows, func(row pgx.CollectableRow) ([]any, error) { return row.Values() })
	if err != nil {
		return clock, nextXID, err
	}
	clock, isTime := values[0].(time.Time)
	nextXID, isNumber := values[1].(int64)
	if !isTime || !isNumber {
		return clock, nextXID, fmt.Errorf("unexpected types: clock %T, transaction id %T", values[0], values[1])
	}
	return clock, nextXID, nil
}

// unknownOutcome means that a DELETE or UPDATE was sent, but neither a commit nor a rollback was
// confirmed.
type unknownOutcome struct {
	cause error
}

// Error returns the message of the cause.
func (e *unknownOutcome) Error() string { return e.cause.Error() }

// Unwrap returns the cause.
func (e *unknownOutcome) Unwrap() error { return e.cause }

// rolledBack reports whether the error implies a rollback. A FATAL error can follow a commit.
func rolledBack(err error) bool {
	var pgErr *pgconn.PgError
	return errors.As(err, &pgErr) && pgErr.SeverityUnlocalized == "ERROR"
}

// An interrupted run first waits for the pending response. After cancelAfter it cancels the
// statement, which the server rolls back. After a further abandonAfter it closes the connection.
const (
	cancelAfter  = 350 * time.Millisecond
	abandonAfter = 350 * time.Millisecond
)

// requestContext returns the context for one request to the server. It ends after the timeout, or
// less than a second after ctx ends, which gives a running statement time to finish or be canceled.
// The caller must call done after the request.
func (s *session) requestContext(ctx context.Context, timeout time.Duration) (_ context.Context, done func()) {
	request, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	stop := context.AfterFunc(ctx, func() {
		if !sleepContext(request, cancelAfter) {
			return
		}
		// The server may not answer the cancel request either, so do not wait for it.
		go func() { _ = s.conn.PgConn().CancelRequest(request) }()
		if sleepContext(request, abandonAfter) {
			cancel()
		}
	})
	return request, func() {
		stop()
		cancel()
	}
}

// sleepContext waits for d. It returns false if ctx ends first.
func sleepContext(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
