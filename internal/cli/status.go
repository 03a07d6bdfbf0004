package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/cli/statusview"
)

var errNamedAcrossNamespaces = errors.New("a resource cannot be named across all namespaces: leave out the name or -A")

// statusCommand holds the options of the status command.
type statusCommand struct {
	*cluster
	output *output
}

func newStatusCommand() *cobra.Command {
	s := &statusCommand{cluster: newCluster(), output: newOutput(outputWide)}
	command := &cobra.Command{
		Use:   "status [NAME]",
		Short: "Show the status of a resource and the next steps",
		Long: `Shows a resource's readiness, its retention, the table, the last and next runs,
the transports, the checks and the next steps. With -A, or without a name in a
namespace that has several resources, it prints one line per resource.
-o wide shows all messages.

Exit code 0: the status was printed, even if the resource is not ready. 1: an
error. To test or wait for readiness, use "kubectl wait --for=condition=Ready".`,
		Example: `  kubectl inbox status orders -n shop
  kubectl inbox status -A
  kubectl inbox status orders -o wide`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: s.completeName,
		RunE:              func(command *cobra.Command, arguments []string) error { return s.run(command, arguments) },
	}
	s.addFlags(command)
	s.addAllNamespacesFlag(command)
	s.output.addFlags(command)
	return command
}

func (s *statusCommand) run(command *cobra.Command, arguments []string) error {
	if s.allNamespaces && len(arguments) > 0 {
		return errNamedAcrossNamespaces
	}
	if err := s.output.check(); err != nil {
		return err
	}
	connected, err := s.connect()
	if err != nil {
		return err
	}
	if len(arguments) == 1 {
		return s.show(command, connected, inboxName(arguments[0]))
	}
	list, err := connected.inboxes(command.Context(), s.allNamespaces)
	if err != nil {
		return err
	}
	if len(list.Items) == 0 && s.output.humanReadable() {
		return printLine(command.ErrOrStderr(), "%s", noneFound(connected, s.allNamespaces))
	}
	return s.list(command, list)
}

func noneFound(connected *connection, allNamespaces bool) string {
	if allNamespaces {
		return "No MessagingInbox found in any namespace."
	}
	return fmt.Sprintf("No MessagingInbox found in namespace %s.", connected.namespace)
}

func (s *statusCommand) show(command *cobra.Command, connected *connection, name string) error {
	inbox, err := connected.inbox(command.Context(), name)
	if err != nil {
		return err
	}
	return s.printOne(command, inbox)
}

func (s *statusCommand) printOne(command *cobra.Command, inbox *v1alpha1.MessagingInbox) error {
	if !s.output.humanReadable() {
		return s.output.print(command.OutOrStdout(), inbox)
	}
	out := newStream(command.OutOrStdout())
	return out.print(statusview.Show(inbox, s.viewOptions(out)))
}

// list prints the resources, or the full status if the namespace has only one.
func (s *statusCommand) list(command *cobra.Command, list *v1alpha1.MessagingInboxList) error {
	switch {
	case !s.output.humanReadable():
		return s.output.printList(command.OutOrStdout(), list)
	case len(list.Items) == 1 && !s.allNamespaces:
		return s.printOne(command, &list.Items[0])
	}
	out := newStream(command.OutOrStdout())
	return out.print(statusview.List(list.Items, s.viewOptions(out)))
}

func (s *statusCommand) viewOptions(out stream) statusview.Options {
	return statusview.Options{Now: time.Now(), Wide: s.output.format == outputWide, Palette: out.Palette}
}
