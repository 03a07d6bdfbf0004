package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/postgres"
)

// uniqueViolation is the SQLSTATE of a duplicate key.
const uniqueViolation = "23505"

// violation is an observed breach of the contract.
type violation struct {
	reason, happened string
}

// Error describes the observed behavior.
func (v *violation) Error() string { return v.happened }

func violated(reason, format string, arguments ...any) *violation {
	return &violation{reason, fmt.Sprintf(format, arguments...)}
}

// worker is a session that simulates a Symfony worker.
type worker struct {
	run  *run
	conn *pgx.Conn
	tx   pgx.Tx
	pid  int32
}

// begin opens a transaction with the session's default isolation level and durability, because the
// drill tests these settings too. It takes writersLock, so that a cleanup waits for the transaction.
func (w *worker) begin(ctx context.Context) error {
	ctx, cancel := w.run.roundTrip(ctx)
	defer cancel()
	tx, err := w.conn.Begin(ctx)
	if err != nil {
		return err
	}
	w.tx = tx
	if err := workerLimits().ApplyLocal(ctx, tx); err != nil {
		return err
	}
	return tx.QueryRow(ctx, `SELECT pg_backend_pid(), pg_advisory_xact_lock_shared($1::int, $2::int)::text`,
		writersLock, w.run.table.lockKey()).
		Scan(&w.pid, new(string))
}

func (w *worker) commit(ctx context.Context) error {
	ctx, cancel := w.run.roundTrip(ctx)
	defer cancel()
	w.run.dirty = true
	return w.tx.Commit(ctx)
}

func (w *worker) rollback(ctx context.Context) error {
	ctx, cancel := w.run.roundTrip(ctx)
	defer cancel()
	if err := w.tx.Rollback(ctx); !errors.Is(err, pgx.ErrTxClosed) {
		return err
	}
	return nil
}

// outcome is the result of an INSERT.
type outcome struct {
	rows      int64
	duplicate bool // the INSERT failed with a unique violation
}

func (o outcome) stored() bool { return !o.duplicate && o.rows == 1 }

// String describes the outcome for a report.
func (o outcome) String() string {
	switch {
	case o.duplicate:
		return "the INSERT was refused as a duplicate (SQLSTATE 23505)"
	case o.rows == 0:
		return "the INSERT stored nothing, without an error"
	default:
		return "the INSERT stored the record"
	}
}

// insert writes a record as Symfony does: a plain INSERT in a savepoint, which is rolled back on a
// unique violation. Any other failure is an error.
func (w *worker) insert(ctx context.Context, id string) (outcome, error) {
	ctx, cancel := w.run.roundTrip(ctx)
	defer cancel()
	savepoint, err := w.tx.Begin(ctx)
	if err != nil {
		return outcome{}, err
	}
	tag, err := savepoint.Exec(ctx, w.run.table.insert, reserved.Drill, id)
	result := outcome{rows: tag.RowsAffected(), duplicate: isDuplicate(err)}
	switch {
	case result.duplicate:
		return result, savepoint.Rollback(ctx)
	case err != nil:
		return result, w.run.insertError(err)
	}
	return result, savepoint.Commit(ctx)
}

// insertError converts a data, constraint or trigger error into an abortError. Other errors are
// returned unchanged.
func (r *run) insertError(err error) error {
	var server *pgconn.PgError
	if errors.As(err, &server) && len(server.Code) == 5 && slices.Contains([]string{"22", "23", "P0"}, server.Code[:2]) {
		return abortf(ReasonInsertRefused, "%s refuses the drill's record: %s",
			r.table.name, postgres.Classify(err).Message)
	}
	return err
}

// record begins a transaction and inserts new records. It fails unless all of them are stored.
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
			return abortf(ReasonInsertRefused, "%s refuses a new record as a duplicate (SQLSTATE 23505): "+
				"check its unique indexes", w.run.table.name)
		case !result.stored():
			return violated(ReasonInsertSwallowed, "the INSERT of a new record reported %d rows: %s",
				result.rows, w.run.suspects())
		}
	}
	return nil
}

func isDuplicate(err error) bool {
	var server *pgconn.PgError
	return errors.As(err, &server) && server.Code == uniqueViolation
}
