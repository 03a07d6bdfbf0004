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
func (r *Resource) pendingRequest() string {
	id := RequestID(r.MessagingInbox)
	if last := r.Status.LastRequest; last != nil && last.ID == id {
		return ""
	}
	kind, _, _ := strings.Cut(id, "@")
	return kind
}

func (r *Resource) pruningRequested() bool {
	kind := r.pendingRequest()
	return kind == v1alpha1.RequestPrune || kind == v1alpha1.RequestDryRun
}

// refuseInvalidRequest refuses a request that is malformed or contradicts the spec.
func (r *Resource) refuseInvalidRequest() {
	kind := r.pendingRequest()
	if kind == "" {
		return
	}
	switch {
	case kind != v1alpha1.RequestPrune && kind != v1alpha1.RequestDryRun:
		r.refuseRequest("The annotation " + v1alpha1.RequestAnnotation + " must start with prune@ or dry-run@.")
	case r.Spec.Suspend:
		r.refuseRequest("spec.suspend is true. Resume the resource first.")
	}
}

// mayStartRequest reports whether a run is requested and permitted.
func (e *evaluation) mayStartRequest() bool {
	switch e.pendingRequest() {
	case v1alpha1.RequestPrune:
		return e.MayDelete
	case v1alpha1.RequestDryRun:
		return e.mayDryRun()
	default:
		return false
	}
}

// explainRefusals sets Refusal, and refuses a pending request that is not permitted or whose Job was
// rejected.
func (e *evaluation) explainRefusals() {
	cluster := e.facts.Cluster
	if cluster == nil {
		return
	}
	if !e.MayDelete {
		e.Refusal = e.refusalCause(&e.Spec)
	}
	canStart := e.mayStartRequest() && cluster.Pruning.StartRejection == ""
	if !e.pruningRequested() || canStart {
		return
	}
	spec := e.Spec
	if e.pendingRequest() == v1alpha1.RequestDryRun {
		spec.Pruning.Suspend = false // It does not stop a dry run, and would hide the cause.
	}
	cause := e.refusalCause(&spec)
	e.refuseRequest(fmt.Sprintf("%s is %s (%s). %s", cause.Type, cause.Status, cause.Reason, cause.Message))
}

// refusalCause returns the condition that explains why a run of the spec cannot delete.
func (e *evaluation) refusalCause(spec *v1alpha1.MessagingInboxSpec) *metav1.Condition {
	return cmp.Or(e.failingGate(), new(pruningHealthy(spec, e.pruning)))
}

func (r *Resource) refuseRequest(message string) {
	r.Status.LastRequest = &v1alpha1.RequestStatus{
		ID: RequestID(r.MessagingInbox), Result: string(v1alpha1.RunRefused), Message: message,
	}
}

// finishRequest records the outcome of a Job if the last request started it.
func (r *Resource) finishRequest(job, result, message string) {
	if last := r.Status.LastRequest; last != nil && last.Job == job {
		last.Result = result
		last.Message = message
	}
}
