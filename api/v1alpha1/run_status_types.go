package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// PruningStatus describes the last and the next run.
type PruningStatus struct {
	// nextRun is the next tick of the schedule; omitted while pruning is off.
	// +optional
	NextRun *metav1.Time `json:"nextRun,omitempty"`
	// lastRun is the newest run that ended. It is a dry run only where spec.pruning.dryRun
	// was true.
	// +optional
	LastRun *PruningRun `json:"lastRun,omitempty"`
	// lastDryRun is the newest dry run that ended while spec.pruning.dryRun was false, such as
	// one that was started by hand. It does not change the condition PruningHealthy.
	// +optional
	LastDryRun *PruningRun `json:"lastDryRun,omitempty"`
	// rowsDeleted is the number of rows that all runs deleted since the resource was created.
	// +optional
	RowsDeleted int64 `json:"rowsDeleted"`
	// prunedBefore is the latest cutoff before which the operator or the application deleted records.
	// It is cleared when spec.retention.acknowledgedLoss acknowledges the loss.
	// +optional
	PrunedBefore *metav1.Time `json:"prunedBefore,omitempty"`
	// copies lists the UIDs of resources whose table only appears to be this one, for example in a
	// restored database. Their required retention does not block pruning.
	// +optional
	// +listType=atomic
	Copies []types.UID `json:"copies,omitempty"`
}

// RunResult says how a run ended.
//
// +kubebuilder:validation:Enum=Done;TimeLimit;Refused;Failed;Stopped
type RunResult string

const (
	// RunDone means that no expired record is left.
	RunDone RunResult = "Done"
	// RunTimeLimit means that expired records were left for the next run.
	RunTimeLimit RunResult = "TimeLimit"
	// RunRefused means that the pruner found a reason not to delete anything.
	RunRefused RunResult = "Refused"
	// RunFailed means that the run ended in an error.
	RunFailed RunResult = "Failed"
	// RunStopped means that the run's Job was removed while it ran.
	RunStopped RunResult = "Stopped"
)

// PruningRun is one run that ended.
type PruningRun struct {
	// tick of the schedule that the run was for.
	Tick metav1.Time `json:"tick"`
	// job is the name of the run's Job.
	Job string `json:"job"`
	// result of the run.
	Result RunResult `json:"result"`
	// message says what happened.
	// +optional
	Message string `json:"message,omitempty"`
	// startedAt is when the run's Job was created, by the API server's clock. It puts the runs in
	// their order.
	// +optional
	StartedAt metav1.Time `json:"startedAt,omitzero"`
	// completedAt is when the run ended.
	CompletedAt metav1.Time `json:"completedAt"`
	// duration of the run.
	// +optional
	Duration *metav1.Duration `json:"duration,omitempty"`
	// workedPercent is the share of its duration in which the run worked. It paused or waited
	// for the rest.
	// +optional
	WorkedPercent *int32 `json:"workedPercent,omitempty"`
	// yieldedTo is what the run paused or waited for most: OtherSessions, which were active,
	// Pace, which asks for a fixed pause, Locks of other sessions, or Replicas that were behind.
	// +optional
	YieldedTo string `json:"yieldedTo,omitempty"`
	// behind is how much longer a run that reached its time limit would have needed at its rate.
	// +optional
	Behind *metav1.Duration `json:"behind,omitempty"`
	// dryRun runs delete nothing.
	// +optional
	DryRun bool `json:"dryRun,omitempty"`
	// renewOnly runs renew records and delete none, because deletion is suspended or refused.
	// +optional
	RenewOnly bool `json:"renewOnly,omitempty"`
	// scan describes the scan of the failure queues and outboxes.
	// +optional
	Scan *ScanResult `json:"scan,omitempty"`
	// rowsDeleted by the run; under dryRun, the rows that it would have deleted.
	// +optional
	RowsDeleted int64 `json:"rowsDeleted"`
	// uncounted says that the run may have deleted more than rowsDeleted, because one of its
	// pods left no report, or repeated a transaction whose outcome it did not know.
	// +optional
	Uncounted bool `json:"uncounted,omitempty"`
	// cutoff is the time before which records were expired. If no pod reported it, it is the
	// latest time that the Job's arguments allow.
	// +optional
	Cutoff *metav1.Time `json:"cutoff,omitempty"`
	// uncovered are the transports without a window that have the most expired records.
	// These records were kept, because nobody declared when they may be deleted. Omitted
	// if no btree index orders the records by time.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Uncovered []UncoveredRecords `json:"uncovered,omitempty"`
}

