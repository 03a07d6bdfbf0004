// Package cli implements the inbox command and the kubectl plugin.
package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/messaginginbox/operator/internal/version"
)

// rootName is the name of the CLI, as opposed to the plugin.
const rootName = "inbox"

// helpWidth is the number of columns that descriptions and examples are written for.
const helpWidth = 80

// NewRootCommand returns the inbox command with all its subcommands.
func NewRootCommand() *cobra.Command {
	root := newRootWithOwnCommands()
	pointTo(root, newPluginWithOwnCommands(), "If kubectl lacks the plugin, link this binary as "+pluginBinary+" on your PATH")
	return root
}

func newRootWithOwnCommands() *cobra.Command {
	root := newProgram(&cobra.Command{
		Use:   rootName,
		Short: "Check and maintain a Symfony Messenger inbox",
		Long:  `Checks and maintains a Symfony Messenger inbox. For a cluster: "` + pluginName + `".`,
		Example: `  inbox import > inbox.yaml
  DATABASE_URL=postgresql://... inbox audit
  DATABASE_URL=postgresql://... inbox prune -f inbox.yaml`,
	})
	addGroup(root, "Describe the application", newImportCommand(), newLintCommand(), newWindowCommand())
	addGroup(root, "Inspect the database", newAuditCommand(), newCheckCommand(), newDrillCommand(), newGrantsCommand())
	addGroup(root, "Run without the operator", newMigrateCommand(), newPruneCommand())
	return root
}

// newProgram adds the settings and commands that the CLI and the plugin share.
func newProgram(root *cobra.Command) *cobra.Command {
	root.Version = version.String()
	root.SilenceUsage = true
	root.SilenceErrors = true
	root.SetFlagErrorFunc(flagError)
	root.SetHelpFunc(printHelp)
	root.AddCommand(newVersionCommand())
	return root
}

// printHelp puts usage and examples first. It is not a template, because text/template keeps the
// linker from removing unused methods, which makes the CLI a third larger.
func printHelp(command *cobra.Command, _ []string) {
	usage := command.UseLine()
	details := "Flags:\n" + command.LocalFlags().FlagUsagesWrapped(helpWidth)
	if command.HasAvailableSubCommands() {
		usage = command.CommandPath() + " COMMAND"
		details = listCommands(command) + "Every command has --help.\n"
	}
	command.Printf("Usage: %s\n\n", usage)
	if command.HasExample() {
		command.Printf("Examples:\n%s\n\n", command.Example)
	}
	command.Printf("%s\n\n%s", strings.TrimSpace(cmp.Or(command.Long, command.Short)), details)
}

// listCommands lists the subcommands by group. To fit one screen, it only names those outside the groups.
func listCommands(parent *cobra.Command) string {
	entries := map[string]string{}
	names := map[string][]string{}
	for _, command := range parent.Commands() {
		if command.IsAvailableCommand() {
			entries[command.GroupID] += fmt.Sprintf("  %-*s  %s\n", command.NamePadding(), command.Name(), command.Short)
			names[command.GroupID] = append(names[command.GroupID], command.Name())
		}
	}
	if len(parent.Groups()) == 0 {
		return "Commands:\n" + entries[""] + "\n"
	}
	var list strings.Builder
	for _, group := range parent.Groups() {
		list.WriteString(group.Title + ":\n" + entries[group.ID])
	}
	return list.String() + "\nOther commands: " + strings.Join(names[""], ", ") + ". "
}

func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, command := range commands {
		command.GroupID = title
	}
	root.AddCommand(commands...)
}

// pointTo makes root name the other program when it gets one of that program's commands or flags.
// installation says how to get the other program.
func pointTo(root, other *cobra.Command, installation string) {
	own := map[string]*cobra.Command{}
	for _, command := range root.Commands() {
		own[command.Name()] = command
	}
	for _, foreign := range other.Commands() {
		if namesake, exists := own[foreign.Name()]; exists {
			namesake.SetFlagErrorFunc(foreignFlagError(foreign))
			continue
		}
		nextStep := fmt.Sprintf("run %q", foreign.CommandPath())
		if foreign.Name() == "status" { // Users without a cluster try this command too.
			nextStep = `for a manifest, run "inbox check -f FILE". For a cluster, ` + nextStep
		}
		advice := fmt.Sprintf("%q is not a command of %q; %s. %s",
			foreign.Name(), root.CommandPath(), nextStep, installation)
		root.AddCommand(&cobra.Command{
			Use:                foreign.Name(),
			Short:              wrap(advice, helpWidth),
			Hidden:             true,
			DisableFlagParsing: true,
			RunE:               func(*cobra.Command, []string) error { return errors.New(advice) },
		})
	}
}

// foreignFlagError is like flagError, but names foreign if the unknown flag belongs to that command.
func foreignFlagError(foreign *cobra.Command) func(*cobra.Command, error) error {
	return func(command *cobra.Command, err error) error {
		var unknown *pflag.NotExistError
		if errors.As(err, &unknown) && hasFlag(foreign, unknown.GetSpecifiedName()) {
			return fmt.Errorf("%w; it is a flag of %q", err, foreign.CommandPath())
		}
		return flagError(command, err)
	}
}

// hasFlag accepts the long and the short name of a flag.
func hasFlag(command *cobra.Command, name string) bool {
	if len(name) == 1 {
		return command.Flags().ShorthandLookup(name) != nil
	}
	return command.Flags().Lookup(name) != nil
}

// flagError adds a next step to a flag parsing error.
func flagError(command *cobra.Command, err error) error {
	return fmt.Errorf(`%w; see "%s --help"`, err, command.CommandPath())
}
