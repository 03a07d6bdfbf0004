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
	application := spec.Retention.GetApplicationPeriod()
	return application - min(pruningLead, application/4)
}

// effectiveRetention returns the limit that must cover the required retention. Runs never delete below
// the required retention, so an unset period is no limit. Users do not see this value.
func effectiveRetention(spec *v1alpha1.MessagingInboxSpec) time.Duration {
	application := spec.Retention.GetApplicationPeriod()
	if spec.Retention.Period == nil {
		return application
	}
	return min(Period(spec), application)
}

// cappedRetention is effectiveRetention, but if period is unset, it is capped at the longer of seven days
// and required.
//
// Without the cap, a declared year could become a keep of a year, which would postpone a period that is set
// later.
func cappedRetention(spec *v1alpha1.MessagingInboxSpec, required time.Duration) time.Duration {
	if spec.Retention.Period != nil {
		return effectiveRetention(spec)
	}
	limit := max(redelivery.DefaultInboxRetention, redelivery.RoundUp(required))
	return min(effectiveRetention(spec), limit)
}

// Ages are the ages of a record that follow from the spec.
type Ages struct {
	// Required is the required retention before rounding, or nil if it is unbounded.
	Required *time.Duration
	// PruneAfter is the age at which records expire: the period, but at least the required retention. A run
	// keeps expired records while the lease rows need them.
	PruneAfter time.Duration
	// lifetime is the age below which neither the resource's runs nor Symfony delete a record.
	lifetime time.Duration
}

func agesOf(spec *v1alpha1.MessagingInboxSpec, requirement redelivery.Requirement) Ages {
	pruneAfter := Period(spec)
	if required, bounded := roundedRetention(spec, requirement); bounded {
		pruneAfter = max(pruneAfter, required)
	}
	return Ages{
		Required:   requiredRetention(spec, requirement),
		PruneAfter: pruneAfter,
		lifetime:   min(pruneAfter, effectiveRetention(spec)),
	}
}

// roundedRetention returns the required retention as users see it.
func roundedRetention(spec *v1alpha1.MessagingInboxSpec, requirement redelivery.Requirement) (required time.Duration, bounded bool) {
	return requirement.Recommended(spec.Retention.GetMarginPercent(), effectiveRetention(spec))
}

func retentionStatus(in *inputs) *v1alpha1.RetentionStatus {
	status := &v1alpha1.RetentionStatus{
		ApplicationPeriod: v1alpha1.NewCompactDuration(in.spec.Retention.GetApplicationPeriod()),
		PruneAfter:        v1alpha1.NewCompactDuration(in.ages.PruneAfter),
	}
	if required, bounded := roundedRetention(in.spec, in.requirement); bounded {
		status.Required = v1alpha1.NewCompactDuration(required)
	}
	return status
}
