package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// MessagingInboxStatus is the observed state of the inbox. A field that a reconcile could not
// observe keeps its earlier value.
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
	// transports shows the redelivery window of each transport, which "inbox window" explains, and the
	// records that the operator follows to detect a loss.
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
	// renewal describes the scans of the queues.
	// +optional
	Renewal *RenewalStatus `json:"renewal,omitempty"`
	// lastRequest describes the last run that was requested, for example by kubectl inbox prune.
	// +optional
	LastRequest *RequestStatus `json:"lastRequest,omitempty"`
	// loss describes the last loss of records, for as long as it can affect a message.
	// +optional
	Loss *LossStatus `json:"loss,omitempty"`
}

// LossStatus describes the event behind the warning RecordsLost.
type LossStatus struct {
	// foundAt is when the operator found that records were missing.
	FoundAt metav1.Time `json:"foundAt"`
	// tableDropped is true from a DROP of the table until the operator can read records again. If the
	// records in status.transports are back by then, the loss ends.
	// +optional
	TableDropped bool `json:"tableDropped,omitempty"`
	// earlierFoundAt is the foundAt of a loss that had not ended when the table was dropped. A restore of
	// the table does not bring those records back, so that loss then applies again.
	// The operator keeps this field for its own use, and clients must not rely on it.
	// +optional
	EarlierFoundAt *metav1.Time `json:"earlierFoundAt,omitempty"`
}

// RetentionStatus shows how long records are required and kept.
type RetentionStatus struct {
	// required is the longest redelivery window plus marginPercent, rounded up. It is omitted if a
	// window is unbounded.
	// +optional
	Required *CompactDuration `json:"required,omitempty"`
	// applicationPeriod is the age at which Symfony deletes records. It must be at least required.
	// +optional
	ApplicationPeriod *CompactDuration `json:"applicationPeriod,omitempty"`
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
	// lastRecord is the time of the transport's newest record, as of the last reconcile. It stays
	// after that record has expired.
	// +optional
	LastRecord *metav1.Time `json:"lastRecord,omitempty"`
	// oldest is the oldest record of a covered transport. If it is deleted before its time while recent
	// remains, the operator reports ForeignPurge.
	// The operator keeps this field for its own use, and clients must not rely on it.
	// +optional
	Oldest *Record `json:"oldest,omitempty"`
	// needed is a record of a covered transport that is nearly as old as the required retention, or else the
	// next younger one. If it is deleted before that age, the operator reports RecordsLost, unless a critical
	// ForeignPurge explains it.
	// The operator keeps this field for its own use, and clients must not rely on it.
	// +optional
	Needed *Record `json:"needed,omitempty"`
	// recent is the newest record of a covered transport that is at least ten minutes old. If it is
	// deleted before its time, the operator reports RecordsLost.
	// The operator keeps this field for its own use, and clients must not rely on it.
	// +optional
	Recent *Record `json:"recent,omitempty"`
	// foreignPurge is set while another client deletes the transport's records before their time.
	// +optional
	ForeignPurge *ForeignPurge `json:"foreignPurge,omitempty"`
}

// Record identifies an inbox record of a transport.
type Record struct {
	// id is the message id. It is omitted if it is too long or not printable. The operator then cannot
	// tell whether the record is deleted.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	// +kubebuilder:validation:Pattern=`^[^\x00-\x1f\x7f-\x9f]+$`
	ID string `json:"id,omitempty"`
	// handledAt is when the record was written or last renewed.
	HandledAt metav1.Time `json:"handledAt"`
}

// ForeignPurge describes the evidence behind the warning ForeignPurge.
type ForeignPurge struct {
	// age is the lowest age at which a record was found deleted. The renewal deadline follows it.
	Age CompactDuration `json:"age"`
	// seenAt is when a record was last found deleted before its time.
	SeenAt metav1.Time `json:"seenAt"`
}

// SchemaStatus identifies the table and lists any pending migration steps.
type SchemaStatus struct {
	// table is the schema-qualified name of the inbox table. While the table is missing and
	// status.loss.tableDropped is true, table and tableID describe the table that had the records.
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
	// oldestRecord is the earliest handled_at of the covered transports. It is omitted if the table
	// lacks Symfony's index on (consumer, handled_at).
	// +optional
	OldestRecord *metav1.Time `json:"oldestRecord,omitempty"`
	// uncoveredTransports lists the transports that are not declared with an inbox, but of which a record
	// was written or renewed in the last seven days. Their records are never pruned.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	UncoveredTransports []UncoveredTransport `json:"uncoveredTransports,omitempty"`
}

// UncoveredTransport is a transport whose records are never pruned.
type UncoveredTransport struct {
	// name is the transport name stored in the table, truncated to 190 characters.
	Name string `json:"name"`
	// since is the time since which the transport has been listed.
	Since metav1.Time `json:"since"`
}
