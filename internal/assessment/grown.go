package assessment

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/tablestats"
)

// WatchGrowth turns RetentionSafe False when the required window has grown and needs proofs that
// were pruned, rightly, under the smaller window. A longer retention does not bring them back. It
// ends by itself when none of their messages can come back any more, or when
// spec.retention.acknowledgedLoss names it. A verdict that is False already is kept. The window is
// the required one with its margin; nil: unbounded, for which the verdict is False already.
func WatchGrowth(verdict metav1.Condition, spec *v1alpha1.MessagingInboxSpec, pruning *v1alpha1.PruningStatus, window *time.Duration, now time.Time) metav1.Condition {
	if verdict.Status != metav1.ConditionTrue || pruning == nil || pruning.PrunedBefore == nil || window == nil || len(CoveredTransports(spec)) == 0 {
		return verdict
	}
	prunedBefore := pruning.PrunedBefore.Time
	until := prunedBefore.Add(*window)
	id := growthID(prunedBefore)
	if !isAfter(until, now) || spec.Retention.AcknowledgedLoss == id {
		return verdict
	}
	return isFalse(v1alpha1.ConditionRetentionSafe, v1alpha1.ReasonWindowGrew,
		"The window has grown to %s with its margin, and records of messages handled before %s are already pruned. If such a message of %s is redelivered, which is possible until %s, it is handled twice. %s",
		redelivery.Human(*window), instantText(prunedBefore), named(CoveredTransports(spec)), instantText(until.Add(time.Second-1)), toAcknowledge(spec, id))
}

// isAfter compares a time that follows from a cutoff with now. The cutoff was rounded up to a second, and is of another clock.
func isAfter(until, now time.Time) bool { return until.Sub(now) > time.Minute }

// PrunedBefore is the time before which records may be pruned after one more run: the later of
// that time before the run, and the run's cutoff. A run that surely deleted nothing changes nothing.
//
// A run that failed, or left no report, counts with its cutoff, although it may have deleted
// nothing: a pod that was killed can have committed deletions that it did not report, and a proof
// that may be gone must be treated as gone. This costs little: the next run that deletes a record
// moves the time as far.
func PrunedBefore(before *metav1.Time, run *v1alpha1.PruningRun) *metav1.Time {
	if run.DryRun || run.Cutoff == nil || (run.RowsDeleted == 0 && !run.Uncounted) || (before != nil && !before.Before(run.Cutoff)) {
		return before
	}
	return run.Cutoff
}

// PurgedBefore is PrunedBefore with what the application deletes by itself, which no run tells of: the records that are older than
// its own retention. Only where others were seen to delete records is that more than a possibility.
func PurgedBefore(before *metav1.Time, spec *v1alpha1.MessagingInboxSpec, history *tablestats.History, now time.Time) *metav1.Time {
	if history == nil || history.ForeignDeletes == 0 || spec.Retention.ApplicationPeriod == v1alpha1.ApplicationNeverDeletes {
		return before
	}
	kept := spec.Retention.ApplicationPeriod.Duration()
	if purged := wholeSeconds(now.Add(-kept)); before == nil || before.Before(purged) {
		return purged
	}
	return before
}

// PrunedByOthers is PrunedBefore with what other resources of the table deleted of the same transports, as far as it matters for the
// window: they needed those proofs no longer, and neither did this resource then.
func PrunedByOthers(before *metav1.Time, inbox *v1alpha1.MessagingInbox, others []*v1alpha1.MessagingInbox, window *time.Duration, now time.Time) *metav1.Time {
	for _, other := range others {
		pruning := other.Status.Pruning
		if window == nil || pruning == nil || pruning.PrunedBefore == nil || !isAfter(pruning.PrunedBefore.Add(*window), now) || !shareTransport(inbox, other) {
			continue
		}
		if before == nil || before.Before(pruning.PrunedBefore) {
			before = pruning.PrunedBefore
		}
	}
	return NotDealtWith(before, &inbox.Spec)
}

// NotDealtWith is PrunedBefore, or nothing once a person has acknowledged what followed from it. It is dropped for good, since
// spec.retention.acknowledgedLoss has one id, and another loss may need it.
func NotDealtWith(before *metav1.Time, spec *v1alpha1.MessagingInboxSpec) *metav1.Time {
	if before != nil && spec.Retention.AcknowledgedLoss == growthID(before.Time) {
		return nil
	}
	return before
}

// growthID names the proofs that are missing since the window has grown, for spec.retention.acknowledgedLoss.
func growthID(prunedBefore time.Time) string {
	return prunedBefore.UTC().Format("pruned-20060102-150405")
}
