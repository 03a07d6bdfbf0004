//go:build integration

package controllers

import (
	"fmt"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestPruning_CreatesAndReportsOneJobPerTick(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '*/15 * * * *', maxDuration: 2m, maxReplicaLag: 30s}")
	s.now = s.inbox.CreationTimestamp.Time
	next := s.now.Truncate(15 * time.Minute).Add(15 * time.Minute)
	s.step(t)
	s.mustHaveJobs(t, 0)
	if got := s.inbox.Status.Pruning.NextRun; !got.Time.Equal(next) {
		t.Errorf("nextRun = %s, want %s", got, next)
	}

	s.now = next.Add(time.Second)
	s.step(t)
	s.step(t) // another reconcile or leader at the same tick
	list := s.mustHaveJobs(t, 1)
	job := list[0]
	must.Equal(t, job.Name, fmt.Sprintf("orders-prune-%.6s-1", s.inbox.UID), "name")
	if owner := metav1.GetControllerOf(&job); owner == nil || owner.UID != s.inbox.UID || owner.BlockOwnerDeletion != nil {
		t.Errorf("owner = %+v", owner)
	}
	arguments := job.Spec.Template.Spec.Containers[0].Args
	config := configOf(t, &job)
	must.Equal(t, config.Table.Table, "messenger_inbox")
	must.Equal(t, config.Prune.Retention.Duration, 162*time.Hour)
	must.Equal(t, config.Prune.Required.Duration, s.requiredRetention())
	must.Equal(t, config.Prune.MaxDuration.Duration, 2*time.Minute)
	must.Equal(t, config.Prune.MaxReplicaLag.Duration, 30*time.Second)
	if strings.Contains(strings.Join(arguments, " "), "postgresql://") {
		t.Errorf("a connection URL is in the arguments: %q", arguments)
	}

	s.finishJob(t, &job, 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 1234, DurationSeconds: 1.5})
	s.step(t)
	s.step(t) // the report counts once
	pruning := s.inbox.Status.Pruning
	if run := pruning.LastRun; run == nil || run.Result != v1alpha1.RunDone || run.RowsDeleted != 1234 ||
		run.Duration.Duration != 1500*time.Millisecond || run.Job != job.Name {
		t.Errorf("lastRun = %+v", run)
	}
	must.Equal(t, pruning.RowsDeleted, 1234, "rowsDeleted")
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	s.mustHaveJobs(t, 1)
	if first := s.inbox.Status.Conditions[0]; first.Type != v1alpha1.ConditionReady {
		t.Errorf("the first condition is %s, want Ready", first.Type)
	}
}

func TestPruning_CoalescesMissedTicksWithoutOverlap(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	s.advance(t, 3*time.Hour)
	s.mustHaveJobs(t, 1)
	s.advance(t, 5*time.Minute)
	for count := 1; count <= 2; count++ { // One more run covers the five ticks during the first.
		s.finishJob(t, activeJob(t, s.mustHaveJobs(t, count)), 0, &pruner.Report{Result: pruner.ResultDone})
		s.step(t)
	}
	s.mustHaveJobs(t, 2)
}

func TestPruning_RestartsOnSpecChange(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	s.advance(t, time.Minute)
	before := s.jobs(t)[0]

	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Retention.Period = periodOf(1000 * time.Hour) })
	s.step(t)
	s.mustHaveJobs(t, 0)
	s.step(t)
	list := s.jobs(t)
	if len(list) != 1 || list[0].UID == before.UID || configOf(t, &list[0]).Prune.Retention.Duration != 1000*time.Hour {
		t.Errorf("the Job of the earlier spec was not replaced: %d Jobs", len(list))
	}
}

func TestPruning_StopsWhenSuspendedOrUnsafe(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*v1alpha1.MessagingInboxSpec){
		"suspended":         func(spec *v1alpha1.MessagingInboxSpec) { spec.Suspend = true },
		"pruning suspended": func(spec *v1alpha1.MessagingInboxSpec) { spec.Pruning.Suspend = true },
		"unsafe": func(spec *v1alpha1.MessagingInboxSpec) {
			spec.Retention.Period = periodOf(time.Hour)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newHarness(t, "pruning: {schedule: '* * * * *'}")
			s.now = s.now.Add(time.Minute)
			s.step(t)
			s.mustHaveJobs(t, 1)
			change(t, s.inbox, edit)
			s.step(t)
			s.mustHaveJobs(t, 0)
		})
	}
}

