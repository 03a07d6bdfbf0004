package policy

import (
	"cmp"
	"fmt"
	"math"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// PreviousRetention is the retention that was required before a spec change. Messages sent earlier
// still follow the old settings, such as a removed failure transport or a longer delay.
type PreviousRetention struct {
	// Required is the value before the change.
	Required time.Duration `json:"required"`
	// Until is the last time at which a message from before the change can be redelivered.
	Until time.Time `json:"until"`
	// Kept and InForceFor are set if applicationPeriod was lowered below Required. They are Kept.Age at that
	// time, and how long it had exceeded the new period.
	Kept       time.Duration `json:"kept,omitempty"`
	InForceFor time.Duration `json:"inForceFor,omitempty"`
}

// Kept tracks the age up to which records are both required and not deleted by Symfony. It distinguishes
// a commit that is reverted after a minute from a setting that messages have relied on for weeks.
type Kept struct {
	Age time.Duration `json:"age"`
	// RaisedAt is when Age last grew, and RaisedFrom is its value before. They are zero if it never has.
	RaisedAt   time.Time     `json:"raisedAt,omitzero"`
	RaisedFrom time.Duration `json:"raisedFrom,omitempty"`
}

// Raise describes the last spec change that raised the required retention.
type Raise struct {
	At   time.Time     `json:"at"`
	From time.Duration `json:"from"`
}

// briefChange is how long a setting may be in force before its reversal causes a warning. Raises that
// follow each other within this time count as one.
const briefChange = time.Hour

// exceededFor returns an upper bound on how long Age has exceeded period.
func (k Kept) exceededFor(period time.Duration, now time.Time) time.Duration {
	if k.RaisedAt.IsZero() || k.RaisedFrom > period {
		return math.MaxInt64
	}
	return now.Sub(k.RaisedAt)
}

// updateRequirement records the windows of the transports and the retention that they require.
func (e *evaluation) updateRequirement() {
	requirement, _ := ObservedRequirement(&e.Spec, e.Observations)
	e.setRequirement(requirement, e.clock)
	e.setTransports(requirement, e.Observations)
}

// setTransports records the windows and the probe results of the transports. setRequirement must be
// called first.
func (r *Resource) setTransports(requirement redelivery.Requirement, observations Observations) {
	r.Status.Transports, r.State.Brokers = transportStatuses(requirement), observations.Settings
	addObservations(r.Status.Transports, observations)
	r.State.Backlog = r.backlogRetention(observations)
}

// setRequirement records the required retention in the status and the state. If a spec change has
// lowered it, the old value becomes the previous retention. now is the database's time.
func (r *Resource) setRequirement(requirement redelivery.Requirement, now time.Time) {
	r.Status.Retention = cmp.Or(r.Status.Retention, &v1alpha1.RetentionStatus{})
	status, before, after := r.Status.Retention, r.State.Required, requiredRetention(&r.Spec, requirement)
	specChanged := r.Status.ObservedGeneration != r.Generation
	if before != nil && (after == nil || *after > *before) {
		r.recordSharedCutoff(now)
		if specChanged && now.Sub(r.State.Raise.At) > briefChange {
			r.State.Raise = Raise{At: now, From: *before}
		}
	}
	// An unbounded window is not carried over. A bounded one is carried over in full, even if the
	// configured retention was shorter: pruning was blocked then, so the older records may still
	// exist.
	if specChanged && before != nil && (after == nil || *after < *before) {
		r.carryOver(*before, after, now)
	}
	if after != nil && *after <= r.State.Raise.From {
		r.State.Raise = Raise{}
	}
	if r.State.Required = after; after != nil {
		r.trackKept(now)
		if reset := r.State.Reset; reset != nil && reset.Until.IsZero() {
			reset.Until = endOf(*after, now)
		}
	}

	effective := effectiveRetention(&r.Spec, r.State.Required)
	status.ApplicationPeriod = r.Spec.Retention.ApplicationPeriod.Compact()
	status.Required = nil
	if rounded, bounded := requirement.Recommended(int64(r.Spec.Retention.MarginPercent), effective); bounded {
		status.Required = &v1alpha1.CompactDuration{Duration: rounded}
	}
}

// carryOver keeps a retention in force that a spec change has lowered. Only the part that messages have
// relied on becomes the previous retention, which has a warning.
func (r *Resource) carryOver(before time.Duration, after *time.Duration, now time.Time) {
	relied := before
	if after != nil && !r.recordedWindowExceeds(*after) {
		relied = 0
	} else if now.Sub(r.State.Raise.At) <= briefChange {
		relied = min(before, r.State.Raise.From)
	}
	if relied < before {
		r.State.Reverted = r.State.Reverted.extend(before, now)
	}
	if after == nil || relied > *after {
		r.State.Previous = r.State.Previous.extend(relied, now)
	}
}

// endOf returns the first whole second after a retention that starts now.
func endOf(retention time.Duration, now time.Time) time.Time {
	return now.Add(retention).Add(time.Second).Truncate(time.Second)
}

// recordedWindowExceeds reports whether a record may depend on a window in the status that requires
// more than the retention. It is false only if all such transports are known to have had no record.
func (r *Resource) recordedWindowExceeds(retention time.Duration) bool {
	found := false
	for _, t := range r.Status.Transports {
		if !t.Covered || t.Window == nil || r.withMargin(t.Window.Duration) <= retention {
			continue
		}
		if found = true; t.LastRecord != nil || r.State.NoRecordsBefore[t.Name] == 0 {
			return true
		}
	}
	return !found // The margin was lowered.
}

func (r *Resource) withMargin(window time.Duration) time.Duration {
	required, _ := redelivery.Requirement{Bounded: true, Required: window}.WithMargin(int64(r.Spec.Retention.MarginPercent))
	return required
}

// trackKept updates State.Kept, and notes in the previous retention if applicationPeriod was lowered.
func (r *Resource) trackKept(now time.Time) {
	kept, application := &r.State.Kept, r.Spec.Retention.ApplicationPeriod.Duration()
	if application < *r.State.Required {
		return // RetentionSafe is False, so this spec is not rolled out.
	}
	if p := r.State.Previous; p != nil && application < min(kept.Age, p.Required) {
		p.Kept, p.InForceFor = max(p.Kept, min(kept.Age, p.Required)), max(p.InForceFor, kept.exceededFor(application, now))
	}
	age := min(r.State.Previous.atLeast(redelivery.RoundUp(*r.State.Required)), application)
	if age > kept.Age && kept.Age > 0 && now.Sub(kept.RaisedAt) > briefChange {
		kept.RaisedAt, kept.RaisedFrom = now.Truncate(time.Second), kept.Age
	}
	kept.Age = age
}

// requiredRetention returns the longest window plus the margin, or nil if it is unbounded.
func requiredRetention(spec *v1alpha1.MessagingInboxSpec, requirement redelivery.Requirement) *time.Duration {
	required, bounded := requirement.WithMargin(int64(spec.Retention.MarginPercent))
	if !bounded || len(requirement.Undeclared) > 0 {
		return nil
	}
	return &required
}

// extend keeps the required retention in force for its own length, counted from now. It never shortens
// p, which may be nil.
func (p *PreviousRetention) extend(required time.Duration, now time.Time) *PreviousRetention {
	// Round up as leases do. Otherwise, if two resources of one table lowered their retention
	// together, each would find the other's lease slightly longer than its own retention and stop
	// pruning.
	required = redelivery.RoundUp(required)
	p = cmp.Or(p, &PreviousRetention{})
	p.Required = max(p.Required, required)
	if until := endOf(required, now); until.After(p.Until) {
		p.Until = until
	}
	return p
}

func (p *PreviousRetention) atLeast(d time.Duration) time.Duration {
	return max(d, cmp.Or(p, &PreviousRetention{}).Required)
}

// atLeastPrevious raises d to the retentions of earlier specs that still bind deletion and the lease.
func (r *Resource) atLeastPrevious(d time.Duration) time.Duration {
	return r.State.Reverted.atLeast(r.State.Previous.atLeast(d))
}

// revertedNote explains why a reverted change postpones pruning, or returns "".
func (r *Resource) revertedNote() string {
	p := r.State.Reverted
	if p == nil || p.Required <= Period(&r.Spec) {
		return ""
	}
	return fmt.Sprintf("Until %s, the operator keeps records for the %s that an earlier spec required (id: %s).",
		instantText(p.Until), display.WithDays(p.Required), eventID("reverted", p.Until))
}

// checkApplicationPeriod returns a False RetentionSafe if rolling out a lowered applicationPeriod would
// delete required records at once.
func (r *Resource) checkApplicationPeriod() *metav1.Condition {
	p, application := r.State.Previous, r.Spec.Retention.ApplicationPeriod.Duration()
	// A record that was written under the previous spec is at most InForceFor old, and at most Kept.
	if p == nil || application >= min(p.Kept, p.InForceFor) {
		return nil
	}
	return new(isFalse(v1alpha1.ConditionRetentionSafe, v1alpha1.ReasonTooShort,
		"With an applicationPeriod of %s, Symfony would delete records that messages from before the spec changed require "+
			"until %s. Restore Symfony's inbox.retention and spec.retention.applicationPeriod to %s or more until then.",
		display.WithDays(application), instantText(p.Until), display.Duration(p.Kept)))
}

// previousRetention warns while messages from before a spec change require more than the effective
// retention. The operator keeps their records, but Symfony may not.
func (r *Resource) previousRetention() *v1alpha1.Warning {
	p, application := r.State.Previous, r.Spec.Retention.ApplicationPeriod.Duration()
	if p == nil || p.Required <= effectiveRetention(&r.Spec, r.State.Required) {
		return nil
	}
	id := eventID("previous", p.Until)
	risk := "The operator keeps records that long."
	if application < p.Required {
		risk = fmt.Sprintf("Symfony deletes their records after %s.", display.WithDays(application))
	}
	if !r.standalone {
		risk += fmt.Sprintf(" If none of them can be redelivered, run %s.", r.acknowledgeCommand(id))
	}
	return &v1alpha1.Warning{
		Reason: v1alpha1.ReasonPreviousRetention, Until: wholeSeconds(p.Until), ID: id,
		Critical: application < p.Kept && p.InForceFor > briefChange,
		Message: fmt.Sprintf("Until %s, messages from before the spec changed require %s. %s",
			instantText(p.Until), display.WithDays(p.Required), risk),
	}
}
