package cli

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// windowCommand holds the options of the window command.
type windowCommand struct {
	*cluster
	files  []string
	output string
}

func newWindowCommand() *cobra.Command {
	w := &windowCommand{cluster: newCluster()}
	command := &cobra.Command{
		Use:   "window (-f FILE... | [NAME])",
		Short: "Print each transport's redelivery window and its terms",
		Long: `Prints each transport's redelivery window and the required retention. Every term is listed with
its value and origin (default, declared, dsn or observed). -o json prints one object per resource.

With -f, the command reads manifests and needs no cluster. Otherwise it reads the named resource,
or all resources in the namespace, from the current kubectl context and includes the values that
the operator has observed.`,
		Example: `  inbox window -f inbox.yaml
  kubectl inbox window orders -n shop`,
		ValidArgsFunction: w.completeName,
		RunE: func(command *cobra.Command, arguments []string) error {
			inboxes, err := w.read(command, arguments)
			if err != nil {
				return err
			}
			for i, inbox := range inboxes {
				if i > 0 && w.output != outputJSON {
					_, _ = fmt.Fprintln(command.OutOrStdout()) // The next write reports errors.
				}
				if err := printWindow(command.OutOrStdout(), w.output, inbox); err != nil {
					return err
				}
			}
			return nil
		},
	}
	addManifestFlags(command, &w.files, &w.output)
	w.addFlags(command)
	w.addAllNamespacesFlag(command)
	return command
}

// read returns the resources from the files or, without -f, from the cluster.
func (w *windowCommand) read(command *cobra.Command, arguments []string) ([]*v1alpha1.MessagingInbox, error) {
	switch {
	case len(w.files) > 0:
		return readManifests(append(w.files, arguments...)) // A shell expands -f *.yaml to -f a.yaml b.yaml.
	case len(arguments) > 1:
		return nil, errors.New("name one MessagingInbox, or manifests with -f FILE")
	case len(arguments) == 1 && w.allNamespaces:
		return nil, errNamedAcrossNamespaces
	case len(arguments) == 1 && isFile(inboxName(arguments[0])):
		return nil, fmt.Errorf("%[1]s is a file: to read it, use -f %[1]s", arguments[0])
	}
	connected, err := w.connect()
	if err != nil {
		return nil, err
	}
	if len(arguments) == 1 {
		return connected.onlyInbox(command.Context(), inboxName(arguments[0]))
	}
	list, err := connected.inboxes(command.Context(), w.allNamespaces)
	if err != nil {
		return nil, err
	}
	if len(list.Items) == 0 {
		return nil, errors.New(noneFound(connected, w.allNamespaces))
	}
	inboxes := make([]*v1alpha1.MessagingInbox, 0, len(list.Items))
	for i := range list.Items {
		inboxes = append(inboxes, &list.Items[i])
	}
	return inboxes, nil
}

// isFile reports whether an argument looks like a file name rather than a resource name.
func isFile(argument string) bool {
	extension := filepath.Ext(argument)
	hasFileExtension := extension == ".yaml" || extension == ".yml" || extension == ".json"
	return hasFileExtension || strings.Contains(argument, "/") || argument == "-"
}

func printWindow(out io.Writer, format string, inbox *v1alpha1.MessagingInbox) error {
	requirement, _ := policy.ObservedRequirement(&inbox.Spec, policy.LastSeen(policy.Load(inbox), time.Now()))
	safe := retentionSafe(inbox, requirement)
	if format == outputJSON {
		return printJSON(out, windowDocument(inbox, requirement, safe.Status == metav1.ConditionTrue))
	}
	return printWindowTable(out, inbox, requirement, safe)
}

// retentionSafe returns the RetentionSafe condition from the status if it is up to date, and
// otherwise computes it from the spec. The status is preferred, because it includes the brokers'
// observed settings.
func retentionSafe(inbox *v1alpha1.MessagingInbox, requirement redelivery.Requirement) metav1.Condition {
	condition := meta.FindStatusCondition(inbox.Status.Conditions, v1alpha1.ConditionRetentionSafe)
	if condition != nil && condition.ObservedGeneration == inbox.Generation {
		return *condition
	}
	return policy.RetentionSafe(&inbox.Spec, requirement)
}

// windowJSON is the documented shape of "inbox window -o json". A duration that is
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
	withMargin, bounded := requirement.WithMargin(int64(inbox.Spec.Retention.MarginPercent))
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
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(table, "%s\n\n", qualified(inbox.Namespace, inbox.Name))
	_, _ = fmt.Fprintln(table, "TRANSPORT\tTERM\tVALUE\tORIGIN")
	for _, window := range requirement.Windows {
		if !window.Counts() {
			continue // Outboxes and failure transports appear as terms of other windows.
		}
		name := window.Transport
		if window.Redispatches {
			name += " (redispatch)"
		}
		for _, term := range window.Terms {
			_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", name, term, display.Duration(term.Value), term.Origin)
			name = ""
		}
		for _, field := range window.Undeclared {
			_, _ = fmt.Fprintf(table, "%s\t%s\tunbounded\tundeclared\n", name, field)
			name = ""
		}
		_, _ = fmt.Fprintf(table, "%s\twindow\t%s\tsum\n", name, windowText(window.Duration, window.Bounded))
	}
	withMargin, bounded := requirement.WithMargin(int64(inbox.Spec.Retention.MarginPercent))
	_, _ = fmt.Fprintf(table, "\nLongest window: %s, with a %d%% margin: %s\n",
		windowText(requirement.Required, requirement.Bounded), inbox.Spec.Retention.MarginPercent, windowText(withMargin, bounded))
	_, _ = fmt.Fprintf(table, "RetentionSafe: %s (%s). %s\n", safe.Status, safe.Reason, safe.Message)
	if err := table.Flush(); err != nil {
		return fmt.Errorf("printing the windows: %w", err)
	}
	return nil
}

func windowText(d time.Duration, bounded bool) string {
	if !bounded {
		return "unbounded"
	}
	return display.WithDays(d)
}
