package policy

import (
	"fmt"
	"maps"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
)

// windowGrew warns if the window of a transport has grown to include records that were already
// deleted. Deleting records that are older than the new window adds no risk, so pruning goes on.
func (r *Resource) windowGrew(now time.Time) *v1alpha1.Warning {
	cutoff := r.State.PrunedBefore
	if !r.requiresRecordsBefore(cutoff, now) || *r.State.Required > effectiveRetention(&r.Spec) {
		return nil // RetentionSafe reports a retention that is too short.
	}
	// Find the transport whose messages are at risk for longest.
	var (
		name  string
		until time.Time
	)
	for _, t := range r.Status.Transports {
		if !t.Covered || t.Window == nil {
			continue
		}
		hadRecords := t.LastRecord != nil && r.State.NoRecordsBefore[t.Name] < cutoff.Unix()
		end := cutoff.Add(r.withMargin(t.Window.Duration)).Add(time.Second - 1)
		if hadRecords && end.After(until) {
			name = t.Name
			until = end
		}
	}
	id := eventID("grown", until)
	if until.Sub(now) <= cutoffTolerance || id == r.State.AcknowledgedGrowth {
		return nil
	}
	return &v1alpha1.Warning{
		Reason: v1alpha1.ReasonWindowGrew, Critical: true, Subject: "transport " + name, Until: wholeSeconds(until), ID: id,
		Message: fmt.Sprintf("Transport %s can now redeliver messages later than it used to, but its records from before %s "+
			"may already be deleted. Their messages can be handled twice until %s. %s",
			name, instantText(cutoff.Time), instantText(until), checkBeforeRetry),
	}
}

// cutoffTolerance covers rounding and clock skew.
const cutoffTolerance = time.Minute

// requiresRecordsBefore reports whether records older than cutoff are still required.
func (r *Resource) requiresRecordsBefore(cutoff *metav1.Time, now time.Time) bool {
	if cutoff == nil || r.State.Required == nil || len(CoveredTransports(&r.Spec)) == 0 {
		return false
	}
	return cutoff.Add(*r.State.Required).Sub(now) > cutoffTolerance
}

// recordUnusedTransports notes the covered transports that never had a record, after a sample has
// queried for them. However long the window of such a transport is, none of its records was deleted.
func (r *Resource) recordUnusedTransports(now time.Time) {
	cutoff := r.State.PrunedBefore
	if cutoff == nil {
		return
	}
	unused := map[string]int64{}
	for _, t := range r.Status.Transports {
		if since := r.State.NoRecordsBefore[t.Name]; since >= cutoff.Unix() {
			unused[t.Name] = since
		} else if t.Covered && t.LastRecord == nil {
			unused[t.Name] = now.Unix()
		}
	}
	if !maps.Equal(unused, r.State.NoRecordsBefore) {
		r.State.NoRecordsBefore = unused
	}
}

// recordCutoff advances State.PrunedBefore to the run's cutoff, unless the run is known to have
// deleted nothing. A killed pod may have committed deletions without reporting them.
func (r *Resource) recordCutoff(run *v1alpha1.PruningRun) {
	if run.Cutoff == nil {
		return
	}
	if run.RowsDeleted > 0 || run.Uncounted {
		r.advancePrunedBefore(run.Cutoff)
	}
}

// recordApplicationCutoff advances State.PrunedBefore to the cutoff of Symfony's garbage collection,
// which is assumed to have deleted every older record. A table that has only been seen empty is
// exempt, so that the window can still be corrected before the first message.
func (r *Resource) recordApplicationCutoff(ages lossdetect.Ages, now time.Time) {
	unused := ages.Known && ages.Oldest == nil && r.State.PrunedBefore == nil
	if period := r.Spec.Retention.ApplicationPeriod; !unused && period != v1alpha1.ApplicationNeverDeletes {
		// A period that was lowered below the required retention is refused, and so not rolled out.
		r.advancePrunedBefore(wholeSeconds(now.Add(-max(period.Duration(), r.State.Kept.Age))))
	}
}

func (r *Resource) advancePrunedBefore(cutoff *metav1.Time) {
	if r.State.PrunedBefore == nil || r.State.PrunedBefore.Before(cutoff) {
		r.State.PrunedBefore = cutoff
	}
}
