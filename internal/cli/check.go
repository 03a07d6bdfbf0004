package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/cli/statusview"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/standalone"
)

func newCheckCommand() *cobra.Command {
	var (
		files  []string
		output string
	)
	command := &cobra.Command{
		Use:   "check -f FILE...",
		Short: "Evaluate manifests as the operator would, without a cluster",
		Long: `Evaluates MessagingInbox manifests and prints the conditions that the operator
would set. With INBOX_DATABASE_URL, it also inspects the database and scans the
queues. An empty value is an error. The command never uses DATABASE_URL, so that
it stays offline in CI. The command is read-only, and does not require the
secretRef fields that a cluster needs.

` + environmentHelp + `

Exit code 0: every resource would be Ready. 1: a resource would not be Ready or
not be pruned, a manifest is invalid, or the table or a queue could not be read.

The check is no monitor: it passes if no run has ever happened. Monitor the exit
code of "inbox prune" instead.`,
		Example: `  inbox check -f inbox.yaml
  inbox check -f orders.yaml -f shop.yaml -o json`,
		Args: onlyFurtherManifests(""),
		RunE: func(command *cobra.Command, arguments []string) error {
			inboxes, err := readManifests(append(files, arguments...))
			if err != nil {
				return err
			}
			env, err := environmentToCheck(environment(command))
			if err != nil {
				return err
			}
			if environment(command).FallsBack() {
				printNote(command.ErrOrStderr(), "The check does not use DATABASE_URL. To inspect the database, set INBOX_DATABASE_URL.")
			}
			return printChecks(command, output, checkAll(command.Context(), inboxes, env))
		},
	}
	addManifestFlags(command, &files, &output)
	return command
}

// environmentToCheck returns env, or nil if env names no database. An empty URL is an error: it usually
// comes from an unset shell variable, and the check would pass without a database.
func environmentToCheck(env runconfig.Env) (runconfig.Env, error) {
	url, isSet := env[databaseURLVariable]
	if !isSet {
		return nil, nil
	}
	if url == "" {
		return nil, fmt.Errorf("the environment variable %s is empty; set it to the connection URL", databaseURLVariable)
	}
	return env, nil
}

// checkReport is the result of checking one resource.
type checkReport struct {
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	Ready     bool   `json:"ready"`
	// DatabaseInspected is false if only the manifest was checked.
	DatabaseInspected bool               `json:"databaseInspected"`
	Conditions        []metav1.Condition `json:"conditions"`
	// Warnings omits the warnings that require a stored status.
	Warnings []v1alpha1.Warning `json:"warnings,omitempty"`
	// Retention has the required retention and the ages at which records are deleted.
	Retention *v1alpha1.RetentionStatus `json:"retention"`
	// Unread lists the failed queries. If there are any, Ready is not True.
	Unread []string `json:"unread,omitempty"`
	// Scan is the result of a read-only scan of the queues.
	Scan *v1alpha1.ScanResult `json:"scan,omitempty"`
}

// checkAll evaluates the manifests. If env is nil, it inspects no database.
func checkAll(ctx context.Context, inboxes []*v1alpha1.MessagingInbox, env runconfig.Env) []checkReport {
	reports := make([]checkReport, 0, len(inboxes))
	for _, result := range standalone.Manifests(ctx, inboxes, env) {
		inbox := result.MessagingInbox
		reports = append(reports, checkReport{
			Namespace:         inbox.Namespace,
			Name:              inbox.Name,
			Ready:             result.Ready(),
			DatabaseInspected: env != nil,
			Conditions:        inbox.Status.Conditions,
			Retention:         inbox.Status.Retention,
			Unread:            result.Unread,
			Warnings:          inbox.Status.Warnings,
			Scan:              result.Scan,
		})
	}
	return reports
}

func printChecks(command *cobra.Command, format string, checks []checkReport) error {
	out := command.OutOrStdout()
	allReady := !slices.ContainsFunc(checks, func(report checkReport) bool { return !report.Ready })
	var err error
	if format == outputJSON {
		err = printJSON(out, struct {
			Ready   bool          `json:"ready"`
			Inboxes []checkReport `json:"inboxes"`
		}{allReady, checks})
	} else {
		err = printCheckTable(newStream(out), checks)
	}
	if err != nil {
		return err
	}
	// A pipeline may discard standard output, so the error repeats the cause unless it follows the table.
	followsTable := format == outputText && sameFile(out, command.ErrOrStderr())
	var failures []error
	for i := range checks {
		switch failure := checks[i].failure(); {
		case failure == nil:
		case followsTable:
			failures = append(failures, errors.New(failure.verdict))
		default:
			failures = append(failures, fmt.Errorf("%s: %s", failure.verdict, display.OneLine(failure.cause)))
		}
	}
	return errors.Join(failures...)
}

// checkFailure has a verdict, such as "orders would not be Ready (TooShort)", and the message of its cause.
type checkFailure struct{ verdict, cause string }

// condition returns an empty condition if the report has none of that type.
func (r *checkReport) condition(conditionType string) *metav1.Condition {
	return cmp.Or(meta.FindStatusCondition(r.Conditions, conditionType), &metav1.Condition{})
}

