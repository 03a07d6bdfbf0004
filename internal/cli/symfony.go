package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/symfony/importer"
	"github.com/messaginginbox/operator/internal/symfony/lint"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/internal/symfony/project"
)

const symfonyInputHelp = `

Without a FILE, the command reads the YAML files, .env files and PHP classes of
the project, which is the working directory by default. To include the settings
of bundles and PHP files, add --console, the only option that runs application
code. Or pass the output of "bin/console debug:config messenger --env=prod" as
FILE (- for standard input). With a FILE, the project is read only with
--project or --console.`

// symfonyFlags selects the input of import and lint.
type symfonyFlags struct {
	input     project.Input
	manifests []string
}

func (f *symfonyFlags) add(command *cobra.Command) {
	flags := command.Flags()
	flags.StringVar(&f.input.Dir, "project", "", "application's directory (default: ., unless a FILE is given)")
	flags.BoolVar(&f.input.Console, "console", false, "run php bin/console debug:config in the project")
	flags.StringVar(&f.input.Environment, "env", "prod", "Symfony environment")
	flags.StringArrayVar(&f.input.Variables, "set-env", nil, "variable of the application, as NAME=VALUE; may be repeated")
	flags.StringArrayVar(&f.input.EnvFiles, "env-file", nil, "file of variables that override the project's; may be repeated")
}

func (f *symfonyFlags) load(command *cobra.Command, files []string) (*messenger.Configuration, []*v1alpha1.MessagingInbox, error) {
	if slices.Contains(f.manifests, "-") && slices.Contains(files, "-") {
		return nil, nil, errors.New("the configuration and the manifest cannot both be standard input")
	}
	f.input.Files = files
	f.input.Stdin = command.InOrStdin()
	config, err := project.Load(command.Context(), f.input)
	if err != nil || len(f.manifests) == 0 {
		return config, nil, err
	}
	resources, err := readManifests(f.manifests)
	return config, resources, err
}

func newImportCommand() *cobra.Command {
	var flags symfonyFlags
	var options importer.Options
	command := &cobra.Command{
		Use:   "import [FILE...]",
		Short: "Generate a manifest from Symfony's configuration",
		Long: `Prints a MessagingInbox manifest for a Symfony application. The manifest
contains no credentials. Facts that only you know become TODO comments, and are
also listed on standard error.

With --secret or --namespace, standard error has the kubectl commands that
create the missing Secrets. Without them, it lists the environment variables
that inbox prune needs besides DATABASE_URL, if there are any.

The findings of inbox lint also go to standard error, but do not change the exit
code. Exit code 1 means that there is no manifest to apply.` + symfonyInputHelp,
		Example: `  inbox import --name orders --secret shop-env > inbox.yaml
  bin/console debug:config messenger --env=prod |
    inbox import - --project . > inbox.yaml`,
		RunE: func(command *cobra.Command, files []string) error {
			config, _, err := flags.load(command, files)
			if err != nil {
				return err
			}
			result, err := importer.Import(config, options)
			if err != nil {
				return err
			}
			content, err := result.Manifest()
			if err != nil {
				return err
			}
			if result.Unsupported == nil {
				err = printImportFindings(newStream(command.ErrOrStderr()), result, config)
			}
			_, writeErr := command.OutOrStdout().Write(content)
			return errors.Join(err, writeErr, result.Unsupported)
		},
	}
	flags.add(command)
	command.Flags().StringVar(&options.Name, "name", importer.DefaultName, "name of the resource")
	command.Flags().StringVar(&options.Namespace, "namespace", "", "namespace of the resource")
	command.Flags().StringVar(&options.Secret, "secret", "", "existing Secret for the database (default: a new one, NAME-database)")
	command.Flags().StringVar(&options.SecretKey, "secret-key", "", "key of the URL in that Secret (default: detected)")
	command.Flags().StringVar(&options.Transport, "transport", "", "import this transport's inbox table, if there are several")
	return command
}

// printImportFindings prints the TODOs, the notes and lint's findings, so that the user sees them before
// deploying the manifest.
func printImportFindings(s stream, result *importer.Result, config *messenger.Configuration) error {
	var text string
	for _, todo := range result.Todos() {
		text += s.Caution("TODO:") + " " + s.clean(todo) + "\n"
	}
	text += s.clean(result.Notes())
	report, err := lint.Run(config, nil, nil)
	if report = report.ForImport(); len(report.Findings) > 0 {
		text += "\nFindings of inbox lint:\n" + report.Text(s.Bad, s.Caution, s.Good)
	}
	_ = s.print(text) // The manifest matters more.
	return err
}

func newLintCommand() *cobra.Command {
	var (
		flags  symfonyFlags
		format string
		ignore []string
		strict bool
	)
	command := &cobra.Command{
		Use:   "lint [FILE...] [-f MANIFEST]",
		Short: "Find inbox mistakes in Symfony's configuration",
		Long: `Reports settings and handlers that make an inbox ineffective or unsafe, grouped
by rule. It exits with 1 if it finds an error. With --strict, a warning or a
note has the same effect.

With -f, it also compares the manifest with the values that inbox import would
write. A value that only lengthens the window is accepted. To accept other
differences, list their paths in the annotation ` + importer.KeepAnnotation + `,
separated by commas.` + symfonyInputHelp,
		Example: `  inbox lint -f inbox.yaml
  inbox lint -f inbox.yaml --console --strict --ignore redis-consumer-shared`,
		RunE: func(command *cobra.Command, files []string) error {
			config, resources, err := flags.load(command, files)
			if err != nil {
				return err
			}
			report, err := lint.Run(config, resources, ignore)
			if err != nil {
				return err
			}
			// This is no finding, because --strict must pass if production uses the same values.
			if warning := config.AssumedWarning(); warning != "" && len(flags.manifests) > 0 {
				printNote(command.ErrOrStderr(), "%s", warning)
			}
			return printLintReport(command.OutOrStdout(), report, format, strict)
		},
	}
	flags.add(command)
	command.Flags().StringArrayVarP(&flags.manifests, "filename", "f", nil, "a manifest to compare; may be repeated")
	command.Flags().StringVarP(&format, "output", "o", outputText, "output format: text or json")
	command.Flags().StringSliceVar(&ignore, "ignore", nil, "rules to skip, separated by commas")
	command.Flags().BoolVar(&strict, "strict", false, "also fail on warnings and notes")
	complete(command, "output", oneOf(outputText, outputJSON))
	complete(command, "ignore", listOf(ruleIDs()))
	return command
}

func ruleIDs() []string {
	var ids []string
	for _, rule := range lint.Rules() {
		ids = append(ids, rule.ID)
	}
	return ids
}

func printLintReport(out io.Writer, report lint.Report, format string, strict bool) error {
	var err error
	switch format {
	case outputText:
		s := newStream(out)
		err = s.print(report.Text(s.Bad, s.Caution, s.Good))
	case outputJSON:
		err = printJSON(out, report)
	default:
		err = fmt.Errorf("--output is %q; it can be text or json", format)
	}
	if err != nil {
		return err
	}
	failsStrictly := strict && len(report.Findings) > 0
	if report.Count(lint.Error) > 0 || failsStrictly {
		return errors.New("lint failed")
	}
	return nil
}
