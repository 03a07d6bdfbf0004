package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/job/jobconfig"
	"github.com/messaginginbox/operator/internal/verify/audit"
)

func newAuditCommand() *cobra.Command {
	var options audit.Options
	var format string
	command := &cobra.Command{
		Use:   "audit",
		Short: "Find waiting messages whose retry could repeat work",
		Long: `Compares the inbox table with the Doctrine queues in the same database. It counts the waiting
messages whose records Symfony's garbage collection will delete, or may have deleted.

It needs only SELECT on the tables, and the connection URL in ` + databaseURLVariable + `.
It assumes Symfony's default retention of 7 days and no operator; with an operator, use inbox check.
A record of the last minute is ignored if its message has waited less than an hour, because the
message may be about to be acknowledged.

Exit code 0: nothing is at risk. 1: a message is at risk, or something could not be read.`,
		Example: `  inbox audit
  inbox audit --table shop.inbox --queue-table messenger_messages,failed_messages -o json`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error { return runAudit(command, options, format) },
	}
	flags := command.Flags()
	flags.StringVar(&options.Table, "table", "messenger_inbox", "the inbox table, as NAME or SCHEMA.NAME")
	flags.StringSliceVar(&options.QueueTables, "queue-table", []string{"messenger_messages"},
		"the tables of the Doctrine transports")
	flags.StringVarP(&format, "output", "o", outputText, "output format: text or json")
	return command
}

func runAudit(command *cobra.Command, options audit.Options, format string) error {
	if format != outputText && format != outputJSON {
		return fmt.Errorf("--output is %q; it can be %s or %s", format, outputText, outputJSON)
	}
	config, err := jobconfig.ProcessEnv().Database()
	if err != nil {
		return err
	}
	ctx, stop := untilSignal(command.Context())
	defer stop()
	result, err := audit.Run(ctx, config, options)
	if err != nil {
		return err
	}
	if format == outputJSON {
		err = printJSON(command.OutOrStdout(), result)
	} else {
		err = printAudit(command.OutOrStdout(), result)
	}
	if err == nil && result.AtRisk {
		return errors.New("a retry may repeat work")
	}
	return err
}

func printAudit(out io.Writer, r audit.Report) error {
	age := func(at time.Time) string {
		if at.IsZero() {
			return "-"
		}
		return duration.HumanDuration(max(r.Time.Sub(at), 0)) + " ago"
	}
	estimate := ""
	if r.EstimatedRecords >= audit.CountLimit {
		estimate = " (estimate)"
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0) // Flush reports write errors.
	_, _ = fmt.Fprintf(table, "Table %s: %.1f MiB, %d records%s\n\nTRANSPORT\tOLDEST RECORD\n",
		r.Table, float64(r.Bytes)/(1<<20), r.EstimatedRecords, estimate)
	for _, transport := range r.Transports {
		_, _ = fmt.Fprintf(table, "%s\t%s\n", egress.OneLine(transport.Name), age(transport.OldestRecord))
	}
	_, _ = fmt.Fprintln(table, "\nQUEUE\tTABLE\tMESSAGES\tOLDEST MESSAGE")
	for _, queue := range r.Queues {
		_, _ = fmt.Fprintf(table, "%s\t%s\t%d\t%s\n",
			cmp.Or(egress.OneLine(queue.Name), "-"), egress.OneLine(queue.Source), queue.Messages, age(queue.Oldest))
	}
	_, _ = fmt.Fprintf(table, "\n%s\n", strings.Join(auditFindings(r), "\n"))
	return table.Flush()
}

func auditFindings(r audit.Report) []string {
	if !r.AtRisk {
		return []string{"No message in these queues is at risk. Other tables and brokers were not read."}
	}
	var lines []string
	if r.WithRecord > 0 {
		advice := "  A later retry repeats the work. Run the operator to renew these records."
		if !r.LastRenewal.IsZero() {
			advice = "  Renewal postpones this, and last ran " + duration.HumanDuration(max(r.Time.Sub(r.LastRenewal), 0)) +
				" ago. Use inbox check to verify that it covers these queues."
		}
		when := "at any moment"
		if left := r.EstimatedFirstDeletion.Sub(r.Time); left > 0 {
			when = "in " + duration.HumanDuration(left)
		}
		lines = append(lines, fmt.Sprintf("Waiting messages that have a record: %d", r.WithRecord),
			"  Symfony can delete the first record "+when+" (estimate, for its default retention of 7 days).",
			advice)
	}
	if r.WithoutID > 0 {
		lines = append(lines, fmt.Sprintf("Waiting messages without an id: %d", r.WithoutID),
			"  They have no MessageIdStamp, so the inbox cannot protect them. Check them before you retry them.")
	}
	if r.OlderThanRecords > 0 {
		lines = append(lines, fmt.Sprintf("Waiting messages older than the oldest record: at least %d", r.OlderThanRecords),
			"  Their records may be gone. Check whether they were handled before you retry them.")
	}
	for _, problem := range r.Problems {
		lines = append(lines, "Incomplete: "+egress.OneLine(problem))
	}
	return lines
}
