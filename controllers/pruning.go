package controllers

import (
	"context"

	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// observePruning describes the pruning Jobs that follow the stored sequence, and returns the active run or nil.
func (r *Reconciler) observePruning(ctx context.Context, s *scope, stored policy.JobSequence) (policy.PruningJobs, *jobs.Run, error) {
	facts := policy.PruningJobs{Sequence: stored}
	ended, active, err := r.readRuns(ctx, s, &facts.Sequence)
	for _, run := range ended {
		facts.Ended = append(facts.Ended, s.endedRun(run))
	}
	if active == nil {
		return facts, nil, err
	}
	job, config := active.Job, &active.Prune
	facts.Active = &policy.ActiveRun{
		Job: job.Name, Created: job.CreationTimestamp.Time, NotStarted: active.NotStarted(s.now),
		SpecChanged: jobs.SpecChanged(s.Inbox, job), Outdated: r.JobTemplate.Outdated(s.Inbox, job),
		RenewOnly: config.RenewOnly, Retention: config.Retention.Duration,
		MaxDuration: config.MaxDuration.Duration,
	}
	return facts, active, nil
}

func (s *scope) endedRun(run *jobs.Run) policy.EndedRun {
	return policy.EndedRun{Result: run.PruningResult(s.now), MayHaveStarted: run.MayHaveStarted()}
}

// startPruning creates the Job of d.StartRun.
func (r *Reconciler) startPruning(ctx context.Context, s *scope, d *policy.Decision) (err error) {
	facts, run, config := &s.Facts.Cluster.Pruning, d.StartRun, runconfig.ForPrune(d)
	config.Prune.DryRun = config.Prune.DryRun || run.DryRun
	facts.Started = new(facts.Sequence)
	facts.StartRejection, err = r.startJob(ctx, s, r.JobTemplate.Prune(s.Inbox, config), facts.Started, run.Requested)
	if err == nil && facts.StartRejection == "" && !run.DryRun {
		facts.Started.LastStart = s.now.Unix()
	}
	return err
}

// stopPruning deletes the Job of the active run. A scheduled run becomes due again.
func (r *Reconciler) stopPruning(ctx context.Context, s *scope, run *jobs.Run, facts *policy.PruningJobs) error {
	if err := r.tracker(s).Delete(ctx, run.Job); err != nil {
		facts.StopRejection = jobs.Rejection(err)
		return err
	}
	facts.Ended, facts.Active = append(facts.Ended, s.endedRun(run)), nil
	facts.Sequence.Recorded = facts.Sequence.Created
	if request := s.Inbox.Status.LastRequest; request == nil || request.Job != run.Job.Name {
		facts.Sequence.LastStart = 0
	}
	return nil
}

// stopRunOfOldSpec stops the active run if the spec has changed. It does not use the database, so
// suspending takes effect even when the database is overloaded.
func (r *Reconciler) stopRunOfOldSpec(ctx context.Context, s *scope) error {
	facts, run, err := r.observePruning(ctx, s, policy.Load(s.Inbox).State.PruneJobs)
	if run == nil || !facts.Active.SpecChanged {
		return err
	}
	if err = r.stopPruning(ctx, s, run, &facts); err != nil {
		return err
	}
	return r.patchStatus(ctx, s.Inbox, policy.RecordRuns(s.Inbox, facts))
}
