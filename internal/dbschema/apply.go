package dbschema

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/errclass"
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
	uniqueViolation       = "23505"
	duplicateTable        = "42P07" // also raised for an index
	duplicateObject       = "42710" // a type has the table's name
	insufficientPrivilege = "42501"
	undefinedObject       = "42704"
	lockNotAvailable      = "55P03" // after lock_timeout
)

// ApplyOptions limit how long Apply may wait and run, and report its progress. Zero values mean the defaults.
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
	// BeforeStep is called before each step starts. If nil, steps are not reported.
	BeforeStep func(Step)
}

// withDefaults returns a copy in which unset fields have their defaults.
func (o ApplyOptions) withDefaults() ApplyOptions {
	filled := o
	filled.AdvisoryLockTimeout = cmp.Or(o.AdvisoryLockTimeout, defaultAdvisoryLockTimeout)
	filled.LockTimeout = cmp.Or(o.LockTimeout, defaultLockTimeout)
	filled.StatementTimeout = cmp.Or(o.StatementTimeout, defaultStatementTimeout)
	filled.BuildTimeout = cmp.Or(o.BuildTimeout, defaultBuildTimeout)
	if o.BeforeStep == nil {
		filled.BeforeStep = func(Step) {}
	}
	return filled
}

// Apply applies the plan with the given digest and returns the resulting state. It is safe to kill
// and to run concurrently: a session advisory lock serializes callers. Apply recomputes the plan
// under that lock. It succeeds if nothing is left to do, and fails if the new plan has another
// digest.
//
// The connection must not go through a pooler. Apply resets its timeouts before returning, and
// cancels a running statement when ctx ends.
//
// Pass its errors to Classify.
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
	// The approved plan was already checked against the application's search_path. Ignore any table of
	// the same name that the migration role's search_path finds.
	before.ResolvedTable = ""
	plan := Compare(c, before).Plan
	if plan.Empty() {
		return before, nil
	}
	if current := plan.Digest(); current != digest {
		return before, failf(errclass.Transient, reasonProgressing,
			"%s has changed and now needs plan %s. Review that plan.", c.QualifiedTable(), current)
	}
	if err := requireSchemaAccess(ctx, conn, c); err != nil {
		return before, err
	}
	if err := applyPlan(ctx, conn, c, plan, options); err != nil {
		if hasCode(err, duplicateTable, duplicateObject) || (hasCode(err, uniqueViolation) && !before.Exists) {
			err = failf(errclass.Transient, reasonProgressing,
				"The name of table %s or of its index is in use: %v. If this persists, rename the other object.", c.QualifiedTable(), err)
		}
		return before, err
	}
	return Inspect(ctx, conn, c)
}

// applyPlan runs ordinary steps in one transaction, and concurrent steps one by one. A plan never has
// both kinds.
func applyPlan(ctx context.Context, conn *pgx.Conn, c Contract, plan Plan, options ApplyOptions) error {
	if plan.Steps[0].Concurrent {
		for _, step := range plan.Steps {
			options.BeforeStep(step)
			if err := applyConcurrently(ctx, conn, c, step, options); err != nil {
				return err
			}
		}
		return nil
	}
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		for _, step := range plan.Steps {
			options.BeforeStep(step)
			_, err := tx.Exec(ctx, step.SQL)
			if step.Kind == SetOwner && hasCode(err, insufficientPrivilege, undefinedObject) {
				return failf(errclass.WaitingOnUser, errclass.ReasonPermissionDenied, "The table cannot be assigned to %s. "+
					"Set spec.table.owner to a role that has CREATE on the schema and of which the migration role is a member.",
					quote(c.Owner))
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// refusePooler returns an error if conn goes through a connection pooler. With transaction pooling,
// Apply's advisory lock and timeouts would stay on a server connection that the application uses
// next.
func refusePooler(ctx context.Context, conn *pgx.Conn) error {
	var backendPID uint32
	if err := conn.QueryRow(ctx, "SELECT pg_backend_pid()").Scan(&backendPID); err != nil {
		return fmt.Errorf("detect a connection pooler: %w", err)
	}
	// At login, a pooler announces a process ID of its own.
	if backendPID != conn.PgConn().PID() {
		return failf(errclass.WaitingOnUser, errclass.ReasonInvalidURL,
			"Schema changes cannot go through a pooler such as PgBouncer. "+
				"Connect to PostgreSQL itself (in a cluster, with spec.database.migrationSecretRef).")
	}
	return nil
}

const setTimeoutsSQL = `SELECT set_config('lock_timeout', $1, false), set_config('statement_timeout', $2, false), ` +
	postgres.NoTransactionTimeout

func setTimeouts(ctx context.Context, conn *pgx.Conn, lock, statement time.Duration) error {
	_, err := conn.Exec(ctx, setTimeoutsSQL, postgres.Milliseconds(lock), postgres.Milliseconds(statement))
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
