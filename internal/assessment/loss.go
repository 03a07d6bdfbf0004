package assessment

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/tablestats"
)

// ProtectedAge is the age below which no proof may be deleted by anybody: the required window
// with its margin, or the retention while that is shorter. 0: no transport needs a proof.
func ProtectedAge(spec *v1alpha1.MessagingInboxSpec, requirement redelivery.Requirement) time.Duration {
	if len(CoveredTransports(spec)) == 0 {
		return 0
	}
	if window := WindowWithMargin(spec, requirement); window != nil {
		return min(*window, effectivePeriod(spec.Retention))
	}
	return effectivePeriod(spec.Retention)
}

// WindowWithMargin is how late a message can come back, with the margin; nil: nothing
// bounds it.
func WindowWithMargin(spec *v1alpha1.MessagingInboxSpec, requirement redelivery.Requirement) *time.Duration {
	if len(requirement.Undeclared) > 0 {
		return nil
	}
	window, bounded := requirement.WithMargin(int64(spec.Retention.MarginPercent))
	if !bounded {
		return nil
	}
	return &window
}

// OpenLoss is the loss of proofs that a person has yet to deal with. Nil: there is none,
// spec.retention.acknowledgedLoss names or named it, or none of its messages can come back any more.
func OpenLoss(spec *v1alpha1.MessagingInboxSpec, history *tablestats.History, window *time.Duration, now time.Time) *tablestats.Loss {
	switch {
	case history == nil || history.Lost == nil || isAcknowledged(spec, history.Lost):
		return nil
	case window != nil && !now.Before(history.Lost.Until(*window)):
		return nil
	default:
		return history.Lost
	}
}

// isAcknowledged is true for good once a look saw the loss acknowledged: the field has one id, and another loss may need it.
func isAcknowledged(spec *v1alpha1.MessagingInboxSpec, loss *tablestats.Loss) bool {
	return loss.Acknowledged || loss.ID == spec.Retention.AcknowledgedLoss
}

// LostProofs shows a loss in the status; nil: there is none.
func LostProofs(spec *v1alpha1.MessagingInboxSpec, loss *tablestats.Loss, window *time.Duration) *v1alpha1.LostProofs {
	if loss == nil {
		return nil
	}
	lost := &v1alpha1.LostProofs{
		ID: loss.ID, FoundAt: *wholeSeconds(loss.FoundAt), From: *wholeSeconds(loss.From), To: *wholeSeconds(loss.To),
		Cause: string(loss.Cause), Acknowledged: isAcknowledged(spec, loss),
	}
	if window != nil {
		lost.Until = wholeSeconds(lost.To.Add(*window + time.Second - 1))
	}
	return lost
}

// lossOf reads what LostProofs wrote.
func lossOf(lost *v1alpha1.LostProofs) *tablestats.Loss {
	if lost == nil {
		return nil
	}
	return &tablestats.Loss{ID: lost.ID, FoundAt: lost.FoundAt.Time, From: lost.From.Time, To: lost.To.Time, Cause: tablestats.Cause(lost.Cause), Acknowledged: lost.Acknowledged}
}

// proofsLost says what is gone, until when that matters, and what to do.
func proofsLost(verdict metav1.Condition, spec *v1alpha1.MessagingInboxSpec, loss tablestats.Loss, window *time.Duration) metav1.Condition {
	comeBack := "at any time"
	if window != nil {
		comeBack = "until " + instantText(loss.Until(*window).Add(time.Second-1))
	}
	besides := ""
	if verdict.Status == metav1.ConditionFalse {
		besides = " Also: " + verdict.Message
	}
	return isFalse(v1alpha1.ConditionRetentionSafe, v1alpha1.ReasonProofsLost,
		"Records of messages handled between %s and %s are gone from %s (%s). If such a message is redelivered, which is possible %s, it is handled twice. Pause the consumers of %s now. %s%s",
		instantText(loss.From), instantText(loss.To), tableName(spec), causeText(loss.Cause), comeBack, named(CoveredTransports(spec)), toAcknowledge(spec, loss.ID), besides)
}

// toAcknowledge is what a person does about messages without a proof. They come back most likely from failure transports.
func toAcknowledge(spec *v1alpha1.MessagingInboxSpec, id string) string {
	return fmt.Sprintf("Check whether one was handled before you retry or replay it%s. Then set spec.retention.acknowledgedLoss to %s; meanwhile nothing is pruned.", failureQueues(spec), id)
}

func instantText(instant time.Time) string { return instant.UTC().Format(time.RFC3339) }

func causeText(cause tablestats.Cause) string {
	switch cause {
	case tablestats.CauseDropped:
		return "the table itself is gone"
	case tablestats.CauseReplaced:
		return "another table has its name now, as after DROP and CREATE or a restore"
	case tablestats.CauseEmptied:
		return "the table has new files, as after TRUNCATE"
	case tablestats.CauseDeleted:
		return "rows were deleted, and not by a pruning Job"
	default:
		return "PostgreSQL's statistics were reset, for example by a restore from a backup, so the cause is not known"
	}
}

// failureQueues names the failure transports; empty: there is none.
func failureQueues(spec *v1alpha1.MessagingInboxSpec) string {
	var queues []string
	for _, chain := range FailureTransports(spec) {
		queues = append(queues, chain...)
	}
	if len(queues) == 0 {
		return ""
	}
	slices.Sort(queues)
	return fmt.Sprintf(", also from %s", named(slices.Compact(queues)))
}

// HeldProofs says whether the table, when it was last seen, held proofs that must still
// exist.
func HeldProofs(table *v1alpha1.TableStatus, history *tablestats.History, now time.Time, protected time.Duration) bool {
	if table == nil || history == nil || protected <= 0 {
		return false
	}
	var newest *time.Time
	if table.NewestRecord != nil {
		newest = &table.NewestRecord.Time
	}
	return history.Held(newest, now, protected)
}

// TableVanished says why the operator does not make a table again that is gone, whatever
// the policy: a consumer without the table fails, and no message is handled twice; one with
// an empty table goes on, and handles twice whatever comes back. Empty: the loss is
// acknowledged, or none of its messages can come back any more.
func TableVanished(spec *v1alpha1.MessagingInboxSpec, history *tablestats.History, window *time.Duration, now time.Time) string {
	loss := OpenLoss(spec, history, window, now)
	if loss == nil {
		return ""
	}
	return fmt.Sprintf("%s is gone, and it held records that are still needed: the operator creates no empty table, because the consumers would then handle messages twice. "+
		"Restore the table from a backup, or accept an empty one by setting spec.retention.acknowledgedLoss to %s.", tableName(spec), loss.ID)
}
