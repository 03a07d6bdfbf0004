package cli

import (
	"context"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/redelivery"
)

const windowHelp = `Prints each transport's redelivery window and the required retention. Every term
is listed with its value and origin (default or declared).
-o json prints one object, whose field inboxes has an entry for each resource.

`

func newWindowCommand() *cobra.Command {
	var (
		files  []string
		format string
	)
	command := &cobra.Command{
		Use:   "window -f FILE...",
		Short: "Print each transport's redelivery window and its terms",
		Long: windowHelp + `The command reads only the manifests. For a resource in a cluster, use
"kubectl inbox window".`,
		Example: "  inbox window -f inbox.yaml",
		Args:    onlyFurtherManifests("window %s"),
		RunE: func(command *cobra.Command, arguments []string) error {
			inboxes, err := readManifests(append(files, arguments...))
			if err != nil {
				return err
			}
			return printWindows(command.OutOrStdout(), format, inboxes)
		},
	}
	addManifestFlags(command, &files, &format)
	return command
}

// clusterWindowCommand holds the options of kubectl inbox window.
type clusterWindowCommand struct {
	*cluster
	format string
}

func newClusterWindowCommand() *cobra.Command {
	w := &clusterWindowCommand{cluster: newCluster()}
	command := &cobra.Command{
		Use:   "window [NAME]",
		Short: "Print each transport's redelivery window and its terms",
		Long: windowHelp + `The command reads the named resource, or all resources in the namespace. For a
manifest, use "inbox window -f FILE".`,
		Example:           "  kubectl inbox window orders -n shop",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: w.completeName,
		RunE:              w.run,
	}
	addFormatFlag(command, &w.format)
	w.addFlags(command)
	w.addAllNamespacesFlag(command)
	return command
}

func (w *clusterWindowCommand) run(command *cobra.Command, arguments []string) error {
	isNamed := len(arguments) == 1
	switch {
	case isNamed && w.allNamespaces:
		return errNamedAcrossNamespaces
	case isNamed && isFile(arguments[0]):
		return fmt.Errorf("%[1]s is a file; run: inbox window -f %[1]s", arguments[0])
	}
	connected, err := w.connect()
	if err != nil {
		return err
	}
	inboxes, err := w.read(command.Context(), connected, arguments)
	if err != nil {
		return err
	}
	if len(inboxes) == 0 && w.format == outputText {
		return printLine(command.ErrOrStderr(), "%s", noneFound(connected, w.allNamespaces))
	}
	return printWindows(command.OutOrStdout(), w.format, inboxes)
}

// read returns the named resource or, without a name, all resources.
func (w *clusterWindowCommand) read(ctx context.Context, connected *connection, arguments []string) ([]*v1alpha1.MessagingInbox, error) {
	if len(arguments) == 1 {
		return connected.onlyInbox(ctx, inboxName(arguments[0]))
	}
	list, err := connected.inboxes(ctx, w.allNamespaces)
	if err != nil {
		return nil, err
	}
	inboxes := make([]*v1alpha1.MessagingInbox, 0, len(list.Items))
	for i := range list.Items {
		inboxes = append(inboxes, &list.Items[i])
	}
	return inboxes, nil
}

func printWindows(out io.Writer, format string, inboxes []*v1alpha1.MessagingInbox) error {
	if format == outputJSON {
		documents := []windowJSON{}
		for _, inbox := range inboxes {
			requirement, safe := evaluateWindows(inbox)
			documents = append(documents, windowDocument(inbox, requirement, safe.Status == metav1.ConditionTrue))
		}
		return printJSON(out, map[string][]windowJSON{"inboxes": documents})
	}
	for i, inbox := range inboxes {
		if i > 0 {
			_, _ = fmt.Fprintln(out) // The next write reports errors.
		}
		requirement, safe := evaluateWindows(inbox)
		if err := printWindowTable(out, inbox, requirement, safe); err != nil {
			return err
		}
	}
	return nil
}

// evaluateWindows returns the windows of a resource and its RetentionSafe condition.
func evaluateWindows(inbox *v1alpha1.MessagingInbox) (redelivery.Requirement, metav1.Condition) {
	requirement := policy.Requirement(&inbox.Spec)
	return requirement, policy.RetentionSafe(&inbox.Spec, requirement)
}

