// Package cli implements the inbox command and the kubectl plugin.
package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/messaginginbox/operator/internal/version"
)

// rootName is the name of the CLI, as opposed to the plugin.
const rootName = "inbox"

// helpWidth is the number of columns that descriptions and examples are written for.
const helpWidth = 80

// helpTemplate differs from Cobra's in that usage and examples come first, flags are wrapped at
// helpWidth, and the list of commands fits on one screen.
const helpTemplate = `Usage: {{if .HasAvailableSubCommands}}{{.CommandPath}} COMMAND{{else}}{{.UseLine}}{{end}}
{{if .HasExample}}
Examples:
{{.Example}}
{{end}}
{{or .Long .Short | trim}}

{{if .Groups -}}
	{{range $group := .Groups}}{{.Title}}:
		{{- range $.Commands}}{{if eq .GroupID $group.ID}}
  {{rpad .Name .NamePadding}}  {{.Short}}
		{{- end}}{{end}}
{{end}}
Other commands:
	{{- $separator := " "}}
	{{- range .Commands}}{{if and .IsAvailableCommand (not .GroupID)}}
		{{- $separator}}{{.Name}}{{$separator = ", "}}
	{{- end}}{{end}}. Every command has --help.
{{else if .HasAvailableSubCommands -}}
Commands:
	{{- range .Commands}}{{if .IsAvailableCommand}}
  {{rpad .Name .NamePadding}}  {{.Short}}
	{{- end}}{{end}}

Every command has --help.
{{else -}}
Flags:
{{.LocalFlags.FlagUsagesWrapped 80}}
{{- end}}`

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
	addGroup(root, "Run without the operator", newMigrateCommand(), newPruneCommand(), newReleaseLeaseCommand())
	return root
}

// newProgram adds the settings and commands that the CLI and the plugin share.
func newProgram(root *cobra.Command) *cobra.Command {
	root.Version = version.String()
	root.SilenceUsage = true
	root.SilenceErrors = true
	root.SetFlagErrorFunc(flagError)
	root.SetHelpTemplate(helpTemplate)
	root.AddCommand(newVersionCommand())
	return root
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
