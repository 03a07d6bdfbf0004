package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/audit"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
)

// auditFlags are the flags of inbox audit.
type auditFlags struct {
	files                                []string
	output, table                        string
	queueTables, failureQueues, verdicts []string
	list                                 bool
}

const auditHelp = `Compares the inbox table with the Doctrine queues in the same database. It counts the waiting
messages whose records Symfony's garbage collection will delete, or may have deleted.
A record of the last minute is ignored if its message has waited less than an hour, because the
message may be about to be acknowledged. A record is not at risk if the operator or inbox prune
has scanned its queue within 72 hours and half the retention. A message without an id that failed
over 7 days ago is counted, but does not affect the exit code: its sender may have been fixed since.

It needs only SELECT on the tables, and the connection URL in ` + databaseURLVariable + `.
It assumes Symfony's default retention of 7 days, and for --list the operator's of 162h. With -f,
it uses the manifest's table and retention, and also reads its failure queues and outboxes in
Redis or other databases.

--list prints each failed message instead, with the row id that messenger:failed:retry takes, the
time since it entered the queue, and a verdict for the transport in which it last failed:

  handled      It has a record. Do not retry it.
  not-handled  It has no record, although one would still exist: its UUIDv7 id is younger than
               the retention and than a surviving record of the transport, or the operator
               renews its queue on time. With the operator, the id must also be younger than
               the start of the complete records, which a loss or a restore moves forward.
  unknown      Its record may be gone, or its failure stamps do not name exactly one transport.
  no-id        It has no id, so the inbox cannot protect it.
  unreadable   Its id cannot be read, as with a claim check or a custom serializer.

For the last three, only the application's data can tell whether the work was done. No verdict
covers batch handlers, effects outside the transaction, deliveries before the message got its id or
while the inbox was off, or the other transports that a retry with --redispatch reaches. If some
records were lost and the operator did not notice, not-handled is invalid for earlier messages.

A message without a readable failure stamp is listed if the manifest or --failure-queue names its
queue, or if the name of its queue or table contains fail, dead, dlq or error.
The list is printed after the scan, and needs about 1 KiB of memory per listed message.

` + environmentHelp + `

Exit code 0: nothing is at risk, or the list is complete. 1: a message is at risk (not with --list),
or a table or queue could not be read.`

func newAuditCommand() *cobra.Command {
	a := &auditFlags{}
	command := &cobra.Command{
		Use:   "audit",
		Short: "Find waiting messages whose retry could repeat work",
		Long:  auditHelp,
		Example: `  inbox audit
  inbox audit --list
  inbox audit --list --verdict not-handled -f inbox.yaml -o json
  inbox audit --table shop.inbox --queue-table messenger_messages,failed_messages -o json`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error { return a.run(command) },
	}
	addSingleManifestFlags(command, &a.files, &a.output)
	flags := command.Flags()
	flags.StringVar(&a.table, "table", "messenger_inbox", "the inbox table, as NAME or SCHEMA.NAME")
	flags.StringSliceVar(&a.queueTables, "queue-table", nil,
		"the tables of the Doctrine transports (default: all, except in schemas with another inbox table)")
	flags.BoolVar(&a.list, "list", false, "print a verdict for each failed message")
	flags.StringSliceVar(&a.verdicts, "verdict", nil, "with --list, print only these verdicts")
	flags.StringSliceVar(&a.failureQueues, "failure-queue", nil, "with --list, also print all messages of these queues")
	command.MarkFlagsMutuallyExclusive("table", "filename")
	return command
}

func (a *auditFlags) run(command *cobra.Command) error {
	env := runconfig.ProcessEnv()
	options, err := a.options(env)
	if err != nil {
		return err
	}
	config, err := env.Database()
	if err != nil {
		return err
	}
	ctx, stop := untilSignal(command.Context())
	printer := newListPrinter(a.output, a.verdicts)
	if a.list {
		options.List = printer.print
	}
	result, err := audit.Run(ctx, config, options)
	stop() // A signal must end a write that waits for a pager.
	switch {
	case err != nil:
		return err
	case a.list:
		return errors.Join(printer.finish(command.OutOrStdout()), reportOmissions(command, result))
	case a.output == outputJSON:
		err = printJSON(command.OutOrStdout(), result)
	default:
		err = printAudit(command.OutOrStdout(), result, options.Retention)
	}
	if err == nil && result.AtRisk {
		return errors.New("a retry may repeat work")
	}
	return err
}

