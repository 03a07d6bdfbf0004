package observe

import (
	"cmp"
	"context"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/leasetable"
	"github.com/messaginginbox/operator/internal/postgres"
)

// ReadLeases reads the leases, unless the table is not an inbox. The caller repeats it after it has
// changed a lease.
func (o *Observer) ReadLeases(ctx context.Context) {
	if !o.Table.Exists || o.Verdict.RenewalBlocker() != nil {
		return
	}
	facts := &o.Facts.Leases
	leases, err := o.LeaseTable().Read(ctx, o.DB)
	facts.ReadFailure = logFailure(ctx, "cannot read the leases", err)
	if err != nil {
		return
	}
	facts.Found = cmp.Or(facts.Found, &leases)
	facts.Current = &leases
}

// LeaseTable returns the leases of the inspected table.
func (o *Observer) LeaseTable() leasetable.Table { return leasetable.New(o.Contract, o.Table) }

// MayWriteLease returns a failure with the missing GRANT if the role cannot write a lease.
func (o *Observer) MayWriteLease(ctx context.Context, q postgres.Querier) *errclass.Failure {
	return o.missingPrivileges(ctx, q, "INSERT", "UPDATE")
}
