package runner

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/pruner"
)

// Exit codes of Jobs and of the CLI.
const (
	ExitDone       = 0
	ExitFailure    = 1
	ExitIncomplete = 3 // stopped by a time limit or a signal, with work left
	ExitRefused    = 4 // refused to start; a retry would be refused too
)

// ExitError is an error that sets the exit code of the process.
type ExitError struct {
	Code int
	Err  error
}

func (e *ExitError) Error() string { return e.Err.Error() }

func (e *ExitError) Unwrap() error { return e.Err }

// ExitCode returns the code of the first ExitError in err. Other errors give ExitFailure.
func ExitCode(err error) int {
	var exit *ExitError
	switch {
	case err == nil:
		return ExitDone
	case errors.As(err, &exit):
		return exit.Code
	default:
		return ExitFailure
	}
}

// PruneError maps the outcome of a run to an error with an exit code.
func PruneError(report pruner.Report, err error) error {
	switch report.Result {
	case pruner.ResultDone:
		return nil
	case pruner.ResultIncomplete:
		return &ExitError{Code: ExitIncomplete, Err: errors.New(report.Message)}
	case pruner.ResultRefused:
		return &ExitError{Code: ExitRefused, Err: fmt.Errorf("refused: %s", report.Message)}
	}
	if err != nil && report.Message == "" {
		return err
	}
	return errors.New(report.Message) // Unlike err, the message has a next step.
}

// SchemaReport describes the table before or after a migration.
type SchemaReport struct {
	// Ready is true if the table can serve as an inbox.
	Ready    bool     `json:"ready"`
	Findings []string `json:"findings,omitempty"`
	// AppliedPlan and PendingPlan are digests.
	AppliedPlan string   `json:"appliedPlan,omitempty"`
	PendingPlan string   `json:"pendingPlan,omitempty"`
	PendingSQL  []string `json:"pendingSQL,omitempty"`
}

// NewSchemaReport summarizes a verdict. appliedPlan is empty if no migration ran.
func NewSchemaReport(verdict dbschema.Verdict, appliedPlan string) SchemaReport {
	report := SchemaReport{Ready: verdict.Met(), AppliedPlan: appliedPlan}
	for _, finding := range verdict.Findings {
		report.Findings = append(report.Findings, finding.Reason+": "+finding.Message)
	}
	for _, step := range verdict.Plan.Steps {
		report.PendingSQL = append(report.PendingSQL, fmt.Sprintf("-- %s\n%s;", display.OneLine(step.Description), step.SQL))
	}
	if !verdict.Plan.Empty() {
		report.PendingPlan = verdict.Plan.Digest()
	}
	return report
}

// JSON encodes the report as one line.
func (r SchemaReport) JSON() ([]byte, error) { return json.Marshal(r) }

// Err returns an error with ExitRefused if the table is not ready and no migration can fix it.
func (r SchemaReport) Err() error {
	if r.Ready || r.PendingPlan != "" {
		return nil
	}
	return &ExitError{Code: ExitRefused, Err: errors.New("the table needs a manual change; see the findings")}
}

// Publish writes a report as one line of JSON, and copies it to file unless that is empty.
func Publish(out io.Writer, file string, report interface{ JSON() ([]byte, error) }) error {
	encoded, err := report.JSON()
	if err != nil {
		return fmt.Errorf("encode the report: %w", err)
	}
	if _, err := fmt.Fprintf(out, "%s\n", encoded); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	if file == "" {
		return nil
	}
	if err := os.WriteFile(file, encoded, 0o600); err != nil {
		return fmt.Errorf("write the termination log: %w", err)
	}
	return nil
}

// ScanResult converts the scan report of a run, which may be nil.
func ScanResult(report *pruner.ScanReport) *v1alpha1.ScanResult {
	if report == nil {
		return nil
	}
	result := &v1alpha1.ScanResult{
		RecordsRenewed: report.RecordsRenewed, Problem: report.Problem,
		Unreadable: report.UnreadableMessagesAndSources,
	}
	if !report.StartedAt.IsZero() {
		result.StartedAt = &metav1.Time{Time: report.StartedAt}
	}
	if !report.MissedDeadline.IsZero() {
		result.MissedDeadline = &metav1.Time{Time: report.MissedDeadline}
	}
	for _, q := range report.Queues {
		queue := v1alpha1.ScannedQueue{Source: q.Source.String(), Queue: q.Name, Messages: q.Messages, WithoutID: q.WithoutID}
		if !q.Oldest.IsZero() {
			queue.OldestMessage = &metav1.Time{Time: q.Oldest.Truncate(time.Second)}
		}
		result.Queues = append(result.Queues, queue)
	}
	for _, o := range report.Outboxes {
		overdue := *v1alpha1.NewCompactDuration(time.Duration(o.OverdueSeconds) * time.Second)
		result.Outboxes = append(result.Outboxes, v1alpha1.ScannedOutbox{Transport: o.Transport, Waiting: o.Waiting, Overdue: overdue})
	}
	return result
}
