package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/internal/standalone"
)

// pruneFlags are the flags of inbox prune.
type pruneFlags struct {
	files  []string
	output string
	dryRun bool
	quiet  bool
}

func newPruneCommand() *cobra.Command {
	p := &pruneFlags{}
	command := &cobra.Command{
		Use:   "prune -f FILE",
		Short: "Renew the records of waiting messages, and delete expired ones",
		Long: `Validates the manifest as "inbox check" does, renews the records of messages
that wait in a failure queue or an outbox, and deletes expired records in short
transactions. The retention, transports and limits come from the manifest.

If queues are scanned, run the command at least daily. The first runs keep
expired records on hold; the output says until when. A run that comes too late
to stay ahead of Symfony's garbage collection renews and deletes, but fails.

If the operator manages the table, use "kubectl inbox prune NAME --now".

` + environmentHelp + `

` + fallbackHelp + `

Exit code 0: done. Except in a dry run, every queue that the manifest lets the
command scan was read, and the records that were due are renewed, so a monitor
can rely on this code. 3: the run ended early with work left, for example at
spec.pruning.maxDuration. 4: deletion is refused; records are still renewed if
possible. 1: an error, a failed scan, a missed renewal deadline, or a resource
that would not be Ready.`,
		Example: `  inbox prune -f inbox.yaml --dry-run
  INBOX_QUEUE_FAILED_URL=redis://redis/failed inbox prune -f inbox.yaml`,
		Args: noResource("prune %s --now"),
		RunE: func(command *cobra.Command, _ []string) error { return p.run(command) },
	}
	addSingleManifestFlags(command, &p.files, &p.output)
	command.Flags().BoolVar(&p.dryRun, "dry-run", false,
		"count the expired records and change nothing, even if spec.pruning.suspend is true")
	command.Flags().BoolVarP(&p.quiet, "quiet", "q", false, "print only warnings, failures and dry runs")
	return command
}

func (p *pruneFlags) run(command *cobra.Command) error {
	inbox, err := readManifest(p.files)
	if err != nil {
		return err
	}
	env := databaseEnvironment(command, inbox)
	if !p.quiet {
		announceFallback(command, env)
	}
	plan := standalone.PlanPruning(command.Context(), inbox, env, p.dryRun)
	report, err := p.prune(command, plan)
	scan := runner.ScanResult(report.Scan)
	// The scan's errors come first, so that they decide the exit code.
	err = errors.Join(scanError(scan), lateError(report.Scan), runner.PruneError(report, err))
	if p.quiet && err != nil { // The cause may be that DATABASE_URL names the wrong database.
		announceFallback(command, env)
	}
	if report.Scan != nil && !report.Scan.PausedSince.IsZero() {
		printWarning(command.ErrOrStderr(), "No run has scanned the queues since %s. If Symfony's inbox.retention is still seven days, "+
			"records of waiting messages may be gone: check them with inbox audit --list. Run this command at least daily.",
			report.Scan.PausedSince.UTC().Format(time.RFC3339))
	}
	noteworthy := err != nil || report.DryRun || report.LastingHold
	if p.quiet && !noteworthy {
		return nil
	}
	if p.output == outputJSON {
		report = withScanOutcome(report)
		return errors.Join(runner.Publish(command.OutOrStdout(), "", report), err)
	}
	out := newStream(command.OutOrStdout())
	text := scanText(scan, report.DryRun) + outcomeText(out, report) + "\n"
	if plan.NoRecords && err == nil {
		text += noRecordsNote(out) + "\n"
	}
	return errors.Join(out.print(text), err)
}

// outcomeText summarizes a run. It omits the message of an unfinished run, which is part of the error.
func outcomeText(out stream, report pruner.Report) string {
	message := out.clean(report.Message)
	switch {
	case report.Result != pruner.ResultDone:
		return fmt.Sprintf("%s (%s).", out.Bad(report.Result), report.Reason)
	case scanError(runner.ScanResult(report.Scan)) != nil:
		return out.Bad("Scan failed:") + " " + message
	case lateError(report.Scan) != nil:
		return out.Bad("Overdue:") + " " + message
	default:
		return out.Good("Done:") + " " + message
	}
}

func (p *pruneFlags) prune(command *cobra.Command, plan standalone.Pruning) (pruner.Report, error) {
	for _, warning := range plan.Warnings {
		printWarning(command.ErrOrStderr(), "%s", warning)
	}
	if plan.Locks != "" && plan.Run != nil {
		printWarning(command.ErrOrStderr(), "%s The run waits for up to %s.",
			plan.Locks, display.Duration(plan.Run.Prune.MaxDuration.Duration))
	}
	ctx, stop := untilSignal(command.Context())
	defer stop()
	if p.quiet {
		return plan.Execute(ctx, nil)
	}
	progress := runner.NewProgressPrinter(command.ErrOrStderr(), p.dryRun)
	defer progress.Finish()
	return plan.Execute(ctx, progress.Show)
}

// withScanOutcome turns a Done report into a Failed one if its scan makes the command fail. A Job's
// report stays Done in that case, because the operator evaluates the scan separately.
func withScanOutcome(report pruner.Report) pruner.Report {
	reason := v1alpha1.ReasonRenewalIncomplete
	err := scanError(runner.ScanResult(report.Scan))
	if err == nil {
		reason = v1alpha1.ReasonRenewalOverdue
		err = lateError(report.Scan)
	}
	if err != nil && report.Result == pruner.ResultDone {
		report.Result = pruner.ResultFailed
		report.Reason = reason
		report.Message = fmt.Sprintf("The run failed: %s %s", display.EndSentence(err.Error()), report.Message)
	}
	return report
}

// scanText formats a scan as whole lines. It returns "" for nil.
func scanText(scan *v1alpha1.ScanResult, dryRun bool) string {
	if scan == nil {
		return ""
	}
	var text strings.Builder
	for _, queue := range scan.Queues {
		fmt.Fprintf(&text, "Messages in %s", display.OneLine(queue.Source))
		if queue.Queue != "" {
			fmt.Fprintf(&text, ", queue %q", queue.Queue)
		}
		fmt.Fprintf(&text, ": %d", queue.Messages)
		if queue.OldestMessage != nil {
			fmt.Fprintf(&text, " (oldest from %s)", queue.OldestMessage.UTC().Format(time.DateOnly))
		}
		text.WriteString("\n")
	}
	label := "Records renewed"
	if dryRun {
		label = "Records to renew"
	}
	fmt.Fprintf(&text, "%s: %d\n", label, scan.RecordsRenewed)
	return text.String()
}

// scanError returns an error if the scan failed.
func scanError(scan *v1alpha1.ScanResult) error {
	if scan == nil || scan.Problem == "" {
		return nil
	}
	return &runner.ExitError{Code: exitFailure, Err: fmt.Errorf("the scan failed: %s", display.OneLine(scan.Problem))}
}

// lateError returns an error if the scan missed its deadline.
func lateError(scan *pruner.ScanReport) error {
	if scan == nil || scan.MissedDeadline.IsZero() {
		return nil
	}
	return &runner.ExitError{Code: exitFailure, Err: fmt.Errorf(
		"renewal was due at %s, so Symfony may have deleted records of waiting messages. "+
			"Check failed messages with inbox audit --list before you retry them, and run this command more often",
		scan.MissedDeadline.UTC().Format(time.RFC3339))}
}
