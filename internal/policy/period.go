package policy

import (
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// A run deletes a record that is older than both Period and RunRetention, and than the safe cutoff.
// Period is the user's choice, and RunRetention is what messages require; an explicit period counts as
// required. EffectiveRetention is the limit that RetentionSafe compares with the window.

// pruningLead is how long before Symfony's garbage collection records are pruned by default. It allows
// for several hourly runs that are missed or reach their time limit.
const pruningLead = 6 * time.Hour

// aheadOfSymfony returns the age at which a run must delete a record to precede Symfony.
func aheadOfSymfony(spec *v1alpha1.MessagingInboxSpec) time.Duration {
	application := spec.Retention.ApplicationPeriod.Duration()
	return application - min(pruningLead, application/4)
}

// Period returns spec.retention.period or its default. Runs delete no younger record.
func Period(spec *v1alpha1.MessagingInboxSpec) time.Duration {
	if period := spec.Retention.Period; period != nil {
		return period.Duration.Duration
	}
	return min(redelivery.DefaultInboxRetention, aheadOfSymfony(spec))
}

// effectiveRetention returns the retention that must cover required, which is nil if unbounded. An unset
// period grows with required, so only applicationPeriod can be too short.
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

// EffectiveRetention returns status.retention.effective for the declared transports. If the period is
// unset, records that are not required are deleted earlier; see Period.
func EffectiveRetention(spec *v1alpha1.MessagingInboxSpec) time.Duration {
	return effectiveRetention(spec, requiredRetention(spec, Requirement(spec)))
}

// EffectiveRetention is like the function EffectiveRetention, but includes observed settings.
func (r *Resource) EffectiveRetention() time.Duration {
	return effectiveRetention(&r.Spec, r.State.Required)
}

// ownRetention returns the retention that a run must honor for the resource's own messages.
func (r *Resource) ownRetention() time.Duration {
	if r.Spec.Retention.Period != nil {
		return r.atLeastPrevious(Period(&r.Spec))
	}
	required := r.State.Backlog
	if r.State.Required != nil {
		required = max(required, *r.State.Required)
	}
	return min(r.atLeastPrevious(required), lease.MaxHonored)
}

// PruningPeriod returns the age at which the resource prunes, apart from the time zone margin and
// other resources.
func (r *Resource) PruningPeriod() time.Duration { return max(Period(&r.Spec), r.ownRetention()) }

// RunRetention returns pruner.Options.Retention, to which a run always adds the time zone margin.
func (r *Resource) RunRetention() time.Duration {
	if r.Spec.Retention.Period != nil {
		return r.ownRetention()
	}
	return max(r.ownRetention(), r.State.RequiredByOthers)
}

// DefaultPeriod returns pruner.Options.DefaultPeriod, which is 0 if the spec has a period.
func (r *Resource) DefaultPeriod() time.Duration {
	if r.Spec.Retention.Period != nil {
		return 0
	}
	return Period(&r.Spec)
}

// lifetime returns the age below which neither the resource's runs nor Symfony delete a record.
func (r *Resource) lifetime() time.Duration {
	if r.Spec.Retention.Period != nil {
		return r.EffectiveRetention()
	}
	return min(max(Period(&r.Spec), r.RunRetention()), r.EffectiveRetention())
}
