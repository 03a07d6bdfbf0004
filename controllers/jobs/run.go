package jobs

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

const (
	// StartGrace is how long a pod may fail to start before that is reported.
	StartGrace = 30 * time.Second
	// SlowStartGrace replaces StartGrace while a pod waits for a node or an image. An autoscaler
	// takes minutes to add a node.
	SlowStartGrace = 5 * time.Minute
)

// Run is a Job with its pods.
type Run struct {
	Job *batchv1.Job
	// Deleted is true if the Job does not exist. Only its name is set then.
	Deleted bool
	// Prune is the configuration of a pruning Job, and zero for other Jobs.
	Prune runconfig.Prune

	pods      []corev1.Pod  // newest first
	retention time.Duration // 0 if the Job deletes no records
}

func newRun(job *batchv1.Job) *Run {
	run := &Run{Job: job}
	for _, container := range job.Spec.Template.Spec.Containers {
		if config, err := runconfig.FromArgs(container.Args); err == nil && config.Prune != nil {
			run.Prune = *config.Prune
		}
	}
	if !run.Prune.DryRun && !run.Prune.RenewOnly {
		run.retention = run.Prune.Retention.Duration
	}
	return run
}

func (r *Run) addPod(pod *corev1.Pod) {
	r.pods = append(r.pods, *pod)
	slices.SortFunc(r.pods, func(a, b corev1.Pod) int { return b.CreationTimestamp.Compare(a.CreationTimestamp.Time) })
}

// Finished reports whether Kubernetes considers the Job complete or failed.
func Finished(job *batchv1.Job) bool { return terminalCondition(job) != nil }

// Ready reports whether the Job has a ready pod.
func Ready(job *batchv1.Job) bool { return job.Status.Ready != nil && *job.Status.Ready > 0 }

func terminalCondition(job *batchv1.Job) *batchv1.JobCondition {
	for _, c := range job.Status.Conditions {
		if (c.Type == batchv1.JobComplete || c.Type == batchv1.JobFailed) && c.Status == corev1.ConditionTrue {
			return &c
		}
	}
	return nil
}

// End describes how a run ended.
type End struct {
	Time metav1.Time
	// Failure is a sentence that describes the failure, or empty after a success.
	Failure string
}

// End returns nil until the run has finished. A run also finishes when only sidecars, such as a mesh
// proxy, keep its pod running. Kubernetes would wait for the deadline and then fail the Job.
func (r *Run) End() *End {
	if condition := terminalCondition(r.Job); condition != nil {
		end := &End{Time: condition.LastTransitionTime}
		if condition.Type == batchv1.JobFailed {
			end.Failure = describe(condition.Reason, condition.Message) + "."
		}
		return end
	}
	if len(r.pods) == 0 || r.pods[0].DeletionTimestamp != nil { // Kubernetes replaces an evicted pod.
		return nil
	}
	exit := mainState(&r.pods[0]).Terminated
	isRunning := func(container corev1.ContainerStatus) bool { return container.State.Running != nil }
	if exit == nil || !slices.ContainsFunc(r.pods[0].Status.ContainerStatuses, isRunning) {
		return nil
	}
	if exit.ExitCode != 0 {
		return &End{Time: exit.FinishedAt, Failure: "The main container failed, and a sidecar prevents a retry."}
	}
	return &End{Time: exit.FinishedAt}
}

// NotStarted explains why the newest pod of an active run has not started. It returns "" if the pod
// has started or is within its grace period.
func (r *Run) NotStarted(now time.Time) string {
	job := r.Job
	if len(r.pods) == 0 {
		hadPods := job.Status.Active+job.Status.Failed+job.Status.Succeeded > 0
		if hadPods || now.Sub(job.CreationTimestamp.Time) < StartGrace {
			return ""
		}
		return fmt.Sprintf("Job %[1]s has no pod, usually because of a ResourceQuota, a LimitRange, an admission policy "+
			"or a missing ServiceAccount. Run kubectl -n %[2]s describe job %[1]s to see the cause.", job.Name, job.Namespace)
	}
	pod := &r.pods[0]
	if container := mainState(pod); container.Running != nil || container.Terminated != nil || pod.Status.Phase == corev1.PodFailed {
		return ""
	}
	cause, grace := pendingCause(pod)
	if now.Sub(pod.CreationTimestamp.Time) < grace {
		return ""
	}
	return fmt.Sprintf("Pod %[1]s has not started (%[2]s). Run kubectl -n %[3]s describe pod %[1]s.", pod.Name, cause, pod.Namespace)
}

// pendingCause returns Kubernetes' reason and message for a pod that has not started, and the grace
// period that applies.
func pendingCause(pod *corev1.Pod) (string, time.Duration) {
	if waiting := mainState(pod).Waiting; waiting != nil {
		switch waiting.Reason {
		case "ContainerCreating", "PodInitializing":
			return waiting.Reason, SlowStartGrace
		case "CreateContainerError", "RunContainerError":
			return waiting.Reason, StartGrace // The runtime's message can quote environment variables.
		default:
			return describe(waiting.Reason, waiting.Message), StartGrace
		}
	}
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodScheduled && condition.Status == corev1.ConditionFalse {
			return describe(condition.Reason, condition.Message), SlowStartGrace
		}
	}
	return string(corev1.PodPending), SlowStartGrace
}

// mainState returns the state of the main container, or the zero value if it is not reported yet.
func mainState(pod *corev1.Pod) corev1.ContainerState {
	for _, container := range pod.Status.ContainerStatuses {
		if container.Name == ContainerName {
			return container.State
		}
	}
	return corev1.ContainerState{}
}

func describe(reason, message string) string {
	return strings.TrimRight(sanitize(reason+": "+message), ".: ")
}

// Errors from a registry or a webhook can contain a URL with a password or a signed query.
var (
	urlUserInfo = regexp.MustCompile(`://[^/\s]*@`)
	urlQuery    = regexp.MustCompile(`(://[^\s"'?]*)\?[^\s"']*`)
)

// sanitize converts a message from Kubernetes to one line of at most 500 characters without
// credentials.
func sanitize(message string) string {
	message = urlUserInfo.ReplaceAllString(message, "://"+display.Redacted+"@")
	message = urlQuery.ReplaceAllString(message, "$1?"+display.Redacted)
	return fmt.Sprintf("%.500s", display.OneLine(message))
}
