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
		Short: "Find mistakes in Symfony's messenger.yaml that make an inbox useless",
		Long: `Reads framework.messenger and messenger from Symfony configuration files and reports what makes an
inbox useless or dangerous: each finding with a rule, its place, why it matters and what to
change. With -f MANIFEST it also knows what only the manifest says: handler times, batch
handlers, dispatches after the current bus, the age of failed messages.

Exit code 0: no error, perhaps warnings and notes. Exit code 1: an error was found, or a file
cannot be read. A note says where lint could not look; with --strict it is an error. The name - stands for standard input, and --project DIR for the
files that Symfony's kernel reads in the folder of an application.`,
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
	command.Flags().StringVarP(&flags.output, "output", "o", outputText, "the format: text, json or sarif")
	command.Flags().DurationVar(&flags.maxHandlerTime, "max-handler-time", 0, "the longest time that handling one message takes (default: the manifest's, else 60s)")
	command.Flags().BoolVar(&flags.strict, "strict", false, "make an error of each note: of each place where lint could not look, such as a transport whose broker is not known")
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

// lint turns what Symfony would refuse into findings, so that they show in their place.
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
	if err := f.sources.printNotes(configuration); err != nil {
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
