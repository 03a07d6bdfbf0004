package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/version"
)

func newVersionCommand() *cobra.Command {
	var format string
	command := &cobra.Command{
		Use:     "version",
		Short:   "Print version information",
		Example: "  inbox version -o json",
		Args:    cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			switch format {
			case "":
				return printLine(command.OutOrStdout(), "inbox %s", version.String())
			case outputJSON, outputYAML:
				return (&output{format: format}).printValue(command.OutOrStdout(), version.Of())
			default:
				return fmt.Errorf("--output is %q; it can be %s or %s", format, outputJSON, outputYAML)
			}
		},
	}
	command.Flags().StringVarP(&format, "output", "o", "", "output format: json or yaml (default: text)")
	complete(command, "output", oneOf(outputJSON, outputYAML))
	return command
}
