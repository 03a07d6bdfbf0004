package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/symfony/importer"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/internal/symfony/project"
)

// sourceFlags holds the flags that select the Symfony configuration.
type sourceFlags struct {
	environment      string
	variables        []string
	environmentFiles []string
	projectDir       string
	local            bool
	project          *project.Project // nil without --project
	input            func() io.Reader // returns standard input
	notes            func() io.Writer
}

// standardInput is the file name that selects standard input.
const standardInput = "-"

func (f *sourceFlags) add(command *cobra.Command) {
	f.input, f.notes = command.InOrStdin, command.ErrOrStderr
	command.Flags().StringVar(&f.environment, "env", "prod", "Symfony environment, which selects the when@ blocks")
	command.Flags().StringVar(&f.projectDir, "project", "",
		"application directory; read the files that Symfony's kernel loads instead of named files")
	command.Flags().BoolVar(&f.local, "dotenv-local", false, "with --project, read .env.local and .env.ENV.local too")
	command.Flags().StringArrayVar(&f.variables, "set-env", nil,
		"an environment variable of the application, as NAME=VALUE; may be repeated")
	command.Flags().StringArrayVar(&f.environmentFiles, "env-file", nil,
		"environment file in Symfony Dotenv syntax; may be repeated")
}

// load reads and parses the named files or the project.
func (f *sourceFlags) load(files []string) (*messenger.Configuration, error) {
	sources, options, err := f.read(files)
	if err != nil {
		return nil, err
	}
	return messenger.Load(sources, options)
}

func (f *sourceFlags) read(files []string) ([]messenger.Source, messenger.Options, error) {
	options := messenger.Options{Environment: f.environment}
	variables, err := f.readVariables()
	if err != nil {
		return nil, options, err
	}
	options.Variables = variables
	switch {
	case f.projectDir != "" && len(files) > 0:
		return nil, options, errors.New("--project reads the files of the application: name a directory or files, not both")
	case f.projectDir != "":
		return f.readProject(options)
	case f.local:
		return nil, options, errors.New("--dotenv-local needs --project: name the file with --env-file")
	case len(files) == 0:
		return nil, options,
			errors.New("name at least one configuration file, such as config/packages/messenger.yaml, " +
				"or the application's directory with --project")
	}
	sources, err := f.readSources(files)
	return sources, options, err
}

// readProject leaves the project open, because imports are resolved during loading.
func (f *sourceFlags) readProject(options messenger.Options) ([]messenger.Source, messenger.Options, error) {
	opened, err := project.Read(f.projectDir,
		project.Options{Environment: f.environment, Local: f.local, Given: options.Variables})
	if err != nil {
		return nil, options, err
	}
	f.project = opened
	options.Variables, options.Importer, options.Incomplete = opened.Variables, opened.Import, len(opened.Unread) > 0
	return opened.Sources, options, nil
}

func (f *sourceFlags) readSources(files []string) ([]messenger.Source, error) {
	sources := make([]messenger.Source, 0, len(files))
	for i, file := range files {
		var source messenger.Source
		var err error
		switch {
		case file != standardInput:
			source, err = messenger.ReadSource(file)
		case slices.Contains(files[:i], file):
			return nil, errors.New("standard input can be read once only: name - once")
		default:
			source, err = messenger.ReadSourceFrom("standard input", f.input())
		}
		if err != nil {
			return nil, err
		}
		sources = append(sources, source)
	}
	if !slices.ContainsFunc(sources, func(source messenger.Source) bool { return !manifestPattern.Match(source.Content) }) {
		return nil, fmt.Errorf("%s holds a %s, but this command reads Symfony's configuration, "+
			"such as messenger.yaml; for the manifest, run: inbox check -f %s",
			egress.OneLine(sources[0].Name), v1alpha1.Kind, egress.OneLine(files[0]))
	}
	return sources, nil
}

// manifestPattern detects a manifest that was passed as Symfony configuration.
var manifestPattern = regexp.MustCompile(`(?m)^[^#\n]*\bkind["']?:\s*["']?` + v1alpha1.Kind + `\b`)

