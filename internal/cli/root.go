// Package cli implements the inbox command and the kubectl plugin.
package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/version"
)

// NewRootCommand returns the inbox command with all its subcommands.
func NewRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "inbox",
		Short: "Check and maintain a Symfony Messenger inbox",
		Long: `Message brokers deliver at least once. An inbox records each handled message in the handler's
transaction, so a redelivered message is skipped for as long as its record exists.

The inbox command computes how long messages can be redelivered, checks the retention against
that window, migrates the table, renews the records of waiting messages and prunes expired records.`,
		Version:       version.String(),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetFlagErrorFunc(flagError)
	root.SetHelpFunc(printHelp)
	root.AddCommand(
		newPruneCommand(),
		newMigrateCommand(),
		newReleaseLeaseCommand(),
		newDrillCommand(),
		newAuditCommand(),
		newCheckCommand(),
		newWindowCommand(),
		newStatusCommand(),
		newSuspendCommand(),
		newResumeCommand(),
		newKubectlCommand(),
		newVersionCommand(),
		newImportCommand(),
		newLintCommand(),
		newGrantsCommand(),
	)
	return root
}

// flagError adds a next step to a flag parsing error.
func flagError(command *cobra.Command, err error) error {
	return fmt.Errorf(`%w; see "%s --help"`, err, command.CommandPath())
}
