//go:build integration

package controllers

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
)

// setPodStatus creates the Job's pod if necessary and sets its status, as the scheduler and kubelet would.
func (s *harness) setPodStatus(t *testing.T, job *batchv1.Job, status corev1.PodStatus) {
	t.Helper()
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: job.Namespace, Name: job.Name + "-x7k2p", Labels: map[string]string{batchv1.ControllerUidLabel: string(job.UID)},
	}, Spec: job.Spec.Template.Spec}
	err := kube.Create(t.Context(), pod)
	if apierrors.IsAlreadyExists(err) {
		err = kube.Get(t.Context(), client.ObjectKeyFromObject(pod), pod)
	}
	must.Succeed(t, err)
	pod.Status = status
	must.Succeed(t, kube.Status().Update(t.Context(), pod))
}

// runPod executes the run of a pruning Job in this process, with the Secrets that its pod mounts.
func runPod(t *testing.T, job *batchv1.Job) (pruner.Report, error) {
	t.Helper()
	config := configOf(t, job)
	return runner.Prune(t.Context(), config, config.Connections(mountSecrets(t, job), connect.Policy()), nil)
}

// mountSecrets writes the Job's volume to a directory. Like the kubelet, it accepts a missing Secret
// or key only if the source is optional.
func mountSecrets(t *testing.T, job *batchv1.Job) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for _, source := range job.Spec.Template.Spec.Volumes[0].Projected.Sources {
		secret := &corev1.Secret{}
		err := kube.Get(t.Context(), client.ObjectKey{Namespace: job.Namespace, Name: source.Secret.Name}, secret)
		must.Succeed(t, client.IgnoreNotFound(err))
		optional := source.Secret.Optional != nil && *source.Secret.Optional
		for _, item := range source.Secret.Items {
			value, found := secret.Data[item.Key]
			if !found {
				must.Equal(t, optional, true, "the pod starts without", item.Path)
				continue
			}
			path := filepath.Join(dir, item.Path)
			must.Succeed(t, os.MkdirAll(filepath.Dir(path), 0o700))
			must.Succeed(t, os.WriteFile(path, value, 0o600))
		}
	}
	return dir
}

func running() []corev1.ContainerStatus {
	return []corev1.ContainerStatus{
		{
			Name:  jobs.ContainerName,
			State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}},
		},
	}
}

func waitingStatus(reason, message string) corev1.PodStatus {
	return corev1.PodStatus{
		Phase: corev1.PodPending,
		ContainerStatuses: []corev1.ContainerStatus{
			{
				Name:  jobs.ContainerName,
				State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}},
			},
		},
	}
}

func unschedulableStatus() corev1.PodStatus {
	return corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{
		Type: corev1.PodScheduled, Status: corev1.ConditionFalse,
		Reason: corev1.PodReasonUnschedulable, Message: "0/1 nodes are available: 1 node(s) didn't match Pod's node " +
			"affinity/selector."}}}
}

// skipGracePeriod advances the clock past a new pod's grace period, including the time to add a node.
func (s *harness) skipGracePeriod() { s.now = time.Now().Add(jobs.SlowStartGrace + time.Second) }

func TestPodStart_ReportsPendingRunAfterGracePeriod(t *testing.T) {
	t.Parallel()
	s := newReconciled(t, noTickSpec)
	job := s.request(t, v1alpha1.RequestPrune)
	s.setPodStatus(t, job, unschedulableStatus())
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionUnknown, v1alpha1.ReasonPending)

	s.skipGracePeriod()
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunNotStarted, "Unschedulable: 0/1 nodes")
	s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	before := message(t, s.inbox, v1alpha1.ConditionPruningHealthy)
	s.advance(t, podRecheck)
	must.Equal(t, message(t, s.inbox, v1alpha1.ConditionPruningHealthy), before)

	s.setPodStatus(t, job, corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: running()})
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionUnknown, v1alpha1.ReasonPending)
}

// A Job whose image cannot be pulled would block later ticks until its deadline. It is replaced
// once when the operator's image changes, and kept otherwise.
func TestPodStart_ReplacesRunOnNewImage(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	s.now = time.Now().Truncate(time.Minute).Add(time.Minute)
	s.step(t)
	first := s.jobs(t)[0]
	s.setPodStatus(t, &first, waitingStatus("ImagePullBackOff", `Back-off pulling image "localhost/inbox:test"`))
	s.advance(t, 2*time.Minute) // the next ticks
	if list := s.jobs(t); len(list) != 1 || list[0].UID != first.UID {
		t.Fatalf("%d Jobs while nothing has changed, want the first one", len(list))
	}

	s.JobTemplate.Image = "localhost/inbox:fixed"
	s.step(t) // stops the Job
	s.step(t) // starts its successor
	list := s.jobs(t)
	if len(list) != 1 || list[0].UID == first.UID || list[0].Spec.Template.Spec.Containers[0].Image != "localhost/inbox:fixed" {
		t.Fatalf("the Job with the old image was not replaced: %d Jobs", len(list))
	}
	s.step(t)
	if again := s.jobs(t); len(again) != 1 || again[0].UID != list[0].UID {
		t.Errorf("the new Job was replaced, too")
	}
	s.finishJob(t, &list[0], 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 3})
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