// printNotes prints readingNotes and any further notes to standard error.
func (f *sourceFlags) printNotes(configuration *messenger.Configuration, more ...string) error {
	for _, note := range append(f.readingNotes(configuration), more...) {
		if _, err := fmt.Fprintln(f.notes(), note); err != nil {
			return fmt.Errorf("writing a note: %w", err)
		}
	}
	return nil
}

// readVariables returns the application's environment variables. --set-env overrides --env-file,
// and later files override earlier files.
func (f *sourceFlags) readVariables() (map[string]string, error) {
	given := map[string]string{}
	for _, pair := range f.variables {
		name, value, found := strings.Cut(pair, "=")
		if !found || name == "" {
			return nil, errors.New("--set-env needs NAME=VALUE") // Omit the argument, which may be a secret.
		}
		given[name] = value
	}
	dotenv := messenger.NewDotenv(given)
	for _, file := range f.environmentFiles {
		source, err := messenger.ReadSource(file)
		if err != nil {
			return nil, err
		}
		if err := dotenv.Read(source); err != nil {
			return nil, fmt.Errorf("--env-file: %w", err)
		}
	}
	return dotenv.Variables(), nil
}

// readingNotes describes the files that were read and the input that was ignored: misspelled files,
// files for another environment, and values under keys that only PHP can resolve.
func (f *sourceFlags) readingNotes(configuration *messenger.Configuration) []string {
	notes := f.projectNotes(configuration)
	if f.project == nil && configuration.Declared {
		for _, name := range configuration.Unused {
			notes = append(notes,
				fmt.Sprintf("note: nothing in %s counts: it has no framework.messenger, messenger, parameters, "+
					"doctrine or imports for --env %s",
					egress.OneLine(name), configuration.Environment))
		}
	}
	for _, key := range configuration.UnknownKeys {
		notes = append(notes, fmt.Sprintf("TODO %s: %s", key.At, importer.UnknownKey(key)))
	}
	return notes
}

// projectNotes lists the project files that were read and may affect Messenger.
func (f *sourceFlags) projectNotes(configuration *messenger.Configuration) []string {
	if f.project == nil {
		return nil
	}
	read := append(configuration.Contributing(), f.project.DotenvFiles...)
	notes := []string{
		fmt.Sprintf("note: read for --env %s: %s", configuration.Environment,
			cmp.Or(egress.OneLine(strings.Join(read, ", ")), "no file that concerns Messenger")),
	}
	if others := len(configuration.Unused); others > 0 {
		notes = append(notes, fmt.Sprintf("note: other files that were read: %d; nothing in them concerns Messenger", others))
	}
	for _, unread := range f.project.Unread {
		notes = append(notes, fmt.Sprintf("warning: %s was not read: %s", egress.OneLine(unread.Name), unread.Why))
	}
	if configuration.Declared &&
		slices.ContainsFunc(f.project.Unread, func(unread project.Unread) bool { return filepath.Ext(unread.Name) == ".php" }) {
		notes = append(notes,
			"note: if the PHP configures Messenger, dump the full configuration with "+messenger.DebugConfig+
				", and name messenger.yaml instead of --project")
	}
	return notes
}

// dotenvNote names the variables whose values may differ in production.
func (f *sourceFlags) dotenvNote(configuration *messenger.Configuration) []string {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(configuration.GivenVariables)) {
		if f.project != nil && f.project.OnlyInDotenv(name) {
			names = append(names, messenger.MaskValue(name))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{
		"note: the .env files gave " + strings.Join(names, ", ") +
			": use --set-env for values that differ where the application runs",
	}
}

// unread returns the files that Symfony loads but this command did not read.
func (f *sourceFlags) unread(configuration *messenger.Configuration) []string {
	var names []string
	for _, imported := range configuration.Imports {
		names = append(names, messenger.MaskValue(imported.Value.String()))
	}
	if f.project != nil {
		for _, unread := range f.project.Unread {
			names = append(names, egress.OneLine(unread.Name))
		}
	}
	return names
}

// close closes the project, if any.
func (f *sourceFlags) close() error {
	if f.project == nil {
		return nil
	}
	return f.project.Close()
}
