package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
)

// migrateFlags are the flags of inbox migrate.
type migrateFlags struct {
	files  []string
	output string
	dryRun bool
}

func newMigrateCommand() *cobra.Command {
	m := &migrateFlags{}
	command := &cobra.Command{
		Use:   "migrate -f FILE",
		Short: "Create the inbox table, or add its missing indexes",
		Long: `Compares the table with the manifest and applies the missing steps, as the
operator does: it creates the table or builds an index concurrently. It drops
only an invalid index that an interrupted build left behind. It names each step
on standard error before the step starts.

spec.migration.policy, spec.migration.approvedPlan and spec.suspend decide
whether the plan may be applied. The connection URL comes from the environment
variable ` + databaseURLVariable + `.

` + fallbackHelp + `

Exit code 0: the table is up to date, or --dry-run printed a plan. 4: the
manifest does not permit the plan, or the table needs a manual change. 1: an
error.`,
		Example: `  inbox migrate -f inbox.yaml --dry-run > migration.sql
  inbox migrate -f inbox.yaml`,
		Args: noResource(""),
		RunE: func(command *cobra.Command, _ []string) error { return m.run(command) },
	}
	addSingleManifestFlags(command, &m.files, &m.output)
	command.Flags().BoolVar(&m.dryRun, "dry-run", false, "change nothing, and print only the SQL to standard output")
	return command
}

func (m *migrateFlags) run(command *cobra.Command) error {
	inbox, err := readManifest(m.files)
	if err != nil {
		return err
	}
	env := connectionsOf(command, inbox)
	ctx, stop := untilSignal(command.Context())
	defer stop()
	table, err := runner.ResolveSchema(ctx, runconfig.Contract(&inbox.Spec), env)
	if err != nil {
		return err
	}
	verdict, err := runner.Plan(ctx, table, env)
	if err != nil {
		return err
	}
	database := policy.DatabaseFacts{Inspected: true, SchemaName: table.Schema, Schema: observe.SchemaFacts(verdict)}
	decision := policy.Evaluate(inbox, &policy.Facts{Standalone: true, Database: database}, time.Now())
	if !m.dryRun && decision.MayMigrate {
		return runMigration(ctx, command, env, runconfig.ForMigrate(table, verdict.Plan), m.output)
	}
	if m.dryRun && m.output == outputText {
		return printScript(command, runner.NewSchemaReport(verdict, ""))
	}
	if err := printSchema(command.OutOrStdout(), m.output, verdict, ""); err != nil || m.dryRun || verdict.Plan.Empty() {
		return err
	}
	schema := meta.FindStatusCondition(decision.Status.Conditions, v1alpha1.ConditionSchemaReady)
	return &runner.ExitError{Code: exitRefused, Err: fmt.Errorf("refused: %s", schema.Message)}
}

// runMigration applies the migration that config describes and prints the result.
func runMigration(
	ctx context.Context, command *cobra.Command, env runconfig.Connections, config runconfig.Config, format string,
) error {
	announce := func(step dbschema.Step) {
		printNote(command.ErrOrStderr(), "Starting to %s.", display.OneLine(step.Description))
	}
	verdict, err := runner.Migrate(ctx, config, env, announce)
	if err != nil {
		return err
	}
	return printSchema(command.OutOrStdout(), format, verdict, config.Migrate.ApprovedPlan)
}

// printScript keeps everything but SQL out of standard output, which may be piped to psql.
func printScript(command *cobra.Command, report runner.SchemaReport) error {
	script := strings.Join(report.PendingSQL, "\n")
	report.PendingSQL = nil
	command.PrintErrln(schemaText(newStream(command.ErrOrStderr()), report))
	if script == "" {
		return report.Err()
	}
	_, err := fmt.Fprintln(command.OutOrStdout(), script)
	return err
}

// schemaText wraps the findings, but not the SQL.
func schemaText(s stream, r runner.SchemaReport) string {
	var lines []string
	for _, finding := range r.Findings {
		lines = append(lines, s.wrap(s.clean(finding)))
	}
	lines = append(lines, r.PendingSQL...)
	if r.AppliedPlan != "" {
		lines = append(lines, "Applied plan "+r.AppliedPlan)
	}
	if r.PendingPlan != "" {
		lines = append(lines, "Pending plan "+r.PendingPlan)
	} else if r.Ready {
		lines = append(lines, s.Good("The table is up to date."))
	}
	return strings.Join(lines, "\n")
}

// printSchema prints the state of the table. It returns a refusal if no plan can fix the table.
func printSchema(out io.Writer, format string, verdict dbschema.Verdict, appliedPlan string) (err error) {
	report := runner.NewSchemaReport(verdict, appliedPlan)
	if format == outputJSON {
		err = printJSON(out, report)
	} else {
		_, err = fmt.Fprintln(out, schemaText(newStream(out), report))
	}
	return cmp.Or(err, report.Err())
}
