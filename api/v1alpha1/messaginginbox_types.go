package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// MessagingInbox manages one consumer inbox. The operator maintains the table's schema, keeps
// inbox records while their messages can be redelivered, and prunes them afterwards.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=inbox,categories=messaging
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="Pruning",type=string,JSONPath=`.status.conditions[?(@.type=="PruningHealthy")].reason`
// +kubebuilder:printcolumn:name="Renewal",type=string,JSONPath=`.status.conditions[?(@.type=="RecordsRenewed")].reason`
// +kubebuilder:printcolumn:name="Last-Scan",type=date,JSONPath=`.status.renewal.lastScan`
// +kubebuilder:printcolumn:name="Warning",type=string,JSONPath=`.status.warningReason`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Required",type=string,JSONPath=`.status.retention.required`,priority=1
// +kubebuilder:printcolumn:name="App-Period",type=string,JSONPath=`.status.retention.applicationPeriod`,priority=1
// +kubebuilder:printcolumn:name="Prune-After",type=string,JSONPath=`.status.retention.pruneAfter`,priority=1
// +kubebuilder:printcolumn:name="Rows",type=integer,JSONPath=`.status.table.rows`,priority=1
// +kubebuilder:printcolumn:name="Next-Prune",type=string,JSONPath=`.status.pruning.nextRun`,priority=1
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`,priority=1
type MessagingInbox struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the inbox.
	// +required
	Spec MessagingInboxSpec `json:"spec"`
	// status is the observed state of the inbox. Its default makes Flux and other kstatus clients
	// wait for the first reconcile.
	// +kubebuilder:default={"observedGeneration":-1}
	// +optional
	Status MessagingInboxStatus `json:"status,omitzero"`
}

// MessagingInboxList is a list of MessagingInbox.
//
// +kubebuilder:object:root=true
type MessagingInboxList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []MessagingInbox `json:"items"`
}

// A CEL rule requires retention.applicationPeriod, because the error of a required field cannot say
// where the value comes from. The field has no default: a guess below Symfony's setting would delete
// records that the application means to keep.

// MessagingInboxSpec declares one inbox.
//
// +kubebuilder:validation:XValidation:rule="has(self.retention) && has(self.retention.applicationPeriod)",message="set it to Symfony's inbox.retention, which is 7d unless it was changed",fieldPath=".retention.applicationPeriod",reason=FieldValueRequired
// +kubebuilder:validation:XValidation:rule="self.transports.all(t, !has(t.outbox) || t.outbox != t.name) && sets.contains(self.transports.map(t, t.name), self.transports.map(t, has(t.outbox), t.outbox))",message="outbox must name another transport in spec.transports",messageExpression="self.transports.map(t, has(t.outbox) && (t.outbox == t.name || !self.transports.exists(o, o.name == t.outbox)), 'transport ' + t.name + ': outbox must name another transport in spec.transports, not ' + t.outbox)[0]"
// +kubebuilder:validation:XValidation:rule="self.transports.all(t, !has(t.failureTransport) || t.failureTransport != t.name) && sets.contains(self.transports.map(t, t.name), self.transports.map(t, has(t.failureTransport), t.failureTransport))",message="failureTransport must name another transport in spec.transports",messageExpression="self.transports.map(t, has(t.failureTransport) && (t.failureTransport == t.name || !self.transports.exists(o, o.name == t.failureTransport)), 'transport ' + t.name + ': failureTransport must name another transport in spec.transports, not ' + t.failureTransport)[0]"
// +kubebuilder:validation:XValidation:rule="self.transports.all(t, !has(t.dispatchesAfterCurrentBus) || sets.contains(self.transports.filter(o, has(o.outbox)).map(o, o.name), t.dispatchesAfterCurrentBus))",message="each transport in dispatchesAfterCurrentBus must be declared in spec.transports and have an outbox"
type MessagingInboxSpec struct {
	// suspend stops migrations, deletion and renewal, so Symfony may delete the records of
	// waiting messages. The operator still reads the table.
	// To stop only deletion, use pruning.suspend.
	// +optional
	Suspend bool `json:"suspend,omitempty"`

	// database configures the connections to the database that holds the inbox and the handlers'
	// data.
	// +required
	Database DatabaseSpec `json:"database"`

	// table names the inbox table.
	// +optional
	// +default={}
	Table TableSpec `json:"table,omitzero"`

	// migration configures the table's migrations.
	// +optional
	// +default={}
	Migration MigrationSpec `json:"migration,omitzero"`

	// retention configures how long records are kept. Its applicationPeriod is required.
	// +optional
	Retention RetentionSpec `json:"retention,omitzero"`

	// redelivery describes the workers of all transports.
	// +optional
	// +default={}
	Redelivery RedeliverySpec `json:"redelivery,omitzero"`

	// transports lists the transports that use the inbox, with their outboxes and failure
	// transports.
	// +required
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=320
	Transports []Transport `json:"transports"`

	// discardsFailedMessages declares that messages are discarded after their last retry, except on
	// transports that set failureTransport. If neither is set, the redelivery window is unknown and
	// no retention is safe.
	// +optional
	DiscardsFailedMessages bool `json:"discardsFailedMessages,omitempty"`

	// businessKeys are unique keys of the application's tables. They stop two different messages from
	// doing the same work twice, which the inbox cannot detect.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	BusinessKeys []BusinessKey `json:"businessKeys,omitempty"`

	// pruning configures the deletion of expired records.
	// +optional
	// +default={}
	Pruning PruningSpec `json:"pruning,omitzero"`

	// job configures the pods of the pruning and migration Jobs. The operator's --job-defaults flag
	// sets defaults for all resources.
	// +optional
	Job JobSpec `json:"job,omitzero"`
}

// RetentionSpec configures how long records are kept.
type RetentionSpec struct {
	// period for which a record is kept, counted from handled_at. If unset, records are pruned 6h (at
	// most a quarter) before applicationPeriod, but never while they are required. Set a shorter period to
	// keep the table small, once every failure queue is declared and inbox lint -f runs in every deployment.
	// +optional
	Period *Duration `json:"period,omitempty"`
	// marginPercent is added to the required window before the period is compared with it. Default: 10.
	// +optional
	// +default=10
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=1000
	MarginPercent *int32 `json:"marginPercent,omitempty"`
	// applicationPeriod is required. It must equal Symfony's inbox.retention, the age at which the
	// application itself deletes records, which is 7d unless it was changed. The shorter of period and
	// applicationPeriod protects a record.
	// +optional
	ApplicationPeriod *Duration `json:"applicationPeriod,omitempty"`
}

// BusinessKey is a unique key of one of the application's tables.
type BusinessKey struct {
	// table of the key, in spec.database.schema.
	// +required
	Table Identifier `json:"table"`
	// columns of the key, in any order.
	// +required
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	Columns []Identifier `json:"columns"`
}