// Any user who can create Jobs can apply the operator's labels.
func TestPruning_IgnoresJobOfAnotherOwner(t *testing.T) {
	t.Parallel()
	s, own := newWithFirstJob(t, "pruning: {schedule: '* * * * *'}")
	owner := metav1.OwnerReference{APIVersion: "batch/v1", Kind: "CronJob", Name: "other", UID: "other", Controller: new(true)}
	createForeign := func(name string) *batchv1.Job {
		job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{
			Namespace: own.Namespace, Name: name, Labels: own.Labels, OwnerReferences: []metav1.OwnerReference{owner},
		}}
		job.Spec.Template.Spec = *own.Spec.Template.Spec.DeepCopy()
		apply(t, job)
		return job
	}
	// By their numbers, the first Job would be a leftover to delete, and the second a run to record.
	prefix := strings.TrimSuffix(own.Name, "1")
	earlier, later := createForeign(prefix+"0"), createForeign(prefix+"9")
	s.finishJob(t, later, 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 500})
	s.finishJob(t, own, 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 10})
	s.step(t)

	must.Equal(t, s.inbox.Status.Pruning.RowsDeleted, 10, "rowsDeleted")
	for _, job := range []*batchv1.Job{earlier, later} {
		must.Succeed(t, kube.Get(t.Context(), client.ObjectKeyFromObject(job), job))
	}
}

func TestPruning_KeepsThreeFinishedJobs(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	for range 5 {
		s.advance(t, time.Minute)
		list := s.jobs(t)
		s.finishJob(t, &list[len(list)-1], 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 10})
		s.step(t)
	}
	s.mustHaveJobs(t, jobs.FinishedKept)
	must.Equal(t, s.inbox.Status.Pruning.RowsDeleted, 50, "rowsDeleted")
}

func TestPruning_ReportsRunOutcome(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]struct {
		exitCode int32
		report   *pruner.Report
		status   metav1.ConditionStatus
		reason   string
		wantText string
		ready    metav1.ConditionStatus
	}{
		"time limit": {
			0, &pruner.Report{Result: pruner.ResultIncomplete, RowsDeleted: 5}, metav1.ConditionTrue,
			v1alpha1.ReasonRunIncomplete, "deleted 5 expired records", metav1.ConditionTrue,
		},
		"refused": {
			4, &pruner.Report{Result: pruner.ResultRefused, Message: "DELETE is missing"}, metav1.ConditionFalse,
			v1alpha1.ReasonRunFailed, "DELETE is missing", metav1.ConditionTrue,
		},
		"failed": {
			1, &pruner.Report{Result: pruner.ResultFailed, Message: "connection lost"}, metav1.ConditionFalse,
			v1alpha1.ReasonRunFailed, "connection lost", metav1.ConditionTrue,
		},
		"no report": {
			137, nil, metav1.ConditionFalse, v1alpha1.ReasonRunFailed, "exit code 137", metav1.ConditionTrue,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newHarness(t, "pruning: {schedule: '* * * * *'}")
			s.advance(t, time.Minute)
			s.finishJob(t, &s.jobs(t)[0], run.exitCode, run.report)
			s.step(t)
			s.mustBe(t, v1alpha1.ConditionPruningHealthy, run.status, run.reason, run.wantText)
			if ready := meta.FindStatusCondition(
				s.inbox.Status.Conditions, v1alpha1.ConditionReady,
			); ready.Status != run.ready {
				t.Errorf("Ready = %s (%s)", ready.Status, ready.Reason)
			}
			// A failed run is retried at the next tick.
			s.advance(t, time.Minute)
			s.mustHaveJobs(t, 2)
		})
	}
}

func TestPruning_InvalidScheduleIsRecheckedSlowly(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '61 * * * *'}")
	must.Equal(t, s.step(t).RequeueAfter, time.Minute, "requeue delay")
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonInvalidSpec)
}

func TestPruning_SupportsTenTransports(t *testing.T) {
	t.Parallel()
	mustSupportTransports(t, 10)
}

