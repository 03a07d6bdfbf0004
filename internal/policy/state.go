package policy

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
)

const (
	// stateVersion must increase whenever an older operator would misread State, or ignore a field
	// that prevents deletion.
	stateVersion = 2
	// maxStateBytes is the CRD's limit on status.workingState.
	maxStateBytes = 256 << 10
)

// State is what the operator must remember about a resource across restarts. It is stored as JSON in
// status.workingState, so that it changes atomically with the conditions.
type State struct {
	Version int `json:"version"`

	// These fields decide what a run may delete.

	// Reset is set if an earlier state was lost, and stops deletion.
	Reset *Reset `json:"reset,omitempty"`
	// Required is the required retention before rounding, or nil if it is unbounded.
	Required *time.Duration `json:"required,omitempty"`
	// Previous is the retention that was required before a spec change, if it still applies.
	Previous *PreviousRetention `json:"previous,omitempty"`
	// Reverted is like Previous, but causes no warning: the spec required it only briefly, or while
	// the table had no record that needed it.
	Reverted *PreviousRetention `json:"reverted,omitempty"`
	// QueueTables counts the last known SchemaFacts.QueueTables, except those with scan: false.
	QueueTables int `json:"queueTables,omitempty"`
	// BlockingLease and LeasesUnreadable are the result of the last successful read of the leases.
	BlockingLease    *lease.Lease `json:"blockingLease,omitempty"`
	LeasesUnreadable bool         `json:"leasesUnreadable,omitempty"`
	// UnreadableLease is the lease.Verdict.UnreadableID of that read.
	UnreadableLease string `json:"unreadableLease,omitempty"`

	// These fields decide which warnings, notes and alerts appear. Kept and History can also make a
	// condition False, and LastLoss reaches the audit through the lease.

	// Raise is zero if the required retention was never raised, or the raise was taken back.
	Raise Raise `json:"raise,omitzero"`
	// Kept tracks how long required records survive the application's garbage collection.
	Kept Kept `json:"kept,omitzero"`
	// PrunedBefore is the latest cutoff before which our runs or Symfony are known or assumed to have
	// deleted records.
	PrunedBefore *metav1.Time `json:"prunedBefore,omitempty"`
	// NoRecordsBefore maps a transport to the Unix time until which it had no record. An entry is
	// dropped when PrunedBefore passes it.
	NoRecordsBefore map[string]int64 `json:"noRecordsBefore,omitempty"`
	// AcknowledgedGrowth is the id of the last WindowGrew warning that was acknowledged.
	AcknowledgedGrowth string `json:"acknowledgedGrowth,omitempty"`
	// NewestRecord is the time of the newest record at the last sample.
	NewestRecord *metav1.Time `json:"newestRecord,omitempty"`
	// History summarizes earlier table samples, against which lost records are detected. This stored
	// copy may be up to an hour older than the one in the manager's memory.
	History *lossdetect.History `json:"history,omitempty"`
	// LastLoss is when the last loss was found. It outlasts the warning, so that it always reaches the lease.
	LastLoss time.Time `json:"lastLoss,omitzero"`
	// BehindSince is the time since which pruning has been behind, or zero. See updateBehind.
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

// Reset describes the loss of an earlier state, which may have held deletion back.
type Reset struct {
	ID string `json:"id"`
	// Until is when no message from before the reset can be redelivered any more. It is zero until a
	// bounded window is known.
	Until time.Time `json:"until,omitzero"`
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
	// manifestFile is Facts.ManifestFile.
	manifestFile string
}

// Load copies the status of inbox and decodes its state. It sets State.Reset if the status is undecodable,
// or if the state is invalid, has an unknown version or was removed.
func Load(inbox *v1alpha1.MessagingInbox) *Resource {
	copied := *inbox // The spec and the metadata are shared, because they are only read.
	copied.Status = *inbox.Status.DeepCopy()
	status := &copied.Status
	r := &Resource{
		MessagingInbox: &copied, SchemaName: string(inbox.Spec.Database.Schema),
	}
	isNew := status.WorkingState == "" && status.ObservedGeneration <= 0
	state, valid := decodeState(status.WorkingState)
	r.State = state
	lost := !isNew && !valid
	if lost || status.Undecodable {
		// The resource version keeps an old acknowledgement from covering a new reset.
		r.State.Reset = &Reset{ID: fmt.Sprintf("reset-%.6x", sha256.Sum256([]byte(string(inbox.UID)+inbox.ResourceVersion)))}
		if status.Retention != nil {
			status.Retention.Lease = "" // so that inheritLease recovers a previous retention
		}
	}
	return r
}

// decodeState returns the zero State and false if the text is invalid or has an unknown version.
func decodeState(encoded string) (State, bool) {
	var state State
	if err := json.Unmarshal([]byte(encoded), &state); err != nil || state.Version != stateVersion {
		return State{}, false
	}
	return state, true
}

// save encodes the state into the status. A state that cannot be stored is replaced by one that Load
// rejects, so that pruning stops and the rest of the status can still be written.
func (r *Resource) save() {
	r.State.Version = stateVersion
	encoded, err := json.Marshal(r.State)
	if err != nil || len(encoded) > maxStateBytes {
		encoded = []byte("{}")
	}
	r.Status.WorkingState = string(encoded)
	r.Status.Undecodable = false
}

// expireHolds drops an expired previous retention or reset.
func (r *Resource) expireHolds(now time.Time) {
	if p := r.State.Previous; p != nil && !now.Before(p.Until) {
		r.State.Previous = nil
	}
	if p := r.State.Reverted; p != nil && !now.Before(p.Until) {
		r.State.Reverted = nil
	}
	if reset := r.State.Reset; reset != nil && !reset.Until.IsZero() && !now.Before(reset.Until) {
		r.State.Reset = nil
	}
}

func (r *Resource) statusUnreadable() *v1alpha1.Warning {
	reset := r.State.Reset
	if reset == nil {
		return nil
	}
	end := "the window is bounded"
	if !reset.Until.IsZero() {
		end = instantText(reset.Until)
	}
	return &v1alpha1.Warning{
		Reason: v1alpha1.ReasonStatusUnreadable, HoldsDeletion: true, Until: timeOrNil(reset.Until), ID: reset.ID,
		Message: "The stored status was unreadable, so holds on deletion may be lost. Nothing is pruned until " + end +
			". Find out what changed status.workingState.",
	}
}

// wholeSeconds truncates a time to the API's precision, so that it survives a round trip unchanged.
func wholeSeconds(instant time.Time) *metav1.Time {
	return &metav1.Time{Time: instant.Truncate(time.Second)}
}

func instantText(instant time.Time) string { return instant.UTC().Format(time.RFC3339) }
