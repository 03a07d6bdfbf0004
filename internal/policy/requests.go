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
	switch kind := r.pendingRequest(); {
	case kind == "":
	case kind != v1alpha1.RequestPrune && kind != v1alpha1.RequestDryRun && kind != v1alpha1.RequestDrill:
		r.refuseRequest("The annotation " + v1alpha1.RequestAnnotation + " must start with prune@, dry-run@ or drill@.")
	case r.Spec.Suspend:
		r.refuseRequest("spec.suspend is true. Resume the resource first.")
	case kind == v1alpha1.RequestPrune && r.Spec.Pruning.DryRun:
		r.refuseRequest("spec.pruning.dryRun is true. Set it to false to delete records.")
	}
}

// explainRefusals sets Refusal, and refuses a pending request that is not permitted or whose Job was
// rejected.
func (e *evaluation) explainRefusals() {
	cluster := e.facts.Cluster
	if cluster == nil {
		return
	}
	cause := cmp.Or(e.failingGate(deletionGates), deletionHold(e.Status.Warnings), e.condition(v1alpha1.ConditionPruningHealthy))
	if !e.MayDelete {
		e.Refusal = cause
	}
	drill := cluster.Drill != nil && e.pendingRequest() == v1alpha1.RequestDrill
	switch gate := e.failingGate(drillGates); {
	case e.pruningRequested() && (!e.MayDelete || cluster.Pruning.StartRejection != ""):
		e.refuseRequestFor(cause)
	case drill && gate != nil:
		e.refuseRequestFor(gate)
	case drill && cluster.Drill.StartRejection != "":
		e.refuseRequest("The Job was rejected: " + cluster.Drill.StartRejection)
	}
}

func (r *Resource) refuseRequest(message string) {
	r.Status.LastRequest = &v1alpha1.RequestStatus{
		ID: RequestID(r.MessagingInbox), Result: string(v1alpha1.RunRefused), Message: message,
	}
}

func (r *Resource) refuseRequestFor(cause *metav1.Condition) {
	r.refuseRequest(fmt.Sprintf("%s is %s (%s). %s", cause.Type, cause.Status, cause.Reason, cause.Message))
}

// finishRequest records the outcome of a Job if the last request started it.
func (r *Resource) finishRequest(job, result, message string) {
	if last := r.Status.LastRequest; last != nil && last.Job == job {
		last.Result, last.Message = result, message
	}
}
