package controllers

import (
	"context"

	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// observePruning describes the pruning Jobs that follow the stored sequence, and returns the active run or nil.
// The returned sequence marks the ended runs as recorded.
func (r *Reconciler) observePruning(ctx context.Context, s *scope, stored policy.JobSequence) (policy.PruningJobs, *jobs.Run, error) {
	facts := policy.PruningJobs{Sequence: stored}
	runs, err := r.tracker(s).Unrecorded(ctx, &facts.Sequence)
	if err != nil {
		return facts, nil, err
	}
	for i, run := range runs {
		if !jobs.Finished(run.Job) && !jobs.Ready(run.Job) {
			s.pollPods = true
		}
		isNewest := i == len(runs)-1
		if isNewest && !run.Deleted && run.End() == nil {
			facts.Active = r.activeRun(s, run)
			return facts, run, nil
		}
		facts.Ended = append(facts.Ended, s.endedRun(run))
		facts.Sequence.Recorded = jobs.Number(run.Job)
	}
	return facts, nil, nil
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

// startPruning creates the Job of d.StartRun. If the API server rejects the Job, it records the
// message as a fact instead of returning an error.
func (r *Reconciler) startPruning(ctx context.Context, s *scope, d *policy.Decision) error {
	run := d.StartRun
	config := runconfig.ForPrune(d)
	if run.DryRun {
		config.Prune.DryRun = true
		config.Prune.RenewOnly = false // It counts even while spec.pruning.suspend forbids deletion.
	}
	job := r.JobTemplate.Prune(s.Inbox, config)

	facts := &s.Facts.Cluster.Pruning
	facts.Started = new(facts.Sequence)
	err := r.tracker(s).Start(ctx, job, facts.Started)
	facts.StartRejection = jobs.Rejection(err)
	if facts.StartRejection != "" {
		return nil
	}
	if err != nil {
		return err
	}
	s.pollPods = true
	if run.Requested {
		s.Facts.Cluster.RequestedJob = job.Name
	}
	if !run.DryRun {
		facts.Started.LastStart = s.now.Unix()
	}
	return nil
}

// stopPruning deletes the Job of the active run. A scheduled run becomes due again.
func (r *Reconciler) stopPruning(ctx context.Context, s *scope, run *jobs.Run, facts *policy.PruningJobs) error {
	if err := r.tracker(s).Delete(ctx, run.Job); err != nil {
		facts.StopRejection = jobs.Rejection(err)
		return err
	}
	facts.Ended = append(facts.Ended, s.endedRun(run))
	facts.Active = nil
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
