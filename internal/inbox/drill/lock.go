package drill

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/postgres"
)

// Classes of advisory locks: the first half of a key. The second half is the table's oid.
const (
	// drillLock is held by a table's running drill.
	drillLock = int32(0x6472696c) // "dril"
	// writersLock is held in shared mode by the workers' transactions and exclusively by cleanup.
	// Cleanup therefore waits for a killed drill whose COMMIT the server has not processed yet.
	writersLock = int32(0x64726977) // "driw"
)

// cleanupInterval is the delay between cleanup attempts.
const cleanupInterval = 250 * time.Millisecond

// lockKey reinterprets the table's unsigned OID as a signed advisory lock key.
func (t table) lockKey() int32 { return int32(t.oid) } // #nosec G115 -- different oids still have different keys

// takeLock excludes other drills of the table until the returned transaction ends. The lock is
// transaction-scoped so that it works through a pooler.
func takeLock(ctx context.Context, holder *pgx.Conn, t table, maxDuration time.Duration) (pgx.Tx, error) {
	tx, err := holder.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.ReadCommitted})
	if err != nil {
		return nil, err
	}
	bounds := limits()
	bounds.IdleInTransactionTimeout = maxDuration + time.Minute // idling is harmless: it holds no snapshot or row lock
	if err := bounds.ApplyLocal(ctx, tx); err != nil {
		return nil, err
	}
	var taken bool
	row := tx.QueryRow(ctx, `SELECT pg_try_advisory_xact_lock($1::int, $2::int)`, drillLock, t.lockKey())
	if err := row.Scan(&taken); err != nil {
		return nil, err
	}
	if !taken {
		return nil, abortf(ReasonAlreadyRunning, "another drill of %s is running: wait for it to finish", t.name)
	}
	return tx, nil
}

// verifyLock returns an error if the session that holds the drill lock was lost. Another drill may
// then have changed the records, so a failed check would be meaningless.
func (r *run) verifyLock(ctx context.Context) error {
	ctx, cancel := r.roundTrip(ctx)
	defer cancel()
	_, err := r.lockTx.Exec(ctx, `SELECT 1`)
	return err
}

// cleanUp waits for transactions that could still commit a drill record, then deletes all drill
// records and returns their number.
func (r *run) cleanUp(ctx context.Context) (removed int64, err error) {
	ctx, cancel := r.roundTrip(ctx)
	defer cancel()
	err = pgx.BeginTxFunc(ctx, r.cleaner, pgx.TxOptions{IsoLevel: pgx.ReadCommitted, AccessMode: pgx.ReadWrite},
		func(tx pgx.Tx) (failed error) {
			removed, failed = r.removeRecords(ctx, tx)
			return failed
		})
	if err == nil {
		r.dirty = false
	}
	return removed, err
}

func (r *run) removeRecords(ctx context.Context, tx pgx.Tx) (removed int64, err error) {
	if err = limits().ApplyLocal(ctx, tx); err != nil {
		return 0, err
	}
	// Do not wait for a standby. If a failover restores a record, the next drill deletes it.
	if _, err = tx.Exec(ctx, `SET LOCAL synchronous_commit = local`); err != nil {
		return 0, err
	}
	if _, err = tx.Exec(ctx, `SELECT pg_advisory_xact_lock($1::int, $2::int)`, writersLock, r.table.lockKey()); err != nil {
		return 0, err
	}
	tag, err := tx.Exec(ctx, r.table.remove, reserved.Drill, allMessageIDs)
	if err != nil {
		return 0, err
	}
	left, err := r.table.records(ctx, tx, allMessageIDs...)
	if err == nil && left > 0 {
		err = abortf(ReasonDeleteSwallowed, "%d records of a drill cannot be deleted from %s: %s",
			left, r.table.name, r.suspects())
	}
	return tag.RowsAffected(), err
}

// finalCleanUp runs cleanUp even if ctx is canceled. It reconnects and retries after transient errors
// such as a server restart.
func (r *run) finalCleanUp(ctx context.Context) error {
	if !r.dirty {
		return nil
	}
	reconnecting := r.options.Inbox.ConnectTimeout(limits())
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reconnecting+cleanupDuration)
	defer cancel()
	for {
		err := r.reconnectAndCleanUp(ctx)
		if err == nil || postgres.Classify(err).Class != errclass.Transient {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(cleanupInterval):
		}
	}
}

func (r *run) reconnectAndCleanUp(ctx context.Context) error {
	if r.cleaner.IsClosed() {
		connection, err := r.options.Inbox.Connect(ctx, limits())
		if err != nil {
			return err
		}
		r.cleaner = connection
	}
	_, err := r.cleanUp(ctx)
	return err
}

// records counts the drill records with the given IDs that are visible to q.
func (t table) records(ctx context.Context, q postgres.Querier, ids ...string) (int64, error) {
	var count int64
	err := q.QueryRow(ctx, t.count, reserved.Drill, ids).Scan(&count)
	return count, err
}

// countCommitted counts committed drill records through the inbox connection.
func (r *run) countCommitted(ctx context.Context, ids ...string) (count int64, err error) {
	ctx, cancel := r.roundTrip(ctx)
	defer cancel()
	err = pgx.BeginTxFunc(ctx, r.cleaner, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) (failed error) {
		if failed = limits().ApplyLocal(ctx, tx); failed == nil {
			count, failed = r.table.records(ctx, tx, ids...)
		}
		return failed
	})
	return count, err
}

// isDone reports whether ctx is canceled or past its deadline. A connection can hit the deadline just
// before the context's timer fires.
func isDone(ctx context.Context) bool {
	if ctx.Err() != nil {
		return true
	}
	deadline, limited := ctx.Deadline()
	return limited && !time.Now().Before(deadline)
}

// explain converts err into an abortError that names the connection and, after a lock timeout, the
// lock holder. An error that was already converted is returned unchanged.
func (r *run) explain(ctx context.Context, connection string, err error) error {
	if err == nil {
		return nil
	}
	var known *abortError
	if errors.As(err, &known) && known.located {
		return err
	}
	reason, message := r.diagnose(ctx, err)
	return &abortError{reason: reason, message: "on the " + connection + " connection: " + message, located: true}
}

// diagnose returns the reason and message of an error that ends the drill.
func (r *run) diagnose(ctx context.Context, err error) (reason, message string) {
	var known *abortError
	switch {
	case isDone(ctx):
		return ReasonInterrupted, "the drill was canceled or timed out"
	case errors.As(err, &known):
		return reasonOf(err), describe(err)
	case errors.Is(err, context.DeadlineExceeded):
		return ReasonNoAnswer, "the server did not answer in time; " +
			"check that any pooler has three free server connections and any synchronous standby is connected"
	case reasonOf(err) == errclass.ReasonLockTimeout:
		return errclass.ReasonLockTimeout, describe(err) + r.lockHolder(ctx)
	default:
		return reasonOf(err), describe(err)
	}
}

// lockHolder names the sessions whose lock on the table prevents a drill from writing.
func (r *run) lockHolder(ctx context.Context) string {
	ctx, cancel := r.roundTrip(ctx)
	defer cancel()
	if r.cleaner.IsClosed() || r.table.oid == 0 {
		return ""
	}
	holder, err := postgres.LockHolders(ctx, r.cleaner, r.table.oid)
	if err != nil || holder == "" {
		return ""
	}
	return "; the table is locked by " + holder
}
