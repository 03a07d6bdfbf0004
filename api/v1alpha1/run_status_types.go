package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// PruningStatus describes the last and the next run.
type PruningStatus struct {
	// nextRun is the time of the next scheduled run. It is omitted while a run may neither delete
	// nor renew records.
	// +optional
	NextRun *metav1.Time `json:"nextRun,omitempty"`
	// activeJob is the name of the Job of the unfinished run. No other run starts while it is set.
	// +optional
	ActiveJob string `json:"activeJob,omitempty"`
	// lastStart is when the last run other than a dry run started. The next run is due at the first
	// scheduled time after it. It is omitted before the first run, and if a stopped run must be repeated.
	// +optional
	LastStart *metav1.Time `json:"lastStart,omitempty"`
	// behindSince is the end of the first of the consecutive runs that reported lastingHold. It is omitted
	// if the last run did not, or while pruning is suspended.
	// +optional
	BehindSince *metav1.Time `json:"behindSince,omitempty"`
	// lastRun is the last finished run. A dry run is reported only in status.lastRequest.
	// +optional
	LastRun *PruningRun `json:"lastRun,omitempty"`
	// rowsDeleted is the number of rows that all runs deleted since the resource was created or its
	// status was deleted.
	// +optional
	RowsDeleted int64 `json:"rowsDeleted"`
}

// RunResult is the outcome of a run.
//
// +kubebuilder:validation:Enum=Done;Incomplete;Refused;Failed;Stopped
type RunResult string

const (
	// RunDone means that the run completed its work. Expired records remain after a run that only
	// renews, while deletion is on hold, and if another run was deleting at the same time.
	RunDone RunResult = "Done"
	// RunIncomplete means that expired records were left for the next run.
	RunIncomplete RunResult = "Incomplete"
	// RunRefused means that a safety check prevented deletion.
	RunRefused RunResult = "Refused"
	// RunFailed means that the run ended in an error.
	RunFailed RunResult = "Failed"
	// RunStopped means that the run's Job was removed while it ran.
	RunStopped RunResult = "Stopped"
)

// PruningRun describes a finished run.
type PruningRun struct {
	// job is the name of the run's Job.
	Job string `json:"job"`
	// result of the run.
	Result RunResult `json:"result"`
	// message describes the result.
	// +optional
	Message string `json:"message,omitempty"`
	// completedAt is when the run ended.
	CompletedAt metav1.Time `json:"completedAt"`
	// duration of the run.
	// +optional
	Duration *CompactDuration `json:"duration,omitempty"`
	// renewOnly is true if the run only renewed records, because deletion was suspended or refused.
	// +optional
	RenewOnly bool `json:"renewOnly,omitempty"`
	// scan describes the scan of the queues.
	// +optional
	Scan *ScanResult `json:"scan,omitempty"`
	// holdUntil is set if expired records wait for further scans, because a message that no scan has seen
	// may need them. It is the earliest time at which a run deletes more.
	// +optional
	HoldUntil *metav1.Time `json:"holdUntil,omitempty"`
	// lastingHold is true if the run left a record that expired over seven days ago, for a cause that
	// regular runs may not end. The message names the cause.
	// +optional
	LastingHold bool `json:"lastingHold,omitempty"`
	// rowsDeleted is the number of rows that the run deleted.
	// +optional
	RowsDeleted int64 `json:"rowsDeleted"`
	// uncounted is true if rowsDeleted is a lower bound, because a pod left no report or retried a
	// transaction with an unknown outcome.
	// +optional
	Uncounted bool `json:"uncounted,omitempty"`
	// cutoff is the time before which records were expired. If no pod reported it, it is the
	// latest time that the Job's arguments allow.
	// +optional
	Cutoff *metav1.Time `json:"cutoff,omitempty"`
}
