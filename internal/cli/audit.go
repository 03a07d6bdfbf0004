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
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/broker/queuesource"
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

const auditHelp = `Finds the waiting messages whose retry could repeat their work. The inbox table
has a record of each handled message, and that record makes Symfony skip the
message if it arrives again. But Symfony deletes old records, even while their
messages wait in a queue. This command counts the waiting messages whose records
Symfony will delete, or may have deleted.

It reads the inbox table and the Doctrine queues in the same database. It needs
only SELECT on these tables, and the connection URL in ` + databaseURLVariable + `. With
-f, it takes the table and the retention from a manifest, and also reads the
queues that "inbox prune" scans in Redis or other databases, with the same
variables. Without -f, it assumes that records last for Symfony's default of
7 days.

` + fallbackHelp + `

--list prints a verdict for each failed message instead: handled, no-record,
unknown, no-id or unreadable. Before you retry a message, read the explanation
below the list. For the details, see docs/guides/audit.md in the repository.

Exit code 0: nothing is at risk, or the list is complete. 1: a message is at
risk (not with --list), or a table or queue could not be read.`

func newAuditCommand() *cobra.Command {
	a := &auditFlags{}
	command := &cobra.Command{
		Use:   "audit",
		Short: "Find waiting messages whose retry could repeat work",
		Long:  auditHelp,
		Example: `  inbox audit
  inbox audit --list
  inbox audit --list --verdict no-record -f inbox.yaml -o json
  inbox audit --table shop.inbox --queue-table messenger_messages,failed`,
		Args: noResource(""),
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
	complete(command, "verdict", listOf(audit.Verdicts))
	command.MarkFlagsMutuallyExclusive("table", "filename")
	return command
}

func (a *auditFlags) run(command *cobra.Command) error {
	if err := a.validate(); err != nil {
		return err
	}
	var inbox *v1alpha1.MessagingInbox
	if len(a.files) > 0 {
		var err error
		if inbox, err = readManifest(a.files); err != nil {
			return err
		}
	}
	env := connectionsOf(command, inbox)
	options := a.options(inbox, env)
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
		unread := unreadQueueNotes(inbox, options, result)
		return errors.Join(printer.finish(command.OutOrStdout()), reportOmissions(command, result, unread))
	case a.output == outputJSON:
		result.Transports = orEmpty(result.Transports)
		result.Queues = orEmpty(result.Queues)
		err = printJSON(command.OutOrStdout(), result)
	default:
		err = printAudit(command.OutOrStdout(), result, a.retentionNote(options.Retention))
	}
	if err == nil && result.AtRisk {
		return errors.New("a retry may repeat work")
	}
	return err
}

func (a *auditFlags) validate() error {
	if !a.list && len(a.verdicts)+len(a.failureQueues) > 0 {
		return errors.New("--verdict and --failure-queue apply to the list; add --list")
	}
	for _, verdict := range a.verdicts {
		if !slices.Contains(audit.Verdicts, audit.Verdict(verdict)) {
			return fmt.Errorf("--verdict is %q; it can be any of %s", verdict, audit.Verdicts)
		}
	}
	return nil
}

// options combines the flags with the manifest, which is nil without -f.
func (a *auditFlags) options(inbox *v1alpha1.MessagingInbox, env runconfig.Connections) audit.Options {
	options := audit.Options{
		Table: audit.SymfonyTable(a.table), Retention: redelivery.DefaultInboxRetention,
		QueueTables: a.queueTables, FailureQueues: a.failureQueues,
	}
	if inbox == nil {
		if a.list { // The operator may be pruning ahead of Symfony.
			stock := v1alpha1.RetentionSpec{ApplicationPeriod: v1alpha1.NewDuration(redelivery.DefaultInboxRetention)}
			options.Retention = policy.Period(&v1alpha1.MessagingInboxSpec{Retention: stock})
		}
		return options
	}
	config := runconfig.ForScan(&inbox.Spec)
	options.Table = config.Table
	options.Retention = min(policy.Period(&inbox.Spec), inbox.Spec.Retention.GetApplicationPeriod())
	if len(config.Prune.Queues) > 0 {
		options.Targets = func() ([]queuescan.Target, error) { return runner.ScanTargets(config, env, postgres.Limits{}) }
	}
	options.Named = policy.NamedTables(&inbox.Spec)
	options.Selection = func(schema string) queuescan.Selection {
		excluded, work := policy.DoctrineTables(&inbox.Spec, schema)
		return queuescan.Selection{Named: policy.NamedTables(&inbox.Spec), Work: work, Skip: excluded}
	}
	options.FailureQueues = append(options.FailureQueues, failureQueues(&inbox.Spec)...)
	for i := range inbox.Spec.Transports {
		transport := &inbox.Spec.Transports[i]
		if queue := transport.Queue; queue != nil && queue.Table != "" && queue.SecretRef == nil {
			options.Declared = append(options.Declared, string(queue.Table))
		}
		switch {
		case policy.OnlyExcludesTable(&inbox.Spec, transport) && transport.Queue.SecretRef == nil:
			options.Excluded = append(options.Excluded, string(transport.Queue.Table))
		case !transport.HasInbox():
			options.WithoutInbox = append(options.WithoutInbox, string(transport.Name))
		case transport.BatchHandlers:
			options.Batched = append(options.Batched, string(transport.Name))
		}
	}
	return options
}

