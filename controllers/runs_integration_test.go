//go:build integration

package controllers

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// staleJobCache simulates a lagging cache by serving an earlier list of Jobs.
type staleJobCache struct {
	client.Client
	jobs []batchv1.Job
}

func (b staleJobCache) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	result, isJobList := list.(*batchv1.JobList)
	if !isJobList {
		return b.Client.List(ctx, list, options...)
	}
	listOptions := (&client.ListOptions{}).ApplyOptions(options)
	for i := range b.jobs {
		if listOptions.LabelSelector.Matches(labels.Set(b.jobs[i].Labels)) {
			result.Items = append(result.Items, *b.jobs[i].DeepCopy())
		}
	}
	return nil
}

// replace deletes and recreates the resource. Its Jobs remain, because the test API server has no
// garbage collector.
func (s *harness) replace(t *testing.T) {
	t.Helper()
	recreated := &v1alpha1.MessagingInbox{
		ObjectMeta: metav1.ObjectMeta{Namespace: s.inbox.Namespace, Name: s.inbox.Name}, Spec: *s.inbox.Spec.DeepCopy(),
	}
	must.Succeed(t, kube.Delete(t.Context(), s.inbox))
	apply(t, recreated)
	s.inbox = recreated
}

func TestRuns_LogsEachFinishedRunOnce(t *testing.T) {
	t.Parallel()
	s, job := newWithFirstJob(t, "pruning: {schedule: '@hourly'}")
	s.finishJob(t, job, 1, &pruner.Report{Result: pruner.ResultFailed, Message: "The disk is full.", RowsDeleted: 7})

	var lines []string
	logger := funcr.NewJSON(func(line string) {
		if strings.Contains(line, "run finished") {
			lines = append(lines, line)
		}
	}, funcr.Options{})
	for range 2 {
		must.Succeed(t, retryOnTimeout(func() error {
			_, err := s.Reconcile(ctrl.LoggerInto(t.Context(), logger), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(s.inbox)})
			return err
		}))
	}
	must.Equal(t, len(lines), 1, "log lines")
	must.Contain(t, strings.Join(lines, ""), job.Name, `"result":"Failed"`, `"rowsDeleted":7`, "The disk is full.")
}

func TestRuns_RepeatsStoppedRun(t *testing.T) {
	t.Parallel()
	s, job := newWithFirstJob(t, "pruning: {schedule: '@hourly'}")
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Pruning.Suspend = true })
	s.step(t)
	if run := s.inbox.Status.Pruning.LastRun; run.Result != v1alpha1.RunStopped || !run.Uncounted || run.Job != job.Name {
		t.Errorf("lastRun = %+v", run)
	}
	must.Equal(t, containsText(drain(s.events), "RunStopped"), true, "event")

	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Pruning.Suspend = false })
	s.step(t)
	s.mustHaveJobs(t, 1)
}

// The Job may have deleted records under the old retention, although no report says so.
func TestRuns_RecordsJobDeletedDuringDowntime(t *testing.T) {
	t.Parallel()
	s, job := newWithFirstJob(t, "pruning: {schedule: '@hourly'}")
	pgtest.ExecuteAt(t, s.target(t), `INSERT INTO messenger_inbox
		SELECT 'orders', age, now() - age::interval FROM unnest('{1h,164h}'::text[]) age`)
	s.step(t)
	pgtest.ExecuteAt(t, s.target(t), "DELETE FROM messenger_inbox WHERE message_id = '164h'")
	must.Succeed(t, jobs.Tracker{Client: kube}.Delete(t.Context(), job))
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Retention.Period = periodOf(400 * time.Hour) })
	s.restart(t)
	s.step(t)
	run := s.inbox.Status.Pruning.LastRun
	if run.Job != job.Name || run.Result != v1alpha1.RunStopped || !run.Uncounted {
		t.Errorf("lastRun = %+v", run)
	}
	s.mustBeSafe(t)
}

