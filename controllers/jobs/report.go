package jobs

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runner"
)

// stoppedMessage is the message of a run whose Job was deleted before it finished.
const stoppedMessage = "The Job was deleted before it reported a result."

// PruningResult describes a pruning run. A run that has not finished counts as stopped at now. The
// number of deleted records is exact only if a single pod reported, without a failure or retries.
func (r *Run) PruningResult(now time.Time) *v1alpha1.PruningRun {
	result := &v1alpha1.PruningRun{
		Job:         r.Job.Name,
		Result:      v1alpha1.RunStopped,
		Message:     stoppedMessage,
		CompletedAt: metav1.Unix(now.Unix(), 0),
		Uncounted:   true,
		RenewOnly:   r.Prune.RenewOnly,
	}
	end := r.End()
	if end != nil {
		result.CompletedAt = end.Time
	}
	if r.retention > 0 { // Without a report, assume the latest possible cutoff.
		result.Cutoff = &metav1.Time{Time: result.CompletedAt.Add(time.Second - r.retention)}
	}
	if end == nil {
		return result
	}
	result.Result = v1alpha1.RunDone
	result.Message = end.Failure
	if end.Failure != "" {
		result.Result = v1alpha1.RunFailed
	}
	var report pruner.Report
	if problem := r.decodeReport(&report); problem != "" {
		result.Message = strings.TrimSpace(end.Failure + " " + problem)
		return result
	}
	copyReport(result, report)
	attempts := max(len(r.pods), int(r.Job.Status.Active+r.Job.Status.Failed+r.Job.Status.Succeeded))
	result.Uncounted = attempts != 1 || report.Retries != 0 || result.Result == v1alpha1.RunFailed
	return result
}

// copyReport copies a report into run. A failed Job stays failed even if a pod reported success,
// for example just before the Job's deadline.
func copyReport(run *v1alpha1.PruningRun, report pruner.Report) {
	if run.Result != v1alpha1.RunFailed || report.Result == pruner.ResultRefused {
		switch result := v1alpha1.RunResult(report.Result); result {
		case v1alpha1.RunDone, v1alpha1.RunIncomplete, v1alpha1.RunRefused:
			run.Result = result
		default: // Clients act only on the known results.
			run.Result = v1alpha1.RunFailed
		}
	}
	run.Message = cmp.Or(report.Message, run.Message)
	run.RowsDeleted = report.RowsDeleted
	run.Duration = v1alpha1.NewCompactDuration(time.Duration(report.DurationSeconds*1000) * time.Millisecond)
	run.Scan = runner.ScanResult(report.Scan)
	run.LastingHold = report.LastingHold
	if !report.HoldUntil.IsZero() {
		run.HoldUntil = &metav1.Time{Time: report.HoldUntil}
	}
	if report.Cutoff != nil {
		run.Cutoff = new(metav1.Unix(report.Cutoff.Unix(), 0))
	} else if report.Result == pruner.ResultDone {
		run.Cutoff = nil // Deletion did not start.
	}
}

// decodeReport decodes the newest termination message, or explains why it cannot.
func (r *Run) decodeReport(report *pruner.Report) (problem string) {
	for i := range r.pods {
		exit := mainState(&r.pods[i]).Terminated
		if exit == nil {
			continue
		}
		if err := json.Unmarshal([]byte(exit.Message), report); err != nil || report.Result == "" {
			return fmt.Sprintf("The pod ended with exit code %d (%s) and left no report.", exit.ExitCode, exit.Reason)
		}
		return ""
	}
	return "No pod left a report."
}
