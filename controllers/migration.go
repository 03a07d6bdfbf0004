package controllers

import (
	"context"
	"errors"
	"fmt"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/policy"
)

// stopOutdatedMigrations deletes active migration Jobs whose plan must no longer be applied,
// because the resource is suspended or the policy or plan has changed.
func (r *Reconciler) stopOutdatedMigrations(ctx context.Context, s *scope) error {
	tracker := r.tracker(s)
	cached, err := tracker.List(ctx, jobs.Migrate)
	for _, job := range cached {
		run, getErr := tracker.Get(ctx, job.Name)
		if getErr != nil {
			return getErr
		}
		if !r.keepsMigration(s, run) {
			err = errors.Join(err, tracker.Delete(ctx, &job))
		}
	}
	return err
}

// keepsMigration reports whether a migration Job may continue to exist.
func (r *Reconciler) keepsMigration(s *scope, run *jobs.Run) bool {
	if end := run.End(); end != nil { // Enforce the TTL here, because Kubernetes does not while a sidecar runs.
		return s.now.Sub(end.Time.Time) < jobs.MigrationTTL
	}
	plan := s.Facts.Database.Schema.Plan
	if plan == nil && !s.Inbox.Spec.Suspend {
		return true // The migration is complete, so let its Job exit normally.
	}
	if !policy.PermitsPlan(&s.Inbox.Spec, plan) {
		return false
	}
	wanted := r.JobTemplate.Migrate(s.Inbox, s.Contract, s.Verdict.Plan)
	return run.Job.Name == wanted.Name
}

// migrateInJob creates the migration Job if necessary and describes its progress. A failed Job is
// recreated after jobs.MigrationTTL.
func (r *Reconciler) migrateInJob(ctx context.Context, s *scope, plan dbschema.Plan) (string, *errclass.Failure) {
	tracker := r.tracker(s)
	job := r.JobTemplate.Migrate(s.Inbox, s.Contract, plan)
	s.pollPods = true
	run, err := tracker.Get(ctx, job.Name)
	if err == nil && run.Deleted {
		if err = tracker.Create(ctx, job); err == nil {
			return describeBuild(job.Name), nil
		}
	}
	if err != nil {
		return "", jobFailure(err)
	}
	if end := run.End(); end != nil && end.Failure != "" {
		return "", &errclass.Failure{Class: errclass.WaitingOnUser, Reason: v1alpha1.ReasonRunFailed,
			Message: fmt.Sprintf("Job %[1]s failed and is retried after %[2]s. %[3]s Run kubectl -n %[4]s logs job/%[1]s.",
				job.Name, display.Duration(jobs.MigrationTTL), end.Failure, job.Namespace)}
	}
	if notStarted := run.NotStarted(s.now); notStarted != "" {
		if !r.JobTemplate.Outdated(s.Inbox, run.Job) {
			return "", &errclass.Failure{Class: errclass.WaitingOnUser, Reason: v1alpha1.ReasonRunNotStarted, Message: notStarted}
		}
		if err = tracker.Delete(ctx, run.Job); err != nil {
			return "", jobFailure(err)
		}
		return fmt.Sprintf("Job %s did not start and is recreated with the new settings.", job.Name), nil
	}
	return describeBuild(job.Name), nil
}

// runningMigration describes the migration Job that has not finished, or returns "" if there is none.
func (r *Reconciler) runningMigration(ctx context.Context, s *scope) (string, *errclass.Failure) {
	cached, err := r.tracker(s).List(ctx, jobs.Migrate)
	if err != nil {
		return "", jobFailure(err)
	}
	for _, job := range cached {
		if !jobs.Finished(&job) {
			s.pollPods = true
			return describeBuild(job.Name), nil
		}
	}
	return "", nil
}

func describeBuild(jobName string) string {
	return fmt.Sprintf("Job %s is building the indexes.", jobName)
}

// jobFailure classifies an error from the API server.
func jobFailure(err error) *errclass.Failure {
	if rejection := jobs.Rejection(err); rejection != "" {
		return &errclass.Failure{
			Class: errclass.Transient, Reason: v1alpha1.ReasonRunNotStarted, Message: "The migration Job was rejected: " + rejection,
		}
	}
	return &errclass.Failure{Class: errclass.Transient, Reason: v1alpha1.ReasonUnexpectedError, Message: err.Error()}
}
