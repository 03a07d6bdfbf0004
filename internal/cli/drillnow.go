package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	batchv1 "k8s.io/api/batch/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers"
	"github.com/messaginginbox/operator/internal/cli/statusview"
	"github.com/messaginginbox/operator/internal/job/jobrun"
	"github.com/messaginginbox/operator/internal/verify/drill"
)

func newDrillNowCommand() *cobra.Command {
	m := newManualJob()
	command := &cobra.Command{
		Use:   "drill NAME",
		Short: "Run a Job that verifies a resource's inbox table",
		Long: `Creates a drill Job and prints its result. No drill schedule is required. The drill writes a few
records under the transport name ` + drill.TransportName + ` and deletes them immediately.

The request is refused if the resource is suspended, a drill is already running, or the database
or schema is not ready for the current spec.

With -o json or -o yaml, the output has the format of status.drill. With --wait=false, the Job
is printed instead.

Exit code 0: the drill passed. 4: a guarantee is broken. 3: the drill was refused or could not
finish, or --timeout expired while the Job was running. 1: an error.`,
		Example:           "  kubectl inbox drill orders -n shop",
		Args:              exactlyOneName,
		ValidArgsFunction: m.completeName,
		RunE:              func(command *cobra.Command, arguments []string) error { return drillNow(command, m, arguments[0]) },
	}
	m.addFlags(command)
	return command
}

func drillNow(command *cobra.Command, m *manualJob, name string) error {
	ctx := command.Context()
	connected, job, err := m.start(ctx, name,
		func(kube *connection, inbox *v1alpha1.MessagingInbox, image controllers.JobImage) (*batchv1.Job, error) {
			return controllers.DrillNow(ctx, kube, inbox, image)
		})
	if err != nil {
		return withRefusalCode(err, exitNotTried)
	}
	if err = m.announce(command, job); err != nil || !m.wait {
		return err
	}
	status, err := await(ctx, m, connected, job, controllers.DrillResult)
	if err != nil {
		return err
	}
	return errors.Join(showDrill(command, m.output, status), drillExitError(status))
}

func showDrill(command *cobra.Command, format *output, status *v1alpha1.DrillStatus) error {
	if !format.humanReadable() {
		return format.printValue(command.OutOrStdout(), status)
	}
	options := layout(command.OutOrStdout(), status.LastRun.Time, programOf(command))
	return statusview.Drill(command.OutOrStdout(), status, options)
}

// drillExitError returns the error that carries the drill's exit code.
func drillExitError(status *v1alpha1.DrillStatus) error {
	switch status.Result {
	case v1alpha1.DrillProven:
		return nil
	case v1alpha1.DrillBroken:
		return &jobrun.ExitError{
			Code: exitBroken, Err: fmt.Errorf("the contract is broken (%s): %s", status.Reason, status.Message),
		}
	case v1alpha1.DrillNotTried:
		return &jobrun.ExitError{
			Code: exitNotTried, Err: fmt.Errorf("the contract could not be tried (%s): %s", status.Reason, status.Message),
		}
	default:
		return &jobrun.ExitError{
			Code: exitFailure, Err: fmt.Errorf("the drill (Job %s) failed: %s", status.Job, status.Message),
		}
	}
}
