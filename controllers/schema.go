package controllers

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
)

// inlineBuildLimit is the size in bytes of the largest table that is indexed during a reconcile.
// Larger tables are indexed by a Job.
const inlineBuildLimit = 256 << 20

// inlineBuildTimeout limits an inline index build, which waits for older transactions. The next
// build cleans up after an interrupted one.
const inlineBuildTimeout = time.Minute

// reconcileSchema compares the table with the contract, and applies the plan if that is permitted.
func (r *Reconciler) reconcileSchema(ctx context.Context, s *scope) {
	if s.DB == nil {
		return
	}
	s.InspectTable(ctx)
	facts := &s.Facts.Database.Schema
	if err := r.stopOutdatedMigrations(ctx, s); err != nil {
		facts.ApplyFailure = jobFailure(err)
		return
	}
	if s.Verdict.AwaitsUniqueKey() { // There is no plan while the key is being built.
		facts.Building, facts.ApplyFailure = r.runningMigration(ctx, s)
		return
	}
	if facts.Plan == nil {
		return
	}
	if facts.Missing {
		s.checkQueuesAfterLoss(ctx) // A dropped table is recreated at once if no message waits.
	}
	if !policy.MayMigrate(s.Inbox, &s.Facts, s.now) {
		return
	}
	if s.Table.Bytes > inlineBuildLimit {
		facts.Building, facts.ApplyFailure = r.migrateInJob(ctx, s, s.Verdict.Plan)
		return
	}
	facts.ApplyFailure = r.apply(ctx, s)
}

// apply runs the plan and inspects the table again. All steps use one session, which holds the
// migration's advisory lock.
func (r *Reconciler) apply(ctx context.Context, s *scope) *errclass.Failure {
	connection, release, failure := r.migrationSession(ctx, s)
	if failure != nil {
		return failure
	}
	after, err := func() (dbschema.Observed, error) {
		defer release() // before the inspection needs the reconcile's connection
		return dbschema.Apply(ctx, connection, s.Contract, s.Verdict.Plan.Digest(), dbschema.ApplyOptions{BuildTimeout: inlineBuildTimeout})
	}()
	switch {
	case err != nil:
		return observe.Failure(err)
	case hasMigrationRole(&s.Inbox.Spec): // the migration role may see more than the inbox role
		s.InspectTable(ctx)
	default:
		s.SetTable(ctx, after)
	}
	return nil
}

func hasMigrationRole(spec *v1alpha1.MessagingInboxSpec) bool {
	return spec.Database.MigrationSecretRef != nil && *spec.Database.MigrationSecretRef != spec.Database.SecretRef
}

// migrationSession returns a session of the migration role. Creating a table uses the reconcile's
// connection. A change to an existing table can outlast that connection's response timeout, so it
// gets a dedicated connection without that timeout. So does a separate migration role.
func (r *Reconciler) migrationSession(ctx context.Context, s *scope) (*pgx.Conn, func(), *errclass.Failure) {
	if !s.Table.Exists && !hasMigrationRole(&s.Inbox.Spec) {
		pooled, err := s.pool.Acquire(ctx)
		if err != nil {
			return nil, nil, observe.Failure(err)
		}
		return pooled.Conn(), pooled.Release, nil
	}
	config, failure := s.Role(s.Inbox.Spec.Database.MigrationSecretRef)
	if failure != nil {
		return nil, nil, failure
	}
	if s.Inbox.Spec.Database.MigrationSecretRef != nil {
		if failure = observe.DatabaseMismatch(s.SameDatabase(ctx, config)); failure != nil {
			failure.Message = "spec.database.migrationSecretRef: " + failure.Message
			return nil, nil, failure
		}
	}
	limits := postgres.Short()
	limits.ResponseTimeout = 0
	connection, err := config.Connect(ctx, limits)
	if err != nil {
		return nil, nil, observe.Failure(err)
	}
	return connection, func() { _ = connection.Close(context.WithoutCancel(ctx)) }, nil // a close error is harmless
}
