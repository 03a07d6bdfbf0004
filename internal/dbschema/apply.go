package dbschema

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/postgres"
)

// Defaults of ApplyOptions.
const (
	defaultAdvisoryLockTimeout = 10 * time.Second
	defaultLockTimeout         = 2 * time.Second
	defaultStatementTimeout    = 30 * time.Second
	defaultBuildTimeout        = 30 * time.Minute
)

// SQLSTATEs that Apply acts on.
const (
	uniqueViolation  = "23505"
	duplicateTable   = "42P07" // also raised for an index
	duplicateObject  = "42710" // a type has the table's name
	lockNotAvailable = "55P03" // after lock_timeout
)

// ApplyOptions limit how long Apply may wait and run. Zero values mean the defaults.
type ApplyOptions struct {
	// AdvisoryLockTimeout is how long to wait for another Apply on the same table.
	// Default: 10 s.
	AdvisoryLockTimeout time.Duration
	// LockTimeout is how long to wait for a lock on the table. Meanwhile writers may have to
	// wait too. Default: 2 s.
	LockTimeout time.Duration
	// StatementTimeout limits each statement that is not concurrent. Default: 30 s.
	StatementTimeout time.Duration
	// BuildTimeout limits a concurrent build, including its wait for older transactions. The build
	// does not block readers or writers. Default: 30 min.
	BuildTimeout time.Duration
	// Progress, if set, is called about once a second during a concurrent build, from another
	// goroutine. It needs one more connection.
	Progress func(BuildProgress)
}

func (o ApplyOptions) withDefaults() ApplyOptions {
	for _, option := range []struct {
		value    *time.Duration
		fallback time.Duration
	}{
		{&o.AdvisoryLockTimeout, defaultAdvisoryLockTimeout},
		{&o.LockTimeout, defaultLockTimeout},
		{&o.StatementTimeout, defaultStatementTimeout},
		{&o.BuildTimeout, defaultBuildTimeout},
	} {
		if *option.value <= 0 {
			*option.value = option.fallback
		}
	}
	return o
}

// Apply applies the plan with the given digest and returns the resulting state. It is safe to kill
// and to run concurrently: a session advisory lock serializes callers. Apply recomputes the plan
// under that lock and succeeds if nothing is left to do.
//
// The connection must not go through a pooler. Apply resets its timeouts before returning, and
// cancels a running statement when ctx ends.
//
// The error is ErrPooler, a *LockedError, *PlanChangedError, *PrivilegeError, *BuildYieldedError or
// *SlowBuildError, or wraps a PostgreSQL error. See Classify.
func Apply(ctx context.Context, conn *pgx.Conn, c Contract, digest string, options ApplyOptions) (Observed, error) {
	if err := c.Validate(); err != nil {
		return Observed{}, err
	}
	options = options.withDefaults()
	if err := refusePooler(ctx, conn); err != nil {
		return Observed{}, err
	}
	defer resetTimeouts(ctx, conn)
	if err := setTimeouts(ctx, conn, options.LockTimeout, options.StatementTimeout); err != nil {
		return Observed{}, err
	}
	release, err := acquireLock(ctx, conn, c, options.AdvisoryLockTimeout)
	if err != nil {
		return Observed{}, err
	}
	defer release()

	before, err := Inspect(ctx, conn, c)
	if err != nil {
		return Observed{}, err
	}
	plan := Compare(c, before).Plan
	if plan.Empty() {
		return before, nil
	}
	if current := plan.Digest(); current != digest {
		return before, &PlanChangedError{Table: c.qualifiedTable(), Given: digest, Current: current}
	}
	if err := requirePrivileges(ctx, conn, c); err != nil {
		return before, err
	}
	if err := applyPlan(ctx, conn, c, plan, options); err != nil {
		if hasCode(err, duplicateTable, duplicateObject) || (hasCode(err, uniqueViolation) && !before.Exists) {
			// A client that does not take the advisory lock created the same object concurrently.
			err = &PlanChangedError{Table: c.qualifiedTable(), Given: digest, Cause: err}
		}
		return before, err
	}
	return Inspect(ctx, conn, c)
}

// applyPlan runs the plan's ordinary steps in one transaction, or each concurrent step by itself. A
// plan never has both kinds.
func applyPlan(ctx context.Context, conn *pgx.Conn, c Contract, plan Plan, options ApplyOptions) error {
	var together []Step
	for _, step := range plan.Steps {
		if !step.Concurrent {
			together = append(together, step)
		}
	}
	if len(together) > 0 {
		return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
			for _, step := range together {
				if _, err := tx.Exec(ctx, step.SQL); err != nil {
					return stepError(c, step, err)
				}
			}
			return nil
		})
	}
	for _, step := range plan.Steps {
		if err := applyConcurrently(ctx, conn, c, step, options); err != nil {
			return stepError(c, step, err)
		}
	}
	return nil
}

func stepError(c Contract, step Step, err error) error {
	return fmt.Errorf("apply step %s to table %s: %w", step.Kind, c.qualifiedTable(), err)
}

