package controllers

import (
	"cmp"
	"context"
	"fmt"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/assessment"
)

// recordedRuns sums up the runs that this reconcile added to the status.
type recordedRuns struct {
	// uncounted: a run deleted a number of records that nobody knows exactly.
	uncounted bool
}

// recordReports adds each ended run to the status once. Runs do not overlap, so their
// starts order them. When a run's Job was removed, the report comes from its pod, which the
// operator watched while it ended.
func (r *Reconciler) recordReports(ctx context.Context, s *scope, jobs []batchv1.Job) (recordedRuns, error) {
	status := s.pruningStatus()
	var runs recordedRuns
	for i := range jobs {
		job := &jobs[i]
		if !finished(job) {
			r.pods.trackActive(s.inbox, job, s.now)
			continue
		}
		if !alreadyRecorded(s.inbox, job) {
			run, err := r.reportOf(ctx, s.inbox, job)
			if err != nil {
				return runs, err
			}
			runs.add(s.inbox, run)
		}
		s.alreadyRecorded = append(s.alreadyRecorded, job.UID)
	}
	for _, pods := range r.pods.orphans(s.inbox, jobs) {
		if run := runOfStopped(status, pods); run != nil {
			runs.add(s.inbox, run)
			r.announceStopped(s, run)
		}
		s.alreadyRecorded = append(s.alreadyRecorded, jobUIDOf(&pods[0]))
	}
	r.recordVanished(s, jobs, &runs)
	return runs, nil
}

// add puts one run into the status, and its deleted records into the total. A stopped run may
// be in the status already, from before its pod reported what it had deleted.
func (runs *recordedRuns) add(inbox *v1alpha1.MessagingInbox, run *v1alpha1.PruningRun) {
	status := inbox.Status.Pruning
	runs.uncounted = runs.uncounted || (run.Uncounted && !run.DryRun)
	if !run.DryRun {
		status.RowsDeleted += run.RowsDeleted
	}
	status.PrunedBefore = assessment.PrunedBefore(status.PrunedBefore, run)
	slot := lastOf(inbox, run.DryRun)
	if last := *slot; last == nil || run.Result != v1alpha1.RunStopped || !last.CompletedAt.After(run.CompletedAt.Time) || last.Job == run.Job {
		*slot = run
	}
}

// lastOf returns the status field for this kind of run. Unless the spec enables dryRun, dry runs
// are stored separately so that they cannot mask the last real result.
func lastOf(inbox *v1alpha1.MessagingInbox, dryRun bool) **v1alpha1.PruningRun {
	if dryRun && !inbox.Spec.Pruning.DryRun {
		return &inbox.Status.Pruning.LastDryRun
	}
	return &inbox.Status.Pruning.LastRun
}

// alreadyRecorded reports whether the Job's run is in the status already.
func alreadyRecorded(inbox *v1alpha1.MessagingInbox, job *batchv1.Job) bool {
	return isRecorded(*lastOf(inbox, isDryRun(job.Spec.Template.Spec)), startOf(job).Time, tickOf(job))
}

// isRecorded reports whether a run is already in the status. Start times use the API server's
// clock. Ticks only break ties, because a manager's clock may be wrong.
//
// A run that was stopped may be followed by another one for the same tick.
func isRecorded(last *v1alpha1.PruningRun, started, tick time.Time) bool {
	if last == nil {
		return false
	}
	order := cmp.Or(started.Compare(last.StartedAt.Time), tick.Compare(last.Tick.Time))
	return order < 0 || (order == 0 && last.Result != v1alpha1.RunStopped)
}

// rememberStopped puts a run in the status whose Job the operator removed a moment ago.
func (r *Reconciler) rememberStopped(s *scope, job *batchv1.Job) {
	run := stoppedRun(job, s.now, "The Job was removed before its end: the spec, the operator's image or its --job-defaults changed, or pruning is not allowed any more.")
	if status := s.pruningStatus(); isReady(job) || job.Status.Failed > 0 { // what a pod deleted is gone, whether it can still report it or not
		status.PrunedBefore = assessment.PrunedBefore(status.PrunedBefore, run)
	}
	*lastOf(s.inbox, run.DryRun) = run
	s.vanished = append(s.vanished, job.UID)
	r.announceStopped(s, run)
}

// announceStopped makes an event for a stopped run, because no condition may show it: the
// resource may be suspended now.
func (r *Reconciler) announceStopped(s *scope, run *v1alpha1.PruningRun) {
	count := fmt.Sprintf("it deleted %d records", run.RowsDeleted)
	if run.Uncounted {
		count = "how many records it deleted is not known yet"
	}
	r.Events.Eventf(s.inbox, nil, corev1.EventTypeNormal, v1alpha1.ReasonRunStopped, "Prune", "Job %s was stopped: %s.", run.Job, count)
}

// runOfStopped makes one run of the pods of a Job that is gone, with the tick and start of the stopped run
// in the status when that is of the same Job. It is nil when the pods tell nothing.
func runOfStopped(status *v1alpha1.PruningStatus, pods []corev1.Pod) *v1alpha1.PruningRun {
	if newestTermination(pods) == nil {
		return nil
	}
	pod := &pods[0]
	job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{
		Name: pod.Labels[batchv1.JobNameLabel], UID: jobUIDOf(pod), CreationTimestamp: pod.CreationTimestamp,
	}, Spec: batchv1.JobSpec{Template: corev1.PodTemplateSpec{Spec: pod.Spec}}}
	run := runOf(job, pods)
	run.CompletedAt = newestTermination(pods).FinishedAt
	run.Result = v1alpha1.RunStopped
	for _, last := range []*v1alpha1.PruningRun{status.LastRun, status.LastDryRun} {
		if last != nil && last.Job == run.Job && last.Result == v1alpha1.RunStopped {
			run.Tick, run.StartedAt = last.Tick, last.StartedAt
		}
	}
	return run
}

// latestCutoff returns the latest cutoff that the pod's run could have used.
func latestCutoff(pod corev1.PodSpec, end time.Time) *metav1.Time {
	config := pruneConfigOf(pod)
	if config == nil || config.RenewOnly {
		return nil
	}
	return &metav1.Time{Time: end.Add(-config.Retention.Duration).Truncate(time.Second).Add(time.Second)}
}

func isRenewOnly(pod corev1.PodSpec) bool {
	config := pruneConfigOf(pod)
	return config != nil && config.RenewOnly
}

func isDryRun(pod corev1.PodSpec) bool {
	config := pruneConfigOf(pod)
	return config != nil && config.DryRun
}

// stoppedJustNow says that a run was stopped whose pod may still be at work: it has half a
// minute to end.
func stoppedJustNow(status *v1alpha1.PruningStatus, now time.Time) bool {
	return status != nil && status.LastRun != nil && status.LastRun.Result == v1alpha1.RunStopped && now.Sub(status.LastRun.CompletedAt.Time) < time.Minute
}
