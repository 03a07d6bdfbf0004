package conditions

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"reflect"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/tablestats"
	"github.com/messaginginbox/operator/internal/inbox/writerclock"
	"github.com/messaginginbox/operator/internal/redelivery"
)

const (
	// stateVersion must increase whenever an older operator would misread State, or ignore a field
	// that prevents deletion.
	stateVersion = 1
	// maxStateBytes is the CRD's limit on status.internal.
	maxStateBytes = 256 << 10
)

// State is what the operator must remember about a resource across restarts. It is stored as JSON in
// status.internal, so that it changes atomically with the conditions.
type State struct {
	Version int `json:"version"`
	// ResetID is set if an earlier state was lost. It stops pruning until it is acknowledged.
	ResetID string `json:"resetID,omitempty"`
	// Required is the required retention before rounding, or nil if it is unbounded.
	Required *time.Duration `json:"required,omitempty"`
	// Previous is the retention that was required before a spec change, if it still applies.
	Previous *PreviousRetention `json:"previous,omitempty"`
	// PrunedBefore is the latest cutoff before which any client is known or assumed to have deleted records.
	PrunedBefore *metav1.Time `json:"prunedBefore,omitempty"`
	// NewestRecord is the time of the newest record at the last sample.
	NewestRecord *metav1.Time `json:"newestRecord,omitempty"`
	// History summarizes earlier table samples, against which lost records are detected. This stored
	// copy may be up to an hour older than the one in the manager's memory.
	History *tablestats.History `json:"history,omitempty"`
	// WriterClock is the progress of the clock verification, or nil before the first sample.
	WriterClock *writerclock.State `json:"writerClock,omitempty"`
	// Brokers holds the last observed settings of each transport.
	Brokers map[string]*ObservedSettings `json:"brokers,omitempty"`
	// BlockingLease and LeasesUnreadable are the result of the last successful read of the leases.
	BlockingLease    *lease.Lease `json:"blockingLease,omitempty"`
	LeasesUnreadable bool         `json:"leasesUnreadable,omitempty"`
	// PruneJobs and DrillJobs track the resource's Jobs.
	PruneJobs JobSequence `json:"pruneJobs,omitzero"`
	DrillJobs JobSequence `json:"drillJobs,omitzero"`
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
}

// Load decodes the state of inbox. It sets State.ResetID if the status is undecodable, or if the
// state is invalid, has an unknown version or was removed.
func Load(inbox *v1alpha1.MessagingInbox) *Resource {
	r, status := &Resource{MessagingInbox: inbox}, &inbox.Status
	isNew := status.Internal == "" && status.ObservedGeneration <= 0
	valid := isNew || json.Unmarshal([]byte(status.Internal), &r.State) == nil && r.State.Version == stateVersion
	if !valid {
		r.State = State{}
	}
	if !valid || status.Undecodable {
		// The resource version keeps an old acknowledgement from covering a new reset.
		r.State.ResetID = fmt.Sprintf("reset-%.6x", sha256.Sum256([]byte(string(inbox.UID)+inbox.ResourceVersion)))
	}
	return r
}

// Save encodes the state into the status. A state that cannot be stored is replaced by one that Load
// rejects, so that pruning stops and the rest of the status can still be written.
func (r *Resource) Save() {
	if r.Status.ObservedGeneration <= 0 && reflect.ValueOf(r.State).IsZero() {
		return // A new resource that has not been evaluated needs no status write.
	}
	r.State.Version = stateVersion
	encoded, err := json.Marshal(r.State)
	if err != nil || len(encoded) > maxStateBytes {
		encoded = []byte("{}")
	}
	r.Status.Internal, r.Status.Undecodable = string(encoded), false
}

// Acknowledge clears the state reset, previous retention or loss of pruned records whose id the user
// has entered in spec.retention. Removing the id from the spec later does not bring it back.
func (r *Resource) Acknowledge() {
	spec, state := r.Spec.Retention, &r.State
	if state.ResetID == spec.AcknowledgedReset {
		state.ResetID = ""
	}
	if state.Previous != nil && state.Previous.id() == spec.ReleasePrevious {
		state.Previous = nil
	}
	if state.PrunedBefore != nil && prunedID(state.PrunedBefore) == spec.AcknowledgedLoss {
		state.PrunedBefore = nil
	}
}

// SetTransports records the windows and the probe results of the transports.
func (r *Resource) SetTransports(requirement redelivery.Requirement, observations Observations) {
	r.Status.Transports, r.State.Brokers = transportStatuses(requirement), observations.Settings
	addObservations(r.Status.Transports, observations)
}

// RetentionSafe returns the final RetentionSafe condition. declared is the condition based only on
// the spec and the probes. Problems in the stored state or in the table's history, such as lost
// records, override it. history may be nil.
func (r *Resource) RetentionSafe(declared metav1.Condition, history *tablestats.History, now time.Time) metav1.Condition {
	if r.State.ResetID != "" {
		return isFalse(v1alpha1.ConditionRetentionSafe, v1alpha1.ReasonStatusUnreadable, "%s", r.resetMessage())
	}
	// A loss comes before other causes, because its messages can be handled twice right now.
	if lost := r.LostRecords(history, now); lost != nil {
		return r.recordsLost(lost)
	}
	if declared.Status != metav1.ConditionTrue {
		return declared
	}
	failed := cmp.Or(r.checkApplicationPeriod(), r.checkEarlyPurge(history), r.checkWriterClock(), r.checkPrunedRecords(now))
	if failed != nil {
		return *failed
	}
	return WithNotes(declared, clockMarginNote(r.State.WriterClock, now), r.previousRetentionNote())
}

func (r *Resource) resetMessage() string {
	return "The stored status is unreadable, so holds on deletion may be lost. When no older message can be redelivered, " +
		"set spec.retention.acknowledgedReset to " + r.State.ResetID + "."
}

func retentionUnsafe(reason, format string, args ...any) *metav1.Condition {
	return new(isFalse(v1alpha1.ConditionRetentionSafe, reason, format, args...))
}

// wholeSeconds truncates a time to the API's precision, so that it survives a round trip unchanged.
func wholeSeconds(instant time.Time) *metav1.Time {
	return &metav1.Time{Time: instant.Truncate(time.Second)}
}

func instantText(instant time.Time) string { return instant.UTC().Format(time.RFC3339) }
