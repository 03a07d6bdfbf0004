package controllers

import (
	"cmp"
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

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
	cluster := &policy.ClusterFacts{}
	facts := &cluster.Pruning
	storedJob := cmp.Or(s.Inbox.Status.Pruning, &v1alpha1.PruningStatus{}).ActiveJob
	for i, run := range runs {
		if !jobs.Finished(run.Job) && !jobs.Ready(run.Job) {
			s.pollPods = true
		}
		if run.Deleted { // Its configuration is gone with the Job.
			run.Prune.DryRun = policy.IsRequestedDryRun(s.Inbox, run.Job.Name)
		}
		answersRequest := jobs.HasRequestID(run.Job, policy.RequestID(s.Inbox))
		if answersRequest {
			cluster.RequestedJob = run.Job.Name
		}
		inStatus := run.Job.Name == storedJob
		if !inStatus && !run.Prune.DryRun {
			facts.LastStart = run.Job.CreationTimestamp.Time
		}
		isNewest := i == len(runs)-1
		switch {
		case isNewest && !run.Deleted && run.End() == nil:
			facts.Active = r.activeRun(s, run)
		case run.Prune.DryRun && !inStatus && !answersRequest:
			// No request waits for this result. A later request has replaced it in the status.
		default:
			facts.Ended = append(facts.Ended, s.endedRun(run))
		}
	}
	s.runs = runs
	s.Facts.Cluster = cluster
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
	if run.Requested {
		jobs.SetRequestID(job, policy.RequestID(s.Inbox))
	}

	facts := &s.Facts.Cluster.Pruning
	err := r.tracker(s).Start(ctx, job, s.runs)
	facts.StartRejection = jobs.Rejection(err)
	switch {
	case facts.StartRejection != "":
		return nil
	case apierrors.IsAlreadyExists(err):
		return errors.Join(err, r.adoptPruning(ctx, s, job.Name))
	case err != nil:
		return err
	}
	s.addStarted(job.Name, run.DryRun)
	if run.Requested {
		s.Facts.Cluster.RequestedJob = job.Name
	}
	return nil
}

// adoptPruning adds a Job to the facts that has just started, or the cache would have it. It can be another
// kind of run than the one that is due.
func (r *Reconciler) adoptPruning(ctx context.Context, s *scope, name string) error {
	existing, err := r.tracker(s).Get(ctx, name)
	if err != nil {
		return err
	}
	s.addStarted(name, existing.Prune.DryRun)
	return nil
}

// addStarted adds a Job that has just started to the facts.
func (s *scope) addStarted(name string, dryRun bool) {
	s.pollPods = true
	facts := &s.Facts.Cluster.Pruning
	facts.Started = name
	if !dryRun {
		facts.LastStart = s.now
	}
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
