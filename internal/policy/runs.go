package policy

import (
	"cmp"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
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
	stored := &inbox.Status
	status := *stored
	status.Pruning = new(recordRuns(stored, &ClusterFacts{Pruning: jobs}))
	status.Renewal = recordScans(stored.Renewal, jobs.Ended)
	status.LastRequest = finishRequest(stored.LastRequest, jobs.Ended)
	return &Decision{MessagingInbox: withStatus(inbox, status), Events: stopEvents(jobs), EndedRuns: jobs.Ended}
}

// recordRuns returns the stored status of pruning with the runs that have started or ended since. cluster is
// nil if the Jobs were not read.
func recordRuns(stored *v1alpha1.MessagingInboxStatus, cluster *ClusterFacts) v1alpha1.PruningStatus {
	status := *cmp.Or(stored.Pruning, &v1alpha1.PruningStatus{})
	if cluster == nil {
		return status
	}
	jobs := &cluster.Pruning
	for _, run := range jobs.Ended {
		if !run.DryRun { // A dry run must not hide the last real result.
			status.LastRun = run.Result
			status.RowsDeleted += run.Result.RowsDeleted
		}
	}
	status.ActiveJob = jobs.Started
	if jobs.Active != nil {
		status.ActiveJob = jobs.Active.Job
	}
	wasRequested := startedBy(stored.LastRequest, jobs.Stopped) || jobs.Stopped == cluster.RequestedJob
	switch {
	case jobs.Stopped != "" && !wasRequested:
		status.LastStart = nil // The scheduled run becomes due again.
	case !jobs.LastStart.IsZero():
		status.LastStart = wholeSeconds(jobs.LastStart)
	}
	return status
}

// stopEvents returns an event for each ended run that was stopped.
func stopEvents(jobs PruningJobs) []Event {
	var events []Event
	for _, run := range jobs.Ended {
		if !run.DryRun && run.Result.Result == v1alpha1.RunStopped {
			events = append(events, Event{Reason: "RunStopped", Action: "Prune", Message: fmt.Sprintf("Job %s was stopped.", run.Result.Job)})
		}
	}
	return events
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

// pruningStatus completes the result of recordRuns.
func pruningStatus(in *inputs, recorded v1alpha1.PruningStatus, may Permissions) *v1alpha1.PruningStatus {
	recorded.BehindSince = behindSince(in.spec, recorded)
	if in.facts.Cluster != nil {
		recorded.NextRun = nextRun(in, may)
	}
	return &recorded
}

// behindSince returns the end of the first of the last runs that all reported a lasting hold, or nil. The
// time is stored, so that the alert InboxPruningBehind survives a restart of the manager.
func behindSince(spec *v1alpha1.MessagingInboxSpec, recorded v1alpha1.PruningStatus) *metav1.Time {
	paused := spec.Suspend || spec.Pruning.Suspend
	if paused || recorded.LastRun == nil || !recorded.LastRun.LastingHold {
		return nil
	}
	return cmp.Or(recorded.BehindSince, &recorded.LastRun.CompletedAt)
}

// nextRun returns the next scheduled time, or nil while a run may neither delete nor renew.
func nextRun(in *inputs, may Permissions) *metav1.Time {
	if !may.MayDelete && !may.MayRenew {
		return nil
	}
	return &metav1.Time{Time: Schedule(in.inbox).Next(in.now)}
}

// dueRun returns the requested or scheduled run to start now, or nil. Missed ticks result in one run.
func dueRun(in *inputs, may Permissions, recorded v1alpha1.PruningStatus, renewal *v1alpha1.RenewalStatus) *Run {
	if in.facts.Cluster == nil || recorded.ActiveJob != "" {
		return nil // Runs never overlap.
	}
	last := lastStart(in, recorded)
	// A missed deadline causes one run. If that run fails, the schedule applies again.
	lateRenewal := may.MayRenew && missedDeadline(renewal, in.earliest) && last.Before(renewal.Deadline.Time)
	// Symfony may delete the record of a waiting message at any moment, so the first renewal does not
	// wait for a tick.
	firstRenewal := may.MayRenew && recorded.LastStart == nil
	hasWork := may.MayDelete || may.MayRenew
	tickPassed := hasWork && !Schedule(in.inbox).Next(last).After(in.now)
	switch {
	case lateRenewal: // before a request, which may be for a dry run
		return &Run{}
	case mayStartRequest(in, may):
		return &Run{Requested: true, DryRun: pendingRequest(in) == v1alpha1.RequestDryRun}
	case firstRenewal || tickPassed:
		return &Run{}
	default:
		return nil
	}
}

// lastStart returns when the last run started, or else when the resource was created. A start in the
// future, caused by a wrong clock, is ignored.
func lastStart(in *inputs, recorded v1alpha1.PruningStatus) time.Time {
	if last := recorded.LastStart; last != nil && !last.After(in.now) {
		return last.Time
	}
	return in.inbox.CreationTimestamp.Time
}
