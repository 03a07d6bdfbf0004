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

// reconcileSchema compares the table with the contract, and applies the plan where the
// policy allows it.
func (r *Reconciler) reconcileSchema(ctx context.Context, s *scope) {
	if s.pool != nil {
		s.database.Schema = r.observeAndApply(ctx, s)
		// If inspection fails, keep the last status, because other resources of the same table find this
		// resource by its table ID.
		if s.database.Schema.Failure == nil || s.status().Schema == nil {
			s.status().Schema = policy.SchemaStatus(s.database.Schema)
			s.status().Schema.TableID = policy.TableID(s.pool.Config().ConnConfig.Database,
				policy.Contract(&s.inbox.Spec), s.database.Schema.Observed)
			s.status().Schema.Table = string(s.inbox.Spec.Database.Schema + "." + s.inbox.Spec.Table.Name)
			s.status().Schema.SystemIdentifier = s.database.Server.SystemIdentifier
		}
	}
	s.set(policy.SchemaReady(&s.inbox.Spec, s.database))
}

func (r *Reconciler) observeAndApply(ctx context.Context, s *scope) policy.SchemaFacts {
	facts := observe.Schema(ctx, s.pool, &s.inbox.Spec)
	if err := r.stopOutdatedMigrations(ctx, s, facts.Verdict); err != nil {
		facts.ApplyFailure = jobFailure(err)
		return facts
	}
	if facts.Failure == nil && !facts.Observed.Exists {
		facts.RecreateRefusal = r.recordMissingTable(ctx, s)
	}
	if facts.Failure != nil || facts.RecreateRefusal != "" || !policy.MayApply(&s.inbox.Spec, facts.Verdict) {
		return facts
	}
	if facts.Observed.Bytes > inlineBuildLimit {
		facts.Building, facts.ApplyFailure = r.migrateInJob(ctx, s, facts.Verdict.Plan)
		return facts
	}
	after, failure := r.apply(ctx, s, facts)
	switch {
	case failure != nil:
		facts.ApplyFailure = failure
		return facts
	case hasMigrationRole(&s.inbox.Spec): // the migration role may see more than the inbox role
		return observe.Schema(ctx, s.pool, &s.inbox.Spec)
	default:
		return observe.SchemaOf(ctx, s.pool, &s.inbox.Spec, after)
	}
}

// recordMissingTable adds the loss of a dropped table's records to the history, and explains why the
// table must not be recreated automatically. It returns "" if the table held no required records or
// the loss has ended.
func (r *Reconciler) recordMissingTable(ctx context.Context, s *scope) string {
	if s.resource.HeldRecords(s.memory.history, s.earliestNow) {
		s.memory.history = s.memory.history.AfterDrop(s.clock, s.resource.ProtectedAge())
	}
	r.endHarmlessLoss(ctx, s)
	return s.resource.RefuseNewTable(s.warningFacts())
}

// apply runs the schema plan. All steps use one session, which holds the migration's advisory lock.
func (r *Reconciler) apply(ctx context.Context, s *scope, facts policy.SchemaFacts) (dbschema.Observed, *errclass.Failure) {
	connection, release, failure := r.migrationSession(ctx, s, facts.Observed.Exists)
	if failure != nil {
		return dbschema.Observed{}, failure
	}
	defer release()
	after, err := dbschema.Apply(ctx, connection, policy.Contract(&s.inbox.Spec), facts.Verdict.Plan.Digest(),
		dbschema.ApplyOptions{BuildTimeout: inlineBuildTimeout})
	if err != nil {
		return dbschema.Observed{}, classified(err)
	}
	return after, nil
}

func hasMigrationRole(spec *v1alpha1.MessagingInboxSpec) bool {
	return spec.Database.MigrationSecretRef != nil && *spec.Database.MigrationSecretRef != spec.Database.SecretRef
}

// migrationSession returns a session of the migration role. Creating a table uses a pooled session,
// whose catalog cache is warm. A change to an existing table can outlast the pool's response
// timeout, so it gets a dedicated connection without that timeout. So does a separate migration
// role.
func (r *Reconciler) migrationSession(ctx context.Context, s *scope, tableExists bool) (*pgx.Conn, func(), *errclass.Failure) {
	if !tableExists && !hasMigrationRole(&s.inbox.Spec) {
		pooled, err := s.pool.Acquire(ctx)
		if err != nil {
			return nil, nil, classified(err)
		}
		return pooled.Conn(), pooled.Release, nil
	}
	config, failure := r.databaseConfig(ctx, s.inbox, s.inbox.Spec.Database.MigrationSecretRef)
	if failure != nil {
		return nil, nil, failure
	}
	if s.inbox.Spec.Database.MigrationSecretRef != nil {
		if failure = databaseMismatch(observe.SameDatabase(ctx, s.pool, config, &s.inbox.Spec)); failure != nil {
			failure.Message = "spec.database.migrationSecretRef: " + failure.Message
			return nil, nil, failure
		}
	}
	limits := postgres.Short()
	limits.ResponseTimeout = 0
	connection, err := config.Connect(ctx, limits)
	if err != nil {
		return nil, nil, classified(err)
	}
	return connection, func() { _ = connection.Close(context.WithoutCancel(ctx)) }, nil // a close error is harmless
}
