package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AcknowledgeAnnotation ends the warning whose id is the annotation's value. An id names one
// event, so a value that stays in place covers no later one.
const AcknowledgeAnnotation = "messaginginbox.dev/acknowledge"

// Warning describes an event or evidence that puts records at risk. It does not affect Ready.
type Warning struct {
	// reason is the kind of warning. docs/guides/runbook.md has an entry for each.
	Reason string `json:"reason"`
	// message gives the fact and the next step.
	Message string `json:"message"`
	// critical is true if a message can be handled twice without anybody retrying it manually, or if
	// the application is deleting records that are still needed.
	// +optional
	Critical bool `json:"critical,omitempty"`
	// until is when the warning ends by itself. If unset, the message says what ends it.
	// +optional
	Until *metav1.Time `json:"until,omitempty"`
	// id identifies the event for the annotation messaginginbox.dev/acknowledge. It is unset if the
	// warning describes the present, and so ends with its cause.
	// +optional
	ID string `json:"id,omitempty"`
}
