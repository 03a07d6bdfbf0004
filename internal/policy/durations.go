package policy

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// docs/reference/glossary.md defines the terms that users see. The code derives these ages from them:
//
//	Period              the spec's period, or its default
//	DefaultPeriod       Period if that is the default, or else 0
//	ownRetention        what the resource's own messages require; an explicit period counts as required
//	RunRetention        ownRetention or, with the default period, what a lease requires if that is longer
//	pruneAfter          the longer of RunRetention and DefaultPeriod: what a run deletes
//	EffectiveRetention  the limit that RetentionSafe compares with the required retention
//	ProtectedAge        a record that disappears before this age is a loss
//	lifetime            a record that disappears before this age was deleted by another client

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

// EffectiveRetention returns status.retention.effective. If the period is unset, records that are not
// required are deleted earlier; see Period.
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

// RunRetention returns pruner.Options.Retention.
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

// updatePruneAfter sets status.retention.pruneAfter.
func (d *Decision) updatePruneAfter() {
	d.Status.Retention.PruneAfter = &metav1.Duration{Duration: d.pruneAfter()}
}

// pruneAfter returns the age at which a run deletes records.
func (r *Resource) pruneAfter() time.Duration { return max(r.RunRetention(), r.DefaultPeriod()) }

// ownPeriod returns the age at which the resource would prune without leases.
func (r *Resource) ownPeriod() time.Duration { return max(Period(&r.Spec), r.ownRetention()) }

// lifetime returns the age below which neither the resource's runs nor Symfony delete a record.
func (r *Resource) lifetime() time.Duration {
	if r.Spec.Retention.Period != nil {
		return r.EffectiveRetention()
	}
	return min(max(Period(&r.Spec), r.RunRetention()), r.EffectiveRetention())
}
