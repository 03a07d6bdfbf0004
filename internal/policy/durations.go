package policy

import (
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// docs/reference/glossary.md defines the ages that users see: required, application period and prune after.

// pruningLead is how long before Symfony's garbage collection records are pruned by default. It allows
// for several hourly runs that are missed or reach their time limit.
const pruningLead = 6 * time.Hour

// Period returns spec.retention.period or its default. Runs delete no younger record.
func Period(spec *v1alpha1.MessagingInboxSpec) time.Duration {
	if period := spec.Retention.Period; period != nil {
		return period.Duration.Duration
	}
	application := spec.Retention.ApplicationPeriod.Duration()
	return min(redelivery.DefaultInboxRetention, application-min(pruningLead, application/4))
}

// effectiveRetention returns the limit that must cover required, which is nil if unbounded. An unset
// period grows with required, so only applicationPeriod can be too short. Users do not see this value.
func effectiveRetention(spec *v1alpha1.MessagingInboxSpec, required *time.Duration) time.Duration {
	period := redelivery.DefaultInboxRetention
	switch {
	case spec.Retention.Period != nil:
		period = Period(spec)
	case required != nil:
		period = max(period, *required, redelivery.RoundUp(*required))
	}
	return min(period, spec.Retention.ApplicationPeriod.Duration())
}

// PruneAfter returns the age at which a run deletes records: the longest of the period, the required and
// previous retention, a backlog and the leases. An unbounded window or lease forbids deletion instead.
func (r *Resource) PruneAfter() time.Duration {
	age := r.deletion().Retention
	if l := r.State.BlockingLease; l != nil && l.Retention != lease.Unbounded {
		return max(age, l.Retention)
	}
	return age
}

// deletion describes the records that the resource's runs would delete if the table had no lease.
func (r *Resource) deletion() lease.Deletion {
	age := r.atLeastPrevious(max(Period(&r.Spec), r.State.Backlog))
	if required := r.State.Required; required != nil {
		age = max(age, *required)
	}
	if status := r.Status.Retention; status != nil && status.Required != nil {
		age = max(age, status.Required.Duration) // rounded up, so that the age never appears too short
	}
	return lease.Deletion{ID: leaseID(r.MessagingInbox), Transports: CoveredTransports(&r.Spec), Retention: age}
}

// lifetime returns the age below which neither the resource's runs nor Symfony delete a record.
func (r *Resource) lifetime() time.Duration {
	return min(r.PruneAfter(), effectiveRetention(&r.Spec, r.State.Required))
}
