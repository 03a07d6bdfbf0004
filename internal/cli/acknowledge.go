package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/cli/statusview"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/run/runner"
)

// acknowledgeEffects completes the sentence "Acknowledging ..." for each reason that has an id.
var acknowledgeEffects = map[string]string{
	v1alpha1.ReasonRecordsLost: "ends the warning and its alert, and lets the operator recreate a dropped table empty. " +
		"A redelivered message whose record is lost is handled twice.",
	v1alpha1.ReasonRenewalOverdue: "only ends the warning and its alert. It restores no record and permits no deletion.",
}

// acknowledgeCommand holds the options of the acknowledge command.
type acknowledgeCommand struct {
	*cluster
	timeout time.Duration
}

func newAcknowledgeCommand() *cobra.Command {
	a := &acknowledgeCommand{cluster: newCluster()}
	command := &cobra.Command{
		Use:   "acknowledge NAME [ID]",
		Short: "End a warning early",
		Long: `Without an ID, lists the warnings that can be acknowledged and what each would
permit, and changes nothing.

With an ID, prints the same for that warning, sets the annotation
` + v1alpha1.AcknowledgeAnnotation + ` and waits until the warning has ended. An ID
names one event and never covers a later one.

Exit code 0: the warnings were listed, or the warning has ended. 3: --timeout
expired. 1: the ID is unknown, or an error.`,
		Example: `  kubectl inbox acknowledge orders -n shop
  kubectl inbox acknowledge orders -n shop lost-20260504-100000`,
		Args: func(command *cobra.Command, arguments []string) error {
			if len(arguments) == 2 {
				return nil
			}
			return exactlyOneName(command, arguments)
		},
		ValidArgsFunction: a.completeName,
		RunE:              a.run,
	}
	a.addFlags(command)
	addDurationFlag(command, &a.timeout, "timeout", 30*time.Second, "maximum time to wait; the annotation stays in effect")
	return command
}

func (a *acknowledgeCommand) run(command *cobra.Command, arguments []string) error {
	connected, err := a.connect()
	if err != nil {
		return err
	}
	ctx := command.Context()
	out := command.OutOrStdout()
	name := inboxName(arguments[0])
	inbox, err := connected.inbox(ctx, name)
	if err != nil {
		return err
	}
	invocation := command.CommandPath() + " " + a.target(inbox)
	if len(arguments) == 1 {
		return listAcknowledgeable(out, inbox, invocation)
	}
	id := arguments[1]
	warning := findAcknowledgeable(inbox, id)
	if warning == nil {
		return explainUnknownID(inbox, id, invocation)
	}
	if err = printLine(out, "%s", describeAcknowledgement(warning)); err != nil {
		return err
	}
	if _, err = connected.annotate(ctx, name, v1alpha1.AcknowledgeAnnotation, id); err != nil {
		return err
	}
	if err = a.await(ctx, connected, name, id); err != nil {
		return err
	}
	return printLine(out, "%s acknowledged; the warning has ended", resourceName(name))
}

// target returns the arguments that select the resource again. It repeats the flags that select the
// cluster, because the same event can exist in two clusters that share a table.
func (a *acknowledgeCommand) target(inbox *v1alpha1.MessagingInbox) string {
	target := "-n " + inbox.Namespace + " " + inbox.Name
	if a.overrides.CurrentContext != "" {
		target = "--context " + a.overrides.CurrentContext + " " + target
	}
	if a.rules.ExplicitPath != "" {
		target = "--kubeconfig " + a.rules.ExplicitPath + " " + target
	}
	return target
}

// acknowledgeables returns the warnings that have an id.
func acknowledgeables(inbox *v1alpha1.MessagingInbox) []*v1alpha1.Warning {
	var warnings []*v1alpha1.Warning
	for i := range inbox.Status.Warnings {
		if w := &inbox.Status.Warnings[i]; w.ID != "" {
			warnings = append(warnings, w)
		}
	}
	return warnings
}

func findAcknowledgeable(inbox *v1alpha1.MessagingInbox, id string) *v1alpha1.Warning {
	for _, w := range acknowledgeables(inbox) {
		if w.ID == id {
			return w
		}
	}
	return nil
}

func describeAcknowledgement(w *v1alpha1.Warning) string {
	effect := cmp.Or(acknowledgeEffects[w.Reason], "has an effect that this version of the plugin does not know; see the runbook.")
	return statusview.Warning(w, time.Now(), statusview.Palette{}) + "\nAcknowledging " + effect
}

func listAcknowledgeable(out io.Writer, inbox *v1alpha1.MessagingInbox, invocation string) error {
	var entries []string
	for _, w := range acknowledgeables(inbox) {
		entries = append(entries, describeAcknowledgement(w)+"\n  "+invocation+" "+display.OneLine(w.ID))
	}
	if len(entries) == 0 {
		return printLine(out, "%s has no warning that can be acknowledged.", resourceName(inbox.Name))
	}
	return printLine(out, "%s", strings.Join(entries, "\n\n"))
}

func explainUnknownID(inbox *v1alpha1.MessagingInbox, id, invocation string) error {
	return fmt.Errorf("%s has no warning with the id %q; run %s to list the current ones", inbox.Name, id, invocation)
}

// await polls the resource until the warning has ended.
func (a *acknowledgeCommand) await(ctx context.Context, connected *connection, name, id string) error {
	for deadline := time.Now().Add(a.timeout); ; time.Sleep(pollInterval) {
		bounded, cancel := context.WithTimeout(ctx, pollTimeout)
		inbox, err := connected.inbox(bounded, name)
		cancel()
		switch {
		case err != nil:
			return err
		case findAcknowledgeable(inbox, id) == nil:
			return nil
		case inbox.Annotations[v1alpha1.AcknowledgeAnnotation] != id:
			return errors.New("another client replaced or removed the annotation; run the command again")
		case time.Now().After(deadline):
			err = fmt.Errorf("the warning has not ended after %s; run kubectl inbox status %s -n %s",
				a.timeout, name, connected.namespace)
			return &runner.ExitError{Code: exitIncomplete, Err: err}
		}
	}
}