// A policy that deletes finished Jobs immediately must not cause an endless series of runs.
func TestRuns_DeletedJobsWaitForNextTick(t *testing.T) {
	t.Parallel()
	s, job := newWithFirstJob(t, "pruning: {schedule: '@hourly'}")
	must.Succeed(t, jobs.Tracker{Client: kube}.Delete(t.Context(), job))
	s.step(t)
	must.Equal(t, len(s.jobs(t)), 0, "Jobs before the tick")
	s.advance(t, time.Hour)
	must.Equal(t, len(s.jobs(t)), 1, "Jobs after the tick")
}

// A killed pod reports no count, but the Job's arguments bound its cutoff. All records that it
// could have deleted are assumed to be deleted.
func TestRuns_KilledRunHasCutoff(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	s.advance(t, time.Minute)
	s.finishJob(t, &s.jobs(t)[0], 137, nil)
	s.step(t)
	run := s.inbox.Status.Pruning.LastRun
	if run.Result != v1alpha1.RunFailed || !run.Uncounted || run.Cutoff == nil ||
		time.Since(run.Cutoff.Time.Add(162*time.Hour)).Abs() > time.Minute {
		t.Errorf("lastRun = %+v", run)
	}
}

func TestRuns_CountedOnceDespiteClockJumps(t *testing.T) {
	t.Parallel()
	s, _ := newWithFirstJob(t, "pruning: {schedule: '* * * * *'}")
	for i, jump := range []time.Duration{24 * time.Hour, -24 * time.Hour, time.Minute} {
		s.finishJob(t, activeJob(t, s.jobs(t)), 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 1})
		s.advance(t, jump)
		s.step(t)
		must.Equal(t, s.inbox.Status.Pruning.RowsDeleted, int64(i+1), "after a jump of", jump)
	}
}

func TestRuns_StopsUncachedUnsafeRun(t *testing.T) {
	t.Parallel()
	s, _ := newWithFirstJob(t, "pruning: {schedule: '* * * * *'}")
	s.Client = staleJobCache{Client: kube}
	s.advance(t, time.Minute)
	s.mustHaveJobs(t, 1)
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Retention.Period = periodOf(time.Hour) })
	s.step(t)
	s.mustHaveJobs(t, 0)
}

func TestRuns_IgnoresStoppedJobInCache(t *testing.T) {
	t.Parallel()
	s, stopped := newWithFirstJob(t, "pruning: {schedule: '* * * * *'}")
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Retention.Period = periodOf(1000 * time.Hour) })
	s.step(t) // stops the Job
	s.step(t) // starts its successor
	successor := s.mustHaveJobs(t, 1)[0]
	s.Client = staleJobCache{Client: kube, jobs: []batchv1.Job{*stopped}}
	s.step(t)
	must.Equal(t, s.mustHaveJobs(t, 1)[0].UID, successor.UID)
}

// The manager crashed between creating the Job and writing the status.
func TestRuns_AdoptsJobMissingFromStatus(t *testing.T) {
	t.Parallel()
	for name, reader := range map[string]client.Client{"cached": kube, "not cached": staleJobCache{Client: kube}} {
		t.Run(name, func(t *testing.T) {
			s, job := newWithFirstJob(t, "pruning: {schedule: '@hourly'}")
			s.deleteStatus(t)
			s.Client = reader
			_, err := s.reconcile(t)
			must.Succeed(t, client.IgnoreAlreadyExists(err))
			s.mustHaveJobs(t, 1)
			s.finishJob(t, job, 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 42})
			s.step(t)
			must.Equal(t, s.inbox.Status.Pruning.RowsDeleted, 42)
		})
	}
}

func (s *harness) deleteStatus(t *testing.T) {
	t.Helper()
	must.Succeed(t, s.editStatus(t, "null"))
	must.Equal(t, get(t, s.inbox).Status.Pruning, nil, "status.pruning")
}

// olderResources adds two years to the age of each resource.
type olderResources struct{ client.Reader }

func (r olderResources) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	err := r.Reader.Get(ctx, key, object, options...)
	if inbox, ok := object.(*v1alpha1.MessagingInbox); ok {
		inbox.CreationTimestamp.Time = inbox.CreationTimestamp.AddDate(-2, 0, 0)
	}
	return err
}