// failure returns the reason why the check fails, or nil.
func (r *checkReport) failure() *checkFailure {
	name := qualified(r.Namespace, r.Name)
	because := func(result string, cause *metav1.Condition) *checkFailure {
		return &checkFailure{verdict: fmt.Sprintf("%s %s (%s)", name, result, cause.Reason), cause: cause.Message}
	}
	renewed := r.condition(v1alpha1.ConditionRecordsRenewed)
	pruning := r.condition(v1alpha1.ConditionPruningHealthy)
	hasUnreadable := r.Scan != nil && r.Scan.Unreadable > 0
	switch {
	case !r.Ready:
		return because("would not be Ready", r.condition(v1alpha1.ConditionReady))
	// The remaining cases do not affect Ready. Fail anyway, so that the cause is corrected before
	// the manifest is deployed.
	case renewed.Status == metav1.ConditionFalse:
		return because("would not be pruned", renewed)
	case pruning.Status == metav1.ConditionFalse:
		return because("would not be pruned", pruning)
	case hasUnreadable:
		return &checkFailure{verdict: name + " would not be pruned", cause: r.Scan.Problem}
	}
	return nil
}

func printCheckTable(destination stream, checks []checkReport) error {
	out := &strings.Builder{}
	for i, report := range checks {
		if i > 0 {
			_, _ = fmt.Fprintln(out)
		}
		_, _ = fmt.Fprintln(out, qualified(report.Namespace, report.Name))
		printConditions(out, &report, destination)
		_, _ = fmt.Fprintln(out, "Retention:", statusview.Ages(report.Retention))
		_, _ = fmt.Fprint(out, scanText(report.Scan, true))
		for _, unread := range report.Unread {
			_, _ = fmt.Fprintln(out, display.OneLine(unread))
		}
		out.WriteString(report.conclusion(destination))
	}
	return destination.print(out.String())
}

// conclusion returns a line for all that was not inspected, and the verdict if the check passes.
func (r *checkReport) conclusion(destination stream) string {
	var text string
	switch {
	case !r.DatabaseInspected:
		text = "Not inspected: the database and the queues. Set " + databaseURLVariable + " to do so.\n"
	case !r.connected():
		text = "Not inspected: the tables and the queues.\n"
	}
	if r.failure() != nil {
		return text
	}
	name := qualified(r.Namespace, r.Name)
	if !r.DatabaseInspected {
		return text + destination.Good(name+" passes the offline check.") + "\n"
	}
	ready := display.OneLine(r.condition(v1alpha1.ConditionReady).Message)
	return text + destination.Good(name+" passes the check.") + " " + ready + "\n"
}

func (r *checkReport) connected() bool {
	return meta.IsStatusConditionTrue(r.Conditions, v1alpha1.ConditionDatabaseReachable)
}

// isRedundant reports whether a condition says only what another condition, or the conclusion, says.
func (r *checkReport) isRedundant(c *metav1.Condition) bool {
	switch {
	case !slices.Contains(policy.Checks(), c.Type): // Ready, Stalled and Reconciling
		return true
	case r.connected():
		return false
	case c.Reason == v1alpha1.ReasonBlocked:
		return !r.Ready
	default:
		return c.Reason == v1alpha1.ReasonNotInspected || c.Reason == v1alpha1.ReasonPending
	}
}

// printConditions prints a table of the conditions, followed by the warnings. Each problem appears once.
func printConditions(out *strings.Builder, report *checkReport, destination stream) {
	rows := [][]string{{"CONDITION", destination.Neutral("STATUS"), "REASON", "MESSAGE"}}
	for _, c := range report.Conditions {
		if report.isRedundant(&c) {
			continue
		}
		if c.Type == v1alpha1.ConditionRecordsProtected && len(report.Warnings) > 0 {
			c.Message = "See the warnings below."
		}
		rows = append(rows, []string{c.Type, destination.State(&c), c.Reason, display.OneLine(c.Message)})
	}
	out.WriteString(formatTable(rows, destination.width))
	for i := range report.Warnings {
		_, _ = fmt.Fprintln(out, statusview.Warning(&report.Warnings[i], time.Now(), destination.Palette))
	}
}

// readManifests reads every file and joins the errors.
func readManifests(files []string) ([]*v1alpha1.MessagingInbox, error) {
	if len(files) == 0 {
		return nil, errors.New("name at least one manifest with -f FILE")
	}
	if slices.Contains(files, "") {
		return nil, errors.New("the name of a manifest is empty; name a file with -f")
	}
	var (
		inboxes []*v1alpha1.MessagingInbox
		errs    []error
	)
	for _, file := range files {
		read, err := manifest.Read(file)
		inboxes = append(inboxes, read...)
		if err != nil {
			errs = append(errs, err)
		}
	}
	err := errors.Join(errs...)
	if errors.Is(err, manifest.ErrInvalid) {
		err = fmt.Errorf("%w\nTo generate a manifest from Symfony's configuration, run inbox import", err)
	}
	return inboxes, err
}

// orEmpty replaces nil, which JSON would show as null, with an empty list.
func orEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

func printJSON(out io.Writer, value any) error {
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return fmt.Errorf("printing JSON: %w", err)
	}
	return nil
}
