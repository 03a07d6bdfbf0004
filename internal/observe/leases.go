package observe

import (
	"context"

	"github.com/messaginginbox/operator/internal/inbox/leasetable"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
)

// Leases reads the leases. The set is empty if the table is not a usable inbox.
func Leases(
	ctx context.Context, db postgres.Beginner, spec *v1alpha1.MessagingInboxSpec, schema policy.SchemaFacts,
) (lease.Set, *errclass.Failure) {
	if !schema.Renewable {
		return lease.Set{}, nil
	}
	set, err := leasetable.New(policy.Contract(spec), schema.Observed).Read(ctx, db)
	return set, failureOf(err)
}

// MayWriteLease returns a failure with the missing GRANT if the role cannot write a lease.
func MayWriteLease(ctx context.Context, q postgres.Querier, spec *v1alpha1.MessagingInboxSpec) *errclass.Failure {
	return missingPrivileges(ctx, q, spec, "INSERT", "UPDATE")
}

// pruningPrivileges returns the table privileges that a pruning run requires.
func pruningPrivileges(spec *v1alpha1.MessagingInboxSpec) []string {
	if policy.Renews(spec) {
		return []string{"SELECT", "INSERT", "UPDATE", "DELETE"}
	}
	return []string{"SELECT", "DELETE"}
}
