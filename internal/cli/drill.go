package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
)

// symfonyTable is the inbox table with Symfony's default names.
var symfonyTable = dbschema.Contract{
	Table: "messenger_inbox",
}

// drillFlags are the flags of inbox drill.
type drillFlags struct {
	files  []string
	output string
}

func newDrillCommand() *cobra.Command {
	d := &drillFlags{}
	command := &cobra.Command{
		Use:   "drill [-f FILE]",
		Short: "Verify that the inbox table deduplicates messages",
		Long: `Verifies three guarantees on the live inbox table:

  - a redelivered message is rejected after a commit
  - a failed handler leaves no record, so its message can be retried
  - if two workers receive the same message, the second waits for the first

The drill writes a few records under the reserved transport name
` + reserved.Drill + `, using the database's clock, and deletes them immediately.
Because of that name, it cannot detect a trigger that discards the records of
one transport. It also deletes records left by an interrupted drill. Without
-f, it uses Symfony's default table, messenger_inbox.

Set ` + databaseURLVariable + ` to the connection URL and, if needed, INBOX_DATABASE_CA
to PEM CA certificates. To test the handlers' connections too, set
` + runconfig.HandlerURLPrefix + `0, ` + runconfig.HandlerURLPrefix + `1 and so on. Every role needs SELECT,
INSERT and DELETE on the table. A connection pooler must allow three server
connections.

` + fallbackHelp + `

Exit code 0: the drill passed. 1: a guarantee is broken (Broken), an error ended
the drill (Failed), or it could not run (NotTried) because of a lock, another
drill, a missing privilege or an unreachable database.`,
		Example: `  inbox drill
  INBOX_HANDLER_URL_0=postgresql://... inbox drill -f inbox.yaml -o json`,
		Args: noResource(""),
		RunE: func(command *cobra.Command, _ []string) error { return d.run(command) },
	}
	addSingleManifestFlags(command, &d.files, &d.output)
	return command
}

func (d *drillFlags) run(command *cobra.Command) error {
	table := symfonyTable
	var inbox *v1alpha1.MessagingInbox
	if len(d.files) > 0 {
		var err error
		if inbox, err = readManifest(d.files); err != nil {
			return err
		}
		table = runconfig.Contract(&inbox.Spec)
	}
	env := connectionsOf(command, inbox)
	ctx, stop := untilSignal(command.Context())
	defer stop()
	report := drillTable(ctx, table, env)
	if d.output == outputJSON {
		report.Checks = orEmpty(report.Checks)
		return errors.Join(runner.Publish(command.OutOrStdout(), "", report), drillError(report))
	}
	err := drillError(report)
	if err != nil { // The table already shows the message.
		err = fmt.Errorf("the drill ended: %s (%s)", report.Result, report.Reason)
	}
	return errors.Join(printDrill(command.OutOrStdout(), report), err)
}

// drillTable tests the inbox's contract on the table, through the inbox and handler connections.
func drillTable(ctx context.Context, table dbschema.Contract, env runconfig.EnvConnections) drill.Report {
	var options drill.Options
	var err error
	if options.Inbox, err = env.Database(); err == nil {
		options.Handlers, err = env.Handlers()
	}
	if err == nil {
		options.Contract, err = runner.ResolveSchema(ctx, table, env)
	}
	if err != nil {
		failure := dbschema.Classify(err)
		return drill.Report{
			Result: drill.ResultNotTried, Reason: failure.Reason, Message: "The drill could not finish: " + failure.Message,
		}
	}
	return drill.Run(ctx, options)
}

// drillError returns an error unless the drill passed.
func drillError(report drill.Report) error {
	switch report.Result {
	case drill.ResultProven:
		return nil
	case drill.ResultBroken:
		return errors.New("the contract is broken: " + report.Message)
	default:
		return errors.New(report.Message)
	}
}

func printDrill(out io.Writer, report drill.Report) error {
	s := newStream(out)
	rows := [][]string{{"CONNECTION", "CHECK", "RESULT", "EXPECTED", "HAPPENED"}}
	for _, check := range report.Checks {
		result := s.Good("passed")
		if !check.Passed {
			result = s.Bad(check.Reason)
		}
		rows = append(rows, []string{check.Connection, check.Name, result, check.Expected, display.OneLine(check.Happened)})
	}
	text := s.Bad(report.Result)
	if report.Result == drill.ResultProven {
		text = s.Good(report.Result)
	}
	if len(report.Checks) > 0 {
		text = formatTable(rows, s.width) + "\n" + text
	}
	if report.Result != drill.ResultProven && report.Reason != "" {
		text += " (" + report.Reason + ")"
	}
	return s.print(text + ". " + display.OneLine(report.Message) + "\n")
}