// newWithMissedTick creates a resource that has missed a tick and has no further one during the test. Its
// clock agrees with the API server's, which dates the Jobs.
func newWithMissedTick(t *testing.T) *harness {
	t.Helper()
	s := newHarness(t, noTickSpec)
	s.now = time.Now().Add(waitTimeout)
	s.Live = olderResources{kube}
	return s
}

func TestRuns_DeletedStatusStartsNoSecondJob(t *testing.T) {
	t.Parallel()
	s := newWithMissedTick(t)
	s.step(t)
	job := &s.mustHaveJobs(t, 1)[0]

	s.deleteStatus(t)
	s.step(t)
	s.mustHaveJobs(t, 1)
	must.Equal(t, s.inbox.Status.Pruning.ActiveJob, job.Name, "the active Job")
	s.finishJob(t, job, 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 42})
	s.step(t)
	s.mustHaveOneRun(t, job, 42)

	s.deleteStatus(t)
	s.step(t)
	s.mustHaveOneRun(t, job, 42)
	s.mustBeSafe(t)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)

	s.advance(t, 366*24*time.Hour)
	s.mustHaveJobs(t, 2)
}

// mustHaveOneRun asserts that job is the only Job, and that its result is counted once.
func (s *harness) mustHaveOneRun(t *testing.T, job *batchv1.Job, rowsDeleted int64) {
	t.Helper()
	s.step(t)
	must.Equal(t, s.mustHaveJobs(t, 1)[0].UID, job.UID, "the Job")
	must.Equal(t, s.inbox.Status.Pruning.LastRun.Job, job.Name, "the last run")
	must.Equal(t, s.inbox.Status.Pruning.RowsDeleted, rowsDeleted, "rowsDeleted")
}

// failingStatus is a client whose status patches fail.
type failingStatus struct{ client.Client }

func (failingStatus) Status() client.SubResourceWriter { return failingPatches{} }

type failingPatches struct{ client.SubResourceWriter }

func (failingPatches) Patch(context.Context, client.Object, client.Patch, ...client.SubResourcePatchOption) error {
	return errors.New("etcd is unavailable")
}

// stepWithoutStatus reconciles once, and fails to write the status.
func (s *harness) stepWithoutStatus(t *testing.T) {
	t.Helper()
	s.Client = failingStatus{kube}
	must.Get(s.reconcile(t)).Fails(t, "etcd is unavailable")
	s.Client = kube
}

func TestRuns_CountedOnceDespiteFailedStatusWrites(t *testing.T) {
	t.Parallel()
	for name, afterStart := range map[string]func(*harness, *testing.T){
		"a write succeeds during the run":  func(s *harness, t *testing.T) { s.step(t) },
		"no write succeeds during the run": (*harness).stepWithoutStatus,
	} {
		t.Run(name, func(t *testing.T) {
			s := newWithMissedTick(t)
			s.stepWithoutStatus(t)
			job := &s.mustHaveJobs(t, 1)[0]
			afterStart(s, t)
			s.finishJob(t, job, 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 42})
			s.stepWithoutStatus(t)
			s.step(t)
			s.mustHaveOneRun(t, job, 42)
		})
	}
}

func TestRuns_AdoptsEachJobWithItsOwnReport(t *testing.T) {
	t.Parallel()
	s, job := newWithFirstJob(t, "pruning: {schedule: '@hourly'}")
	s.finishJob(t, job, 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 40})
	s.advance(t, time.Hour)
	s.finishJob(t, activeJob(t, s.jobs(t)), 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 2})
	s.deleteStatus(t)
	s.step(t)
	must.Equal(t, s.inbox.Status.Pruning.RowsDeleted, 42)
	must.Equal(t, s.inbox.Status.Pruning.LastRun.RowsDeleted, 2)
}

func TestRuns_NotInheritedByRecreatedResource(t *testing.T) {
	t.Parallel()
	s, job := newWithFirstJob(t, "pruning: {schedule: '* * * * *'}")
	s.finishJob(t, job, 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 77})
	s.replace(t)
	s.advance(t, time.Minute)
	must.Equal(t, s.inbox.Status.Pruning.RowsDeleted, 0)
	activeJob(t, s.jobs(t))
}