// retentionNote says which retention the audit assumed, because Symfony may keep records for longer.
func (a *auditFlags) retentionNote(retention time.Duration) string {
	if len(a.files) == 0 {
		return "That assumes Symfony's default retention of " + display.Duration(retention) + "."
	}
	return "With this manifest, a record that is not renewed lasts " + display.Duration(retention) + "."
}

// failureQueues returns the names under which a scan can report the spec's failure transports.
func failureQueues(spec *v1alpha1.MessagingInboxSpec) (names []string) {
	for _, chain := range policy.FailureTransports(spec) {
		names = append(names, chain...)
	}
	for i := range spec.Transports {
		if t := &spec.Transports[i]; t.Queue != nil && t.Queue.Name != "" && slices.Contains(names, string(t.Name)) {
			names = append(names, t.Queue.Name)
		}
	}
	return names
}

// unreadQueueNotes returns a line for each declared failure transport that the audit did not try to read.
// Without a manifest, it returns one line for all queues outside the database.
func unreadQueueNotes(inbox *v1alpha1.MessagingInbox, options audit.Options, r audit.Report) (lines []string) {
	if inbox == nil {
		return []string{"Only this database was read. To read failure queues elsewhere, pass the manifest with -f."}
	}
	var targets []queuescan.Target
	if options.Targets != nil {
		targets, _ = options.Targets() // The report has the error.
	}
	transports := inbox.Spec.Transports
	for i := range transports {
		t := &transports[i]
		holdsFailures := slices.ContainsFunc(transports, func(other v1alpha1.Transport) bool {
			return other.FailureTransport == t.Name
		})
		isTarget := slices.ContainsFunc(targets, func(target queuescan.Target) bool {
			return target.Transport == string(t.Name)
		})
		if holdsFailures && !isTarget && !hasReadTableOf(t, r) {
			lines = append(lines,
				fmt.Sprintf("Not read: failure transport %q (%s). Its messages are missing from this list.", t.Name, t.Type))
		}
	}
	return lines
}

// hasReadTableOf reports whether the audit read a transport's table in the inbox's database. It reads the
// tables that it finds there even if runs do not scan them.
func hasReadTableOf(t *v1alpha1.Transport, r audit.Report) bool {
	declared := cmp.Or(t.Queue, &v1alpha1.QueueSpec{})
	if t.Type != v1alpha1.TransportDoctrine || declared.SecretRef != nil {
		return false
	}
	table := cmp.Or(string(declared.Table), redelivery.DefaultQueueTable)
	if !strings.Contains(table, ".") {
		schema, _, _ := strings.Cut(r.Table, ".")
		table = schema + "." + table
	}
	return slices.ContainsFunc(r.Queues, func(q queuescan.Queue) bool { return q.Source == queuesource.Parse(table) })
}

// reportOmissions prints which messages the list leaves out, and fails if reading a queue failed.
func reportOmissions(command *cobra.Command, r audit.Report, unread []string) error {
	width := listWidthOf(newStream(command.ErrOrStderr()))
	for _, queue := range r.Unlisted {
		line := fmt.Sprintf("Not listed: %s without a failure stamp in queue %q of %s. Use --failure-queue to list a queue.",
			display.Count(queue.Messages, "message"), queue.Name, display.OneLine(queue.Source.String()))
		command.PrintErrln(wrap(line, width))
	}
	for _, line := range append(skippedTables(r), unread...) {
		command.PrintErrln(wrap(line, width))
	}
	if len(r.Problems) > 0 {
		return fmt.Errorf("the list is incomplete: %s", display.OneLine(strings.Join(r.Problems, "; ")))
	}
	return nil
}

