package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/json"
)

// MessagingInboxStatus is the observed state of the inbox. All fields refer to the
// observedGeneration of the conditions.
type MessagingInboxStatus struct {
	// observedGeneration is the newest generation of the spec that was reconciled.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions describe the inbox's state, and Ready summarizes them. See docs/guides/runbook.md for each
	// type and reason.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// warnings lists the events and the evidence that put records at risk, critical ones first. The
	// condition RecordsProtected summarizes them.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Warnings []Warning `json:"warnings,omitempty"`
	// warningReason is the WARNING column of kubectl get: the reason of the first warning. Without one, it is
	// UncoveredRecords if a transport that the spec lacks has recent records.
	// +optional
	WarningReason string `json:"warningReason,omitempty"`
	// retention shows how long records are required and kept.
	// +optional
	Retention *RetentionStatus `json:"retention,omitempty"`
	// transports shows the redelivery window of each transport. "inbox window" explains it.
	// +optional
	// +listType=map
	// +listMapKey=name
	Transports []TransportStatus `json:"transports,omitempty"`
	// schema identifies the table and lists any pending migration steps.
	// +optional
	Schema *SchemaStatus `json:"schema,omitempty"`
	// table holds the table's size and age.
	// +optional
	Table *TableStatus `json:"table,omitempty"`
	// pruning describes the last and the next run.
	// +optional
	Pruning *PruningStatus `json:"pruning,omitempty"`
	// renewal describes the scans of the failure queues and outboxes.
	// +optional
	Renewal *RenewalStatus `json:"renewal,omitempty"`
	// lastRequest describes the last run that was requested, for example by kubectl inbox prune.
	// +optional
	LastRequest *RequestStatus `json:"lastRequest,omitempty"`

	// kubectl prints fields in alphabetical order. The next name sorts last, after everything that users read.

	// workingState is the operator's private state. Its format is not part of the API. Do not edit
	// it: pruning stops if the operator cannot read it.
	// +optional
	// +kubebuilder:validation:MaxLength=262144
	WorkingState string `json:"workingState,omitempty"`

	// Undecodable is set by UnmarshalJSON if the stored status is invalid. It is never stored.
	Undecodable bool `json:"-"`
}

// UnmarshalJSON sets Undecodable instead of returning an error, which would fail every list of
// resources. The API server accepts some timestamps and durations that Go rejects.
func (s *MessagingInboxStatus) UnmarshalJSON(content []byte) error {
	type plain MessagingInboxStatus
	if json.Unmarshal(content, (*plain)(s)) == nil {
		return nil
	}
	var intact struct { // These fields contain only strings.
		Schema       *SchemaStatus `json:"schema"`
		WorkingState string        `json:"workingState"`
	}
	_ = json.Unmarshal(content, &intact) // Undecodable stops pruning either way.
	*s = MessagingInboxStatus{Schema: intact.Schema, WorkingState: intact.WorkingState, Undecodable: true}
	return nil
}

// RetentionStatus shows how long records are required and kept.
type RetentionStatus struct {
	// required is the longest redelivery window plus marginPercent, rounded up. It is omitted if a
	// window is unbounded.
	// +optional
	Required *CompactDuration `json:"required,omitempty"`
	// applicationPeriod is the age at which Symfony deletes records, or Never. It must be at least required.
	// +optional
	ApplicationPeriod string `json:"applicationPeriod,omitempty"`
	// pruneAfter is the age at which records expire: period, but at least required. A run keeps expired
	// records for longer while they are on hold.
	// +optional
	PruneAfter *CompactDuration `json:"pruneAfter,omitempty"`
}

// TransportStatus describes one transport.
type TransportStatus struct {
	// name of the transport.
	Name string `json:"name"`
	// covered is true if the inbox records this transport's messages.
	// +optional
	Covered bool `json:"covered,omitempty"`
	// window is how long after handling a message can be redelivered. It is omitted if unbounded.
	// +optional
	Window *CompactDuration `json:"window,omitempty"`
	// lastRecord is the time of the transport's newest record, accurate to an hour.
	// +optional
	LastRecord *metav1.Time `json:"lastRecord,omitempty"`
}

// SchemaStatus identifies the table and lists any pending migration steps.
type SchemaStatus struct {
	// table is the schema-qualified name of the inbox table.
	// +optional
	Table string `json:"table,omitempty"`
	// tableID identifies the table within its server. It changes when the table is recreated.
	// +optional
	TableID string `json:"tableID,omitempty"`
	// plan lists the pending migration steps. It is omitted if there are none.
	// +optional
	Plan *PlanStatus `json:"plan,omitempty"`
}

// PlanStatus lists the pending migration steps.
type PlanStatus struct {
	// digest of the steps, for spec.migration.approvedPlan.
	Digest string `json:"digest"`
	// steps in the order in which they are applied.
	// +listType=atomic
	Steps []PlanStep `json:"steps"`
}

// PlanStep is one statement of a plan.
type PlanStep struct {
	// description of the step.
	Description string `json:"description"`
	// sql of the step.
	SQL string `json:"sql"`
}

// TableStatus holds the table's size and age.
type TableStatus struct {
	// rows is PostgreSQL's own estimate of the number of rows. It is 0 if there are only lease rows.
	// +optional
	Rows int64 `json:"rows"`
	// bytes is the size of the table, including its indexes.
	// +optional
	Bytes int64 `json:"bytes"`
	// oldestRecord is the earliest handled_at.
	// +optional
	OldestRecord *metav1.Time `json:"oldestRecord,omitempty"`
	// uncoveredTransports lists transport names found in the table for which no resource declares a
	// redelivery window. Their records are never pruned.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	UncoveredTransports []UncoveredTransport `json:"uncoveredTransports,omitempty"`
}

// UncoveredTransport is a transport whose records are never pruned.
type UncoveredTransport struct {
	// name is the transport name stored in the table, truncated to 190 characters.
	Name string `json:"name"`
	// lastSeen is when a sample last found a record with this name, accurate to a day. The entry is
	// removed once the transport has a redelivery window, or when no such record has been seen for
	// longer than the retention.
	LastSeen metav1.Time `json:"lastSeen"`
	// idle is true if no record of the transport was written or renewed in the last seven days. An idle
	// transport raises no warning.
	// +optional
	Idle bool `json:"idle,omitempty"`
}
