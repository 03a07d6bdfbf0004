package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// scriptingSection describes the exit codes and the JSON output of the CLI and the plugin.
var scriptingSection = strings.ReplaceAll(`
## Terminals

On a terminal, the commands wrap their prose and color their results. Set NO_COLOR=1 to disable the colors. Output to a
file or a pipe has no colors.

## Exit codes

A code means the same in every command. The description of a command gives its exact conditions.

| Code | Meaning | Commands |
|---|---|---|
| 0 | The command did its work. | All |
| 1 | An error occurred, or the command found a problem: a message at risk, a failed check or drill, or a lint error. | All |
| 3 | The run ended early, for example at its time limit, and work is left. | 'inbox prune', 'kubectl inbox prune' |
| 4 | The command refused to delete records or to change the table. | 'inbox prune', 'inbox migrate', 'kubectl inbox prune' |

## JSON output

With '-o json', standard output has one object. Progress, warnings and errors go to standard error. The main lists of a
result, such as 'messages' and 'inboxes', are '[]' if they are empty. Optional details, such as 'warnings', are omitted.
`, "'", "`")

// commandPage documents a program and its commands. The overview follows the list of commands.
func commandPage(program *cobra.Command, overview string) string {
	var list, details strings.Builder
	fmt.Fprintf(&list, "# %s\n\n%s\n\n| Command | Description |\n|---|---|\n", program.CommandPath(), cmp.Or(program.Long, program.Short))
	for _, command := range program.Commands() {
		if command.IsAvailableCommand() {
			fmt.Fprintf(&list, "| %s | %s |\n", commandLink(command), command.Short)
			details.WriteString(commandSection(command))
		}
	}
	return list.String() + overview + details.String()
}

func commandSection(command *cobra.Command) string {
	// Indented help text becomes a code block, which keeps its columns and placeholders such as <NAME>.
	description := strings.ReplaceAll(cmp.Or(command.Long, command.Short), "\n  ", "\n    ")
	section := fmt.Sprintf("\n## %s\n\n```text\n%s\n```\n\n%s\n", command.CommandPath(), command.UseLine(), description)
	if command.HasExample() {
		section += "\nExamples:\n\n```text\n" + command.Example + "\n```\n"
	}
	if command.HasAvailableLocalFlags() {
		section += "\nFlags:\n\n```text\n" + command.LocalFlags().FlagUsagesWrapped(110) + "```\n"
	}
	return section
}

func commandLink(command *cobra.Command) string {
	return fmt.Sprintf("[%s](#%s)", command.CommandPath(), strings.ReplaceAll(command.CommandPath(), " ", "-"))
}