func (a *auditFlags) options(env runconfig.Env) (audit.Options, error) {
	options := audit.Options{
		Table: audit.SymfonyTable(a.table), Retention: redelivery.DefaultInboxRetention,
		QueueTables: a.queueTables, FailureQueues: a.failureQueues,
	}
	if !a.list && len(a.verdicts)+len(a.failureQueues) > 0 {
		return options, errors.New("--verdict and --failure-queue apply to the list; add --list")
	}
	for _, verdict := range a.verdicts {
		if !slices.Contains(audit.Verdicts, audit.Verdict(verdict)) {
			return options, fmt.Errorf("--verdict is %q; it can be any of %s", verdict, audit.Verdicts)
		}
	}
	if len(a.files) == 0 {
		if a.list { // The operator may be pruning ahead of Symfony.
			options.Retention = policy.Period(&v1alpha1.MessagingInboxSpec{Retention: v1alpha1.RetentionSpec{ApplicationPeriod: "168h"}})
		}
		return options, nil
	}
	inbox, err := readManifest(a.files)
	if err != nil {
		return options, err
	}
	config := runconfig.ForScan(&inbox.Spec)
	options.Table = config.Table
	options.Retention = min(policy.Period(&inbox.Spec), inbox.Spec.Retention.ApplicationPeriod.Duration())
	if len(config.Prune.Queues) > 0 {
		options.Targets = func(pools *postgres.Pools) ([]probe.Target, error) { return runner.ScanTargets(config, env, pools) }
	}
	options.FailureQueues = append(options.FailureQueues, failureQueues(&inbox.Spec)...)
	for i := range inbox.Spec.Transports {
		transport := &inbox.Spec.Transports[i]
		if observe := transport.Observe; observe != nil && observe.Table != "" && observe.SecretRef == nil {
			options.Declared = append(options.Declared, string(observe.Table))
		}
		switch {
		case policy.OnlyExcludesTable(&inbox.Spec, transport) && transport.Observe.SecretRef == nil:
			options.Excluded = append(options.Excluded, string(transport.Observe.Table))
		case !transport.Inbox:
			options.WithoutInbox = append(options.WithoutInbox, string(transport.Name))
		case transport.BatchHandlers:
			options.Batched = append(options.Batched, string(transport.Name))
		}
	}
	return options, nil
}

// failureQueues returns the names under which a scan can report the spec's failure transports.
func failureQueues(spec *v1alpha1.MessagingInboxSpec) (names []string) {
	for _, chain := range policy.FailureTransports(spec) {
		names = append(names, chain...)
	}
	for i := range spec.Transports {
		if t := &spec.Transports[i]; t.Observe != nil && t.Observe.Queue != "" && slices.Contains(names, string(t.Name)) {
			names = append(names, t.Observe.Queue)
		}
	}
	return names
}

// reportOmissions prints which messages the list leaves out, and fails if a queue was not read.
func reportOmissions(command *cobra.Command, r audit.Report) error {
	for _, queue := range r.Unlisted {
		command.PrintErrf("Not listed: %s without a failure stamp in queue %q of %s. Use --failure-queue to list a queue.\n",
			display.Count(queue.Messages, "message"), queue.Name, display.OneLine(queue.Source.String()))
	}
	for _, line := range skippedTables(r) {
		command.PrintErrln(line)
	}
	if len(r.Problems) > 0 {
		return fmt.Errorf("the list is incomplete: %s", display.OneLine(strings.Join(r.Problems, "; ")))
	}
	return nil
}

// skippedTables returns a line for each copy of a queue table that the audit did not read.
func skippedTables(r audit.Report) (lines []string) {
	for _, table := range r.SkippedTables {
		lines = append(lines, fmt.Sprintf("Skipped: %s looks like a copy, because its id has no default. "+
			"If its rows will be moved back into a queue, declare it in the manifest.", display.OneLine(table)))
	}
	return lines
}

func printAudit(out io.Writer, r audit.Report, retention time.Duration) error {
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
		_, _ = fmt.Fprintf(table, "%s\t%s\n", display.OneLine(transport.Name), age(transport.OldestRecord))
	}
	_, _ = fmt.Fprintln(table, "\nQUEUE\tTABLE\tMESSAGES\tOLDEST MESSAGE")
	for _, queue := range r.Queues {
		_, _ = fmt.Fprintf(table, "%s\t%s\t%d\t%s\n",
			cmp.Or(display.OneLine(queue.Name), "-"), display.OneLine(queue.Source.String()), queue.Messages, age(queue.Oldest))
	}
	_, _ = fmt.Fprintf(table, "\n%s\n", strings.Join(auditFindings(r, retention), "\n"))
	return table.Flush()
}

func auditFindings(r audit.Report, retention time.Duration) []string {
	lines := skippedTables(r)
	if r.Renewed > 0 {
		lines = append(lines, fmt.Sprintf("Waiting messages whose records are renewed on time: %d (last scan %s ago)",
			r.Renewed, duration.HumanDuration(max(r.Time.Sub(r.LastRenewal), 0))))
	}
	if r.WithoutID > 0 {
		lines = append(lines, fmt.Sprintf("Waiting messages without an id: %d", r.WithoutID),
			"  They have no MessageIdStamp, so the inbox cannot protect them. Find them with inbox audit --list.")
	}
	if !r.AtRisk {
		verdict := "No message in these queues is at risk."
		if r.WithoutID > 0 {
			verdict = "The messages without an id all failed over 7 days ago. No other message in these queues is at risk."
		}
		return append(lines, verdict+" Other tables and brokers were not read.")
	}
	if r.WithRecord > 0 {
		when := "at any moment"
		if left := r.EstimatedFirstDeletion.Sub(r.Time); left > 0 {
			when = "in " + duration.HumanDuration(left)
		}
		lines = append(lines, fmt.Sprintf("Waiting messages that have a record: %d", r.WithRecord),
			"  The first record can be deleted "+when+", with a retention of "+display.WithDays(retention)+".",
			"  A later retry repeats the work. Run the operator, or inbox prune every hour, to renew these records.")
	}
	if r.OlderThanRecords > 0 {
		lines = append(lines, fmt.Sprintf("Waiting messages older than the oldest record: at least %d", r.OlderThanRecords),
			"  Their records may be gone. Check them with inbox audit --list before you retry them.")
	}
	for _, problem := range r.Problems {
		lines = append(lines, "Incomplete: "+display.OneLine(problem))
	}
	return lines
}
