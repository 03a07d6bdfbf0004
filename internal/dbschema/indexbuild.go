package dbschema

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
)

// applyConcurrently runs one step that PostgreSQL refuses in a transaction.
func applyConcurrently(ctx context.Context, conn *pgx.Conn, c Contract, step Step, options ApplyOptions) error {
	skip, err := probeLock(ctx, conn, c, step)
	if hasCode(err, lockNotAvailable) {
		return failf(errclass.Transient, errclass.ReasonLockTimeout, "%s is locked by %s. Wait for that transaction to end.",
			c.QualifiedTable(), describeSession(ctx, conn, tableLockHolderSQL, c.QualifiedTable()))
	}
	if err != nil || skip {
		return err
	}
	// Raise lock_timeout too: it also limits the build's wait for older transactions, so a short value
	// would fail every build on a database with long transactions. A long wait for the table lock is
	// unlikely, because probeLock has just obtained that lock.
	if err = setTimeouts(ctx, conn, options.BuildTimeout, options.BuildTimeout); err != nil {
		return err
	}
	switch err = executeConcurrently(ctx, conn, c, step); {
	case step.Kind == CreateUniqueIndex && hasCode(err, uniqueViolation):
		// An invalid unique index can still reject inserts, so do not leave it behind.
		if err = executeConcurrently(ctx, conn, c, dropInvalidIndex(c, step.index)); err != nil {
			return err
		}
		return failf(errclass.WaitingOnUser, errclass.ReasonSchemaMismatch,
			"A message was recorded twice in %s while its unique key was being built. "+checkTableName, c.QualifiedTable())
	case hasCode(err, queryCanceled, lockNotAvailable) && ctx.Err() == nil:
		return failf(errclass.Transient, errclass.ReasonStatementTimeout,
			"Building index %s on %s timed out after %s. It waits for all older transactions: check pg_stat_activity for a long one.",
			quote(step.index), c.QualifiedTable(), options.BuildTimeout)
	case err != nil:
		return err
	}
	return setTimeouts(ctx, conn, options.LockTimeout, options.StatementTimeout)
}

// indexNotInvalidSQL returns true if index $1 is valid or does not exist.
const indexNotInvalidSQL = `SELECT NOT EXISTS (SELECT FROM pg_catalog.pg_index
	WHERE indexrelid = to_regclass($1) AND NOT indisvalid)`

// probeLock briefly takes the table lock that the step needs, so that a locked table is reported
// within lock_timeout and before a build can leave an invalid index. For a DropInvalidIndex step,
// skip is true if the index no longer exists or has become valid because its build has just finished.
func probeLock(ctx context.Context, conn *pgx.Conn, c Contract, step Step) (skip bool, err error) {
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		_, lockErr := tx.Exec(ctx, fmt.Sprintf("LOCK TABLE %s IN SHARE UPDATE EXCLUSIVE MODE", c.QualifiedTable()))
		if lockErr != nil {
			return lockErr
		}
		if step.Kind != DropInvalidIndex {
			return nil
		}
		return tx.QueryRow(ctx, indexNotInvalidSQL,
			quote(c.Schema)+"."+quote(step.index)).Scan(&skip)
	})
	return skip, err
}

// executeConcurrently runs a concurrent step and cancels it if another session queues for a lock
// that blocks writers, as ALTER TABLE does. Otherwise every handler would queue behind that session
// while the step waits, possibly for hours, for the oldest transaction in the database.
//
// Monitoring needs a second connection. If that cannot be opened, the step runs unmonitored.
func executeConcurrently(ctx context.Context, conn *pgx.Conn, c Contract, step Step) error {
	watched, end := context.WithCancel(ctx)
	defer end()
	yielded := make(chan bool, 1)
	go func() {
		waits := postgres.AwaitWaiter(watched, conn.Config(), conn.PgConn().PID()) == nil
		if waits {
			cancelStatement(ctx, conn)
		}
		yielded <- waits
	}()
	_, err := conn.Exec(ctx, step.SQL)
	end()
	if <-yielded && hasCode(err, queryCanceled) {
		return failf(errclass.Transient, errclass.ReasonLockTimeout,
			"Building index %s on %s yielded to another session, whose lock request blocked the workers. The build will be retried.",
			quote(step.index), c.QualifiedTable())
	}
	return err
}

// cancelStatement waits until the server has processed the cancel request, so that the request
// cannot hit the next statement.
func cancelStatement(ctx context.Context, conn *pgx.Conn) {
	request, done := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer done()
	_ = conn.PgConn().CancelRequest(request) // on failure, the step continues
}