// If the cause is fixed outside the resource, the existing Job runs and the next tick follows as
// usual.
func TestPodStart_NextTickFollowsLateRun(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}")
	s.now = time.Now().Truncate(time.Minute).Add(time.Minute)
	s.step(t)
	first := s.jobs(t)[0]
	s.setPodStatus(t, &first, waitingStatus("ImagePullBackOff", `Back-off pulling image "localhost/inbox:test"`))
	s.advance(t, 5*time.Minute)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunNotStarted, first.Name)
	s.finishJob(t, &first, 0, &pruner.Report{Result: pruner.ResultDone, RowsDeleted: 3})
	s.step(t)
	if list := s.jobs(t); len(list) != 2 || jobs.Finished(&list[1]) {
		t.Fatalf("%d Jobs after the late one, want a second, active one", len(list))
	}
}

func TestPodStart_ExplainsMissingPod(t *testing.T) {
	t.Parallel()
	s, job := newWithFirstJob(t, "pruning: {schedule: '* * * * *'}")
	s.skipGracePeriod()
	s.step(t)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunNotStarted, "describe job "+job.Name)
}

func TestPodStart_RecreatesMigrationOnSpecChange(t *testing.T) {
	t.Parallel()
	s := newReconciled(t, "")
	plan := dbschema.Plan{Steps: []dbschema.Step{{Description: "build an index", SQL: "CREATE INDEX CONCURRENTLY a"}}}
	migrate := func() (string, string) {
		t.Helper()
		current := s.newScope(t.Context(), s.inbox)
		defer current.disconnect()
		must.Equal(t, s.connect(t.Context(), current), true, "admitted")
		building, failure := s.migrateInJob(testLogContext(t), current, plan)
		if failure != nil {
			return failure.Reason, failure.Message
		}
		return v1alpha1.ReasonProgressing, building
	}
	if reason, text := migrate(); reason != v1alpha1.ReasonProgressing {
		t.Fatalf("%s: %s", reason, text)
	}
	job := activeJob(t, listJobs(t, s.inbox, jobs.Migrate))
	s.setPodStatus(t, job, unschedulableStatus())
	if reason, text := migrate(); reason != v1alpha1.ReasonProgressing {
		t.Errorf("reported within the grace period: %s: %s", reason, text)
	}
	s.skipGracePeriod()
	if reason, text := migrate(); reason != v1alpha1.ReasonRunNotStarted || !strings.Contains(text, "Unschedulable") {
		t.Errorf("%s: %s", reason, text)
	}

	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Job.NodeSelector = map[string]string{"disk": "any"}
	})
	s.inbox = get(t, s.inbox)
	if reason, text := migrate(); reason != v1alpha1.ReasonProgressing || !strings.Contains(text, "recreated") {
		t.Errorf("%s: %s", reason, text)
	}
	if reason, text := migrate(); reason != v1alpha1.ReasonProgressing {
		t.Errorf("%s: %s", reason, text)
	}
	if err := kube.Get(t.Context(), client.ObjectKeyFromObject(job), job); err != nil ||
		job.Spec.Template.Spec.NodeSelector["disk"] != "any" {
		t.Errorf("the Job was not recreated (%v)", err)
	}
}

func TestPodStart_PollsUntilPodIsReady(t *testing.T) {
	t.Parallel()
	s := newReconciled(t, noTickSpec)
	job := s.request(t, v1alpha1.RequestPrune)
	must.Equal(t, s.step(t).RequeueAfter, podRecheck)
	job.Status.StartTime, job.Status.Active, job.Status.Ready = &job.CreationTimestamp, 1, new(int32(1))
	must.Succeed(t, kube.Status().Update(t.Context(), job))
	must.Equal(t, s.step(t).RequeueAfter, s.Recheck)
}

// finishWithSidecar terminates the main container while a mesh proxy keeps running, so the Job
// controller still considers the Job active.
func (s *harness) finishWithSidecar(t *testing.T, job *batchv1.Job, exitCode int32, report string) {
	t.Helper()
	s.setPodStatus(t, job, corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{
		{
			Name:  "linkerd-proxy",
			State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(s.now)}},
		},
		{
			Name: jobs.ContainerName,
			State: corev1.ContainerState{
				Terminated: &corev1.ContainerStateTerminated{
					ExitCode: exitCode, Message: report, FinishedAt: metav1.NewTime(s.now),
				},
			},
		},
	}})
}

func TestSidecar_RunCompletes(t *testing.T) {
	t.Parallel()
	s, job := newWithFirstJob(t, "pruning: {schedule: '@hourly'}")
	s.finishWithSidecar(t, job, 0, `{"result":"Done","rowsDeleted":7}`)
	s.advance(t, 5*time.Minute)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	s.advance(t, 5*time.Minute)
	s.mustHaveJobs(t, 0) // deleting the Job stops the proxy
	s.advance(t, 50*time.Minute)
	s.mustHaveJobs(t, 1)
	must.Equal(t, s.inbox.Status.Pruning.RowsDeleted, 7, "records deleted")
}

func TestSidecar_RunFailureIsReported(t *testing.T) {
	t.Parallel()
	s, job := newWithFirstJob(t, "pruning: {schedule: '@hourly'}")
	s.finishWithSidecar(t, job, 2, "")
	s.advance(t, 5*time.Minute)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunFailed, "exit code 2")
}
