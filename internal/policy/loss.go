package policy

import (
	"cmp"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
)

// ProtectedAge returns the age below which no client may delete a record: the shorter of the required
// and the effective retention, or cappedRetention if the window is unbounded. It returns 0 if no
// transport is covered.
func (r *Resource) ProtectedAge() time.Duration {
	switch {
	case len(CoveredTransports(&r.Spec)) == 0:
		return 0
	case r.State.Required == nil:
		return cappedRetention(&r.Spec, nil)
	default:
		return min(*r.State.Required, effectiveRetention(&r.Spec))
	}
}

// lossUntil returns when the last message of a loss can be redelivered without a manual retry. It
// returns nil if the window is unbounded.
func (r *Resource) lossUntil(f warningEvidence) *metav1.Time {
	if r.State.Required == nil {
		return nil
	}
	return wholeSeconds(f.History.Lost.Until(*r.State.Required).Add(time.Second - 1))
}

// recordsLost warns about missing records. Pruning goes on, because it deletes only older records.
func (r *Resource) recordsLost(f warningEvidence) *v1alpha1.Warning {
	if f.History == nil || f.History.Lost == nil {
		return nil
	}
	loss := f.History.Lost
	warning := &v1alpha1.Warning{Reason: v1alpha1.ReasonRecordsLost, ID: loss.ID, Critical: true, Until: r.lossUntil(f)}
	const restore = "Unless this was intended, pause the workers and restore the records from a backup."
	const audit = "After a loss or a restore, only the verdict handled of inbox audit --list is an answer."
	var risk string
	switch until := warning.Until; {
	case until == nil:
		risk = "These messages can be handled twice. " + restore + " " + audit
	case f.Now.Before(until.Time):
		risk = fmt.Sprintf("These messages can be handled twice until %s. %s %s", instantText(until.Time), restore, audit)
	case Renews(&r.Spec, r.State.QueueTables) && failedMessagesMayWait(&r.Spec, f.Scan):
		warning.Critical = false
		warning.Until = nil
		risk = "Some of these messages may wait in a failure queue, and a retry would handle them twice. " +
			audit + " " + r.untilDrained(loss.ID)
	default:
		return nil
	}
	warning.Message = fmt.Sprintf("Table %s lost records of messages that were handled from %s to %s (cause: %s). %s",
		r.tableName(), instantText(loss.From), instantText(loss.To), loss.Cause, risk)
	return warning
}

// endPastEvents forgets a loss or a late scan that can no longer affect a message, and returns the
// history to use from now on.
func (r *Resource) endPastEvents(f warningEvidence) *lossdetect.History {
	if renewal := r.Status.Renewal; renewal != nil && renewal.LastLateScan != nil &&
		!r.failedMessagesMayPredate(renewal.LastLateScan.Time, f.Scan) {
		renewal.LastLateScan = nil
	}
	if f.History == nil || f.History.Lost == nil {
		return f.History
	}
	until := r.lossUntil(f)
	if until == nil || f.Now.Before(until.Time) || r.failedMessagesMayPredate(until.Time, f.Scan) {
		return f.History
	}
	return r.endLoss(f.History)
}

// endLoss forgets the history's loss and returns the history to use from now on.
func (r *Resource) endLoss(history *lossdetect.History) *lossdetect.History {
	r.State.History = history.WithoutLoss()
	return r.State.History
}

// soleQueueTable returns a transport of the Doctrine table that contains every message that can be
// redelivered, or nil if a message can be elsewhere. While that table is empty, a loss affects no
// message.
func (r *Resource) soleQueueTable() *v1alpha1.Transport {
	hasUncovered := len(cmp.Or(r.Status.Table, &v1alpha1.TableStatus{}).UncoveredTransports) > 0
	hasOneQueueTable := r.State.QueueTables <= 1 && inOneTable(&r.Spec)
	if hasUncovered || !hasOneQueueTable || r.State.Required == nil {
		return nil
	}
	transport := ScannedTransports(&r.Spec)[0]
	if hasOwnURL(transport) {
		return nil // The manager connects only to the databases of spec.database.
	}
	return transport
}

// usualLeaseRows is how many of a table's rows are assumed to be lease rows if only their number is known.
// A changed manifest leaves its earlier row for a week.
const usualLeaseRows = 10

// hadRecords reports whether the table, when last sampled, had protected records that have not
// expired since. After a pause, they stand for the newer records that no sample has seen.
func (r *Resource) hadRecords(history *lossdetect.History, now time.Time) bool {
	switch protected := r.ProtectedAge(); {
	case history == nil || protected <= 0:
		return false
	case r.State.NewestRecord != nil:
		newest := r.State.NewestRecord.Time
		return history.Last.Clock.Sub(newest) < protected && now.Sub(newest) < r.cappedLifetime()
	default: // The table is empty, or lacks the index that gives the ages.
		return history.Last.Live > usualLeaseRows && now.Sub(history.Last.Clock) < protected
	}
}

// refuseNewTable explains why a missing table must not be recreated, or returns "". Without the table
// consumers fail safely, but with an empty one they handle redeliveries twice.
func (r *Resource) refuseNewTable(f warningEvidence) string {
	history := f.History
	if history == nil || history.Lost == nil || history.Lost.Cause != lossdetect.CauseDropped {
		return ""
	}
	var end string
	if until := r.lossUntil(f); until != nil {
		if !f.Now.Before(until.Time) {
			return "" // Failed messages are redelivered only by a manual retry.
		}
		end = " until " + instantText(until.Time)
	}
	return fmt.Sprintf("Table %s was dropped while its records were still needed. "+
		"It is not recreated%s, because with an empty table messages could be handled twice. "+
		"Restore it from a backup (id of the loss: %s).", r.tableName(), end, history.Lost.ID)
}

// foreignPurge warns if another client deletes records that are younger than the effective retention,
// as workers do that still run with an earlier inbox.retention.
func (r *Resource) foreignPurge(history *lossdetect.History) *v1alpha1.Warning {
	effective := effectiveRetention(&r.Spec)
	if history == nil || history.EarlyPurge == nil || history.EarlyPurge.Age >= effective {
		return nil
	}
	purge := history.EarlyPurge
	warning := &v1alpha1.Warning{Reason: v1alpha1.ReasonForeignPurge, Critical: purge.Age < r.ProtectedAge()}
	risk := "No message is expected to be redelivered that late."
	if warning.Critical {
		risk = "A message can be redelivered later than that, and would be handled twice."
	}
	warning.Message = fmt.Sprintf("Records of transport %q in table %s should last %s, "+
		"but Symfony or another client deleted some after %s or less. "+
		"%s Check that inbox.retention on every worker matches spec.retention.applicationPeriod, and that no cleanup job "+
		"deletes from the table. The warning ends once records reach an age of %s.",
		purge.Transport, r.tableName(), display.Duration(r.lifetime()), display.Duration(purge.Age.Truncate(time.Minute)), risk,
		display.Duration(purge.RecoveryAge(r.lifetime()).Round(time.Minute)))
	return warning
}
