package policy

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/errclass"
)

// pruningState describes the state of pruning. Each field that describes a problem is zero if the
// problem does not apply.
type pruningState struct {
	// ScheduleError is set if the schedule is invalid.
	ScheduleError error
	// Blocker is the False gate that forbids deletion.
	Blocker *metav1.Condition
	// TableBlocker is SchemaFacts.DeletionBlocker.
	TableBlocker *errclass.Failure
	// AwaitsMigration is true in the CLI if the controller would have migrated the table by now.
	AwaitsMigration bool
	// Role describes the pruning role.
	Role RoleFacts
	// NotStarted explains why a run's pod has not started.
	NotStarted string
	// NotStopped describes a run that must stop but that the operator is not allowed to stop.
	NotStopped string
	// Overdue describes a run that is well past its time limit.
	Overdue string
	// JobRejected explains why the API server rejected the latest Job.
	JobRejected string
	// LastRun is the last finished run, or nil.
	LastRun *v1alpha1.PruningRun
	// Standalone is Facts.Standalone.
	Standalone bool
}

// deniesRenewal reports whether a failure of the pruning role prevents even a run that only renews.
func (f RoleFacts) deniesRenewal() bool { return f.Denied != nil && !f.MayRenew }

// overdueSlack is how long a run may exceed its time limit before it is reported as overdue.
const overdueSlack = 5 * time.Minute

// describePruning returns the state of pruning. stop is the result of mustStop.
func describePruning(in *inputs, gates deletionGates, may Permissions, stop bool, lastRun *v1alpha1.PruningRun) pruningState {
	state := pruningState{
		ScheduleError:   scheduleError(in.spec),
		Blocker:         gates.firstFalse(),
		TableBlocker:    in.facts.Database.Schema.DeletionBlocker,
		AwaitsMigration: in.facts.Standalone && may.MayMigrate,
		Role:            in.facts.PruningRole,
		JobRejected:     in.jobs.StartRejection,
		LastRun:         lastRun,
		Standalone:      in.facts.Standalone,
	}
	switch run := in.jobs.Active; {
	case stop && in.jobs.StopRejection != "":
		state.NotStopped = fmt.Sprintf(
			"Job %[1]s must stop, but its deletion was denied (%[2]s). Run kubectl -n %[3]s delete job %[1]s.",
			run.Job, in.jobs.StopRejection, in.inbox.Namespace)
	case run != nil && !stop:
		state.NotStarted = run.NotStarted
		state.Overdue = describeOverdue(in, run)
	}
	return state
}

// describeOverdue describes a run that is well past its time limit, or returns "".
func describeOverdue(in *inputs, run *ActiveRun) string {
	if in.now.Sub(run.Created) < run.MaxDuration+overdueSlack {
		return ""
	}
	return fmt.Sprintf("Job %[1]s has exceeded spec.pruning.maxDuration by more than %[2]s. Run kubectl -n %[3]s logs job/%[1]s.",
		run.Job, display.Duration(overdueSlack), in.inbox.Namespace)
}

// pruningCondition returns PruningHealthy. While the Jobs cannot be read, the stored condition stays.
func pruningCondition(in *inputs, state pruningState) metav1.Condition {
	if in.facts.Cluster != nil {
		return pruningHealthy(in.spec, state)
	}
	if stored := meta.FindStatusCondition(in.stored.Conditions, v1alpha1.ConditionPruningHealthy); stored != nil {
		return *stored
	}
	return omitted(v1alpha1.ConditionPruningHealthy)
}

