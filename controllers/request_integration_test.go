//go:build integration

package controllers

import (
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// noTickSpec has a yearly schedule, so that no run becomes due during a test.
const noTickSpec = "pruning: {schedule: '0 0 1 1 *'}"

// annotateRequest requests a run as the CLI does.
func annotateRequest(t *testing.T, inbox *v1alpha1.MessagingInbox, kind string) {
	t.Helper()
	annotated := inbox.DeepCopy()
	annotated.Annotations = map[string]string{v1alpha1.RequestAnnotation: kind + "@" + time.Now().Format(time.RFC3339Nano)}
	must.Succeed(t, kube.Patch(t.Context(), annotated, client.MergeFrom(inbox)))
}

// request requests a run, reconciles, and returns the run's Job.
func (s *harness) request(t *testing.T, kind string) *batchv1.Job {
	t.Helper()
	annotateRequest(t, s.inbox, kind)
	s.step(t)
	last := s.inbox.Status.LastRequest
	if last == nil || last.ID != policy.RequestID(s.inbox) || last.Job == "" {
		t.Fatalf("lastRequest = %+v, want a new Job", last)
	}
	job := &batchv1.Job{}
	must.Succeed(t, kube.Get(t.Context(), client.ObjectKey{Namespace: s.inbox.Namespace, Name: last.Job}, job))
	return job
}

// mustRefuse requests a run and asserts that it is refused with the given substrings.
func (s *harness) mustRefuse(t *testing.T, parts ...string) {
	t.Helper()
	annotateRequest(t, s.inbox, v1alpha1.RequestPrune)
	s.step(t)
	s.mustHaveOutcome(t, "Refused", parts...)
}

func (s *harness) mustHaveOutcome(t *testing.T, result string, parts ...string) {
	t.Helper()
	last := s.inbox.Status.LastRequest
	if last == nil || last.ID != policy.RequestID(s.inbox) || last.Result != result {
		t.Fatalf("lastRequest = %+v, want the result %q", last, result)
	}
	must.Contain(t, last.Message, parts...)
}

func TestRequest_RunsOnceAfterActiveRun(t *testing.T) {
	t.Parallel()
	s, scheduled := newWithFirstJob(t, "pruning: {schedule: '@hourly'}")
	annotateRequest(t, s.inbox, v1alpha1.RequestPrune)
	s.step(t)
	s.mustHaveJobs(t, 1)
	s.finishJob(t, scheduled, 0, &pruner.Report{Result: pruner.ResultDone})
	s.step(t)
	s.mustHaveOutcome(t, "")
	s.finishJob(t, &s.mustHaveJobs(t, 2)[1], 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 7, Message: "7 deleted"})
	s.restart(t)
	s.step(t)
	s.mustHaveOutcome(t, "Done", "7 deleted")
	must.Equal(t, s.inbox.Status.Pruning.RowsDeleted, 7)
	s.mustHaveJobs(t, 2)
	s.advance(t, time.Hour)
	s.mustHaveJobs(t, 3)
}

func TestRequest_IsAnsweredDespiteFailedStatusWrite(t *testing.T) {
	t.Parallel()
	s := newReconciled(t, noTickSpec)
	annotateRequest(t, s.inbox, v1alpha1.RequestPrune)
	s.stepWithoutStatus(t)
	s.step(t)
	s.finishJob(t, activeJob(t, s.jobs(t)), 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 7})
	s.step(t)
	s.mustHaveOutcome(t, "Done")
	s.mustHaveJobs(t, 1)
	must.Equal(t, s.inbox.Status.Pruning.RowsDeleted, 7)
}

func TestRequest_DryRunReplacesNeitherResultNorTick(t *testing.T) {
	t.Parallel()
	s, failed := newWithFirstJob(t, "pruning: {schedule: '@hourly'}")
	s.finishJob(t, failed, 1, &pruner.Report{Result: pruner.ResultFailed})
	s.now = s.now.Add(time.Hour)
	dry := s.request(t, v1alpha1.RequestDryRun)
	must.Equal(t, configOf(t, dry).Prune.DryRun, true)
	s.finishJob(t, dry, 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 12, DryRun: true, Message: "12 expired"})
	s.step(t)
	s.mustHaveOutcome(t, "Done", "12 expired")
	must.Equal(t, s.inbox.Status.Pruning.LastRun.Job, failed.Name)
	must.Equal(t, s.inbox.Status.Pruning.RowsDeleted, 0)
	must.Equal(t, configOf(t, &s.mustHaveJobs(t, 3)[2]).Prune.DryRun, false)
}

func TestRequest_DryRunCountsWhilePruningIsSuspended(t *testing.T) {
	t.Parallel()
	s := newApplication(t, "pruning: {suspend: true}")
	s.step(t)
	renewal := s.runJob(t)
	s.request(t, v1alpha1.RequestDryRun)
	must.Equal(t, s.runJob(t).Job, renewal.Job, "the last run")
	s.mustHaveOutcome(t, "Done", "Would delete 999 records")
}

func TestRequest_FailsOnIncompleteScan(t *testing.T) {
	t.Parallel()
	s := newApplication(t, "")
	pgtest.ExecuteAt(t, s.target(t), "DROP TABLE messenger_messages")
	s.request(t, v1alpha1.RequestPrune)
	s.runJob(t)
	s.mustHaveOutcome(t, "Failed", "messenger_messages")
}

// startManagerWithoutRechecks starts a manager that does not recheck a resource during the test.
func startManagerWithoutRechecks(t *testing.T, namespace string) {
	t.Helper()
	startManagerAs(t, apiConfig, func(r *Reconciler) {
		r.Recheck = time.Hour
		r.SlowRecheck = time.Hour
	}, namespace)
}

func TestRequest_AnnotationTriggersReconcile(t *testing.T) {
	t.Parallel()
	s := newHarness(t, noTickSpec)
	startManagerWithoutRechecks(t, s.inbox.Namespace)
	annotateRequest(t, awaitReady(t, s.inbox), v1alpha1.RequestPrune)
	wait.Until(t, "the run starts", func() bool { return get(t, s.inbox).Status.LastRequest != nil })
	s.mustHaveJobs(t, 1)
}

// The manager starts when the pod is ready, so it does not poll. Only the Job's event can make it
// notice that the run has ended.
func TestRequest_ManagerCompletesRunWithSidecar(t *testing.T) {
	t.Parallel()
	s := newReconciled(t, noTickSpec)
	job := s.request(t, v1alpha1.RequestPrune)
	setReadyPods := func(count int32) {
		job.Status.StartTime = new(job.CreationTimestamp)
		job.Status.Active = 1
		job.Status.Ready = &count
		must.Succeed(t, kube.Status().Update(t.Context(), job))
	}
	setReadyPods(1)
	s.inbox.Status.Conditions = nil // so that awaitReady waits for the manager's first reconcile
	must.Succeed(t, kube.Status().Update(t.Context(), s.inbox))
	startManagerWithoutRechecks(t, s.inbox.Namespace)
	awaitReady(t, s.inbox)

	s.finishWithSidecar(t, job, 0, `{"result":"Done"}`)
	setReadyPods(0)
	wait.Until(t, "the result is recorded", func() bool { return get(t, s.inbox).Status.LastRequest.Result == "Done" })
}
