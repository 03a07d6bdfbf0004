package controllers

import (
	"time"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// stoppedRun describes a Job that was deleted before any pod reported. The number of deleted
// records is unknown, but none was newer than the cutoff.
func stoppedRun(job *batchv1.Job, removed time.Time, message string) *v1alpha1.PruningRun {
	started := startBefore(job, metav1.Time{Time: removed.Truncate(time.Second)})
	return &v1alpha1.PruningRun{
		Job:         job.Name,
		Tick:        metav1.Time{Time: tickOf(job).Truncate(time.Second)},
		Result:      v1alpha1.RunStopped,
		Message:     message,
		StartedAt:   started,
		CompletedAt: metav1.Time{Time: removed.Truncate(time.Second)},
		Uncounted:   true,
		DryRun:      isDryRun(job.Spec.Template.Spec),
		Cutoff:      latestCutoff(job.Spec.Template.Spec, removed),
	}
}

// trackActive remembers an active Job in case it is gone by the next reconcile. A relist after a
// broken watch omits deleted pods, so their termination can be missed.
func (e *endedPods) trackActive(inbox *v1alpha1.MessagingInbox, job *batchv1.Job, now time.Time) {
	run := stoppedRun(job, now, "The Job was removed before its report was read.")
	e.mutex.Lock()
	defer e.mutex.Unlock()
	entry := e.entry(inbox)
	if entry.inProgress == nil {
		entry.inProgress = map[types.UID]*v1alpha1.PruningRun{}
	}
	entry.inProgress[job.UID] = run
}

// vanished returns the runs of active Jobs that disappeared without a report. Each cutoff
// advances by the time since the Job was last seen.
func (e *endedPods) vanished(
	inbox *v1alpha1.MessagingInbox, jobs []batchv1.Job, now time.Time,
) map[types.UID]*v1alpha1.PruningRun {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	entry, gone := e.entry(inbox), map[types.UID]*v1alpha1.PruningRun{}
	for uid, seen := range entry.inProgress {
		if len(entry.byJob[uid]) > 0 || hasJob(jobs, uid) {
			continue
		}
		run, since := seen.DeepCopy(), now.Truncate(time.Second).Sub(seen.CompletedAt.Time)
		run.CompletedAt.Time = run.CompletedAt.Add(since)
		if run.Cutoff != nil {
			run.Cutoff.Time = run.Cutoff.Add(since)
		}
		gone[uid] = run
	}
	return gone
}

// untrack stops tracking a Job once the status records its deletion. Its pod may still report.
func (e *endedPods) untrack(inbox *v1alpha1.MessagingInbox, job types.UID) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	delete(e.entry(inbox).inProgress, job)
}

// recordVanished adds unreported runs to the status.
func (r *Reconciler) recordVanished(s *scope, jobs []batchv1.Job, runs *recordedRuns) {
	for uid, run := range r.pods.vanished(s.inbox, jobs, s.now) {
		// Another manager may have recorded the run while it owned the resource.
		if !isRecorded(*lastRunField(s.inbox, run.DryRun), run.StartedAt.Time, run.Tick.Time) {
			runs.add(s.inbox, run)
			r.emitStoppedEvent(s, run)
		}
		s.vanished = append(s.vanished, uid)
	}
}