// pruningHealthy reports whether expired records are being deleted.
func pruningHealthy(spec *v1alpha1.MessagingInboxSpec, state pruningState) metav1.Condition {
	const conditionType = v1alpha1.ConditionPruningHealthy
	switch {
	case state.NotStopped != "":
		return isFalse(conditionType, v1alpha1.ReasonRunFailed, "%s", state.NotStopped)
	case state.ScheduleError != nil:
		return isFalse(conditionType, v1alpha1.ReasonInvalidSpec, "spec.pruning: %s.", state.ScheduleError)
	case spec.Suspend:
		return isUnknown(conditionType, v1alpha1.ReasonSuspended,
			"spec.suspend is true, so nothing is pruned. Set it to false to resume.")
	case spec.Pruning.Suspend:
		return isUnknown(conditionType, v1alpha1.ReasonSuspended,
			"spec.pruning.suspend is true, so nothing is pruned. Set it to false to resume.")
	case state.Blocker != nil:
		return blocked(state.Blocker)
	case len(CoveredTransports(spec)) == 0:
		return isUnknown(conditionType, v1alpha1.ReasonBlocked,
			"No transport has an inbox, so nothing is pruned.")
	case state.TableBlocker != nil && state.TableBlocker.Class == errclass.Transient && state.AwaitsMigration:
		return isUnknown(conditionType, v1alpha1.ReasonPending, "%s", state.TableBlocker.Message)
	case state.TableBlocker != nil:
		return isFalse(conditionType, v1alpha1.ReasonSchemaMismatch, "%s", state.TableBlocker.Message)
	case state.Role.Denied != nil:
		return isFalse(conditionType, state.Role.Denied.Reason, "spec.database.pruningSecretRef: %s", state.Role.Denied.Message)
	case state.NotStarted != "":
		return isFalse(conditionType, v1alpha1.ReasonRunNotStarted, "%s", state.NotStarted)
	case state.Overdue != "":
		return isFalse(conditionType, v1alpha1.ReasonRunFailed, "%s", state.Overdue)
	case state.JobRejected != "":
		return isFalse(conditionType, v1alpha1.ReasonRunNotStarted, "The pruning Job was rejected: %s", state.JobRejected)
	case state.Standalone:
		return isUnknown(conditionType, v1alpha1.ReasonPending, "A check does not prune, and cannot see the results of runs.")
	case state.LastRun == nil || onlyRenewed(state.LastRun):
		return isUnknown(conditionType, v1alpha1.ReasonPending,
			"Waiting for a pruning run to finish. The schedule is %s (%s).", spec.Pruning.Schedule, spec.Pruning.TimeZone)
	default:
		return afterRun(*state.LastRun)
	}
}

// onlyRenewed reports whether a run succeeded without trying to delete, which says nothing about pruning.
func onlyRenewed(run *v1alpha1.PruningRun) bool {
	return run.RenewOnly && run.Result == v1alpha1.RunDone
}

// blocked returns PruningHealthy for a failing gate. The status is Unknown if the database is
// unreachable, because pruning cannot be evaluated then.
func blocked(blocker *metav1.Condition) metav1.Condition {
	status := metav1.ConditionFalse
	if blocker.Type == v1alpha1.ConditionDatabaseReachable {
		status = metav1.ConditionUnknown
	}
	return condition(v1alpha1.ConditionPruningHealthy, status, v1alpha1.ReasonBlocked,
		"Nothing is deleted while %s is %s (%s).", blocker.Type, blocker.Status, blocker.Reason)
}

func afterRun(run v1alpha1.PruningRun) metav1.Condition {
	const conditionType = v1alpha1.ConditionPruningHealthy
	deleted := "deleted " + display.Count(run.RowsDeleted, "expired record")
	if run.Uncounted {
		deleted = fmt.Sprintf("deleted %d or more expired records", run.RowsDeleted)
	}
	switch run.Result {
	case v1alpha1.RunDone:
		if run.HoldUntil != nil || run.LastingHold { // The message says why expired records remain.
			return isTrue(conditionType, v1alpha1.ReasonSucceeded, "Job %s: %s", run.Job, run.Message)
		}
		return isTrue(conditionType, v1alpha1.ReasonSucceeded, "Job %s %s.", run.Job, deleted)
	case v1alpha1.RunIncomplete:
		// The run's message names the cause, which can also be a lock or a lagging replica.
		if run.RowsDeleted == 0 {
			return isFalse(conditionType, v1alpha1.ReasonRunIncomplete, "Job %s made no progress: %s", run.Job, run.Message)
		}
		return isTrue(conditionType, v1alpha1.ReasonRunIncomplete, "Job %s %s and did not finish. %s", run.Job, deleted, run.Message)
	case v1alpha1.RunStopped:
		return isTrue(conditionType, v1alpha1.ReasonRunIncomplete,
			"Job %s %s before it was stopped; the next run continues. %s", run.Job, deleted, run.Message)
	case v1alpha1.RunRefused:
		return isFalse(conditionType, v1alpha1.ReasonRunFailed, "Job %s refused to prune: %s", run.Job, run.Message)
	default:
		return isFalse(conditionType, v1alpha1.ReasonRunFailed, "Job %s failed: %s", run.Job, run.Message)
	}
}
