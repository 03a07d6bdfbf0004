package controllers

import (
	"context"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// reasonSidecarRunning is the reason of the in-memory Job condition that finishIfMainExited adds.
const reasonSidecarRunning = "OtherContainersGoOn"

// finishIfMainExited treats a Job as finished when its main container has exited but a non-native
// sidecar, such as a mesh proxy, still runs. Kubernetes would wait until the deadline and fail
// the Job.
func finishIfMainExited(ctx context.Context, kube client.Reader, job *batchv1.Job) error {
	if finished(job) || isReady(job) {
		return nil
	}
	pods, err := podsOf(ctx, kube, job)
	if err != nil {
		return err
	}
	ended := newestTermination(pods)
	if ended == nil || !onlySidecarsRunning(pods) {
		return nil
	}
	condition := batchv1.JobCondition{
		Type:               batchv1.JobComplete,
		Status:             corev1.ConditionTrue,
		Reason:             reasonSidecarRunning,
		LastTransitionTime: ended.FinishedAt,
	}
	if ended.ExitCode != 0 {
		condition.Type, condition.Message = batchv1.JobFailed, "Another container of the pod goes on, "+
			"so that Kubernetes does not try again"
	}
	job.Status.Conditions = append(job.Status.Conditions, condition)
	return nil
}

// onlySidecarsRunning reports whether containers are still running, but only in pods whose main
// container has exited.
func onlySidecarsRunning(pods []corev1.Pod) bool {
	found := false
	for i := range pods {
		if !slices.ContainsFunc(pods[i].Status.ContainerStatuses, func(container corev1.ContainerStatus) bool {
			return container.State.Running != nil
		}) {
			continue
		}
		// A terminating pod does not finish the Job, because Kubernetes replaces evicted pods.
		if terminationOf(&pods[i]) == nil || pods[i].DeletionTimestamp != nil {
			return false
		}
		found = true
	}
	return found
}

// waitsForSidecar reports whether finishIfMainExited marked the Job as finished while Kubernetes
// still considers it active.
func waitsForSidecar(job *batchv1.Job) bool {
	return slices.ContainsFunc(job.Status.Conditions, func(condition batchv1.JobCondition) bool {
		return condition.Reason == reasonSidecarRunning
	})
}

// requireNoActiveJob returns a *Refusal if any of the Jobs is active.
func requireNoActiveJob(ctx context.Context, kube client.Reader, jobs []batchv1.Job) error {
	for i := range jobs {
		if err := finishIfMainExited(ctx, kube, &jobs[i]); err != nil {
			return err
		}
		if inProgress(jobs[i]) {
			return refuse("Job %s is at work.", jobs[i].Name)
		}
	}
	return nil
}
