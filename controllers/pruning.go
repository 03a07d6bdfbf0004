package controllers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// overdueSlack is how long a run may exceed its time limit before it is reported as overdue.
const overdueSlack = 5 * time.Minute

// reconcilePruning records finished runs, stops an unsafe run, and starts a run that is due or
// requested.
func (r *Reconciler) reconcilePruning(ctx context.Context, s *scope) error {
	if err := r.findPeers(ctx, s); err != nil {
		return err
	}
	r.sampleTransports(ctx, s)
	sequence := &s.resource.State.PruneJobs
	saved := sequence.Recorded
	active, err := r.recordRuns(ctx, s, jobs.Prune, sequence, func(run *jobs.Run) { r.recordPruning(s, run) })
	if err != nil {
		return err
	}
	s.advanceHistory()
	r.endHarmlessLoss(ctx, s)
	s.hold = policy.DeletionHold(s.resource.Warnings(s.warningFacts()))
	s.pruning.Blocker = cmp.Or(policy.Blocker(s.status().Conditions, s.inbox.Generation), s.hold)
	if active != nil {
		err = r.supervisePruning(ctx, s, active)
	}
	err = errors.Join(err, r.pruneWhenDue(ctx, s))

	s.pruning.LastRun = s.pruningStatus().LastRun
	healthy := policy.PruningHealthy(&s.inbox.Spec, s.pruning)
	s.set(healthy)
	if s.pruningRequested() && (!s.mayDelete() || s.pruning.JobRejected != "") {
		s.refuseRequestFor(cmp.Or(s.pruning.Blocker, &healthy))
	}
	return errors.Join(err, r.tracker(s).CleanUp(ctx, jobs.Prune, saved, s.pruning.JobRejected))
}

func (s *scope) pruningStatus() *v1alpha1.PruningStatus {
	if s.status().Pruning == nil {
		s.status().Pruning = &v1alpha1.PruningStatus{}
	}
	return s.status().Pruning
}

// recordPruning adds a finished or deleted run to the status.
func (r *Reconciler) recordPruning(s *scope, run *jobs.Run) {
	status, result := s.pruningStatus(), run.PruningResult(s.now)
	if scan := result.Scan; scan != nil && scan.Problem != "" {
		s.finishRequest(result.Job, string(v1alpha1.RunFailed), "The scan is incomplete: "+scan.Problem)
	} else {
		s.finishRequest(result.Job, string(result.Result), result.Message)
	}
	if result.DryRun && !s.inbox.Spec.Pruning.DryRun {
		return // A requested dry run must not hide the last real result.
	}
	status.LastRun = result
	if !result.DryRun {
		status.RowsDeleted += result.RowsDeleted
	}
	if result.Result != v1alpha1.RunStopped || run.MayHaveStarted() {
		s.resource.RecordCutoff(result)
	}
	if result.Result == v1alpha1.RunStopped {
		r.Events.Eventf(s.inbox, nil, corev1.EventTypeNormal, "RunStopped", "Prune", "Job %s was stopped.", result.Job)
	}
}

// supervisePruning stops the active run if it is unsafe, or if it cannot start and newer settings
// may fix that. Otherwise it reports any delay.
func (r *Reconciler) supervisePruning(ctx context.Context, s *scope, run *jobs.Run) error {
	notStarted := run.NotStarted(s.now)
	if s.mustStop(run) || notStarted != "" && r.JobTemplate.Outdated(s.inbox, run.Job) {
		return r.stopPruning(ctx, s, run)
	}
	s.pruning.NotStarted = notStarted
	if limit := run.Prune.MaxDuration.Duration + overdueSlack; s.now.Sub(run.Job.CreationTimestamp.Time) >= limit {
		s.pruning.Overdue = fmt.Sprintf(
			"Job %[1]s has exceeded spec.pruning.maxDuration by more than %[2]s. Run kubectl -n %[3]s logs job/%[1]s.",
			run.Job.Name, display.Duration(overdueSlack), run.Job.Namespace)
	}
	return nil
}

