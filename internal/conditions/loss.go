package conditions

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/tablestats"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// ProtectedAge returns the age below which no client may delete a record: the shorter of the required
// and the effective retention. It returns 0 if no transport is covered.
func (r *Resource) ProtectedAge() time.Duration {
	switch {
	case len(CoveredTransports(&r.Spec)) == 0:
		return 0
	case r.State.Required == nil:
		return EffectiveRetention(&r.Spec)
	default:
		return min(*r.State.Required, EffectiveRetention(&r.Spec))
	}
}

// LostRecords returns the history's loss, or nil if there is none, it was acknowledged, or its
// messages can no longer be redelivered.
func (r *Resource) LostRecords(history *tablestats.History, now time.Time) *v1alpha1.LostRecords {
	if history == nil || history.Lost == nil {
		return nil
	}
	loss, window := history.Lost, r.State.Required
	if loss.Acknowledged || loss.ID == r.Spec.Retention.AcknowledgedLoss || window != nil && !now.Before(loss.Until(*window)) {
		return nil
	}
	lost := &v1alpha1.LostRecords{
		ID: loss.ID, From: *wholeSeconds(loss.From), To: *wholeSeconds(loss.To), Cause: string(loss.Cause),
	}
	if window != nil {
		lost.Until = wholeSeconds(loss.Until(*window).Add(time.Second - 1))
	}
	return lost
}

func (r *Resource) recordsLost(lost *v1alpha1.LostRecords) metav1.Condition {
	return isFalse(v1alpha1.ConditionRetentionSafe, v1alpha1.ReasonRecordsLost,
		"%s lost records from %s to %s, so messages can be handled twice. "+
			"Pause the workers, restore the records or remove handled messages, then set spec.retention.acknowledgedLoss to %s.",
		tableName(&r.Spec), instantText(lost.From.Time), instantText(lost.To.Time), lost.ID)
}

// HeldRecords reports whether the table, when last sampled, held records that are still protected.
func (r *Resource) HeldRecords(history *tablestats.History, now time.Time) bool {
	switch protected := r.ProtectedAge(); {
	case history == nil || protected <= 0:
		return false
	case r.State.NewestRecord != nil:
		return now.Sub(r.State.NewestRecord.Time) < protected
	default:
		return history.Last.Live > history.Last.Leases && now.Sub(history.Last.Clock) < protected
	}
}

// RefuseNewTable explains why a missing table must not be recreated, or returns "". Without the table
// consumers fail safely, but with an empty one they handle redeliveries twice.
func (r *Resource) RefuseNewTable(history *tablestats.History, now time.Time) string {
	if r.State.ResetID != "" {
		return "The table is missing and may have held records. " + r.resetMessage()
	}
	lost := r.LostRecords(history, now)
	if lost == nil || !r.HeldRecords(history, now) {
		return ""
	}
	return fmt.Sprintf("%s was dropped with records that are still required (id for acknowledgedLoss: %s). "+
		"With an empty table, messages could be handled twice. Restore the table from a backup.",
		tableName(&r.Spec), lost.ID)
}

// checkEarlyPurge returns a False RetentionSafe if another client deletes records that are younger
// than the effective retention, and nil otherwise.
func (r *Resource) checkEarlyPurge(history *tablestats.History) *metav1.Condition {
	effective := EffectiveRetention(&r.Spec)
	if history == nil || history.EarlyPurge == nil || history.EarlyPurge.Age >= effective {
		return nil
	}
	return retentionUnsafe(v1alpha1.ReasonForeignPurge,
		"Another client deletes records of %s that are at most %s old, but the effective retention is %s. "+
			"Set spec.retention.applicationPeriod to the application's actual retention.",
		tableName(&r.Spec), redelivery.Human(history.EarlyPurge.Age.Truncate(time.Minute)), redelivery.WithDays(effective))
}

// checkPrunedRecords returns a False RetentionSafe if the required retention has grown to include
// records that were already deleted, and nil otherwise.
func (r *Resource) checkPrunedRecords(now time.Time) *metav1.Condition {
	cutoff := r.State.PrunedBefore
	if !r.requiresRecordsBefore(cutoff, now) {
		return nil
	}
	return retentionUnsafe(v1alpha1.ReasonWindowGrew,
		"The window grew, and records from before %s may be deleted, so messages can be handled twice until %s. "+
			"Check older messages, then set spec.retention.acknowledgedLoss to %s.",
		instantText(cutoff.Time), instantText(cutoff.Add(*r.State.Required).Add(time.Second-1)), prunedID(cutoff))
}

// requiresRecordsBefore reports whether records older than cutoff are still required, and the user
// has not acknowledged their loss. It tolerates a minute of rounding and clock skew.
func (r *Resource) requiresRecordsBefore(cutoff *metav1.Time, now time.Time) bool {
	if cutoff == nil || r.State.Required == nil || len(CoveredTransports(&r.Spec)) == 0 {
		return false
	}
	return cutoff.Add(*r.State.Required).Sub(now) > time.Minute && prunedID(cutoff) != r.Spec.Retention.AcknowledgedLoss
}

func prunedID(cutoff *metav1.Time) string { return cutoff.UTC().Format("pruned-20060102-150405") }

// RecordCutoff advances State.PrunedBefore to the run's cutoff, unless the run is known to have
// deleted nothing. A killed pod may have committed deletions without reporting them.
func (r *Resource) RecordCutoff(run *v1alpha1.PruningRun) {
	if !run.DryRun && run.Cutoff != nil && (run.RowsDeleted > 0 || run.Uncounted) {
		r.advancePrunedBefore(run.Cutoff)
	}
}

// RecordApplicationCutoff advances State.PrunedBefore to the cutoff of Symfony's garbage collection,
// which is assumed to have deleted every older record. A table that has only been seen empty is
// exempt, so that the window can still be corrected before the first message.
func (r *Resource) RecordApplicationCutoff(ages tablestats.Ages, now time.Time) {
	unused := ages.Known && ages.Oldest == nil && r.State.PrunedBefore == nil
	if period := r.Spec.Retention.ApplicationPeriod; !unused && period != v1alpha1.ApplicationNeverDeletes {
		r.advancePrunedBefore(wholeSeconds(now.Add(-period.Duration())))
	}
}

// RecordPeerCutoffs advances State.PrunedBefore if peers have pruned records that r requires.
func (r *Resource) RecordPeerCutoffs(peers []*Resource, now time.Time) {
	var latest *metav1.Time
	for _, peer := range peers {
		if cutoff := peer.State.PrunedBefore; r.sharesTransport(peer) && (latest == nil || latest.Before(cutoff)) {
			latest = cutoff
		}
	}
	if r.requiresRecordsBefore(latest, now) {
		r.advancePrunedBefore(latest)
	}
}

func (r *Resource) advancePrunedBefore(cutoff *metav1.Time) {
	if r.State.PrunedBefore == nil || r.State.PrunedBefore.Before(cutoff) {
		r.State.PrunedBefore = cutoff
	}
}
