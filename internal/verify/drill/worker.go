package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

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

// begin opens a transaction with the session's own defaults, because the drill also tests their
// isolation level and durability.
func (w *worker) begin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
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
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	w.run.dirty = true
	ended := make(chan error, 1)
	go func() { ended <- w.tx.Commit(ctx) }()
	select {
	case err := <-ended:
		return err
	case <-time.After(slowCommitAfter):
	}
	awaited := w.run.standbyAwaited(ctx, w.pid)
	if awaited != nil && awaited.absent {
		cancel() // no standby will confirm the commit, so do not wait for it
	}
	err := <-ended
	if err != nil && awaited != nil {
		return awaited.abortError(err)
	}
	return err
}

func (w *worker) rollback(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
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
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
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
		return result, w.run.insertError(err)
	}
	return result, savepoint.Commit(ctx)
}

// insertError converts a data, constraint or trigger error into an abortError. Other errors are
// returned unchanged.
func (r *run) insertError(err error) error {
	var server *pgconn.PgError
	if errors.As(err, &server) && len(server.Code) == 5 && slices.Contains([]string{"22", "23", "P0"}, server.Code[:2]) {
		refused := abortf(ReasonInsertRefused, "%s refuses the drill's record: %s",
			r.table.name, postgres.Classify(err).Message)
		refused.cause = err
		return refused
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

// slowCommitAfter is how long a commit may take before the drill checks for a missing standby.
const slowCommitAfter = 2 * time.Second

// standby describes the synchronous standby that a commit waits for.
type standby struct {
	names     string // synchronous_standby_names
	connected int64  // number of WAL receivers, including standbys
	absent    bool   // no connected standby confirms commits
}

// standbySQL returns the fields of a standby, and whether backend $1 is waiting for it.
const standbySQL = `SELECT current_setting('synchronous_standby_names'), count(r.pid),
		count(*) FILTER (WHERE r.pid IS NOT NULL
			AND coalesce(r.sync_state, 'hidden') IN ('sync', 'quorum', 'hidden')) = 0,
		coalesce((SELECT a.wait_event = 'SyncRep' FROM pg_catalog.pg_stat_activity a WHERE a.pid = $1::int),
			count(r.pid) = 0)
	FROM pg_catalog.pg_stat_replication r`

// standbyAwaited returns the synchronous standby that the session's commit is waiting for, or nil.
// Without pg_read_all_stats, standby states and other roles' wait events are hidden, so the query
// falls back to whether any standby is connected.
func (r *run) standbyAwaited(ctx context.Context, pid int32) *standby {
	var s standby
	var waits bool
	err := r.cleaner.QueryRow(ctx, standbySQL, pid).Scan(&s.names, &s.connected, &s.absent, &waits)
	if err != nil || s.names == "" || !waits {
		return nil
	}
	return &s
}

func (s *standby) abortError(cause error) *abortError {
	why := "does not answer in time"
	if s.absent {
		why = fmt.Sprintf("is not connected (%d WAL receivers are connected)", s.connected)
	}
	found := abortf(ReasonNoSynchronousStandby,
		"a commit waits for a synchronous standby that %s: "+
			"start it again, or remove it from synchronous_standby_names, which is %q", why, s.names)
	found.cause = cause
	return found
}