// applyConcurrently runs one step that PostgreSQL refuses in a transaction.
func applyConcurrently(ctx context.Context, conn *pgx.Conn, c Contract, step Step, options ApplyOptions) error {
	skip, err := probe(ctx, conn, c, step)
	if hasCode(err, lockNotAvailable) {
		return lockTimeoutError(ctx, conn, c, options, err)
	}
	if err != nil || skip {
		return err
	}
	// lock_timeout also limits the wait for older transactions, so a short value would fail every
	// build on a database with long transactions. probe has just verified that the table lock is
	// available.
	if err = setTimeouts(ctx, conn, options.BuildTimeout, options.BuildTimeout); err != nil {
		return err
	}
	stop := reportProgress(ctx, conn, c, step, options.Progress)
	err = executeConcurrently(ctx, conn, c, step)
	stop()
	if step.Kind == CreateUniqueIndex && hasCode(err, uniqueViolation) {
		return dropAfterDuplicate(ctx, conn, c, step, err)
	}
	if hasCode(err, queryCanceled) && ctx.Err() == nil {
		return slowBuild(ctx, conn, c, step, options.BuildTimeout, err)
	}
	if err != nil {
		return err
	}
	return setTimeouts(ctx, conn, options.LockTimeout, options.StatementTimeout)
}

// indexNotInvalidSQL returns true if index $1 is valid or does not exist.
const indexNotInvalidSQL = `SELECT NOT EXISTS (SELECT FROM pg_catalog.pg_index
	WHERE indexrelid = to_regclass($1) AND NOT indisvalid)`

// probe checks within lock_timeout that the step can get its lock on the table, because a failed
// step would leave an invalid index. With the lock, it also checks again that an index to be
// dropped is still invalid: its build may just have succeeded.
func probe(ctx context.Context, conn *pgx.Conn, c Contract, step Step) (skip bool, err error) {
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		_, lockErr := tx.Exec(ctx, fmt.Sprintf("LOCK TABLE %s IN SHARE UPDATE EXCLUSIVE MODE", c.qualifiedTable()))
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

// lockTimeoutError names the session that holds the lock, if it is still visible.
func lockTimeoutError(ctx context.Context, conn *pgx.Conn, c Contract, options ApplyOptions, cause error) error {
	holder, err := tableLockHolder(ctx, conn, c)
	if err != nil || holder == "" {
		holder = "another session"
	}
	return fmt.Errorf("%s held a lock on the table for more than %s, so nothing was changed: "+
		"end that session's transaction, or wait: %w", holder, options.LockTimeout, cause)
}

// dropAfterDuplicate drops the invalid unique index after its build hit a duplicate.
func dropAfterDuplicate(ctx context.Context, conn *pgx.Conn, c Contract, step Step, cause error) error {
	err := executeConcurrently(ctx, conn, c, Step{SQL: fmt.Sprintf("DROP INDEX CONCURRENTLY IF EXISTS %s.%s",
		quote(c.Schema), quote(step.index)), index: step.index})
	if err != nil {
		return fmt.Errorf("a message was recorded twice while the unique index was built (%w), "+
			"and the invalid index could not be dropped: %w", cause, err)
	}
	return fmt.Errorf("a message was recorded twice while the unique index was built, "+
		"so the index was dropped again: %w", cause)
}

// refusePooler returns ErrPooler behind a pooler. In transaction
// mode the advisory lock and the timeouts would stay on a server connection that the application
// uses next.
func refusePooler(ctx context.Context, conn *pgx.Conn) error {
	direct, err := postgres.IsDirect(ctx, conn)
	switch {
	case err != nil:
		return fmt.Errorf("detect a connection pooler: %w", err)
	case !direct:
		return ErrPooler
	default:
		return nil
	}
}

func setTimeouts(ctx context.Context, conn *pgx.Conn, lock, statement time.Duration) error {
	_, err := conn.Exec(ctx,
		"SELECT set_config('lock_timeout', $1, false), set_config('statement_timeout', "+
			"$2, false), "+postgres.NoTransactionTimeout,
		milliseconds(lock), milliseconds(statement))
	if err != nil {
		return fmt.Errorf("set lock_timeout and statement_timeout: %w", err)
	}
	return nil
}

// cleanupTimeout limits the clean-up of a session, also after a canceled context.
const cleanupTimeout = 5 * time.Second

// resetTimeoutsSQL undoes setTimeouts. transaction_timeout exists since PostgreSQL 17.
const resetTimeoutsSQL = `RESET lock_timeout; RESET statement_timeout; SELECT set_config(name, reset_val, false)
	FROM pg_catalog.pg_settings WHERE name = 'transaction_timeout'`

// resetTimeouts restores the session's timeouts. If that fails, it closes the session.
func resetTimeouts(ctx context.Context, conn *pgx.Conn) {
	cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if _, err := conn.Exec(cleanup, resetTimeoutsSQL); err != nil {
		_ = conn.Close(cleanup)
	}
}
