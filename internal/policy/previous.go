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

// A spec change does not affect the messages that were sent before it. They still follow the old
// settings, such as a removed failure transport or a longer delay. A retention that the spec lowers
// therefore stays in force for its own length. Four fields of State track this:
//
//	Previous  A lowered retention that messages have relied on. It postpones pruning and has a warning.
//	Reverted  A lowered retention that applied only briefly, or to no record. It postpones pruning
//	          too, but has no warning.
//	Raise     When the spec last raised the required retention. It decides between Previous and Reverted.
//	Kept      How long Symfony keeps required records, and when that last grew. It decides whether a
//	          lowered applicationPeriod deletes records that Previous requires.
//
// Raise and Kept each have their own time, because the required retention and applicationPeriod can
// change in different commits.
//
// For example, a resource requires 50h and has an applicationPeriod of 168h. One commit raises both
// to 400h, and is then reverted. Pruning keeps records for 400h in each case:
//
//	Reverted after  State           Result
//	1 minute        Reverted: 400h  No warning.
//	24 hours        Previous: 400h  A critical warning: Symfony will delete records that are required.
//	200 hours       Previous: 400h  RetentionSafe is False too: some of these records are already older
//	                                than 168h, so the rollout would delete them at once.

// briefChange is how long a setting may be in force before its reversal causes a warning. Raises that
// follow each other within this time count as one.
const briefChange = time.Hour

// PreviousRetention is a retention that was required before a spec change.
type PreviousRetention struct {
	// Required is the value before the change.
	Required time.Duration `json:"required"`
	// Until is the last time at which a message from before the change can be redelivered.
	Until time.Time `json:"until"`
	// KeptBefore is the part of Required for which Symfony kept records before applicationPeriod was
	// lowered. It is 0 unless applicationPeriod was lowered below that part.
	KeptBefore time.Duration `json:"kept,omitempty"`
	// InForceFor is how long State.Kept.Age had exceeded the lowered applicationPeriod. No record that
	// relied on the longer period was older than this at the time.
	InForceFor time.Duration `json:"inForceFor,omitempty"`
}

// Kept tracks the age up to which records are both required and not deleted by Symfony. It distinguishes
// a commit that is reverted after a minute from a setting that messages have relied on for weeks.
type Kept struct {
	// Age is the required or previous retention, but at most applicationPeriod. It is 0 until the
	// resource has had a bounded window that applicationPeriod covers.
	Age time.Duration `json:"age"`
	// RaisedAt is when Age last grew, and RaisedFrom is its value before. They are zero if it never has.
	RaisedAt   time.Time     `json:"raisedAt,omitzero"`
	RaisedFrom time.Duration `json:"raisedFrom,omitempty"`
}

// exceededFor returns an upper bound on how long Age has exceeded period.
func (k Kept) exceededFor(period time.Duration, now time.Time) time.Duration {
	if k.RaisedAt.IsZero() || k.RaisedFrom > period {
		return math.MaxInt64
	}
	return now.Sub(k.RaisedAt)
}

// Raise describes the last spec change that raised the required retention.
type Raise struct {
	// At is the time of the change, and From is the required retention before it.
	At   time.Time     `json:"at"`
	From time.Duration `json:"from"`
}

// isRecent reports whether the raise has been in force only briefly. It is false for the zero Raise.
func (r Raise) isRecent(now time.Time) bool { return now.Sub(r.At) <= briefChange }

// requirementChange compares the required retention of this evaluation with the stored one.
type requirementChange struct {
	// before and after are nil if the window is unbounded. before is also nil for a new resource.
	before, after *time.Duration
}

// grows reports whether a bounded retention becomes longer or unbounded.
func (c requirementChange) grows() bool {
	if c.before == nil {
		return false
	}
	return c.after == nil || *c.after > *c.before
}

// dropsRetention reports whether the spec no longer states the retention that was required. That
// includes a window that becomes unbounded, because the next spec may bound it at a shorter length.
// An unbounded window has no length to carry over.
func (c requirementChange) dropsRetention() bool {
	if c.before == nil {
		return false
	}
	return c.after == nil || *c.after < *c.before
}