// mustSupportTransports asserts that a resource with count transports is Ready, and lists all of them.
func mustSupportTransports(t *testing.T, count int) {
	t.Helper()
	list := "transports:"
	for i := range count {
		list += fmt.Sprintf("\n  - {name: transport-%d, type: doctrine, outbox: transport-%d}", i, (i+1)%count)
	}
	s := newHarness(t, list)
	s.step(t)
	if !meta.IsStatusConditionTrue(s.inbox.Status.Conditions, v1alpha1.ConditionReady) ||
		len(s.inbox.Status.Transports) != count {
		t.Errorf("%d transports in the status;\n%s", len(s.inbox.Status.Transports), describe(s.inbox))
	}
}

func TestEvents_EmittedOnlyOnTransitions(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "retention: {period: 1h}")
	s.step(t)
	if first := drain(s.events); !containsText(first, "Warning TooShort") {
		t.Errorf("events = %q", first)
	}
	s.step(t)
	if second := drain(s.events); len(second) != 0 {
		t.Errorf("events without a transition: %q", second)
	}
}

// Ready and RetentionSafe have the same reason, so only the action keeps their events from being merged.
func TestEvents_HaveOneActionPerCondition(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "retention: {period: 1h}")
	s.events.Verbose = true
	s.step(t)
	must.Contain(t, strings.Join(drain(s.events), "\n"), "TooShort CheckReady Ready:", "TooShort CheckRetentionSafe RetentionSafe:")
}

func TestEvents_OneForHealthyNewResource(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "")
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	if emitted := drain(s.events); len(emitted) != 1 || !containsText(emitted, "Normal Succeeded") {
		t.Errorf("events = %q, want only Ready", emitted)
	}
}

func TestJob_ReportsNamespaceRejection(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	s.createJobQuota(t, "0", "0")
	s.awaitRejection(t)
}

// Jobs kept for their logs can exhaust a quota, which would block pruning until they are deleted.
func TestJob_CleanupFreesQuota(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	s.advance(t, time.Minute)
	run := s.mustHaveJobs(t, 1)[0]
	s.finishJob(t, &run, 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 3})
	quota := s.createJobQuota(t, "1", "1")
	s.awaitRejection(t)
	s.advance(t, time.Minute)
	s.mustHaveJobs(t, 0)
	quota.Status.Used["count/jobs.batch"] = resource.MustParse("0") // as the quota controller would
	must.Succeed(t, kube.Status().Update(t.Context(), quota))
	for deadline := time.Now().Add(waitTimeout); len(s.jobs(t)) == 0 &&
		time.Now().Before(deadline); time.Sleep(200 * time.Millisecond) {
		s.advance(t, time.Minute)
	}
	s.mustHaveJobs(t, 1)
	must.Equal(t, s.inbox.Status.Pruning.RowsDeleted, 3, "rowsDeleted")
}

// createJobQuota creates a Job quota and sets its status as the quota controller would.
func (s *harness) createJobQuota(t *testing.T, hard, used string) *corev1.ResourceQuota {
	t.Helper()
	quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: s.inbox.Namespace, Name: "jobs"},
		Spec: corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{"count/jobs.batch": resource.MustParse(hard)}}}
	must.Succeed(t, kube.Create(t.Context(), quota))
	quota.Status.Hard, quota.Status.Used = quota.Spec.Hard, corev1.ResourceList{"count/jobs.batch": resource.MustParse(used)}
	must.Succeed(t, kube.Status().Update(t.Context(), quota))
	return quota
}

// awaitRejection reconciles until the quota reaches the API server's admission cache.
func (s *harness) awaitRejection(t *testing.T) {
	t.Helper()
	for deadline := time.Now().Add(waitTimeout); ; time.Sleep(200 * time.Millisecond) {
		s.advance(t, time.Minute)
		healthy := meta.FindStatusCondition(s.inbox.Status.Conditions, v1alpha1.ConditionPruningHealthy)
		if healthy.Reason == v1alpha1.ReasonRunNotStarted && strings.Contains(healthy.Message, "quota") {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("PruningHealthy = %s (%s) %s", healthy.Status, healthy.Reason, healthy.Message)
		}
	}
}

func periodOf(d time.Duration) *v1alpha1.Duration {
	period := &v1alpha1.Duration{}
	period.Duration.Duration = d
	return period
}
