package controllers

import (
	"context"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/policy"
)

// observeDrills describes the drills that follow the stored sequence, and returns the active one or nil.
func (r *Reconciler) observeDrills(ctx context.Context, s *scope, stored policy.JobSequence) (*policy.DrillJobs, *jobs.Run, error) {
	facts := &policy.DrillJobs{Sequence: stored}
	ended, active, err := r.readRuns(ctx, s, jobs.Drill, &facts.Sequence)
	if err != nil {
		return nil, nil, err
	}
	for _, run := range ended {
		result, message := run.DrillResult()
		facts.Ended = append(facts.Ended, v1alpha1.RequestStatus{Job: run.Job.Name, Result: result, Message: message})
	}
	if active != nil {
		facts.Active = &policy.ActiveRun{
			Job: active.Job.Name, NotStarted: active.NotStarted(s.now), Outdated: r.JobTemplate.Outdated(s.Inbox, active.Job),
		}
	}
	return facts, active, nil
}

func (r *Reconciler) stopDrill(ctx context.Context, s *scope, run *jobs.Run) error {
	if err := r.tracker(s).Delete(ctx, run.Job); err != nil {
		return err
	}
	facts := s.Facts.Cluster.Drill
	facts.Ended = append(facts.Ended, v1alpha1.RequestStatus{
		Job: run.Job.Name, Result: string(v1alpha1.RunStopped), Message: "The Job's settings changed before its pod started.",
	})
	facts.Active, facts.Sequence.Recorded = nil, facts.Sequence.Created
	return nil
}

func (r *Reconciler) startDrill(ctx context.Context, s *scope) (err error) {
	facts := s.Facts.Cluster.Drill
	facts.StartRejection, err = r.startJob(ctx, s, r.JobTemplate.Drill(s.Inbox, s.Contract), &facts.Sequence, true)
	return err
}
