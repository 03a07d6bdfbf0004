// Package cli implements the inbox command and the kubectl plugin.
package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/version"
)

// NewRootCommand is the command inbox with all its subcommands.
func NewRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "inbox",
		Short: "Owns the contract of a consumer inbox",
		Long: `A message broker delivers at least once. A consumer inbox records each handled
message in the handlers' own transaction, so that a redelivery skips the work. The
proof helps only while it exists: inbox works out how long a message can come back,
checks the retention against it, keeps the table in shape and prunes what expired.`,
		Version:       version.String(),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetFlagErrorFunc(flagError)
	root.AddCommand(
		newPruneCommand(),
		newMigrateCommand(),
		newReleaseLeaseCommand(),
		newDrillCommand(),
		newAuditCommand(),
		newCheckCommand(),
		newWindowCommand(),
		newStatusCommand(),
		newPauseCommand(),
		newResumeCommand(),
		newKubectlCommand(),
		newVersionCommand(),
		newImportCommand(),
		newLintCommand(),
		newDiffCommand(),
		newGrantsCommand(),
	)
	return root
}

// flagError adds a next step to a flag parsing error.
func flagError(command *cobra.Command, err error) error {
	if strings.Contains(err.Error(), `unknown unit "d"`) {
		return fmt.Errorf("%w: write days as hours, such as 168h", err)
	}
	return fmt.Errorf(`%w; see "%s --help"`, err, command.CommandPath())
}
