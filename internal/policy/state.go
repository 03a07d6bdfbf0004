package policy

import (
	"encoding/json"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
)

const (
	// stateVersion must increase whenever an older operator would misread State.
	stateVersion = 2
	// maxStateBytes is the CRD's limit on status.workingState.
	maxStateBytes = 256 << 10
)

// State is what the operator must remember about a resource across restarts. It is stored as JSON in
// status.workingState, so that it changes atomically with the conditions.
type State struct {
	Version int `json:"version"`

	// These fields describe the requirement and the queues.

	// Required is the required retention before rounding, or nil if it is unbounded.
	Required *time.Duration `json:"required,omitempty"`
	// QueueTables counts the last known SchemaFacts.QueueTables, except those with scan: false.
	QueueTables int `json:"queueTables,omitempty"`

	// These fields decide which warnings, notes and alerts appear. History can also make a condition False.

	// NewestRecord is the time of the newest record at the last sample.
	NewestRecord *metav1.Time `json:"newestRecord,omitempty"`
	// History summarizes earlier table samples, against which lost records are detected. This stored
	// copy may be up to an hour older than the one in the manager's memory.
	History *lossdetect.History `json:"history,omitempty"`
	// BehindSince is the time since which runs have reported a lasting hold, or zero. See updateBehind.
	BehindSince time.Time `json:"behindSince,omitzero"`
	// UndeclaredSince is the time since which HasUndeclaredRecords has been true, or zero.
	UndeclaredSince time.Time `json:"undeclaredSince,omitzero"`
	// FirstScan is the first complete scan whose result the resource has seen.
	FirstScan time.Time `json:"firstScan,omitzero"`

	// These fields decide when a Job starts.

	// PruneJobs tracks the resource's pruning Jobs.
	PruneJobs JobSequence `json:"pruneJobs,omitzero"`
	// OverdueJob is the number of the Job that answers a missed renewal deadline, or 0 if none is missed.
	OverdueJob int64 `json:"overdueJob,omitempty"`
}

// JobSequence tracks consecutively numbered Jobs, of which only the newest can be active.
type JobSequence struct {
	// Created is the number of the newest Job.
	Created int64 `json:"created"`
	// Recorded is the number of the newest Job whose outcome is in the status.
	Recorded int64 `json:"recorded"`
	// LastStart is the Unix time at which the last run started; the next run is due at the first
	// scheduled time after it. It is 0 before the first run, and when a stopped run must be repeated.
	LastStart int64 `json:"lastStart,omitempty"`
	// RetentionSeconds is the retention of the newest Job, or 0 if it deletes no records.
	RetentionSeconds int64 `json:"retentionSeconds,omitempty"`
}

// Active reports whether the outcome of the newest Job is not recorded yet.
func (s JobSequence) Active() bool { return s.Created > s.Recorded }

// Resource is a MessagingInbox with its decoded state.
type Resource struct {
	*v1alpha1.MessagingInbox
	State State
	// SchemaName is the schema of the table, or "" while it is unresolved.
	SchemaName string
	// standalone is Facts.Standalone. It only selects the wording of advice.
	standalone bool
}

// Load copies the status of inbox and decodes its state. An unreadable state counts as a new one: nothing
// in it limits deletion.
func Load(inbox *v1alpha1.MessagingInbox) *Resource {
	copied := *inbox // The spec and the metadata are shared, because they are only read.
	copied.Status = *inbox.Status.DeepCopy()
	r := &Resource{MessagingInbox: &copied, SchemaName: string(inbox.Spec.Database.Schema)}
	if err := json.Unmarshal([]byte(copied.Status.WorkingState), &r.State); err != nil || r.State.Version != stateVersion {
		r.State = State{}
	}
	return r
}

// save encodes the state into the status. A state that cannot be stored is replaced by one that Load
// treats as new, so that the rest of the status can still be written.
func (r *Resource) save() {
	r.State.Version = stateVersion
	encoded, err := json.Marshal(r.State)
	if err != nil || len(encoded) > maxStateBytes {
		encoded = []byte("{}")
	}
	r.Status.WorkingState = string(encoded)
	r.Status.Undecodable = false
}

// wholeSeconds truncates a time to the API's precision, so that it survives a round trip unchanged.
func wholeSeconds(instant time.Time) *metav1.Time {
	return &metav1.Time{Time: instant.Truncate(time.Second)}
}

func instantText(instant time.Time) string { return instant.UTC().Format(time.RFC3339) }
