package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/operator"
	"github.com/messaginginbox/operator/test/support/must"
)

// help returns the output of "help" in the image's binary, which has the most commands.
func help(t *testing.T, binary string, path ...string) string {
	t.Helper()
	var out strings.Builder
	invocation := Invocation{Arguments: append([]string{binary, "help"}, path...), Stdout: &out, Stderr: &out}
	must.Equal(t, invocation.Run(t.Context(), operator.NewCommand().Commands()...), exitDone, out.String())
	return out.String()
}

// visitCommands calls visit for every command of both programs, with the arguments that select it.
func visitCommands(visit func(binary string, path []string, command *cobra.Command)) {
	var descend func(binary string, path []string, command *cobra.Command)
	descend = func(binary string, path []string, command *cobra.Command) {
		visit(binary, path, command)
		for _, child := range command.Commands() {
			descend(binary, append(path[:len(path):len(path)], child.Name()), child)
		}
	}
	root := NewRootCommand()
	root.AddCommand(operator.NewCommand().Commands()...)
	root.InitDefaultCompletionCmd()
	descend(rootName, nil, root)
	descend(pluginBinary, nil, NewPluginCommand())
}

func TestHelp_FitsFiftyLinesOfEightyColumns(t *testing.T) {
	visitCommands(func(binary string, path []string, command *cobra.Command) {
		text := help(t, binary, path...)
		if lines := strings.Count(text, "\n"); lines > 50 {
			t.Errorf("the help of %s has %d lines:\n%s", command.CommandPath(), lines, text)
		}
		if command.CommandPath() != "inbox completion bash" { // Cobra's own text has a line of 81 columns.
			mustFit(t, text)
		}
	})
}

func TestHelp_ListsCommandsOnOneScreen(t *testing.T) {
	for _, binary := range []string{rootName, pluginBinary} {
		text := help(t, binary)
		must.Equal(t, strings.Count(text, "\n") <= 24, true, text)
	}
	must.Contain(t, help(t, rootName), "\nDescribe the application:\n  import  ", "\nInspect the database:\n  audit  ",
		"\nRun without the operator:\n  migrate  ", "\nExamples:\n", "manager, version.")
}

func TestHelp_StartsWithUsageAndExamples(t *testing.T) {
	for want, text := range map[string]string{
		"Usage: inbox COMMAND\n\nExamples:\n  inbox import":                    help(t, rootName),
		"Usage: inbox prune -f FILE [flags]\n\nExamples:\n  inbox prune":       help(t, rootName, "prune"),
		"Usage: kubectl inbox COMMAND\n\nExamples:\n  kubectl inbox status -A": help(t, pluginBinary),
	} {
		must.Equal(t, strings.HasPrefix(text, want), true, text)
	}
}

func TestHelp_ShowsOnlyCommonKubectlFlags(t *testing.T) {
	for _, name := range []string{"prune", "resume", "status", "suspend", "window"} {
		text := help(t, pluginBinary, name)
		must.Contain(t, text, "-n, --namespace", "--context", "--kubeconfig")
		for _, hidden := range []string{"--as", "--server", "--token", "--show-managed-fields"} {
			must.Equal(t, strings.Contains(text, hidden), false, name, hidden)
		}
	}
}