// skippedTables returns a line for each copy of a queue table that the audit did not read, and for
// each declared table that does not exist.
func skippedTables(r audit.Report) (lines []string) {
	for _, table := range r.SkippedTables {
		lines = append(lines, fmt.Sprintf("Skipped: %s looks like a copy, because its id has no default. "+
			"If its rows will be moved back into a queue, declare it in the manifest.", display.OneLine(table)))
	}
	for _, table := range r.MissingTables {
		lines = append(lines, "Skipped: "+queuescan.MissingTableWarning(table))
	}
	return lines
}

func printAudit(out io.Writer, r audit.Report, retentionNote string) error {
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
	s := newStream(out)
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0) // A write to a builder cannot fail.
	_, _ = fmt.Fprintf(table, "Table %s: %.1f MiB, %s%s\n\nTRANSPORT\tOLDEST RECORD\tNEWEST RECORD OR RENEWAL\n",
		s.clean(r.Table), float64(r.Bytes)/(1<<20), display.Count(r.EstimatedRecords, "record"), estimate)
	for _, transport := range r.Transports {
		_, _ = fmt.Fprintf(table, "%s\t%s\t%s\n",
			display.OneLine(transport.Name), age(transport.OldestRecord), age(transport.NewestRecord))
	}
	_, _ = fmt.Fprintln(table, "\nQUEUE\tTABLE\tMESSAGES\tOLDEST MESSAGE")
	for _, queue := range r.Queues {
		_, _ = fmt.Fprintf(table, "%s\t%s\t%d\t%s\n",
			cmp.Or(display.OneLine(queue.Name), "-"), display.OneLine(queue.Source.String()), queue.Messages, age(queue.Oldest))
	}
	_, _ = fmt.Fprintf(table, "\n%s\n", strings.Join(auditFindings(s, r, retentionNote), "\n"))
	_ = table.Flush()
	return s.print(text.String())
}

// noRecordsNote qualifies a good result, which an unused inbox or the wrong database would give too.
func noRecordsNote(s stream) string {
	return s.Caution("The table has no records.") + " If messages were handled, run inbox lint on the application."
}

func auditFindings(s stream, r audit.Report, retentionNote string) []string {
	lines := skippedTables(r)
	if r.EstimatedRecords == 0 { // Small counts are exact.
		lines = append(lines, noRecordsNote(s))
	}
	if r.Renewed > 0 {
		lines = append(lines, fmt.Sprintf("Waiting messages whose records are renewed on time: %d (last scan %s ago)",
			r.Renewed, duration.HumanDuration(max(r.Time.Sub(r.LastRenewal), 0))))
	}
	if r.WithoutID > 0 {
		lines = append(lines, s.Caution(fmt.Sprintf("Waiting messages without an id: %d", r.WithoutID)),
			"  They have no MessageIdStamp, so the inbox cannot protect them. inbox audit --list shows them.")
	}
	if !r.AtRisk {
		verdict := "No message in these queues is at risk."
		if r.WithoutID > 0 {
			verdict = "The messages without an id all failed over 7 days ago. No other message in these queues is at risk."
		}
		return append(lines, s.Good(verdict)+" Other tables and brokers were not read.")
	}
	if r.WithRecord > 0 {
		when := "at any moment"
		if left := r.EstimatedFirstDeletion.Sub(r.Time); left > 0 {
			when = "in " + duration.HumanDuration(left)
		}
		lines = append(lines, s.Bad(fmt.Sprintf("Waiting messages that have a record: %d", r.WithRecord)),
			"  They were already handled, and only their records stop a retry from repeating the work.",
			"  The first record can be deleted "+when+". "+retentionNote,
			"  To keep these records, run the operator, or run inbox prune every hour.")
	}
	if r.OlderThanRecords > 0 {
		lines = append(lines, s.Bad(fmt.Sprintf("Waiting messages older than the oldest record: at least %d", r.OlderThanRecords)),
			"  Their transport has no inbox, they failed before it had one, or their records may have been deleted.",
			"  Check them with inbox audit --list before you retry them.")
	}
	for _, problem := range r.Problems {
		lines = append(lines, s.Bad("Partial audit:")+" "+display.OneLine(problem))
	}
	return lines
}
