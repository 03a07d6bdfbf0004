package controllers

import (
	"cmp"
	"context"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// podRecheck is the polling interval for a Job without a ready pod. Pods are not watched.
const podRecheck = 30 * time.Second

func (r *Reconciler) tracker(s *scope) jobs.Tracker {
	return jobs.Tracker{Client: r.Client, Live: r.Live, Inbox: s.Inbox}
}

// observePruning reads the pruning Jobs whose outcome is not in the status. It sets Facts.Cluster unless it
// fails.
func (r *Reconciler) observePruning(ctx context.Context, s *scope) error {
	runs, err := r.tracker(s).Unrecorded(ctx)
	if err != nil {
		return err
	}
	var facts policy.PruningJobs
	storedJob := cmp.Or(s.Inbox.Status.Pruning, &v1alpha1.PruningStatus{}).ActiveJob
	for i, run := range runs {
		if !jobs.Finished(run.Job) && !jobs.Ready(run.Job) {
			s.pollPods = true
		}
		inStatus := run.Job.Name == storedJob
		if !inStatus && !run.Prune.DryRun {
			facts.LastStart = run.Job.CreationTimestamp.Time
		}
		isNewest := i == len(runs)-1
		switch {
		case isNewest && !run.Deleted && run.End() == nil:
			facts.Active = r.activeRun(s, run)
		case run.Prune.DryRun && !inStatus:
			// No request waits for this result. A later request has replaced it in the status.
		default:
			facts.Ended = append(facts.Ended, s.endedRun(run))
		}
	}
	s.runs = runs
	s.Facts.Cluster = &policy.ClusterFacts{Pruning: facts}
	return nil
}

func (r *Reconciler) activeRun(s *scope, run *jobs.Run) *policy.ActiveRun {
	return &policy.ActiveRun{
		Job:         run.Job.Name,
		Created:     run.Job.CreationTimestamp.Time,
		NotStarted:  run.NotStarted(s.now),
		SpecChanged: jobs.SpecChanged(s.Inbox, run.Job),
		Outdated:    r.JobTemplate.Outdated(s.Inbox, run.Job),
		RenewOnly:   run.Prune.RenewOnly,
		Retention:   run.Prune.Retention.Duration,
		MaxDuration: run.Prune.MaxDuration.Duration,
	}
}

func (s *scope) endedRun(run *jobs.Run) policy.EndedRun {
	return policy.EndedRun{Result: run.PruningResult(s.now), DryRun: run.Prune.DryRun}
}

// startPruning creates the Job of d.StartRun, and adds the outcome to the facts. A rejection by the API
// server is such an outcome, and no error.
func (r *Reconciler) startPruning(ctx context.Context, s *scope, d *policy.Decision) error {
	run := d.StartRun
	config := runconfig.ForPrune(d)
	if run.DryRun {
		config.Prune.DryRun = true
		config.Prune.RenewOnly = false // It counts even while spec.pruning.suspend forbids deletion.
	}
	job := r.JobTemplate.Prune(s.Inbox, config)

	facts := &s.Facts.Cluster.Pruning
	err := r.tracker(s).Start(ctx, job, s.runs)
	facts.StartRejection = jobs.Rejection(err)
	if facts.StartRejection != "" {
		return nil
	}
	// A Job that exists already has just started, or the cache would have it. The next reconcile reads it.
	if client.IgnoreAlreadyExists(err) != nil {
		return err
	}
	s.pollPods = true
	facts.Started = job.Name
	if !run.DryRun {
		facts.LastStart = s.now
	}
	if run.Requested && err == nil {
		s.Facts.Cluster.RequestedJob = job.Name
	}
	return err
}

// stopPruning deletes the Job of the active run, and adds the outcome to the facts.
func (r *Reconciler) stopPruning(ctx context.Context, s *scope) error {
	facts := &s.Facts.Cluster.Pruning
	run := s.runs[len(s.runs)-1] // Only the newest run can be active.
	if err := r.tracker(s).Delete(ctx, run.Job); err != nil {
		facts.StopRejection = jobs.Rejection(err)
		return err
	}
	facts.Active = nil
	facts.Ended = append(facts.Ended, s.endedRun(run))
	facts.Stopped = run.Job.Name
	return nil
}

// stopRunOfOldSpec stops the active run if the spec has changed. It does not use the database, so
// suspending takes effect even when the database is overloaded.
func (r *Reconciler) stopRunOfOldSpec(ctx context.Context, s *scope) error {
	if err := r.observePruning(ctx, s); err != nil {
		return err
	}
	if run := s.Facts.Cluster.Pruning.Active; run == nil || !run.SpecChanged {
		return nil
	}
	if err := r.stopPruning(ctx, s); err != nil {
		return err
	}
	return r.patchStatus(ctx, s.Inbox, policy.RecordRuns(s.Inbox, s.Facts.Cluster.Pruning))
}
