package policy

import (
	"cmp"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
)

// updateTable records the table's statistics.
func (e *evaluation) updateTable() {
	if sample := e.facts.Records.Sample; sample != nil {
		table := e.tableStatus()
		table.Rows = sample.Rows
		if sample.Ages.Known && sample.Oldest == nil { // The table has only lease rows.
			table.Rows = 0
		}
		table.Bytes = sample.Bytes
		table.OldestRecord = timestamp(sample.Oldest)
		e.State.NewestRecord = timestamp(sample.Newest)
	}
}

func (r *Resource) tableStatus() *v1alpha1.TableStatus {
	r.Status.Table = cmp.Or(r.Status.Table, &v1alpha1.TableStatus{})
	return r.Status.Table
}

func timestamp(instant *time.Time) *metav1.Time {
	if instant == nil {
		return nil
	}
	return wholeSeconds(*instant)
}

// lossDetectionNote explains why lost records cannot be detected, or returns "".
func (f RecordFacts) lossDetectionNote() string {
	const undetected = "Lost records cannot be detected: "
	switch {
	case f.SampleFailure != nil:
		return undetected + f.SampleFailure.Message
	case f.Sample != nil && !f.Sample.Check.Known:
		return undetected + "the table needs Symfony's index on (consumer, handled_at)."
	default:
		return ""
	}
}

// updateHistory adds the sample to the table's history, which detects lost records. It needs the
// resource's runs, to tell their deletions from a loss.
func (e *evaluation) updateHistory() {
	if e.facts.Cluster == nil {
		return
	}
	if e.facts.Records.Sample != nil {
		sample := *e.facts.Records.Sample
		sample.Covered = CoveredTransports(&e.Spec)
		sample.Protected = e.ProtectedAge()
		sample.Retention = e.lifetime()
		sample.CanaryMaxAge = e.cappedLifetime()
		sample.Cutoff, sample.PruningIdle = e.pruningCutoff(e.now)
		e.History = lossdetect.Advance(e.History, sample)
	}
	if e.History != nil && e.History.NeedsSaving(e.State.History) {
		e.State.History = e.History
	}
	e.endHarmlessLoss()
}

// terminationDelay is how long the pod of a deleted Job may keep running.
const terminationDelay = time.Minute

// pruningCutoff returns the cutoff of the last run, if it has one. idle is false while a run may be deleting.
func (r *Resource) pruningCutoff(now time.Time) (cutoff lossdetect.Cutoff, idle bool) {
	run := cmp.Or(r.Status.Pruning, &v1alpha1.PruningStatus{}).LastRun
	if run != nil && run.Cutoff != nil {
		cutoff = lossdetect.Cutoff{Before: run.Cutoff.Time, Transports: CoveredTransports(&r.Spec)}
	}
	terminating := run != nil && run.Result == v1alpha1.RunStopped && now.Sub(run.CompletedAt.Time) < terminationDelay
	return cutoff, !terminating && !r.State.PruneJobs.Active()
}

// endHarmlessLoss ends a loss if no message exists that it could affect, as after a staging reset. Until
// that is known, it asks the caller to check the queues.
func (e *evaluation) endHarmlessLoss() {
	if !e.connected || e.History == nil || e.History.Lost == nil {
		return
	}
	e.CheckQueue = e.soleQueueTable()
	if e.CheckQueue != nil && e.facts.Records.QueuesEmpty {
		e.Events = append(e.Events, Event{Reason: v1alpha1.ReasonRecordsLost, Action: "EndWarning", Warning: true, Message: fmt.Sprintf(
			"%s lost records (%s). No message waits now, but some may have been handled twice.", e.tableName(), e.History.Lost.Cause)})
		e.History = e.endLoss(e.History)
		e.CheckQueue = nil
	}
}
