package pruner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
)

// lockClass is the first half of the advisory lock's key; the table's oid is the second.
const lockClass = 0x70727565 // "prue"

// preflightStatements is how many statements preflight needs at most.
const preflightStatements = 12

// preflightTimeout returns the client-side timeout of preflight. Its statements only read the catalog, so
// a minute without a result means that the server or a proxy has stopped answering.
func (s *session) preflightTimeout() time.Duration {
	return min(s.timeFor(preflightStatements), time.Minute)
}

// preflight checks the server, the table and the role's privileges. The error is a *refusal if the
// run must not start. It uses one transaction, because behind a pooler only a transaction can have a
// lock timeout.
func preflight(ctx context.Context, conn *pgx.Conn, o Options) (t table, err error) {
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		limits := postgres.Limits{LockTimeout: o.LockTimeout, StatementTimeout: o.StatementTimeout}
		checkErr := limits.ApplyLocal(ctx, tx)
		if checkErr == nil {
			t, checkErr = checkDatabase(ctx, tx, o)
		}
		return checkErr
	})
	return t, err
}

func checkDatabase(ctx context.Context, conn pgx.Tx, o Options) (table, error) {
	facts, err := postgres.ReadFacts(ctx, conn)
	if err != nil {
		return table{}, fmt.Errorf("read the server settings: %w", err)
	}
	if err = facts.Check(); err != nil {
		return table{}, &refusal{reason: postgres.Classify(err).Reason, message: err.Error()}
	}
	observed, err := dbschema.Inspect(ctx, conn, o.Contract)
	if err != nil {
		return table{}, err
	}
	verdict := dbschema.Compare(o.Contract, observed)
	if finding := verdict.RenewalBlocker(); finding != nil && o.Renewal != nil {
		return table{}, &refusal{reason: finding.Reason, message: finding.Message}
	}
	t := newTable(o.Contract, observed, o.Transports)
	err = checkDeletion(ctx, conn, o, verdict, facts.User)
	var refused *refusal
	if o.Renewal == nil || !errors.As(err, &refused) {
		return t, err
	}
	t.deletionRefusal = refused
	if o.DryRun {
		return t, requirePrivileges(ctx, conn, o, "SELECT")
	}
	if err = requirePrivileges(ctx, conn, o, dbschema.RenewalPrivileges()...); err != nil {
		if refused.reason == errclass.ReasonPermissionDenied {
			err = refused // It lists all missing privileges, so that one GRANT fixes them.
		}
		return t, err
	}
	if err = requirePrivileges(ctx, conn, o, "INSERT"); errors.As(err, &refused) {
		t.scanProblem = "the lease row cannot be written. " + refused.message
		return t, nil
	}
	return t, err
}

// checkDeletion returns a *refusal if the table or the role's privileges forbid deletion.
func checkDeletion(ctx context.Context, conn pgx.Tx, o Options, verdict dbschema.Verdict, user string) error {
	for _, finding := range verdict.Findings {
		if finding.Blocking {
			return &refusal{reason: finding.Reason, message: finding.Message}
		}
	}
	privileges := []string{"SELECT", "INSERT", "UPDATE", "DELETE"} // Every run writes its lease row.
	if o.DryRun {
		privileges = []string{"SELECT"}
	}
	if err := requirePrivileges(ctx, conn, o, privileges...); err != nil || o.MaxReplicaLag == 0 {
		return err
	}
	return checkReplicasVisible(ctx, conn, user)
}

// requirePrivileges returns a *refusal if the role lacks a privilege on the table.
func requirePrivileges(ctx context.Context, conn pgx.Tx, o Options, privileges ...string) error {
	err := dbschema.RequirePrivileges(ctx, conn, o.Contract, privileges...)
	if err == nil {
		return nil
	}
	if failure := dbschema.Classify(err); failure.Reason == errclass.ReasonPermissionDenied {
		return &refusal{reason: failure.Reason, message: failure.Message}
	}
	return err
}

// checkReplicasVisible refuses a run whose role cannot see the replication lag.
func checkReplicasVisible(ctx context.Context, conn postgres.Querier, user string) error {
	var hidden int
	err := conn.QueryRow(ctx, `SELECT count(*) FROM pg_stat_replication WHERE state IS NULL`).Scan(&hidden)
	if err != nil {
		return fmt.Errorf("list the replicas: %w", err)
	}
	if hidden > 0 {
		return refuse(errclass.ReasonPermissionDenied,
			"the role %s cannot see the lag of %d replicas, which maxReplicaLag requires. Grant it pg_monitor",
			user, hidden)
	}
	return nil
}

// errAlreadyRunning ends a run without a failure: any renewal is done, and another run deletes.
var errAlreadyRunning = errors.New("another run is pruning the table now, so this one deleted nothing")

// takeLock acquires an advisory lock that excludes other runs on the table. Behind a pooler it does
// nothing, which is safe: concurrent runs only compete for the same expired records.
func takeLock(ctx context.Context, db *session, t table) (unlock func(context.Context) error, err error) {
	if db.pooled {
		return func(context.Context) error { return nil }, nil
	}
	request, done := db.requestContext(ctx, db.timeFor(1))
	defer done()
	var taken bool
	row := db.conn.QueryRow(request, `SELECT pg_try_advisory_lock($1::int, $2::int)`, int32(lockClass), lockKey(t))
	if err := row.Scan(&taken); err != nil {
		return nil, fmt.Errorf("acquire the advisory lock: %w", err)
	}
	if !taken {
		return nil, errAlreadyRunning
	}
	return func(ctx context.Context) error {
		if db.conn.IsClosed() {
			return nil // the lock was released with the session
		}
		request, done := db.requestContext(ctx, db.statementTimeout)
		defer done()
		_, err := db.conn.Exec(request, `SELECT pg_advisory_unlock($1::int, $2::int)`, int32(lockClass), lockKey(t))
		return err
	}, nil
}

// lockKey reinterprets the table's unsigned OID as a signed key.
func lockKey(t table) int32 { return int32(t.oid) } // #nosec G115 -- different oids still have different keys
