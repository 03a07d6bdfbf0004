package observe

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/dbschema/businesskeys"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/postgres/samedatabase"
)

// SameDatabase opens a temporary connection and compares it with the inbox's connection.
func SameDatabase(
	ctx context.Context, inbox samedatabase.Beginner, other *postgres.Config, spec *v1alpha1.MessagingInboxSpec,
) (samedatabase.Verdict, *errclass.Failure) {
	connection, closeConn, failure := open(ctx, other)
	if failure != nil {
		return samedatabase.Verdict{}, failure
	}
	defer closeConn()
	return compare(ctx, inbox, connection, spec)
}

// Handler is like SameDatabase, and also checks that workers can use the table through the
// connection. Unless the manifest declares the schema, they must find it through their search_path.
func Handler(
	ctx context.Context, inbox samedatabase.Beginner, handler *postgres.Config, spec *v1alpha1.MessagingInboxSpec, schemaDeclared bool,
) (samedatabase.Verdict, *errclass.Failure) {
	connection, closeConn, failure := open(ctx, handler)
	if failure != nil {
		return samedatabase.Verdict{}, failure
	}
	defer closeConn()
	verdict, failure := compare(ctx, inbox, connection, spec)
	if failure != nil || !verdict.Shared {
		return verdict, failure
	}
	// Privileges come first, because the search_path skips schemas on which the role lacks USAGE.
	failure = missingPrivileges(ctx, connection, spec, dbschema.WorkerPrivileges()...)
	if failure == nil && verdict.OutsideSearchPath && !schemaDeclared {
		failure = &errclass.Failure{Class: errclass.WaitingOnUser, Reason: v1alpha1.ReasonAmbiguousTable, Message: fmt.Sprintf(
			"The connection's search_path does not find %s.%s. Set spec.database.schema to the workers' schema.",
			spec.Database.Schema, spec.Table.Name)}
	}
	return verdict, failure
}

// PruningRole describes the pruning connection.
type PruningRole struct {
	// Verdict compares the connection with the inbox's. The other fields are set only if ReachesInbox.
	Verdict samedatabase.Verdict
	// Denied is set if the role lacks a privilege or is subject to row-level security.
	Denied *errclass.Failure
	// DeniedOnlyDeletion is true if the role can renew records despite Denied.
	DeniedOnlyDeletion bool
}

// Pruner compares the pruning connection with the inbox's, like SameDatabase. If both reach the same
// database, it also checks the pruning role.
func Pruner(
	ctx context.Context, inbox samedatabase.Beginner, pruner *postgres.Config, spec *v1alpha1.MessagingInboxSpec,
) (role PruningRole, failure *errclass.Failure) {
	connection, closeConn, failure := open(ctx, pruner)
	if failure != nil {
		return role, failure
	}
	defer closeConn()
	if role.Verdict, failure = compare(ctx, inbox, connection, spec); failure != nil || !ReachesInbox(role.Verdict) {
		return role, failure
	}
	hidden := hiddenRecords(ctx, connection, spec)
	denied := cmp.Or(missingPrivileges(ctx, connection, spec, pruningPrivileges(spec)...), hidden)
	if denied != nil && denied.Class == errclass.Transient {
		return role, denied // the check itself failed
	}
	role.Denied, role.DeniedOnlyDeletion = denied, denied != nil && hidden == nil && mayRenew(ctx, connection, spec)
	return role, nil
}

// ReachesInbox reports whether a connection reaches the inbox's database. It ignores search_path,
// because the operator's Jobs use schema-qualified names.
func ReachesInbox(verdict samedatabase.Verdict) bool {
	return verdict.Shared || verdict.Reason == samedatabase.ReasonTableMissing ||
		verdict.Reason == samedatabase.ReasonAmbiguousTable
}

func open(ctx context.Context, target *postgres.Config) (connection *pgx.Conn, closeConn func(), failure *errclass.Failure) {
	connection, err := target.Connect(ctx, postgres.Short())
	if err != nil {
		return nil, nil, failureOf(err)
	}
	return connection, func() { _ = connection.Close(context.WithoutCancel(ctx)) }, nil // nothing was written
}

func compare(
	ctx context.Context, inbox samedatabase.Beginner, connection *pgx.Conn, spec *v1alpha1.MessagingInboxSpec,
) (samedatabase.Verdict, *errclass.Failure) {
	verdict, err := samedatabase.Compare(ctx, inbox, connection, string(spec.Database.Schema), string(spec.Table.Name))
	if errors.Is(err, samedatabase.ErrNoAnswer) {
		return samedatabase.Verdict{}, &errclass.Failure{Class: errclass.Transient, Reason: v1alpha1.ReasonUnreachable,
			Message: "the connection opens but then does not answer; " +
				"a pooler that also serves the inbox needs two server connections in its pool"}
	}
	return verdict, failureOf(err)
}

// BusinessKeys checks that a unique index enforces each declared business key.
func BusinessKeys(
	ctx context.Context, q businesskeys.Querier, spec *v1alpha1.MessagingInboxSpec,
) policy.BusinessKeyFacts {
	findings, err := businesskeys.Check(ctx, q, policy.BusinessKeys(spec))
	return policy.BusinessKeyFacts{Inspected: true, Failure: failureOf(err), Findings: findings}
}