// updateRequirement records the windows of the transports and the retention that they require.
func (e *evaluation) updateRequirement() {
	requirement := Requirement(&e.Spec)
	e.setRequirement(requirement, e.clock)
	e.Status.Transports = transportStatuses(requirement, LastRecords(e.Status.Transports))
}

// setRequirement records the required retention in the state and the status, and carries over a
// retention that a spec change has lowered or made unbounded. now is the database's time.
func (r *Resource) setRequirement(requirement redelivery.Requirement, now time.Time) {
	change := requirementChange{
		before: r.State.Required,
		after:  requiredRetention(&r.Spec, requirement),
	}

	// These steps read the state and the transports' windows from before the change.
	if change.grows() {
		r.recordRaise(change, now)
	}
	if change.dropsRetention() {
		r.carryOver(change, now)
	}

	r.State.Required = change.after
	if required := change.after; required != nil {
		r.forgetUndoneRaise(*required)
		r.trackKept(*required, now)
		r.setEndOfReset(*required, now)
	}
	r.setRetentionStatus(requirement)
}

// recordRaise notes when the spec raised the required retention. A recent raise stays, so that
// several commits in a row can be reverted together.
func (r *Resource) recordRaise(change requirementChange, now time.Time) {
	if !r.State.Raise.isRecent(now) {
		r.State.Raise = Raise{At: now, From: *change.before}
	}
}

// forgetUndoneRaise clears State.Raise once the required retention is back at its earlier value or
// below, so that the next raise is timed from its own start.
func (r *Resource) forgetUndoneRaise(required time.Duration) {
	if required <= r.State.Raise.From {
		r.State.Raise = Raise{}
	}
}

// carryOver keeps the retention from before a spec change in force. The part that messages have relied
// on becomes State.Previous, unless the new spec still requires that much. If that part is not the whole
// retention, State.Reverted covers the whole.
//
// This applies even if the configured period was shorter than the retention: pruning was blocked then,
// so the older records may still exist.
func (r *Resource) carryOver(change requirementChange, now time.Time) {
	relied := r.reliedRetention(change, now)
	if relied < *change.before {
		r.State.Reverted = r.State.Reverted.extended(*change.before, now)
	}
	stillRequired := change.after != nil && relied <= *change.after
	if !stillRequired {
		r.State.Previous = r.State.Previous.extended(relied, now)
	}
}

// reliedRetention returns how much of the retention from before a change messages have relied on.
func (r *Resource) reliedRetention(change requirementChange, now time.Time) time.Duration {
	if change.after != nil && !r.recordedWindowExceeds(*change.after) {
		return 0 // Only transports without a record required more.
	}
	if raise := r.State.Raise; raise.isRecent(now) {
		return min(*change.before, raise.From)
	}
	return *change.before
}

// recordedWindowExceeds reports whether a record may depend on a window in the status that requires
// more than the retention. It is false only if all such transports are known to have had no record.
func (r *Resource) recordedWindowExceeds(retention time.Duration) bool {
	anyLonger := false
	for _, t := range r.Status.Transports {
		if !t.Covered || t.Window == nil || r.withMargin(t.Window.Duration) <= retention {
			continue
		}
		anyLonger = true
		knownUnused := t.LastRecord == nil && r.State.NoRecordsBefore[t.Name] != 0
		if !knownUnused {
			return true
		}
	}
	// If no window is longer, the margin was lowered, which affects every record.
	return !anyLonger
}

// trackKept updates State.Kept. It first checks for a lowered applicationPeriod, because only the old
// State.Kept says how long Symfony has kept records so far.
//
// For example, one commit lowers the required retention from 300h to 50h, and applicationPeriod from
// 400h to 168h. Symfony has kept the required records for all 300h, which becomes Previous.KeptBefore.
// From now on it keeps them for only 168h, which becomes Kept.Age.
func (r *Resource) trackKept(required time.Duration, now time.Time) {
	if r.Spec.Retention.ApplicationPeriod.Duration() < required {
		return // RetentionSafe is False, so this spec is not rolled out.
	}
	r.recordLoweredApplicationPeriod(now)
	r.setKeptAge(r.keptAge(required), now)
}

