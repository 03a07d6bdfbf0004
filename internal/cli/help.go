package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// helpWidth is the width of a help, unless the terminal is narrower.
const helpWidth = 80

// printHelp replaces cobra's help, which does not wrap and needs more than one screen for the commands.
func printHelp(command *cobra.Command, _ []string) {
	out := command.OutOrStdout()
	width := min(cmp.Or(newStream(out).width, helpWidth), helpWidth)
	_, _ = fmt.Fprintln(out, helpText(command, width)) // A help function cannot fail.
}

func helpText(command *cobra.Command, width int) string {
	usage := "Usage:\n  " + command.UseLine()
	footer := "Flags:\n" + strings.TrimRight(command.LocalFlags().FlagUsages(), "\n")
	if command.HasAvailableSubCommands() {
		usage, footer = commandLists(command)
	}
	description := unwrap(strings.TrimSpace(cmp.Or(command.Long, command.Short)))
	sections := []string{wrap(description, width, ""), wrap(usage, width, "")}
	if command.HasExample() {
		// A narrow terminal does not change the examples, because a break could fall inside quotes.
		sections = append(sections, "Examples:\n"+wrap(command.Example, helpWidth, ` \`))
	}
	return strings.Join(append(sections, wrap(footer, width, "")), "\n\n")
}

// commandLists lists the subcommands by group. If there are groups, the footer names the commands
// that are in none.
func commandLists(parent *cobra.Command) (lists, footer string) {
	var visible []*cobra.Command
	nameWidth := 0
	for _, command := range parent.Commands() {
		if command.IsAvailableCommand() {
			visible = append(visible, command)
			nameWidth = max(nameWidth, len(command.Name()))
		}
	}
	entries := map[string]string{}
	var ungrouped []string
	for _, command := range visible {
		entries[command.GroupID] += fmt.Sprintf("\n  %-*s  %s", nameWidth, command.Name(), command.Short)
		if command.GroupID == "" {
			ungrouped = append(ungrouped, command.Name())
		}
	}
	footer = "Every command has --help."
	if len(parent.Groups()) == 0 {
		return "Commands:" + entries[""], footer
	}
	var groups []string
	for _, group := range parent.Groups() {
		groups = append(groups, group.Title+":"+entries[group.ID])
	}
	return strings.Join(groups, "\n\n"), "Other commands: " + strings.Join(ungrouped, ", ") + ". " + footer
}
