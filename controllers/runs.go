package controllers

import (
	"context"
	"errors"
	"time"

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
func (r *Reconciler) observeCluster(ctx context.Context, s *scope, preliminary *policy.Decision) (*jobs.Run, error) {
	pruning, active, err := r.observePruning(ctx, s, preliminary.State.PruneJobs)
	if err != nil {
		return nil, err
	}
	s.Facts.Cluster = &policy.ClusterFacts{Pruning: pruning}
	return active, nil
}

// reconcileJobs stops and starts Jobs as decided. Each outcome is a new fact, so it evaluates again after
// each step, and returns the last decision.
func (r *Reconciler) reconcileJobs(ctx context.Context, s *scope, d *policy.Decision, active *jobs.Run) (*policy.Decision, error) {
	var stopErr, startErr error
	if d.StopRun {
		stopErr = r.stopPruning(ctx, s, active, &s.Facts.Cluster.Pruning)
		d = s.evaluate()
	}
	if d.StartRun != nil {
		startErr = r.startPruning(ctx, s, d)
		d = s.evaluate()
	}
	return d, errors.Join(stopErr, startErr)
}

// cleanUpJobs deletes old Jobs. The preliminary decision predates the read of the Jobs, so its state tells
// which results are in the stored status.
func (r *Reconciler) cleanUpJobs(ctx context.Context, s *scope, preliminary *policy.Decision) error {
	return r.tracker(s).CleanUp(ctx, preliminary.State.PruneJobs.Recorded, s.Facts.Cluster.Pruning.StartRejection)
}
