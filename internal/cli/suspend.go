package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// fieldManager is the field manager of the plugin's patches.
const fieldManager = "kubectl-inbox"

// suspendCommand holds the options of the suspend and resume commands.
type suspendCommand struct {
	*cluster
	output  *output
	suspend bool
}

func newSuspendCommand() *cobra.Command {
	return withSuspendAction(true, &cobra.Command{
		Use:   "suspend NAME",
		Short: "Suspend schema changes, pruning and renewal",
		Long: `Sets spec.suspend. The operator keeps updating the status, but changes no
schema, creates no Jobs and stops any active pruning Job. Pruning continues
after you resume the resource.

Records of waiting messages are not renewed until then. To stop only deletion,
set spec.pruning.suspend instead.

` + suspendLong,
		Example: "  kubectl inbox suspend orders -n shop",
	})
}

func newResumeCommand() *cobra.Command {
	return withSuspendAction(false, &cobra.Command{
		Use:   "resume NAME",
		Short: "Resume a suspended resource",
		Long: `Clears spec.suspend. If scheduled runs were missed, the operator starts one run
to catch up.

` + suspendLong,
		Example: "  kubectl inbox resume orders -n shop",
	})
}

const suspendLong = `The command patches only this field. It prints a warning if Argo CD, Flux or
another tool manages the resource and may revert the change.

Exit code 0: spec.suspend has the requested value. 1: an error.`

// withSuspendAction makes command set spec.suspend to the given value.
func withSuspendAction(suspend bool, command *cobra.Command) *cobra.Command {
	s := &suspendCommand{cluster: newCluster(), output: newOutput(), suspend: suspend}
	command.Args = exactlyOneName
	command.ValidArgsFunction = s.completeName
	command.RunE = func(command *cobra.Command, arguments []string) error {
		return s.run(command, inboxName(arguments[0]))
	}
	s.addFlags(command)
	s.output.addFlags(command)
	return command
}

func exactlyOneName(_ *cobra.Command, arguments []string) error {
	if len(arguments) != 1 {
		return errors.New("name one MessagingInbox; see --help")
	}
	return nil
}

func (s *suspendCommand) run(command *cobra.Command, name string) error {
	if err := s.output.check(); err != nil {
		return err
	}
	connected, err := s.connect()
	if err != nil {
		return err
	}
	inbox, err := connected.inbox(command.Context(), name)
	if err != nil {
		return err
	}
	changed := inbox.Spec.Suspend != s.suspend
	if changed {
		owner := gitOpsManager(inbox)
		inbox, err = connected.patch(command.Context(), name, suspendPatch(s.suspend))
		if err != nil {
			return fmt.Errorf("setting spec.suspend of %s in namespace %s: %w", name, connected.namespace, err)
		}
		if owner != "" {
			printWarning(command.ErrOrStderr(), "%s manages this resource and may revert the change. Set spec.suspend: %t in its manifest.",
				owner, s.suspend)
		}
	}
	if s.suspend && inbox.Status.Renewal != nil {
		printWarning(command.ErrOrStderr(), "%s", renewalWarning(inbox.Status.Renewal))
	}
	return s.printResult(command, inbox, changed)
}

// suspendPatch sets spec.suspend or removes it, so that a resumed resource matches its manifest again.
func suspendPatch(suspend bool) map[string]any {
	if suspend {
		return map[string]any{"spec": map[string]any{"suspend": true}}
	}
	return map[string]any{"spec": map[string]any{"suspend": nil}}
}

// gitOpsManager returns the name of a field manager that may revert changes to the spec, or "". It
// matches every manager that uses server-side apply, as Flux does. Argo CD and Flux's helm-controller
// do not always use it, so they are matched by name.
func gitOpsManager(inbox *v1alpha1.MessagingInbox) string {
	for _, entry := range inbox.ManagedFields {
		if entry.Operation == metav1.ManagedFieldsOperationApply ||
			strings.HasPrefix(entry.Manager, "argocd") || entry.Manager == "helm-controller" {
			return entry.Manager
		}
	}
	return ""
}

func renewalWarning(renewal *v1alpha1.RenewalStatus) string {
	warning := "records of waiting messages are not renewed while the resource is suspended. "
	if renewal.Deadline != nil {
		warning += "Symfony can delete them unless a scan completes by " + renewal.Deadline.UTC().Format(time.RFC3339) + ". "
	}
	return warning + "To stop only deletion, resume and set spec.pruning.suspend."
}

func (s *suspendCommand) printResult(command *cobra.Command, inbox *v1alpha1.MessagingInbox, changed bool) error {
	if !s.output.humanReadable() {
		return s.output.print(command.OutOrStdout(), inbox)
	}
	var done string
	switch {
	case changed && s.suspend:
		done = "suspended"
	case changed:
		done = "resumed"
	case s.suspend:
		done = "was already suspended"
	default:
		done = "was not suspended"
	}
	return printLine(command.OutOrStdout(), "%s %s", resourceName(inbox.Name), done)
}