// UncoveredRecords counts the expired records that were kept under the name of a transport
// that has no window.
type UncoveredRecords struct {
	// transport is the name in the table, cut at 190 characters.
	Transport string `json:"transport"`
	// records is the number of expired records.
	Records int64 `json:"records"`
	// atLeast says that there may be more: the run stopped counting there.
	// +optional
	AtLeast bool `json:"atLeast,omitempty"`
}

// DrillResult says how a drill ended.
//
// +kubebuilder:validation:Enum=Proven;Broken;NotTried;Failed
type DrillResult string

const (
	// DrillProven means that every check passed.
	DrillProven DrillResult = "Proven"
	// DrillBroken means that a check failed: the contract does not hold.
	DrillBroken DrillResult = "Broken"
	// DrillNotTried means that the drill could not finish for a reason outside the contract.
	DrillNotTried DrillResult = "NotTried"
	// DrillFailed means that the drill ended in an error, or left no report.
	DrillFailed DrillResult = "Failed"
)

// DrillStatus describes the last and the next drill.
type DrillStatus struct {
	// nextRun is the next tick of drill.schedule; omitted while drills are off.
	// +optional
	NextRun *metav1.Time `json:"nextRun,omitempty"`
	// lastRun is when the last drill ended.
	// +optional
	LastRun *metav1.Time `json:"lastRun,omitempty"`
	// tick of the schedule for which the last drill ran, or the time of the change of the
	// table that required it.
	// +optional
	Tick *metav1.Time `json:"tick,omitempty"`
	// job is the name of the last drill's Job.
	// +optional
	Job string `json:"job,omitempty"`
	// subject is a digest of what the last drill checked: the table, and the
	// connections to it, with PostgreSQL's system identifier. When it changes, a drill runs at once.
	// +optional
	Subject string `json:"subject,omitempty"`
	// result of the last drill.
	// +optional
	Result DrillResult `json:"result,omitempty"`
	// reason is one word for the result, such as DuplicateAccepted.
	// +optional
	Reason string `json:"reason,omitempty"`
	// message says what happened.
	// +optional
	Message string `json:"message,omitempty"`
	// duration of the last drill.
	// +optional
	Duration *metav1.Duration `json:"duration,omitempty"`
	// lockWait is how long a second session waited for the first, which held its lock for 50 ms.
	// +optional
	LockWait *metav1.Duration `json:"lockWait,omitempty"`
	// checks of the last drill.
	// +optional
	// +listType=atomic
	Checks []DrillCheck `json:"checks,omitempty"`
}

// DrillCheck is one claim of the contract on one connection.
type DrillCheck struct {
	// name of the check.
	Name string `json:"name"`
	// connection is "inbox", or "handler N": the handlerURLSecretRefs, counted from 0.
	Connection string `json:"connection"`
	// passed says whether the claim held.
	Passed bool `json:"passed"`
	// duration of the check.
	Duration metav1.Duration `json:"duration"`
	// reason of a failed check, in one word.
	// +optional
	Reason string `json:"reason,omitempty"`
	// expected is the claim of a failed check.
	// +optional
	Expected string `json:"expected,omitempty"`
	// happened is what was seen in a failed check.
	// +optional
	Happened string `json:"happened,omitempty"`
}