// keptAge returns the age up to which Symfony keeps the records that this spec or State.Previous
// requires. State.Reverted does not count, because it causes no warning.
func (r *Resource) keptAge(required time.Duration) time.Duration {
	requiredOrPrevious := r.State.Previous.atLeast(redelivery.RoundUp(required))
	return min(requiredOrPrevious, r.Spec.Retention.ApplicationPeriod.Duration())
}

// recordLoweredApplicationPeriod notes in State.Previous that Symfony will no longer keep records
// that it has kept so far, and that earlier messages require. checkApplicationPeriod and
// previousRetention report this.
func (r *Resource) recordLoweredApplicationPeriod(now time.Time) {
	previous := r.State.Previous
	if previous == nil {
		return
	}
	keptBefore := min(r.State.Kept.Age, previous.Required)
	keptFromNow := r.Spec.Retention.ApplicationPeriod.Duration()
	if keptFromNow >= keptBefore {
		return
	}
	previous.KeptBefore = max(previous.KeptBefore, keptBefore)
	previous.InForceFor = max(previous.InForceFor, r.State.Kept.exceededFor(keptFromNow, now))
}

// setKeptAge sets State.Kept.Age, and notes when it grew. As in recordRaise, a recent raise stays.
func (r *Resource) setKeptAge(age time.Duration, now time.Time) {
	kept := &r.State.Kept
	grows := kept.Age > 0 && age > kept.Age // The first age is not a raise.
	raisedRecently := now.Sub(kept.RaisedAt) <= briefChange
	if grows && !raisedRecently {
		kept.RaisedAt = now.Truncate(time.Second)
		kept.RaisedFrom = kept.Age
	}
	kept.Age = age
}

// setEndOfReset sets when deletion resumes after State was unreadable: once the first bounded
// retention that is known has passed.
func (r *Resource) setEndOfReset(required time.Duration, now time.Time) {
	if reset := r.State.Reset; reset != nil && reset.Until.IsZero() {
		reset.Until = endOf(required, now)
	}
}

// setRetentionStatus shows applicationPeriod and the required retention, rounded up, in the status.
func (r *Resource) setRetentionStatus(requirement redelivery.Requirement) {
	r.Status.Retention = cmp.Or(r.Status.Retention, &v1alpha1.RetentionStatus{})
	status := r.Status.Retention
	status.ApplicationPeriod = r.Spec.Retention.ApplicationPeriod.Compact()
	status.Required = nil

	effective := effectiveRetention(&r.Spec)
	if rounded, bounded := requirement.Recommended(r.Spec.Retention.GetMarginPercent(), effective); bounded {
		status.Required = &v1alpha1.CompactDuration{Duration: rounded}
	}
}

// endOf returns the first whole second after a retention that starts now.
func endOf(retention time.Duration, now time.Time) time.Time {
	return now.Add(retention).Add(time.Second).Truncate(time.Second)
}

func (r *Resource) withMargin(window time.Duration) time.Duration {
	required, _ := redelivery.Requirement{Bounded: true, Required: window}.WithMargin(r.Spec.Retention.GetMarginPercent())
	return required
}

// requiredRetention returns the longest window plus the margin, or nil if it is unbounded.
func requiredRetention(spec *v1alpha1.MessagingInboxSpec, requirement redelivery.Requirement) *time.Duration {
	required, bounded := requirement.WithMargin(spec.Retention.GetMarginPercent())
	if !bounded || len(requirement.Undeclared) > 0 {
		return nil
	}
	return &required
}

