package observe

import (
	"context"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/tablestats"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
)

// Transports finds unknown transport names in the table and the newest record of each covered
// transport. The result is empty if the table does not meet the contract.
func Transports(
	ctx context.Context, on postgres.Beginner, spec *v1alpha1.MessagingInboxSpec, schema policy.SchemaFacts,
	names tablestats.Names,
) (tablestats.Transports, *errclass.Failure) {
	if !schema.Usable() {
		return tablestats.Transports{}, nil
	}
	found, err := tablestats.ReadTransports(ctx, on, policy.Contract(spec), schema.Observed, names)
	return found, failureOf(err)
}
