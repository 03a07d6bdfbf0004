package controllers

import (
	"context"
	"errors"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/policy"
)

// reconcileDrill starts a requested drill and reports its outcome in status.lastRequest.
func (r *Reconciler) reconcileDrill(ctx context.Context, s *scope) error {
	sequence := &s.resource.State.DrillJobs
	saved := sequence.Recorded
	active, err := r.recordRuns(ctx, s, jobs.Drill, sequence, func(run *jobs.Run) {
		result, message := run.DrillResult()
		s.finishRequest(run.Job.Name, result, message)
	})
	if err != nil {
		return err
	}
	if active != nil {
		err = r.superviseDrill(ctx, s, active)
	}
	rejection, startErr := r.startRequestedDrill(ctx, s)
	return errors.Join(err, startErr, r.tracker(s).CleanUp(ctx, jobs.Drill, saved, rejection))
}

// superviseDrill reports a drill whose pod cannot start. If the spec or the Job template has changed
// since, it deletes the Job instead, so that the next request need not wait for the Job's deadline.
func (r *Reconciler) superviseDrill(ctx context.Context, s *scope, run *jobs.Run) error {
	notStarted := run.NotStarted(s.now)
	if notStarted == "" || !r.JobTemplate.Outdated(s.inbox, run.Job) {
		s.finishRequest(run.Job.Name, "", notStarted)
		return nil
	}
	if err := r.tracker(s).Delete(ctx, run.Job); err != nil {
		return err
	}
	s.finishRequest(run.Job.Name, string(v1alpha1.RunStopped), "The Job's settings changed before its pod started.")
	s.markStopped(run, &s.resource.State.DrillJobs)
	return nil
}

// startRequestedDrill returns the API server's message if it rejects the Job.
func (r *Reconciler) startRequestedDrill(ctx context.Context, s *scope) (rejection string, err error) {
	if s.pendingRequest() != v1alpha1.RequestDrill {
		return "", nil
	}
	if blocker := policy.DrillBlocker(s.status().Conditions, s.inbox.Generation); blocker != nil {
		s.refuseRequestFor(blocker)
		return "", nil
	}
	sequence := &s.resource.State.DrillJobs
	if sequence.Active() {
		return "", nil
	}
	rejection, err = r.startRun(ctx, s, r.JobTemplate.Drill(s.inbox), sequence, true)
	if rejection != "" {
		s.refuseRequest("The Job was rejected: " + rejection)
	}
	return rejection, err
}