// extended returns a copy of p that keeps the required retention in force for its own length, counted
// from now. The copy is never shorter than p, which may be nil.
func (p *PreviousRetention) extended(required time.Duration, now time.Time) *PreviousRetention {
	var next PreviousRetention
	if p != nil {
		next = *p
	}
	// Round up as leases do. Otherwise, if two resources of one table lowered their retention
	// together, each would find the other's lease slightly longer than its own retention and stop
	// pruning.
	rounded := redelivery.RoundUp(required)
	next.Required = max(next.Required, rounded)
	if until := endOf(rounded, now); until.After(next.Until) {
		next.Until = until
	}
	return &next
}

// atLeast raises d to the retention of p, which may be nil.
func (p *PreviousRetention) atLeast(d time.Duration) time.Duration {
	return max(d, cmp.Or(p, &PreviousRetention{}).Required)
}

// atLeastPrevious raises d to the retentions of earlier specs that still bind deletion and the lease.
func (r *Resource) atLeastPrevious(d time.Duration) time.Duration {
	return r.State.Reverted.atLeast(r.State.Previous.atLeast(d))
}

// RevertedRetention returns the note of RetentionSafe about a reverted change, and the id that
// acknowledges the change. Both are "" unless such a change postpones pruning.
func (r *Resource) RevertedRetention() (note, id string) {
	note = r.revertedNote()
	if note == "" {
		return "", ""
	}
	return note, eventID("reverted", r.State.Reverted.Until)
}

// revertedNote explains why a reverted change postpones pruning, or returns "".
func (r *Resource) revertedNote() string {
	p := r.State.Reverted
	if p == nil || p.Required <= Period(&r.Spec) {
		return ""
	}
	next := r.offerAcknowledge(" If that spec was a mistake, run: %s", eventID("reverted", p.Until))
	return fmt.Sprintf("Until %s, runs keep records for the %s that an earlier spec required.%s",
		instantText(p.Until), display.WithDays(p.Required), next)
}

// checkApplicationPeriod returns a False RetentionSafe if rolling out a lowered applicationPeriod would
// delete required records at once.
func (r *Resource) checkApplicationPeriod() *metav1.Condition {
	p := r.State.Previous
	application := r.Spec.Retention.ApplicationPeriod.Duration()
	// A record that relied on the longer period is no older than InForceFor, and no older than KeptBefore.
	if p == nil || application >= min(p.KeptBefore, p.InForceFor) {
		return nil
	}
	return new(isFalse(v1alpha1.ConditionRetentionSafe, v1alpha1.ReasonTooShort,
		"spec.retention.applicationPeriod was lowered to %s. With that retention, Symfony would delete records that earlier "+
			"messages need until %s. Restore Symfony's inbox.retention and spec.retention.applicationPeriod to %s or more until then.",
		display.WithDays(application), instantText(p.Until), display.Duration(p.KeptBefore)))
}

// previousRetention warns while messages from before a spec change require more than the effective
// retention. The operator keeps their records, but Symfony may not.
func (r *Resource) previousRetention() *v1alpha1.Warning {
	p := r.State.Previous
	application := r.Spec.Retention.ApplicationPeriod.Duration()
	if p == nil || p.Required <= effectiveRetention(&r.Spec) {
		return nil
	}
	id := eventID("previous", p.Until)
	risk := "Pruning keeps records that long."
	if application < p.Required {
		risk = fmt.Sprintf("Symfony deletes their records after %s, so they can be handled twice. "+
			"Raise Symfony's inbox.retention, then spec.retention.applicationPeriod, to %s, and keep that value until %s.",
			display.WithDays(application), display.Duration(p.Required), instantText(p.Until))
	}
	risk += r.offerAcknowledge(" Only if no such message is left, run: %s", id)
	return &v1alpha1.Warning{
		Reason: v1alpha1.ReasonPreviousRetention, Until: wholeSeconds(p.Until), ID: id,
		Critical: application < p.KeptBefore && p.InForceFor > briefChange,
		Message: fmt.Sprintf("Until %s, messages from before the spec changed can be redelivered, and need records that last %s. %s",
			instantText(p.Until), display.WithDays(p.Required), risk),
	}
}
