package policy

import (
	"cmp"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// RequestID returns the first 100 characters of the request annotation.
func RequestID(inbox *v1alpha1.MessagingInbox) string {
	return fmt.Sprintf("%.100s", inbox.Annotations[v1alpha1.RequestAnnotation])
}

// pendingRequest returns the kind of run that is requested and not yet started or refused, or "".
func pendingRequest(in *inputs) string {
	id := RequestID(in.inbox)
	if last := knownRequest(in); last != nil && last.ID == id {
		return ""
	}
	return requestKind(id)
}

func requestKind(id string) string {
	kind, _, _ := strings.Cut(id, "@")
	return kind
}

// knownRequest returns the newest request that a Job or the stored status shows, or nil.
func knownRequest(in *inputs) *v1alpha1.RequestStatus {
	if cluster := in.facts.Cluster; cluster != nil && cluster.RequestedJob != "" {
		return &v1alpha1.RequestStatus{ID: RequestID(in.inbox), Job: cluster.RequestedJob}
	}
	return in.stored.LastRequest
}

// IsRequestedDryRun reports whether the stored status shows that a request for a dry run started the Job.
func IsRequestedDryRun(inbox *v1alpha1.MessagingInbox, job string) bool {
	request := inbox.Status.LastRequest
	return startedBy(request, job) && requestKind(request.ID) == v1alpha1.RequestDryRun
}

// mayStartRequest reports whether a run is requested and permitted.
func mayStartRequest(in *inputs, may Permissions) bool {
	switch pendingRequest(in) {
	case v1alpha1.RequestPrune:
		return may.MayDelete
	case v1alpha1.RequestDryRun:
		return may.mayDryRun
	default:
		return false
	}
}

// lastRequest returns the state of the newest request that was started or refused, or nil.
func lastRequest(in *inputs, gates deletionGates, may Permissions, pruning pruningState) *v1alpha1.RequestStatus {
	if cause := requestRefusal(in, gates, may, pruning); cause != "" {
		return &v1alpha1.RequestStatus{ID: RequestID(in.inbox), Result: string(v1alpha1.RunRefused), Message: cause}
	}
	return finishRequest(knownRequest(in), in.jobs.Ended)
}

// requestRefusal explains why the pending request is refused. It returns "" if no request is pending, or if
// its run can start now or later.
func requestRefusal(in *inputs, gates deletionGates, may Permissions, pruning pruningState) string {
	kind := pendingRequest(in)
	canStart := mayStartRequest(in, may) && in.jobs.StartRejection == ""
	switch {
	case kind == "" || canStart:
		return ""
	case kind != v1alpha1.RequestPrune && kind != v1alpha1.RequestDryRun:
		return "The annotation " + v1alpha1.RequestAnnotation + " must start with prune@ or dry-run@."
	case in.spec.Suspend:
		return "spec.suspend is true. Resume the resource first."
	case in.facts.Cluster == nil:
		return "" // The request waits until the Jobs can be read.
	}
	spec := *in.spec
	if kind == v1alpha1.RequestDryRun {
		spec.Pruning.Suspend = false // It does not stop a dry run, and would hide the cause.
	}
	cause := refusalCause(&spec, gates, pruning)
	return fmt.Sprintf("%s is %s (%s). %s", cause.Type, cause.Status, cause.Reason, cause.Message)
}

// refusal returns Decision.Refusal.
func refusal(in *inputs, gates deletionGates, may Permissions, pruning pruningState) *metav1.Condition {
	if may.MayDelete || in.facts.Cluster == nil {
		return nil
	}
	return refusalCause(in.spec, gates, pruning)
}

// refusalCause returns the condition that explains why a run of the spec cannot delete.
func refusalCause(spec *v1alpha1.MessagingInboxSpec, gates deletionGates, pruning pruningState) *metav1.Condition {
	return cmp.Or(gates.firstNotTrue(), new(pruningHealthy(spec, pruning)))
}

// finishRequest returns the request, which may be nil, with the outcome of its Job if that has ended.
func finishRequest(request *v1alpha1.RequestStatus, ended []EndedRun) *v1alpha1.RequestStatus {
	for _, run := range ended {
		if startedBy(request, run.Result.Job) {
			result, message := run.Outcome()
			return &v1alpha1.RequestStatus{ID: request.ID, Job: request.Job, Result: string(result), Message: message}
		}
	}
	return request
}

// startedBy reports whether the request, which may be nil, started the Job.
func startedBy(request *v1alpha1.RequestStatus, job string) bool {
	return request != nil && request.Job == job
}