// windowJSON is one resource in the output of "inbox window -o json". A duration that is
// unbounded is null.
type windowJSON struct {
	Name              string          `json:"name"`
	Namespace         string          `json:"namespace,omitempty"`
	LongestWindow     *float64        `json:"longestWindowSeconds"`
	Required          *float64        `json:"requiredSeconds"` // status.retention.required, before rounding
	DecidingTransport string          `json:"decidingTransport"`
	Safe              bool            `json:"safe"`
	Transports        []transportJSON `json:"transports"`
}

type transportJSON struct {
	Name       string     `json:"name"`
	Covered    bool       `json:"covered"`
	Seconds    *float64   `json:"seconds"`
	Terms      []termJSON `json:"terms"`
	Undeclared []string   `json:"undeclared"`
}

type termJSON struct {
	Name      string  `json:"name"`
	Transport string  `json:"transport,omitempty"`
	Seconds   float64 `json:"seconds"`
	Origin    string  `json:"origin"`
}

func windowDocument(inbox *v1alpha1.MessagingInbox, requirement redelivery.Requirement, safe bool) windowJSON {
	withMargin, bounded := requirement.WithMargin(inbox.Spec.Retention.GetMarginPercent())
	document := windowJSON{
		Name:              inbox.Name,
		Namespace:         inbox.Namespace,
		LongestWindow:     boundedSeconds(requirement.Required, requirement.Bounded),
		Required:          boundedSeconds(withMargin, bounded),
		DecidingTransport: requirement.Deciding,
		Safe:              safe,
		Transports:        []transportJSON{},
	}
	for _, window := range requirement.Windows {
		transport := transportJSON{
			Name:       window.Transport,
			Covered:    window.Covered,
			Seconds:    boundedSeconds(window.Duration, window.Bounded),
			Terms:      []termJSON{},
			Undeclared: append([]string{}, window.Undeclared...),
		}
		for _, term := range window.Terms {
			transport.Terms = append(transport.Terms,
				termJSON{
					Name: term.Name, Transport: term.Transport, Seconds: term.Value.Seconds(), Origin: string(term.Origin),
				})
		}
		document.Transports = append(document.Transports, transport)
	}
	return document
}

func boundedSeconds(d time.Duration, bounded bool) *float64 {
	if !bounded {
		return nil
	}
	seconds := d.Seconds()
	return &seconds
}

func printWindowTable(
	out io.Writer, inbox *v1alpha1.MessagingInbox, requirement redelivery.Requirement, safe metav1.Condition,
) error {
	s := newStream(out)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(table, "%s\n\n", qualified(inbox.Namespace, inbox.Name))
	if s.width == 0 {
		_, _ = fmt.Fprintln(table, "TRANSPORT\tTERM\tVALUE\tORIGIN")
	} else {
		_, _ = fmt.Fprintln(table, "TRANSPORT AND TERM\tVALUE\tORIGIN")
	}
	for _, window := range requirement.Windows {
		if !window.Counts() {
			continue // Outboxes and failure transports appear as terms of other windows.
		}
		name := window.Transport
		if window.Redispatches {
			name += " (redispatch)"
		}
		prefix := name + "\t"
		nextPrefix := "\t"
		sumOrigin := "\tsum"
		if s.width > 0 { // Four columns do not fit a terminal, so the name gets its own row.
			prefix = name + "\t\t\n  "
			nextPrefix = "  "
			sumOrigin = ""
		}
		for _, term := range window.Terms {
			_, _ = fmt.Fprintf(table, "%s%s\t%s\t%s\n", prefix, term, display.Duration(term.Value), term.Origin)
			prefix = nextPrefix
		}
		for _, field := range window.Undeclared {
			_, _ = fmt.Fprintf(table, "%s%s\tunbounded\tundeclared\n", prefix, field)
			prefix = nextPrefix
		}
		_, _ = fmt.Fprintf(table, "%swindow\t%s%s\n", prefix, windowText(window.Duration, window.Bounded), sumOrigin)
	}
	withMargin, bounded := requirement.WithMargin(inbox.Spec.Retention.GetMarginPercent())
	if err := table.Flush(); err != nil {
		return fmt.Errorf("printing the windows: %w", err)
	}
	summary := fmt.Sprintf("\nLongest window: %s, with a %d%% margin: %s\n",
		windowText(requirement.Required, requirement.Bounded), inbox.Spec.Retention.GetMarginPercent(), windowText(withMargin, bounded))
	summary += fmt.Sprintf("RetentionSafe: %s (%s). %s\n", s.State(&safe), safe.Reason, s.clean(safe.Message))
	return s.print(summary)
}

func windowText(d time.Duration, bounded bool) string {
	if !bounded {
		return "unbounded"
	}
	return display.Duration(d)
}
