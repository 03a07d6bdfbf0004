package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/database"
)

// uniqueViolation is the SQLSTATE of a duplicate key.
const uniqueViolation = "23505"

// violation is a claim of the contract that did not hold.
type violation struct {
	reason, happened string
}

// Error says what happened.
func (v *violation) Error() string { return v.happened }

func violated(reason, format string, arguments ...any) *violation {
	return &violation{reason, fmt.Sprintf(format, arguments...)}
}

// worker is one session that acts as a worker with a message.
type worker struct {
	run  *run
	conn *pgx.Conn
	tx   pgx.Tx
	pid  int32
}

// begin opens a transaction with the session's own defaults, because the drill also tests their
// isolation level and durability.
func (w *worker) begin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	tx, err := w.conn.Begin(ctx)
	if err != nil {
		return err
	}
	w.tx = tx
	if err := workerLimits().ApplyLocal(ctx, tx); err != nil {
		return err
	}
	return tx.QueryRow(ctx, `SELECT pg_backend_pid(), pg_advisory_xact_lock_shared($1::int, $2::int)::text`, writersLock, w.run.table.lockKey()).
		Scan(&w.pid, new(string))
}

func (w *worker) commit(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	w.run.dirty = true
	ended := make(chan error, 1)
	go func() { ended <- w.tx.Commit(ctx) }()
	select {
	case err := <-ended:
		return err
	case <-time.After(commitPatience):
	}
	awaited := w.run.standbyAwaited(ctx, w.pid)
	if awaited != nil && awaited.absent {
		cancel() // no standby will confirm the commit, so do not wait for it
	}
	err := <-ended
	if err != nil && awaited != nil {
		return awaited.obstacle(err)
	}
	return err
}

func (w *worker) rollback(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if err := w.tx.Rollback(ctx); !errors.Is(err, pgx.ErrTxClosed) {
		return err
	}
	return nil
}

// outcome of an INSERT.
type outcome struct {
	rows      int64
	seconds   float64
	duplicate bool // the INSERT failed with a unique violation
}

func (o outcome) stored() bool { return !o.duplicate && o.rows == 1 }

// String describes the outcome for a report.
func (o outcome) String() string {
	switch {
	case o.duplicate:
		return "it was refused as a duplicate (SQLSTATE 23505)"
	case o.rows == 0:
		return "it stored nothing, without an error"
	default:
		return "it stored the record"
	}
}

// insert writes a record as Symfony does: a plain INSERT in a savepoint, which is rolled back on a
// unique violation. Any other failure is an error.
func (w *worker) insert(ctx context.Context, id string) (outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	savepoint, err := w.tx.Begin(ctx)
	if err != nil {
		return outcome{}, err
	}
	started := time.Now()
	tag, err := savepoint.Exec(ctx, w.run.table.insert, w.run.table.arguments(id)...)
	result := outcome{rows: tag.RowsAffected(), seconds: time.Since(started).Seconds(), duplicate: isDuplicate(err)}
	switch {
	case result.duplicate:
		return result, savepoint.Rollback(ctx)
	case err != nil:
		return result, w.run.refusal(err)
	}
	return result, savepoint.Commit(ctx)
}

// refusal makes an obstacle from the error of a table that refuses the drill's record.
func (r *run) refusal(err error) error {
	var server *pgconn.PgError
	if errors.As(err, &server) && len(server.Code) == 5 && slices.Contains([]string{"22", "23", "P0"}, server.Code[:2]) {
		refused := hinder(ReasonInsertRefused, "%s refuses the drill's record: %s", r.table.name, database.Classify(err).Message)
		refused.cause = err
		return refused
	}
	return err
}

// record begins a transaction and stores new records in it. It is an error if that fails.
func (w *worker) record(ctx context.Context, ids ...string) error {
	if err := w.begin(ctx); err != nil {
		return err
	}
	for _, id := range ids {
		result, err := w.insert(ctx, id)
		switch {
		case err != nil:
			return err
		case result.duplicate:
			return hinder(ReasonInsertRefused, "%s refuses a new record as a duplicate (SQLSTATE 23505): "+
				"check its unique indexes", w.run.table.name)
		case !result.stored():
			return violated(ReasonInsertSwallowed, "the INSERT of a new record reported %d rows: %s", result.rows, w.run.suspects())
		}
	}
	return nil
}

func isDuplicate(err error) bool {
	var server *pgconn.PgError
	return errors.As(err, &server) && server.Code == uniqueViolation
}
