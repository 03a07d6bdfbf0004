package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/symfony/lint"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/internal/version"
)

const (
	outputText  = "text"
	outputSARIF = "sarif"
)

type lintFlags struct {
	sources        sourceFlags
	manifest       string
	output         string
	maxHandlerTime time.Duration
	strict         bool
}

func newLintCommand() *cobra.Command {
	flags := &lintFlags{}
	command := &cobra.Command{
		Use:   "lint FILE... | --project DIR",
		Short: "Find inbox configuration mistakes in Symfony's messenger.yaml",
		Long: `Checks the framework.messenger and messenger sections of Symfony configuration files for settings
that make an inbox ineffective or unsafe. Each finding gives the rule, location, impact and fix.
With -f MANIFEST, the rules also use the manifest's handler times, batch handlers, dispatches
after the current bus and maximum age of failed messages.

A note marks something that could not be checked. --strict treats notes as errors.

Use - to read standard input, or --project DIR to read the files that Symfony's kernel loads.

Exit code 0: no errors; warnings and notes are allowed. 1: an error was found, or a file could
not be read.`,
		Example: `  inbox lint config/packages/messenger.yaml
  inbox lint --project .
  inbox lint config/packages/*.yaml -f inbox.yaml -o sarif > inbox.sarif`,
		PreRunE: func(*cobra.Command, []string) error {
			switch flags.output {
			case outputText, outputJSON, outputSARIF:
				return nil
			}
			return fmt.Errorf("--output is %q; it can be %s, %s or %s", flags.output, outputText, outputJSON, outputSARIF)
		},
		RunE: func(command *cobra.Command, files []string) error {
			return flags.run(files, command.OutOrStdout())
		},
	}
	flags.sources.add(command)
	command.Flags().StringVarP(&flags.manifest, "filename", "f", "", "the MessagingInbox manifest of the application")
	command.Flags().StringVarP(&flags.output, "output", "o", outputText, "output format: text, json or sarif")
	command.Flags().DurationVar(&flags.maxHandlerTime, "max-handler-time", 0,
		"maximum time to handle one message (default: from the manifest, or 60s)")
	command.Flags().BoolVar(&flags.strict, "strict", false, "treat notes, such as an unknown broker, as errors")
	return command
}

func (f *lintFlags) run(files []string, out io.Writer) error {
	if f.manifest == standardInput && slices.Contains(files, standardInput) {
		return errors.New("standard input can be read once only: the configuration and the manifest are both -")
	}
	declared, err := readLintManifest(f.manifest, f.maxHandlerTime)
	if err != nil {
		return err
	}
	facts := declared.facts()
	facts.Strict = f.strict
	report, err := f.lint(files, facts, declared)
	if err != nil {
		return err
	}
	switch f.output {
	case outputJSON:
		err = printJSON(out, report.JSON())
	case outputSARIF:
		err = printJSON(out, report.SARIF(version.String()))
	default:
		err = report.WriteText(out)
	}
	if err != nil {
		return err
	}
	if lint.HasErrors(report.Findings) {
		return errors.New("lint found errors")
	}
	return nil
}

// lint loads the configuration and runs the rules. Configuration that Symfony would reject is
// reported as findings with source positions, not as an error.
func (f *lintFlags) lint(files []string, facts lint.Facts, declared *lintManifest) (*lint.Report, error) {
	sources, options, err := f.sources.read(files)
	var unreadable *messenger.Error
	if errors.As(err, &unreadable) {
		return lint.NewReport(lint.Refused(messenger.Errors{unreadable}), sources, nil), nil
	}
	if err != nil {
		return nil, err
	}
	configuration, err := messenger.Load(sources, options)
	if closing := f.sources.close(); closing != nil {
		return nil, closing
	}
	var refused messenger.Errors
	if errors.As(err, &refused) {
		return lint.NewReport(lint.Refused(refused), sources, nil), nil
	}
	if err != nil {
		return nil, err
	}
	if err = f.sources.printNotes(configuration); err != nil {
		return nil, err
	}
	if !configuration.Declared {
		return nil, configuration.Undeclared()
	}
	if f.sources.project != nil {
		for _, unread := range f.sources.project.Unread {
			facts.Unread = append(facts.Unread, lint.UnreadFile(unread))
		}
	}
	facts.Windows, facts.WindowsErr = declared.windows(configuration)
	if facts.Misplaced, err = declared.misplacedQueues(configuration); err != nil {
		facts.WindowsErr = err
	}
	return lint.NewReport(lint.Run(configuration, facts), configuration.Sources, configuration), nil
}
