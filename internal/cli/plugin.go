package cli

import (
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/version"
)

const (
	// pluginBinary is the file name under which kubectl finds the plugin.
	pluginBinary = "kubectl-inbox"
	// completionBinary is the binary that kubectl runs to complete the plugin's arguments.
	completionBinary = "kubectl_complete-inbox"
)

// NewCommand returns the plugin or the inbox command, depending on the binary name in arguments[0].
// The command receives the remaining arguments.
func NewCommand(arguments []string) *cobra.Command {
	binary := ""
	if len(arguments) > 0 {
		binary = strings.TrimSuffix(filepath.Base(arguments[0]), ".exe")
		arguments = arguments[1:]
	}
	switch binary {
	case pluginBinary:
		plugin := newPluginCommand()
		plugin.SetArgs(arguments)
		return plugin
	case completionBinary:
		plugin := newPluginCommand()
		plugin.SetArgs(append([]string{cobra.ShellCompRequestCmd}, arguments...))
		return plugin
	default:
		root := NewRootCommand()
		root.SetArgs(arguments)
		return root
	}
}

// newPluginCommand returns the root command of "kubectl inbox".
func newPluginCommand() *cobra.Command {
	plugin := newClusterCommands(&cobra.Command{
		Use:           pluginBinary,
		Annotations:   map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl inbox"},
		Version:       version.String(),
		SilenceUsage:  true,
		SilenceErrors: true,
	})
	// kubectl completes its plugins through completionBinary.
	plugin.CompletionOptions.DisableDefaultCmd = true
	plugin.SetFlagErrorFunc(flagError)
	plugin.SetHelpFunc(printHelp)
	plugin.AddCommand(newVersionCommand())
	return plugin
}

// newKubectlCommand returns "inbox kubectl". The plugin's commands need their own parent, because
// "inbox prune" connects directly to a database.
func newKubectlCommand() *cobra.Command {
	return newClusterCommands(&cobra.Command{Use: "kubectl"})
}

func newClusterCommands(parent *cobra.Command) *cobra.Command {
	parent.Short = "Manage the MessagingInbox resources in a cluster"
	parent.Long = `Inspects and manages the MessagingInbox resources in a cluster, using kubectl's connection flags.
Run these commands as "inbox kubectl", or put the binary on the PATH as kubectl-inbox and run
"kubectl inbox".

The status, window, suspend and resume commands are also available directly under "inbox".
"inbox prune" is a different command that connects directly to a database.`
	parent.AddCommand(
		newStatusCommand(),
		newWindowCommand(),
		newPruneNowCommand(),
		newAcknowledgeCommand(),
		newSuspendCommand(),
		newResumeCommand(),
	)
	return parent
}
