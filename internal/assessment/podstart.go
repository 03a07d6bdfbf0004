package assessment

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/messaginginbox/operator/internal/egress"
)

const (
	// JobContainer is the name of the container of each Job.
	JobContainer = "inbox"
	// StartGrace is what a pod may take to be made, scheduled and started before its Job is
	// said not to start.
	StartGrace = 30 * time.Second
	// quietGrace is what it may take while nobody says that something is wrong: a node that
	// pulls the image says nothing until it has it.
	quietGrace = 2 * time.Minute
	// ScaleUpGrace is what it may take while no node takes it. An autoscaler adds one within some minutes, and where it removes idle nodes,
	// it does so for each run.
	ScaleUpGrace = 5 * time.Minute
	// startRecheck is how soon a pod that has not started is looked at again.
	startRecheck = 30 * time.Second
)

// StartFacts is what was seen of the start of a Job that has not ended.
type StartFacts struct {
	// Job is the Job.
	Job *batchv1.Job
	// Pods are the Job's pods.
	Pods []corev1.Pod
	// Refusal is why Kubernetes makes no pod, as PodRefusal words it; empty when nobody
	// said so to us.
	Refusal string
}

// NotStarted says why the newest pod of a Job has not started; empty when it has, or may
// still take its time. The words stay the same while only time passes. Next is when to look
// again, and zero when the pod is at work.
func NotStarted(facts StartFacts, now time.Time) (why string, next time.Time) {
	job, pod := facts.Job, newestPod(facts.Pods)
	since, grace := begun(job), StartGrace
	switch {
	case pod != nil && hasStarted(pod):
		if isAtWork(pod) {
			return "", time.Time{}
		}
		return "", now.Add(startRecheck) // its Job ends, or tries again
	case pod != nil:
		cause, named := causeOf(pod)
		switch {
		case !named:
			grace = quietGrace
		case hasNoNode(pod):
			grace = ScaleUpGrace
		}
		since = pod.CreationTimestamp.Time
		why = fmt.Sprintf("The pod of Job %s has not started: %s. It starts by itself once that is fixed; kubectl -n %s describe pod %s says more.", job.Name, cause, pod.Namespace, pod.Name)
	case job.Spec.Suspend != nil && *job.Spec.Suspend:
		why = fmt.Sprintf("Job %s has no pod: its own spec.suspend is true. A user or a Job queue suspended it.", job.Name)
	case hadPods(job):
		return "", now.Add(startRecheck) // the next one is about to be made
	case facts.Refusal != "":
		why = fmt.Sprintf("Job %s has no pod: %s. Kubernetes tries again by itself once that is fixed.", job.Name, facts.Refusal)
	default:
		why = fmt.Sprintf("Job %s had no pod after %s. kubectl -n %s describe job %s says why: most often a ResourceQuota, a LimitRange, an admission policy, or a ServiceAccount that does not exist.",
			job.Name, StartGrace, job.Namespace, job.Name)
	}
	if now.Sub(since) < StartGrace {
		return "", since.Add(StartGrace)
	}
	if now.Sub(since) < grace {
		return "", now.Add(startRecheck)
	}
	return why, now.Add(startRecheck)
}

// PodWaits is a sentence on what the newest pod waits for; empty when it has started, or
// nobody says that something is wrong.
func PodWaits(pods []corev1.Pod) string {
	pod := newestPod(pods)
	if pod == nil || hasStarted(pod) {
		return ""
	}
	if cause, named := causeOf(pod); named {
		return "The pod has not started: " + cause + "."
	}
	return ""
}

// MayHaveNoPod says that only the events of a Job tell why it has no pod.
func MayHaveNoPod(facts StartFacts, now time.Time) bool {
	return newestPod(facts.Pods) == nil && !hadPods(facts.Job) && now.Sub(begun(facts.Job)) >= StartGrace
}

// begun is when the Job controller began with a Job, or began again.
func begun(job *batchv1.Job) time.Time {
	if start := job.Status.StartTime; start != nil && start.After(job.CreationTimestamp.Time) {
		return start.Time
	}
	return job.CreationTimestamp.Time
}

func hadPods(job *batchv1.Job) bool {
	return job.Status.Active+job.Status.Failed+job.Status.Succeeded > 0
}

// newestPod leaves out those that are being removed without having started.
func newestPod(pods []corev1.Pod) *corev1.Pod {
	var newest *corev1.Pod
	for i := range pods {
		pod := &pods[i]
		if pod.DeletionTimestamp != nil && !hasStarted(pod) {
			continue
		}
		if newest == nil || newest.CreationTimestamp.Before(&pod.CreationTimestamp) {
			newest = pod
		}
	}
	return newest
}

// hasStarted says that the run was begun, or that the pod is over without it.
func hasStarted(pod *corev1.Pod) bool {
	state := StateOf(pod)
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed || state.Running != nil || state.Terminated != nil
}

func isAtWork(pod *corev1.Pod) bool { return StateOf(pod).Running != nil }

// StateOf is the state of a Job's own container; empty: the kubelet says nothing of it. What others put beside it, such as
// a mesh its proxy, tells nothing of the run.
func StateOf(pod *corev1.Pod) corev1.ContainerState {
	for i := range pod.Status.ContainerStatuses {
		if status := &pod.Status.ContainerStatuses[i]; status.Name == JobContainer {
			return status.State
		}
	}
	return corev1.ContainerState{}
}

