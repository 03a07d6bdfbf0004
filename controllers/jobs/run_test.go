package jobs

import (
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

var (
	created = metav1.Date(2026, time.July, 1, 0, 0, 0, 0, time.UTC)
	running = corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
)

func exited(code int32, message string) corev1.ContainerState {
	return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code, Message: message}}
}

func podWith(main, sidecar corev1.ContainerState) corev1.Pod {
	return corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{CreationTimestamp: created},
		Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{
			{Name: "proxy", State: sidecar}, {Name: ContainerName, State: main},
		}},
	}
}

func runWith(pods ...corev1.Pod) *Run {
	run := newRun(&batchv1.Job{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: created}})
	for i := range pods {
		run.addPod(&pods[i])
	}
	return run
}

func TestNotStarted_ReportsCauseAfterGracePeriod(t *testing.T) {
	waiting := func(reason, message string) *Run {
		return runWith(podWith(corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}}, running))
	}
	unschedulable := corev1.Pod{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: created}}
	unschedulable.Status.Conditions = []corev1.PodCondition{
		{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: "Unschedulable", Message: "0/1 nodes."},
	}
	for name, test := range map[string]struct {
		run   *Run
		grace time.Duration
		want  string
	}{
		"no pod":        {runWith(), StartGrace, "has no pod, usually because of a ResourceQuota, a LimitRange"},
		"unschedulable": {runWith(unschedulable), SlowStartGrace, "(Unschedulable: 0/1 nodes)"},
		"slow pull":     {waiting("ContainerCreating", ""), SlowStartGrace, "(ContainerCreating)"},
		"failed pull":   {waiting("ErrImagePull", "not\nfound"), StartGrace, "(ErrImagePull: not found)"},
		"signed URL":    {waiting("ErrImagePull", "https://a:s3cret@registry/v2?sig=s3cret"), StartGrace, "@registry/v2?"},
		"runtime error": {waiting("RunContainerError", "PASSWORD=s3cret"), StartGrace, "(RunContainerError)"},
	} {
		t.Run(name, func(t *testing.T) {
			must.Equal(t, test.run.NotStarted(created.Add(test.grace-time.Second)), "")
			message := test.run.NotStarted(created.Add(test.grace))
			must.Contain(t, message, test.want)
			must.Equal(t, strings.Contains(message, "s3cret"), false, message)
		})
	}
	must.Equal(t, runWith(podWith(running, running)).NotStarted(created.Add(time.Hour)), "")
}

func TestEnd_DetectsLingeringSidecar(t *testing.T) {
	evicted := podWith(exited(0, ""), running)
	evicted.DeletionTimestamp = &created
	must.Equal(t, runWith(evicted).End(), nil, "evicted pod")
	must.Equal(t, runWith(podWith(running, exited(0, ""))).End(), nil, "only the sidecar exited")
	must.Equal(t, runWith(podWith(exited(1, ""), exited(0, ""))).End(), nil, "Kubernetes will retry")
	must.Equal(t, runWith(podWith(exited(0, ""), running)).End().Failure, "")
	must.Contain(t, runWith(podWith(exited(1, ""), running)).End().Failure, "failed")
}

func TestPruningResult_UsesMainContainerOfNewestPod(t *testing.T) {
	retry := podWith(exited(0, `{"result":"Done","rowsDeleted":5}`), exited(0, "proxy stopped"))
	retry.CreationTimestamp.Time = created.Add(time.Minute)
	run := runWith(podWith(exited(1, `{"result":"Failed"}`), exited(0, "")), retry)
	run.Job.Status.Conditions = []batchv1.JobCondition{{Type: batchv1.JobComplete, Status: corev1.ConditionTrue}}
	result := run.PruningResult(created.Time)
	must.Equal(t, result.Result, v1alpha1.RunDone)
	must.Equal(t, result.RowsDeleted, 5)
	must.Equal(t, result.Uncounted, true, "the first pod may have deleted records")
}

func TestPruningResult_IsUncountedAfterEviction(t *testing.T) {
	run := runWith(podWith(exited(0, `{"result":"Done"}`), exited(0, "")))
	run.Job.Status.Conditions = []batchv1.JobCondition{{Type: batchv1.JobComplete, Status: corev1.ConditionTrue}}
	run.Job.Status.Succeeded = 1
	must.Equal(t, run.PruningResult(created.Time).Uncounted, false, "uncounted after one attempt")

	run.Job.Status.Failed = 1 // The evicted pod no longer exists.
	must.Equal(t, run.PruningResult(created.Time).Uncounted, true, "uncounted after an eviction")
}
