package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/check"
	"github.com/messaginginbox/operator/internal/jobconfig"
	"github.com/messaginginbox/operator/internal/jobrun"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/writerclock"
)

// pruneFlags are the flags of inbox prune.
type pruneFlags struct {
	files      []string
	output     string
	dryRun     bool
	zoneMargin time.Duration
}

func newPruneCommand() *cobra.Command {
	p := &pruneFlags{}
	command := &cobra.Command{
		Use:   "prune -f FILE",
		Short: "Prune the inbox table of a manifest, as the operator's Job does",
		Long: `Validates the manifest as "inbox check" does, renews the records of messages that wait in a
failure queue or an outbox, and deletes expired records in short transactions. The retention,
the transports and the limits come from the manifest.

Records are kept 26h longer than the retention, because a single run cannot verify the time
zone of their timestamps. Use --zone-margin=0s if you know that spec.table.timeZone is right.

This command does not read the status of a resource. For a table that the operator manages,
use "kubectl inbox prune NAME --now".

` + environmentHelp + `

Exit code 0: done. 3: stopped by spec.pruning.maxDuration or a signal, with work left.
4: refused. 1: an error.`,
		Example: `  inbox prune -f inbox.yaml --dry-run
  INBOX_QUEUE_FAILED_URL=redis://redis/failed inbox prune -f inbox.yaml -o json`,
		Args: noResource("prune %s --now"),
		RunE: func(command *cobra.Command, _ []string) error { return p.run(command) },
	}
	command.SetFlagErrorFunc(func(command *cobra.Command, err error) error {
		if strings.Contains(err.Error(), "--now") { // the plugin's flag
			return fmt.Errorf("%w: %w", err, onADatabase(command, "prune NAME --now"))
		}
		return flagError(command, err)
	})
	addSingleManifestFlags(command, &p.files, &p.output)
	command.Flags().BoolVar(&p.dryRun, "dry-run", false, "count the expired records and change nothing")
	command.Flags().DurationVar(&p.zoneMargin, "zone-margin", writerclock.WidestDifference,
		"how much longer than the retention records are kept, in case their time zone is wrong")
	return command
}

func (p *pruneFlags) run(command *cobra.Command) error {
	inbox, err := readManifest(p.files)
	if err != nil {
		return err
	}
	inbox.Spec.Pruning.DryRun = inbox.Spec.Pruning.DryRun || p.dryRun
	report, err := p.prune(command, inbox)
	if p.output == outputJSON {
		return errors.Join(publish(command.OutOrStdout(), "", report), pruneError(report, err))
	}
	if report.Result == pruner.ResultDone {
		return say(command.OutOrStdout(), "Done: %s.", strings.TrimSuffix(report.Message, "."))
	}
	printErr := say(command.OutOrStdout(), "%s (%s).", report.Result, report.Reason)
	return errors.Join(printErr, pruneError(report, err))
}

func (p *pruneFlags) prune(command *cobra.Command, inbox *v1alpha1.MessagingInbox) (pruner.Report, error) {
	result := check.Manifests(command.Context(), []*v1alpha1.MessagingInbox{inbox}, jobconfig.ProcessEnv())[0]
	if report, stopped := result.StopsPruning(); stopped {
		return report, errors.New(report.Message)
	}
	// A misspelled transport would otherwise look like a table without expired records.
	coverage := meta.FindStatusCondition(result.Inbox.Status.Conditions, v1alpha1.ConditionCoverageComplete)
	if coverage.Status == metav1.ConditionFalse {
		command.PrintErrln("Warning:", coverage.Message)
	}
	config := jobconfig.ForPrune(result.Inbox, time.Now())
	if command.Flags().Changed("zone-margin") {
		config.Prune.ZoneMargin = &metav1.Duration{Duration: p.zoneMargin}
	}
	ctx, stop := untilSignal(command.Context())
	defer stop()
	return runPruning(ctx, command, config)
}

// runPruning executes the configuration and shows the progress on standard error.
func runPruning(ctx context.Context, command *cobra.Command, config jobconfig.Config) (pruner.Report, error) {
	progress := newProgressPrinter(command.ErrOrStderr())
	defer progress.finish()
	return jobrun.Prune(ctx, config, jobconfig.ProcessEnv(), progress.show)
}

// pruneError maps the outcome of a run to an error with an exit code.
func pruneError(report pruner.Report, err error) error {
	switch report.Result {
	case pruner.ResultDone:
		return nil
	case pruner.ResultTimeLimit:
		return &exitError{code: exitTimeLimit, err: errors.New(report.Message)}
	case pruner.ResultRefused:
		return &exitError{code: exitRefused, err: fmt.Errorf("refused: %s", report.Message)}
	default:
		return cmp.Or(err, errors.New(report.Message))
	}
}