func hasNoNode(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(condition corev1.PodCondition) bool {
		return condition.Type == corev1.PodScheduled && condition.Status == corev1.ConditionFalse
	})
}

// causeOf says what a pod waits for. It is named when the scheduler or the kubelet says that
// something is wrong; else it may only take its time.
func causeOf(pod *corev1.Pod) (cause string, named bool) {
	if waiting := StateOf(pod).Waiting; waiting != nil {
		return waitingFor(pod.Spec.Containers, waiting)
	}
	for i := range pod.Status.Conditions {
		condition := &pod.Status.Conditions[i]
		switch {
		case condition.Type != corev1.PodScheduled:
		case condition.Status == corev1.ConditionFalse:
			return "no node takes it: " + clause(condition.Message), true
		case condition.Status == corev1.ConditionTrue:
			return "the kubelet of its node has not begun with it", false
		}
	}
	return "no scheduler has processed it", false
}

// waitingFor tells the reasons of the kubelet. The words of the reasons about images and
// configuration name objects; what a container runtime says of others is left to describe.
func waitingFor(containers []corev1.Container, waiting *corev1.ContainerStateWaiting) (cause string, named bool) {
	switch waiting.Reason {
	case "", "ContainerCreating", "PodInitializing":
		return "its container is being created", false
	case "ErrImagePull", "ImagePullBackOff":
		image := ""
		if own := slices.IndexFunc(containers, func(container corev1.Container) bool { return container.Name == JobContainer }); own >= 0 {
			image = " " + containers[own].Image
		}
		return withWords("its image"+image+" cannot be pulled", pullError(waiting.Message)), true
	case "ErrImageNeverPull", "InvalidImageName", "CreateContainerConfigError":
		return withWords(waiting.Reason, waiting.Message), true
	default:
		return "the kubelet says " + clause(waiting.Reason), true
	}
}

// pullError is what both states of an image that is tried again have in common, between
// which the kubelet goes back and forth. An older kubelet has it in one of them only.
func pullError(message string) string {
	if rest, isBackOff := strings.CutPrefix(message, "Back-off pulling image "); isBackOff {
		_, message, _ = strings.Cut(rest, ": ")
	}
	return strings.TrimPrefix(message, "ErrImagePull: ")
}

// usedOfQuota is what changes from try to try in the words of a quota.
var usedOfQuota = regexp.MustCompile(`used: [^ ]*, `)

// PodRefusal is what the newest event of a Job says of the pod that could not be made; empty
// when none does. What differs from try to try is left out.
func PodRefusal(job *batchv1.Job, events []corev1.Event) string {
	var newest *corev1.Event
	for i := range events {
		event := &events[i]
		if event.InvolvedObject.UID != job.UID || event.Reason != "FailedCreate" || event.Type != corev1.EventTypeWarning {
			continue
		}
		if newest == nil || lastSeen(event).After(lastSeen(newest)) {
			newest = event
		}
	}
	if newest == nil {
		return ""
	}
	message := strings.TrimPrefix(newest.Message, "(combined from similar events): ")
	message = strings.TrimPrefix(message, "Error creating: ")
	return clause(usedOfQuota.ReplaceAllString(generatedName(job).ReplaceAllString(message, "$1..."), ""))
}

// generatedName matches the name of a pod of the Job, which the API server ends with five
// characters of its own, after 58 at most.
func generatedName(job *batchv1.Job) *regexp.Regexp {
	prefix := job.Name + "-"
	return regexp.MustCompile("(" + regexp.QuoteMeta(prefix[:min(len(prefix), 58)]) + ")[a-z0-9]{5}")
}

func lastSeen(event *corev1.Event) time.Time {
	last := event.CreationTimestamp.Time
	for _, seen := range []time.Time{event.EventTime.Time, event.LastTimestamp.Time} {
		if seen.After(last) {
			last = seen
		}
	}
	if event.Series != nil && event.Series.LastObservedTime.After(last) {
		last = event.Series.LastObservedTime.Time
	}
	return last
}

func withWords(cause, words string) string {
	if words = clause(words); words == "" {
		return cause
	}
	return cause + ": " + words
}

// withoutSecrets takes out where a URL has a password or the signature of a registry's storage,
// and what differs from try to try: it would change a condition at each look.
var withoutSecrets = []struct {
	what *regexp.Regexp
	with string
}{
	{regexp.MustCompile(`://[^/\s@]*@`), "://" + egress.Redacted + "@"},
	{regexp.MustCompile(`(://[^\s"'?]*)\?[^\s"']*`), "$1?" + egress.Redacted},
	{regexp.MustCompile(`[0-9a-fA-F.:\[\]]+:[0-9]+->`), ""},                            // the port of our end of a connection
	{regexp.MustCompile(`[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}`), "(id)"}, // of a request
}

// JobRefusal makes one line of what the API server says of a Job that it does not take. What differs from try to try is left out.
func JobRefusal(words string) string {
	return strings.Join(strings.Fields(cleaned(usedOfQuota.ReplaceAllString(words, ""))), " ")
}

func cleaned(words string) string {
	for _, part := range withoutSecrets {
		words = part.what.ReplaceAllString(words, part.with)
	}
	return words
}

// clause makes another's words a part of a sentence: one short printable line.
func clause(words string) string {
	words = cleaned(words)
	return egress.Printable(strings.TrimRight(strings.TrimSpace(words), "."))
}
