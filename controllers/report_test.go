package controllers

import (
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestReport_IncludesWorkShare(t *testing.T) {
	run := &v1alpha1.PruningRun{}
	copyReport(run, pruner.Report{
		Result:          pruner.ResultTimeLimit,
		DurationSeconds: 600,
		YieldedSeconds:  450,
		YieldedTo:       pruner.YieldedToOthers,
		BehindSeconds:   90.4,
	})
	if run.WorkedPercent == nil || *run.WorkedPercent != 25 || run.YieldedTo != "OtherSessions" || run.Behind == nil ||
		run.Behind.Duration != 90*time.Second {
		t.Errorf("%+v", run)
	}
	refused := &v1alpha1.PruningRun{}
	if copyReport(refused, pruner.Report{Result: pruner.ResultRefused}); refused.WorkedPercent != nil || refused.Behind != nil {
		t.Errorf("a run that never began: %+v", refused)
	}
}

// A mesh proxy normally exits after the main container, but exits first in a terminating pod.
func TestReport_IgnoresSidecar(t *testing.T) {
	now := time.Now()
	ended := func(name, message string, at time.Time) corev1.ContainerStatus {
		return corev1.ContainerStatus{
			Name: name,
			State: corev1.ContainerState{
				Terminated: &corev1.ContainerStateTerminated{Message: message, FinishedAt: metav1.Time{Time: at}},
			},
		}
	}
	for _, proxyAt := range []time.Time{now.Add(-time.Second), now.Add(time.Second)} {
		pod := corev1.Pod{
			Status: corev1.PodStatus{
				ContainerStatuses: []corev1.ContainerStatus{
					ended("proxy", "", proxyAt), ended(containerName, `{"result":"Done","rowsDeleted":5}`, now),
				},
			},
		}
		var report pruner.Report
		if missing := reportOf([]corev1.Pod{pod}, &report, &report.Result); missing != "" || report.RowsDeleted != 5 {
			t.Errorf("%d records deleted: %s", report.RowsDeleted, missing)
		}
	}
	inProgress := corev1.Pod{
		Status: corev1.PodStatus{
			ContainerStatuses: []corev1.ContainerStatus{ended("proxy", "", now), {Name: containerName}},
		},
	}
	if terminationOf(&inProgress) != nil {
		t.Error("a pod whose proxy ended has ended")
	}
}

// One of several API servers had a clock that was a day ahead.
func TestReport_RecordedAfterAPIServerClockSkew(t *testing.T) {
	right := time.Date(2026, time.December, 23, 14, 0, 0, 0, time.UTC)
	run := func(created, ended time.Time) *batchv1.Job {
		job := &batchv1.Job{
			ObjectMeta: metav1.ObjectMeta{
				CreationTimestamp: metav1.NewTime(created),
				Annotations:       map[string]string{annotationTick: ended.Format(time.RFC3339)},
			},
		}
		job.Status.CompletionTime = &metav1.Time{Time: ended}
		return job
	}
	wrong, next := run(right.AddDate(0, 0, 1), right.Add(time.Minute)), run(right.Add(15*time.Minute),
		right.Add(16*time.Minute))
	inbox := &v1alpha1.MessagingInbox{Status: v1alpha1.MessagingInboxStatus{Pruning: &v1alpha1.PruningStatus{}}}
	for _, job := range []*batchv1.Job{wrong, next} {
		must.Equal(t, alreadyRecorded(inbox, job), false, "a run that has just ended is taken up already")
		inbox.Status.Pruning.LastRun = runOf(job, nil)
		must.Equal(t, alreadyRecorded(inbox, job), true, "a run that is in the status is taken up")
	}
	must.Equal(t, alreadyRecorded(inbox, wrong), true, "the run before is taken up")
}
