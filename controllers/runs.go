package controllers

import (
	"context"
	"errors"
	"time"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/policy"
)

// podRecheck is the polling interval for a Job without a ready pod. Pods are not watched.
const podRecheck = 30 * time.Second

func (r *Reconciler) tracker(s *scope) jobs.Tracker {
	return jobs.Tracker{Client: r.Client, Live: r.Live, Inbox: s.Inbox}
}

// observeCluster reads the Jobs. It must follow the sample of the table, so that the runs
// explain every deletion that the sample shows. It sets Facts.Cluster, and returns the active run or nil.
func (r *Reconciler) observeCluster(ctx context.Context, s *scope, draft *policy.Decision) (*jobs.Run, error) {
	pruning, active, err := r.observePruning(ctx, s, draft.State.PruneJobs)
	if err != nil {
		return nil, err
	}
	s.Facts.Cluster = &policy.ClusterFacts{Pruning: pruning}
	return active, nil
}

// readRuns returns the runs that have ended since the status was stored, and the active run or nil. It
// marks the ended runs as recorded in sequence.
func (r *Reconciler) readRuns(ctx context.Context, s *scope, sequence *policy.JobSequence) (ended []*jobs.Run, active *jobs.Run, err error) {
	runs, err := r.tracker(s).Unrecorded(ctx, sequence)
	for i, run := range runs {
		s.pollPods = s.pollPods || !jobs.Finished(run.Job) && !jobs.Ready(run.Job)
		if i == len(runs)-1 && !run.Deleted && run.End() == nil {
			return runs[:i], run, nil
		}
		sequence.Recorded = jobs.Number(run.Job)
	}
	return runs, nil, err
}

// reconcileJobs stops and starts Jobs as decided. Each outcome is a new fact, so it evaluates again after
// each step, and returns the last decision.
func (r *Reconciler) reconcileJobs(ctx context.Context, s *scope, d *policy.Decision, active *jobs.Run) (*policy.Decision, error) {
	var errs []error
	step := func(err error) { errs, d = append(errs, err), s.evaluate() }
	if d.StopRun {
		step(r.stopPruning(ctx, s, active, &s.Facts.Cluster.Pruning))
	}
	if d.StartRun != nil {
		step(r.startPruning(ctx, s, d))
	}
	return d, errors.Join(errs...)
}

// startJob creates the next Job of a sequence. If the API server rejects the Job, it returns the
// message instead of an error. requested is true if the Job answers the pending request.
func (r *Reconciler) startJob(
	ctx context.Context, s *scope, job *batchv1.Job, sequence *policy.JobSequence, requested bool,
) (rejection string, err error) {
	err = r.tracker(s).Start(ctx, job, sequence)
	if rejection = jobs.Rejection(err); rejection != "" {
		return rejection, nil
	}
	if err != nil {
		return "", err
	}
	s.pollPods = true
	if requested {
		s.Facts.Cluster.RequestedJob = job.Name
	}
	return "", nil
}

// cleanUpJobs deletes old Jobs. The draft was evaluated before the Jobs were read, so its state tells which
// results are in the stored status.
func (r *Reconciler) cleanUpJobs(ctx context.Context, s *scope, draft *policy.Decision) error {
	return r.tracker(s).CleanUp(ctx, draft.State.PruneJobs.Recorded, s.Facts.Cluster.Pruning.StartRejection)
}
