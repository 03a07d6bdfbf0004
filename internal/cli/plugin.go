package cli

import (
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/version"
)

const (
	// pluginProgram is the file name under which kubectl finds the plugin.
	pluginProgram = "kubectl-inbox"
	// completionProgram is the file name under which kubectl asks for the plugin's completions.
	completionProgram = "kubectl_complete-inbox"
)

// NewCommand returns the plugin or the inbox command, depending on the binary name in arguments[0].
// The command receives the remaining arguments.
func NewCommand(arguments []string) *cobra.Command {
	program := ""
	if len(arguments) > 0 {
		program = strings.TrimSuffix(filepath.Base(arguments[0]), ".exe")
		arguments = arguments[1:]
	}
	switch program {
	case pluginProgram:
		plugin := newPluginCommand()
		plugin.SetArgs(arguments)
		return plugin
	case completionProgram:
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
		Use:           pluginProgram,
		Annotations:   map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl inbox"},
		Version:       version.String(),
		SilenceUsage:  true,
		SilenceErrors: true,
	})
	// kubectl completes its plugins through completionProgram.
	plugin.CompletionOptions.DisableDefaultCmd = true
	plugin.SetFlagErrorFunc(flagError)
	plugin.AddCommand(newVersionCommand())
	return plugin
}

// newKubectlCommand has the plugin's commands below inbox, where prune and drill already
// work directly on a database.
func newKubectlCommand() *cobra.Command {
	return newClusterCommands(&cobra.Command{Use: "kubectl"})
}

func newClusterCommands(parent *cobra.Command) *cobra.Command {
	parent.Short = "Look after the MessagingInbox resources of a cluster"
	parent.Long = `Shows how the MessagingInbox resources of a cluster are, and acts on them: as a kubectl
plugin, when the program inbox is on the PATH under the name kubectl-inbox, and otherwise
as "inbox kubectl". The flags are those of kubectl. "inbox status", "inbox pause" and the
like are the same commands; "inbox prune" and "inbox drill" are not: they work on a
database directly.`
	parent.AddCommand(
		newStatusCommand(),
		newWindowCommand(),
		newPruneNowCommand(),
		newDrillNowCommand(),
		newPauseCommand(),
		newResumeCommand(),
	)
	return parent
}
