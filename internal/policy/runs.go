package policy

import (
	"cmp"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
)

// Run describes a pruning run to start.
type Run struct {
	// Requested is true if the run answers the pending request.
	Requested bool
	// DryRun is true if that request is for a dry run. A scheduled run stays due after it.
	DryRun bool
}

// RecordRuns adds ended pruning runs to a copy of the resource's status, and evaluates nothing else. It
// is for a Job that was stopped while the database could not be inspected yet.
func RecordRuns(inbox *v1alpha1.MessagingInbox, jobs PruningJobs) *Decision {
	d := &Decision{Resource: Load(inbox)}
	d.recordPruningRuns(jobs)
	d.save()
	return d
}

// recordRuns adds the outcomes of the Jobs to the status.
func (e *evaluation) recordRuns() {
	e.refuseInvalidRequest()
	if cluster := e.facts.Cluster; cluster != nil {
		if cluster.RequestedJob != "" {
			e.Status.LastRequest = &v1alpha1.RequestStatus{ID: RequestID(e.MessagingInbox), Job: cluster.RequestedJob}
		}
		e.recordPruningRuns(cluster.Pruning)
	}
	e.Status.Pruning = cmp.Or(e.Status.Pruning, &v1alpha1.PruningStatus{})
	e.pruning.LastRun = e.Status.Pruning.LastRun
	e.pruning.Role = e.facts.PruningRole
	e.pruning.ScheduleError = scheduleError(&e.Spec)
	e.pruning.TableBlocker = e.facts.Database.Schema.DeletionBlocker
	e.pruning.AwaitsMigration = e.awaitsMigration()
}

func (d *Decision) recordPruningRuns(jobs PruningJobs) {
	d.State.PruneJobs = jobs.Sequence
	d.EndedRuns = jobs.Ended
	for _, run := range jobs.Ended {
		result := run.Result
		outcome, message := run.Outcome()
		d.finishRequest(result.Job, string(outcome), message)
		if run.DryRun {
			continue // A dry run must not hide the last real result.
		}
		d.Status.Pruning = cmp.Or(d.Status.Pruning, &v1alpha1.PruningStatus{})
		d.Status.Pruning.LastRun = new(*result)
		d.Status.Pruning.RowsDeleted += result.RowsDeleted
		if result.Scan != nil {
			d.Status.Renewal = cmp.Or(d.Status.Renewal, &v1alpha1.RenewalStatus{})
			recordScan(d.Status.Renewal, result.Scan)
		}
		if result.Result == v1alpha1.RunStopped {
			d.Events = append(d.Events, Event{Reason: "RunStopped", Action: "Prune", Message: fmt.Sprintf("Job %s was stopped.", result.Job)})
		}
	}
}

// Outcome returns the result and the message of the run as a whole. A failed scan fails the run,
// whatever the result of its deletion.
func (r EndedRun) Outcome() (result v1alpha1.RunResult, message string) {
	scan := r.Result.Scan
	if scan == nil || scan.Problem == "" {
		return r.Result.Result, r.Result.Message
	}
	message = "The scan failed: " + scan.Problem
	if r.Result.Result == v1alpha1.RunFailed {
		message = joinSentences(r.Result.Message, message)
	}
	return v1alpha1.RunFailed, message
}

// planRuns decides which Jobs to stop and to start.
func (e *evaluation) planRuns() {
	cluster := e.facts.Cluster
	if cluster == nil {
		return
	}
	jobs := &cluster.Pruning
	e.pruning.Blocker = e.falseGate()
	e.pruning.JobRejected = jobs.StartRejection
	if jobs.Active != nil {
		e.superviseRun(jobs.Active, jobs.StopRejection)
	}
	if jobs.Started != nil {
		e.State.PruneJobs = *jobs.Started
	}
	if renewal := e.Status.Renewal; renewal == nil || renewal.Deadline == nil || !e.earliest.After(renewal.Deadline.Time) {
		e.State.OverdueJob = 0
	} else if e.MayRenew && e.State.OverdueJob == 0 {
		// A Job that the stored status lacks counts, because the manager may have stopped after creating it.
		e.State.OverdueJob = e.storedJobs + 1
	}
	e.Status.Pruning.NextRun = nil
	tickPassed := false
	if e.MayDelete || e.MayRenew {
		ticks := Schedule(e.MessagingInbox)
		e.Status.Pruning.NextRun = &metav1.Time{Time: ticks.Next(e.now)}
		tickPassed = !ticks.Next(e.lastStart()).After(e.now)
	}
	e.StartRun = e.dueRun(tickPassed)
}

// falseGate returns the first deletion gate that is False, or nil. A gate is Unknown only after an earlier
// one is False, or if the CLI has no database or has yet to migrate the table.
func (e *evaluation) falseGate() *metav1.Condition {
	for _, gate := range deletionGates {
		if c := e.condition(gate); c.Status == metav1.ConditionFalse {
			return c
		}
	}
	return nil
}

// overdueSlack is how long a run may exceed its time limit before it is reported as overdue.
const overdueSlack = 5 * time.Minute

// superviseRun stops the active run if it is unsafe, or if it cannot start and newer settings may fix
// that. Otherwise it reports any delay.
func (e *evaluation) superviseRun(run *ActiveRun, stopRejection string) {
	stuckWithOldSettings := run.NotStarted != "" && run.Outdated
	e.StopRun = e.mustStop(run) || stuckWithOldSettings
	if e.StopRun {
		if stopRejection != "" {
			e.pruning.NotStopped = fmt.Sprintf(
				"Job %[1]s must stop, but its deletion was denied (%[2]s). Run kubectl -n %[3]s delete job %[1]s.",
				run.Job, stopRejection, e.Namespace)
		}
		return
	}
	e.pruning.NotStarted = run.NotStarted
	if e.now.Sub(run.Created) >= run.MaxDuration+overdueSlack {
		e.pruning.Overdue = fmt.Sprintf(
			"Job %[1]s has exceeded spec.pruning.maxDuration by more than %[2]s. Run kubectl -n %[3]s logs job/%[1]s.",
			run.Job, display.Duration(overdueSlack), e.Namespace)
	}
}

// dueRun returns the requested or scheduled run to start now, or nil. tickPassed is true if a scheduled
// time has passed since the last run, so missed ticks result in one run.
func (e *evaluation) dueRun(tickPassed bool) *Run {
	// Symfony may delete the record of a waiting message at any moment, so the first renewal does not
	// wait for a tick.
	firstRenewal := e.MayRenew && e.State.PruneJobs.LastStart == 0
	switch {
	case e.mustWait():
		return nil
	case e.MayRenew && e.State.PruneJobs.Created < e.State.OverdueJob: // before a request, which may be for a dry run
		return &Run{}
	case e.mayStartRequest():
		return &Run{Requested: true, DryRun: e.pendingRequest() == v1alpha1.RequestDryRun}
	case firstRenewal || tickPassed:
		return &Run{}
	default:
		return nil
	}
}

// lastStart returns when the last run started, or else when the resource was created. A start in the
// future, caused by a wrong clock, is ignored.
func (e *evaluation) lastStart() time.Time {
	if last := e.State.PruneJobs.LastStart; last != 0 && !time.Unix(last, 0).After(e.now) {
		return time.Unix(last, 0)
	}
	return e.CreationTimestamp.Time
}
