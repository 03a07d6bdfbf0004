package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/jobconfig"
	"github.com/messaginginbox/operator/internal/jobrun"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/tracing"
)

// newJobCommand is the entry point of the operator's Jobs.
func newJobCommand() *cobra.Command {
	return &cobra.Command{
		Use:    jobconfig.Command + " CONFIGURATION",
		Short:  "Execute the JSON configuration of a Job",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, arguments []string) error {
			config, err := jobconfig.Decode(arguments[0])
			if err != nil {
				return &exitError{code: exitRefused, err: err}
			}
			return runJob(command, config)
		},
	}
}

func runJob(command *cobra.Command, config jobconfig.Config) error {
	ctx, stop := untilSignal(tracing.WithParent(command.Context(), os.Getenv(tracing.ParentVariable)))
	defer stop()
	network := boundaryFlags{config.Network}
	if err := network.use(); err != nil {
		return err
	}
	if err := network.trace(ctx, nil); err != nil {
		return err
	}
	switch {
	case config.Migrate != nil:
		return runMigration(ctx, command, config, outputJSON)
	case config.Drill != nil:
		report := jobrun.Drill(ctx, config.Table, jobconfig.ProcessEnv())
		return errors.Join(publish(command.OutOrStdout(), config.ReportFile, report), drillError(report, outputJSON))
	default:
		report, err := jobrun.Prune(ctx, config, jobconfig.ProcessEnv(), newProgressPrinter(command.ErrOrStderr()).show)
		if report.Result != pruner.ResultTimeLimit { // Work left for the next run does not fail a Job.
			err = pruneError(report, err)
		}
		return errors.Join(publish(command.OutOrStdout(), config.ReportFile, report), err)
	}
}

// untilSignal returns a context that SIGTERM or SIGINT cancels. A second signal ends the process.
func untilSignal(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, stop := signal.NotifyContext(parent, syscall.SIGTERM, syscall.SIGINT)
	context.AfterFunc(ctx, stop)
	return ctx, stop
}

// publish writes a report as one line of JSON, and copies it to file unless that is empty.
func publish(out io.Writer, file string, report interface{ JSON() ([]byte, error) }) error {
	encoded, err := report.JSON()
	if err != nil {
		return fmt.Errorf("encode the report: %w", err)
	}
	if _, err := fmt.Fprintf(out, "%s\n", encoded); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	if file == "" {
		return nil
	}
	if err := os.WriteFile(file, encoded, 0o600); err != nil {
		return fmt.Errorf("write the termination log: %w", err)
	}
	return nil
}
