package cli

import (
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
)

const (
	// pluginName is the plugin as users type it.
	pluginName = "kubectl inbox"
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
		plugin := NewPluginCommand()
		plugin.SetArgs(arguments)
		return plugin
	case completionBinary:
		plugin := NewPluginCommand()
		plugin.SetArgs(append([]string{cobra.ShellCompRequestCmd}, arguments...))
		return plugin
	default:
		root := NewRootCommand()
		root.SetArgs(arguments)
		return root
	}
}

// NewPluginCommand returns the root command of "kubectl inbox".
func NewPluginCommand() *cobra.Command {
	plugin := newPluginWithOwnCommands()
	pointTo(plugin, newRootWithOwnCommands(), "If you have only the plugin, link this binary as "+rootName+" on your PATH")
	return plugin
}

func newPluginWithOwnCommands() *cobra.Command {
	plugin := newProgram(&cobra.Command{
		Use:         pluginBinary,
		Annotations: map[string]string{cobra.CommandDisplayNameAnnotation: pluginName},
		Short:       "Manage the MessagingInbox resources in a cluster",
		Long: `Inspects and manages the MessagingInbox resources in a cluster. For manifest
files and for direct access to the database, use "` + rootName + `".

Besides -n, --context and --kubeconfig, the commands accept kubectl's other
connection flags, such as --as and --server.`,
		Example: `  kubectl inbox status -A
  kubectl inbox status orders -n shop
  kubectl inbox prune orders -n shop --dry-run`,
	})
	// kubectl completes its plugins through completionBinary.
	plugin.CompletionOptions.DisableDefaultCmd = true
	plugin.AddCommand(
		newStatusCommand(),
		newClusterWindowCommand(),
		newPruneNowCommand(),
		newSuspendCommand(),
		newResumeCommand(),
	)
	return plugin
}
