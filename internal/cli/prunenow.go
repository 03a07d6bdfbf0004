package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	batchv1 "k8s.io/api/batch/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers"
	"github.com/messaginginbox/operator/internal/cli/statusview"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/job/jobrun"
)

// pruneNow holds the options of the plugin's prune command.
type pruneNow struct {
	*manualJob
	now    bool
	dryRun bool
}

func newPruneNowCommand() *cobra.Command {
	p := &pruneNow{manualJob: newManualJob()}
	command := &cobra.Command{
		Use:   "prune NAME (--now | --dry-run)",
		Short: "Prune a resource's table now, with the safety checks of a scheduled run",
		Long: `Creates the same Job as a scheduled run and prints its result. With --dry-run, the Job only counts
expired records.

The request is refused if the resource is suspended, pruning is already running, or the database,
schema or retention has not passed its checks for the current spec.

With -o json or -o yaml, the output has the format of status.pruning.lastRun (lastDryRun for a
dry run). With --wait=false, the Job is printed instead.

Exit code 0: the run completed. 3: the run reached its time limit with work left, or --timeout
expired while the Job was running. 4: pruning was refused, or --now deleted nothing because
spec.pruning.dryRun is true. 1: an error or an incomplete scan of the queues.`,
		Example: `  kubectl inbox prune orders -n shop --dry-run
  kubectl inbox prune orders -n shop --now`,
		Args:              exactlyOneName,
		ValidArgsFunction: p.completeName,
		RunE:              func(command *cobra.Command, arguments []string) error { return p.run(command, arguments[0]) },
	}
	p.addFlags(command)
	flags := command.Flags()
	flags.BoolVar(&p.now, "now", false, "delete expired records")
	flags.BoolVar(&p.dryRun, "dry-run", false, "count expired records without deleting them; overrides --now")
	return command
}

func (p *pruneNow) run(command *cobra.Command, name string) error {
	if !p.now && !p.dryRun {
		call := command.CommandPath() + " " + name
		return fmt.Errorf("choose a mode: %s --now deletes what is expired, %s --dry-run counts it", call, call)
	}
	ctx := command.Context()
	connected, job, err := p.start(ctx, name,
		func(kube *connection, inbox *v1alpha1.MessagingInbox, image controllers.JobImage) (*batchv1.Job, error) {
			return controllers.PruneNow(ctx, kube, inbox, image, p.dryRun)
		})
	if err != nil {
		return withRefusalCode(err, exitRefused)
	}
	if err = p.announce(command, job); err != nil || !p.wait {
		return err
	}
	run, err := await(ctx, p.manualJob, connected, job, controllers.PruningResult)
	if err != nil {
		return err
	}
	return errors.Join(p.show(command, run), scanError(run.Scan), p.verdict(run))
}

func (p *pruneNow) show(command *cobra.Command, run *v1alpha1.PruningRun) error {
	if !p.output.humanReadable() {
		return p.output.printValue(command.OutOrStdout(), run)
	}
	text := scanText(run.Scan, run.DryRun) + statusview.RunOutcome(run)
	if run.Scan != nil && run.Result == v1alpha1.RunDone && (run.RowsDeleted == 0 || run.DryRun) {
		text += "\n" + egress.OneLine(run.Message) // says whether deletion is on hold
	}
	return printLine(command.OutOrStdout(), "%s", text)
}

// verdict converts the run's result to an error with an exit code, or nil on success.
func (p *pruneNow) verdict(run *v1alpha1.PruningRun) error {
	switch run.Result {
	case v1alpha1.RunDone:
		if run.DryRun && !p.dryRun {
			return &jobrun.ExitError{
				Code: exitRefused,
				Err:  errors.New("nothing was deleted, since spec.pruning.dryRun is true: the run only counted"),
			}
		}
		return nil
	case v1alpha1.RunTimeLimit:
		return &jobrun.ExitError{
			Code: exitTimeLimit, Err: errors.New("the run reached its time limit, and expired records are left for the next one"),
		}
	case v1alpha1.RunRefused:
		return &jobrun.ExitError{Code: exitRefused, Err: fmt.Errorf("the pruner refused: %s", run.Message)}
	default:
		return &jobrun.ExitError{Code: exitFailure, Err: fmt.Errorf("the run (Job %s) failed: %s", run.Job, run.Message)}
	}
}
