package policy

import (
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// docs/reference/glossary.md defines the ages that users see: required, application period and prune after.

// pruningLead is how long before Symfony's garbage collection records are pruned by default. It allows
// for several hourly runs that are missed or reach their time limit.
const pruningLead = 6 * time.Hour

// Period returns spec.retention.period, or by default an age just below applicationPeriod. Runs delete no
// younger record.
func Period(spec *v1alpha1.MessagingInboxSpec) time.Duration {
	if period := spec.Retention.Period; period != nil {
		return period.Duration.Duration
	}
	application := spec.Retention.ApplicationPeriod.Duration()
	return application - min(pruningLead, application/4)
}

// effectiveRetention returns the limit that must cover the required retention. Runs never delete below
// the required retention, so an unset period is no limit. Users do not see this value.
func effectiveRetention(spec *v1alpha1.MessagingInboxSpec) time.Duration {
	application := spec.Retention.ApplicationPeriod.Duration()
	if spec.Retention.Period == nil {
		return application
	}
	return min(Period(spec), application)
}

// cappedRetention is effectiveRetention, but if period is unset, it is capped at the longer of seven days
// and required. required is nil if unbounded.
//
// The cap keeps a declared year out of places where it would do harm. A keep of a year would postpone a
// period that is set later. Loss detection would report an emptied table months after its last record.
// An uncovered transport would stay listed long after its records are gone.
func cappedRetention(spec *v1alpha1.MessagingInboxSpec, required *time.Duration) time.Duration {
	if spec.Retention.Period != nil {
		return effectiveRetention(spec)
	}
	limit := redelivery.DefaultInboxRetention
	if required != nil {
		limit = max(limit, redelivery.RoundUp(*required))
	}
	return min(effectiveRetention(spec), limit)
}

// PruneAfter returns the age at which records expire: the period, but at least the required retention. A run
// keeps expired records while the lease rows need them.
func (r *Resource) PruneAfter() time.Duration {
	if status := r.Status.Retention; status != nil && status.Required != nil {
		return max(Period(&r.Spec), status.Required.Duration)
	}
	return Period(&r.Spec)
}

// lifetime returns the age below which neither the resource's runs nor Symfony delete a record.
func (r *Resource) lifetime() time.Duration {
	return min(r.PruneAfter(), effectiveRetention(&r.Spec))
}

// cappedLifetime is lifetime, but at most cappedRetention.
func (r *Resource) cappedLifetime() time.Duration {
	return min(r.lifetime(), cappedRetention(&r.Spec, r.State.Required))
}
