package observe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/dbschema/businesskeys"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/postgres/samedatabase"
)

// comparisonTimeLimit bounds each check of the handlers or the pruning role, so that an
// unresponsive server leaves time for the other checks.
const comparisonTimeLimit = 30 * time.Second

// SameDatabase opens a temporary connection and compares it with the inbox's connection.
func (o *Observer) SameDatabase(ctx context.Context, other *postgres.Config) (samedatabase.Verdict, *errclass.Failure) {
	return o.compare(ctx, other, func(*pgx.Conn, samedatabase.Verdict) *errclass.Failure { return nil })
}

// compare is SameDatabase with a further check of the open connection.
func (o *Observer) compare(
	ctx context.Context, other *postgres.Config, check func(*pgx.Conn, samedatabase.Verdict) *errclass.Failure,
) (samedatabase.Verdict, *errclass.Failure) {
	connection, err := other.Connect(ctx, postgres.Short())
	if err != nil {
		return samedatabase.Verdict{}, Failure(err)
	}
	defer func() { _ = connection.Close(context.WithoutCancel(ctx)) }() // nothing was written
	verdict, err := samedatabase.Compare(ctx, o.DB, connection, o.Contract.Schema, o.Contract.Table)
	switch {
	case errors.Is(err, samedatabase.ErrNoAnswer):
		return samedatabase.Verdict{}, &errclass.Failure{Class: errclass.Transient, Reason: v1alpha1.ReasonUnreachable,
			Message: "the connection opens but then does not answer; " +
				"a pooler that also serves the inbox needs two server connections in its pool"}
	case err != nil:
		return verdict, Failure(err)
	}
	return verdict, check(connection, verdict)
}

// DatabaseMismatch returns a failure unless a comparison showed that a connection reaches the inbox's
// database. The operator must not modify any other. It ignores search_path, because the operator's Jobs use
// schema-qualified names.
func DatabaseMismatch(verdict samedatabase.Verdict, failure *errclass.Failure) *errclass.Failure {
	if failure != nil {
		return failure
	}
	onlyTableDiffers := verdict.Reason == samedatabase.ReasonTableMissing || verdict.Reason == samedatabase.ReasonAmbiguousTable
	if verdict.Shared || onlyTableDiffers {
		return nil
	}
	return &errclass.Failure{Class: errclass.WaitingOnUser, Reason: verdict.Reason, Message: verdict.Message}
}

// CheckPruningRole checks that the role of spec.database.pruningSecretRef connects to the inbox's database
// and may prune the table.
func (o *Observer) CheckPruningRole(ctx context.Context) {
	secret := o.Inbox.Spec.Database.PruningSecretRef
	if o.DB == nil || o.Role == nil || secret == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, comparisonTimeLimit)
	defer cancel()
	config, failure := o.Role(secret)
	if failure == nil {
		_, failure = o.compare(ctx, config, func(connection *pgx.Conn, verdict samedatabase.Verdict) *errclass.Failure {
			mismatch := DatabaseMismatch(verdict, nil)
			if mismatch == nil {
				o.Facts.PruningRole = o.pruningPrivileges(ctx, connection)
			}
			return mismatch
		})
	}
	if failure != nil {
		// An active run passed this check when it started, so an inconclusive one blocks only new runs.
		o.Facts.PruningRole = policy.RoleFacts{Denied: failure, WrongDatabase: !policy.Inconclusive(failure)}
	}
}

// pruningPrivileges checks the table privileges that a run requires, and that no row is hidden.
func (o *Observer) pruningPrivileges(ctx context.Context, connection *pgx.Conn) policy.RoleFacts {
	hidden := o.hiddenRecords(ctx, connection)
	denied := cmp.Or(o.missingPrivileges(ctx, connection, "SELECT", "INSERT", "UPDATE", "DELETE"), hidden)
	onlyPrivilege := denied != nil && denied.Class != errclass.Transient && hidden == nil
	return policy.RoleFacts{Denied: denied, MayRenew: onlyPrivilege && o.mayRenew(ctx, connection)}
}

// hiddenRecords returns a failure if row-level security may hide records from the connection's role.
func (o *Observer) hiddenRecords(ctx context.Context, connection *pgx.Conn) *errclass.Failure {
	observed, err := dbschema.Inspect(ctx, connection, o.Contract)
	if err != nil {
		return Failure(err)
	}
	for _, finding := range dbschema.Compare(o.Contract, observed).Findings {
		if finding.Reason == dbschema.ReasonRowLevelSecurity {
			return &errclass.Failure{Class: errclass.WaitingOnUser, Reason: finding.Reason, Message: finding.Message}
		}
	}
	return nil
}

// checkHandlers checks that each declared handler connection reaches the inbox table.
func (o *Observer) checkHandlers(ctx context.Context) {
	if o.Role == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, comparisonTimeLimit)
	defer cancel()
	for _, secret := range o.Inbox.Spec.Database.HandlerSecretRefs {
		var verdict samedatabase.Verdict
		config, failure := o.Role(&secret)
		if failure == nil {
			verdict, failure = o.compare(ctx, config, func(connection *pgx.Conn, v samedatabase.Verdict) *errclass.Failure {
				return o.workerAccess(ctx, connection, v)
			})
		}
		o.Facts.Handlers = append(o.Facts.Handlers,
			policy.HandlerFacts{Secret: secret, Failure: failure, Verdict: policy.ConnectionVerdict(verdict)})
	}
}

// workerAccess returns a failure if workers cannot use the table through a connection to its database.
// Unless the manifest declares the schema, they must find the table through their search_path.
func (o *Observer) workerAccess(ctx context.Context, connection *pgx.Conn, verdict samedatabase.Verdict) *errclass.Failure {
	if !verdict.Shared {
		return nil
	}
	// Privileges come first, because the search_path skips schemas on which the role lacks USAGE.
	failure := o.missingPrivileges(ctx, connection, dbschema.WorkerPrivileges()...)
	if failure == nil && verdict.OutsideSearchPath && o.Inbox.Spec.Database.Schema == "" {
		failure = &errclass.Failure{Class: errclass.WaitingOnUser, Reason: v1alpha1.ReasonAmbiguousTable, Message: fmt.Sprintf(
			"The connection's search_path does not find %s.%s. Set spec.database.schema to the workers' schema.",
			o.Contract.Schema, o.Contract.Table)}
	}
	return failure
}

// checkBusinessKeys checks that a unique index enforces each declared business key.
func (o *Observer) checkBusinessKeys(ctx context.Context) {
	var keys []businesskeys.Key
	for _, declared := range o.Inbox.Spec.BusinessKeys {
		key := businesskeys.Key{Schema: o.Contract.Schema, Table: string(declared.Table)}
		for _, column := range declared.Columns {
			key.Columns = append(key.Columns, string(column))
		}
		keys = append(keys, key)
	}
	findings, err := businesskeys.Check(ctx, o.DB, keys)
	facts := policy.BusinessKeyFacts{Inspected: true, Failure: Failure(err)}
	for _, f := range findings {
		facts.Findings = append(facts.Findings, policy.KeyFinding{
			Enforced: f.Enforced, Index: f.Index, Missing: f.Missing, SQL: f.SQL,
		})
	}
	o.Facts.BusinessKeys = facts
}