// mustStop reports whether the configuration of an active run is no longer known to be safe.
func (s *scope) mustStop(run *jobs.Run) bool {
	if jobs.SpecChanged(s.inbox, run.Job) || s.pruning.WrongDatabase != "" {
		return true
	}
	if run.Prune.RenewOnly {
		return false
	}
	margin, _ := s.resource.ZoneMargin()
	marginGrew := run.Prune.ZoneMargin != nil && run.Prune.ZoneMargin.Duration < margin // nil is the widest margin
	// Without a period, a longer requirement blocks nothing, but the run may not know of it.
	required, period := s.resource.RunRetention(), run.Prune.DefaultPeriod.Duration
	requirementGrew := period > 0 && required > run.Prune.Retention.Duration && required+margin > period
	return marginGrew || requirementGrew || s.pruning.BlockedByPeers() || s.hold != nil ||
		!meta.IsStatusConditionTrue(s.status().Conditions, v1alpha1.ConditionRetentionSafe)
}

// stopRunOfOldSpec stops the active run if the spec has changed. It does not use the database, so
// suspending takes effect even when the database is overloaded.
func (r *Reconciler) stopRunOfOldSpec(ctx context.Context, s *scope) error {
	runs, err := r.tracker(s).Unrecorded(ctx, jobs.Prune, &s.resource.State.PruneJobs)
	if len(runs) != 1 || runs[0].Deleted || runs[0].End() != nil || !jobs.SpecChanged(s.inbox, runs[0].Job) {
		return err
	}
	return r.stopPruning(ctx, s, runs[0])
}

// stopPruning deletes the Job of the active run.
func (r *Reconciler) stopPruning(ctx context.Context, s *scope, run *jobs.Run) error {
	if err := r.tracker(s).Delete(ctx, run.Job); err != nil {
		if rejection := jobs.Rejection(err); rejection != "" {
			s.pruning.NotStopped = fmt.Sprintf(
				"Job %[1]s must stop, but its deletion was denied (%[2]s). Run kubectl -n %[3]s delete job %[1]s.",
				run.Job.Name, rejection, run.Job.Namespace)
		}
		return err
	}
	r.recordPruning(s, run)
	s.markStopped(run, &s.resource.State.PruneJobs)
	return nil
}

// pruneWhenDue starts a scheduled or requested run unless a run is active. While deletion is not
// allowed, a scheduled run only renews records.
func (r *Reconciler) pruneWhenDue(ctx context.Context, s *scope) (err error) {
	status, sequence := s.pruningStatus(), &s.resource.State.PruneJobs
	ticks, invalid := s.parseSchedule()
	status.NextRun, s.pruning.ScheduleError = nil, invalid
	mayDelete, mayRenew := s.mayDelete(), policy.MayRenew(&s.inbox.Spec, s.database) && !s.pruning.RenewalDenied()
	if !mayDelete && !mayRenew {
		return nil
	}
	s.pruning.NextRun = ticks.Next(s.now)
	status.NextRun = &metav1.Time{Time: s.pruning.NextRun}
	if sequence.Active() || !s.observations.Complete() {
		return nil // The Job and the first probes trigger a reconcile when they finish.
	}
	requested := mayDelete && s.pruningRequested()
	// Symfony may delete the record of a waiting message at any moment, so the first renewal does not
	// wait for a tick.
	firstRenewal := mayRenew && sequence.LastStart == 0
	due := (firstRenewal || s.tickDue(ticks, sequence)) && !s.emptied
	if !requested && !due {
		return nil
	}
	s.resource.Save() // ForPrune reads the state from the status.
	config := runconfig.ForPrune(s.inbox, s.now)
	config.Prune.Lease, config.Prune.RenewOnly = s.leaseID, !mayDelete
	if requested && s.pendingRequest() == v1alpha1.RequestDryRun {
		config.Prune.DryRun = true
	}
	s.pruning.JobRejected, err = r.startRun(ctx, s, r.JobTemplate.Prune(s.inbox, config), sequence, requested)
	return err
}

func (s *scope) pruningRequested() bool {
	kind := s.pendingRequest()
	return kind == v1alpha1.RequestPrune || kind == v1alpha1.RequestDryRun
}

// mayDelete reports whether a new run may delete records.
func (s *scope) mayDelete() bool {
	if s.pruning.ScheduleError != nil || s.pruning.Denied != nil {
		return false
	}
	spec := &s.inbox.Spec
	return !spec.Suspend && !spec.Pruning.Suspend && len(policy.CoveredTransports(spec)) > 0 &&
		s.pruning.Blocker == nil && !s.pruning.BlockedByPeers()
}
