package operator

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
)

// newJobCommand is the entry point of the operator's Jobs.
func newJobCommand() *cobra.Command {
	return &cobra.Command{
		Use:    runconfig.Command + " CONFIGURATION",
		Short:  "Execute the JSON configuration of a Job",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, arguments []string) error {
			config, err := runconfig.Decode(arguments[0])
			if err != nil {
				return &runner.ExitError{Code: runner.ExitRefused, Err: err}
			}
			return runJob(command, config, runconfig.SecretsDir)
		},
	}
}

func runJob(command *cobra.Command, config runconfig.Config, secretsDir string) error {
	ctx := command.Context()
	network := networkFlags{config.Network}
	policy, err := network.policy()
	if err != nil {
		return err
	}
	env := config.Connections(secretsDir, policy)
	runner.AwaitDatabase(ctx, env, config.ConnectWait.Duration, command.ErrOrStderr())
	if config.Migrate != nil {
		verdict, migrateErr := runner.Migrate(ctx, config, env, nil)
		if migrateErr != nil {
			return migrateErr
		}
		report := runner.NewSchemaReport(verdict, config.Migrate.ApprovedPlan)
		return errors.Join(runner.Publish(command.OutOrStdout(), "", report), report.Err())
	}
	report, err := runner.Prune(ctx, config, env, runner.NewProgressPrinter(command.ErrOrStderr(), config.Prune.DryRun).Show)
	if report.Result != pruner.ResultIncomplete { // Work left for the next run does not fail a Job.
		err = runner.PruneError(report, err)
	}
	return errors.Join(runner.Publish(command.OutOrStdout(), config.ReportFile, report), err)
}
