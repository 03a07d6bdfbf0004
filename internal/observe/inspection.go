// Package observe gathers facts about a database for the controller and the CLI. Package
// conditions evaluates them.
package observe

import (
	"context"
	"errors"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
)

// Querier is a connection or a pool.
type Querier interface {
	postgres.Querier
	dbschema.Querier
}

// Server reads the server's facts. It returns a failure if the server is unusable, for example too
// old or a replica.
func Server(ctx context.Context, q postgres.Querier, target *postgres.Config) (postgres.Facts, *errclass.Failure) {
	facts, err := postgres.ReadFacts(ctx, q)
	if err == nil {
		err = facts.Check()
	}
	return facts, failureOf(postgres.At(target, err))
}

// ResolveSchema fills in an unset spec.database.schema from the connection's search_path. Every other
// role and Job then uses that schema, whatever its own search_path is.
func ResolveSchema(ctx context.Context, q Querier, spec *v1alpha1.MessagingInboxSpec) *errclass.Failure {
	if spec.Database.Schema != "" {
		return nil
	}
	schema, err := dbschema.ResolveSchema(ctx, q, string(spec.Table.Name))
	spec.Database.Schema = v1alpha1.Identifier(schema)
	return failureOf(err)
}

// Schema compares the table with the contract.
func Schema(ctx context.Context, q Querier, spec *v1alpha1.MessagingInboxSpec) policy.SchemaFacts {
	observed, err := dbschema.Inspect(ctx, q, policy.Contract(spec))
	if err != nil {
		return policy.SchemaFacts{Failure: failureOf(err)}
	}
	return SchemaOf(ctx, q, spec, observed)
}

// SchemaOf is Schema for a table that the same role has just inspected.
func SchemaOf(
	ctx context.Context, q postgres.Querier, spec *v1alpha1.MessagingInboxSpec, observed dbschema.Observed,
) policy.SchemaFacts {
	facts := policy.SchemaFacts{Observed: observed, Verdict: dbschema.Compare(policy.Contract(spec), observed)}
	if facts.Verdict.Met() {
		facts.Failure = missingPrivileges(ctx, q, spec, mainPrivileges(spec)...)
	}
	facts.Renewable = facts.Usable() ||
		facts.Verdict.RenewalBlocker() == nil && (spec.Database.PruningSecretRef != nil || mayRenew(ctx, q, spec))
	return facts
}

// mayRenew reports whether the connection's role has the privileges to renew records.
func mayRenew(ctx context.Context, q postgres.Querier, spec *v1alpha1.MessagingInboxSpec) bool {
	return missingPrivileges(ctx, q, spec, dbschema.RenewalPrivileges()...) == nil
}

// hiddenRecords returns a failure if row-level security may hide records from the connection's
// role.
func hiddenRecords(ctx context.Context, q Querier, spec *v1alpha1.MessagingInboxSpec) *errclass.Failure {
	contract := policy.Contract(spec)
	observed, err := dbschema.Inspect(ctx, q, contract)
	if err != nil {
		return failureOf(err)
	}
	for _, finding := range dbschema.Compare(contract, observed).Findings {
		if finding.Reason == dbschema.ReasonRowLevelSecurity {
			return &errclass.Failure{Class: errclass.WaitingOnUser, Reason: finding.Reason, Message: finding.Message}
		}
	}
	return nil
}

// missingPrivileges returns a failure if the connection's role lacks any of the wanted table
// privileges.
func missingPrivileges(
	ctx context.Context, q postgres.Querier, spec *v1alpha1.MessagingInboxSpec, wanted ...string,
) *errclass.Failure {
	err := dbschema.RequirePrivileges(ctx, q, policy.Contract(spec), wanted...)
	if errors.Is(err, postgres.ErrNotFound) {
		return nil // the table was just dropped; the next inspection reports it
	}
	return failureOf(err)
}

// mainPrivileges returns the privileges that the role of spec.database.secretRef needs. That role is
// normally the workers' own. It may be read-only if another role prunes.
func mainPrivileges(spec *v1alpha1.MessagingInboxSpec) []string {
	switch {
	case spec.Database.PruningSecretRef != nil:
		return []string{"SELECT"}
	case policy.Renews(spec):
		return append(dbschema.WorkerPrivileges(), "UPDATE")
	default:
		return dbschema.WorkerPrivileges()
	}
}

func failureOf(err error) *errclass.Failure {
	if err == nil {
		return nil
	}
	failure := dbschema.Classify(err)
	return &failure
}
