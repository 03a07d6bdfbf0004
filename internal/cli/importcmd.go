package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/symfony/importer"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// defaultName is the default name of an imported resource.
const defaultName = "messenger-inbox"

type importFlags struct {
	sources sourceFlags
	options importer.Options
	write   string
}

func newImportCommand() *cobra.Command {
	flags := &importFlags{}
	command := &cobra.Command{
		Use:   "import FILE... | --project DIR",
		Short: "Generate a manifest from Symfony's messenger.yaml",
		Long: `Generates a MessagingInbox manifest from the framework.messenger and messenger sections of Symfony
configuration files, in Symfony's load order. Comments show the source of each value. Unknown
values become TODO comments and are listed on standard error. A window that depends on an unknown
value gets a placeholder, which prevents pruning until you replace it.

The command executes no application code. It reads only the named files (- for standard input)
and the variables from --set-env and --env-file. With --project DIR, it reads the files that
Symfony's kernel loads for --env, their imports and the .env files; --set-env and --env-file take
precedence. The manifest contains no credentials. It refers to Secrets, and the command prints
how to create them.

With --write FILE, the manifest is written to FILE. If the file exists, imported values are
updated and your edits are preserved.`,
		Example: `  inbox import config/packages/messenger.yaml --name orders > inbox.yaml
  inbox import --project . --write deploy/inbox.yaml
  inbox import config/packages/messenger.yaml config/packages/prod/messenger.yaml --env-file .env --write inbox.yaml`,
		RunE: func(command *cobra.Command, files []string) error {
			return flags.run(files, command.OutOrStdout(), command.ErrOrStderr())
		},
	}
	flags.sources.add(command)
	command.Flags().StringVar(&flags.options.Name, "name", "",
		"resource name (default: the name in the --write file, or "+defaultName+")")
	command.Flags().StringVar(&flags.options.Namespace, "namespace", "", "the namespace of the resource")
	command.Flags().StringVar(&flags.options.Secret, "secret", "",
		"Secret that holds the database URL in the key url (default: NAME-database)")
	addInboxFlags(command, &flags.options)
	command.Flags().StringVarP(&flags.write, "write", "w", "", "create or update this file, preserving manual edits")
	return command
}

// addInboxFlags adds the flags that select an inbox.
func addInboxFlags(command *cobra.Command, options *importer.Options) {
	command.Flags().StringVar(&options.Connection, "connection", "", "Doctrine connection of the inbox, if there are several")
	command.Flags().StringVar(&options.Table, "table", "", "inbox table, if there are several")
}

func (f *importFlags) run(files []string, out, messages io.Writer) error {
	configuration, err := f.sources.load(files)
	if err = errors.Join(err, f.sources.close()); err != nil {
		return err
	}
	existing, err := openExisting(f.write, f.options.Name)
	if err != nil {
		return err
	}
	options := f.options
	if existing != nil {
		existing.ApplyTypes(configuration)
		options.Name = existing.Name()
		options.Namespace = cmp.Or(options.Namespace, existing.Namespace())
		options.Secret = cmp.Or(options.Secret, existing.Secret())
	}
	options.Name = cmp.Or(options.Name, defaultName)
	options.Secret = cmp.Or(options.Secret, importer.DatabaseSecret(options.Name))

	declarations, err := importer.Declare(configuration, options)
	if err != nil {
		return errors.Join(f.sources.printNotes(configuration), err)
	}
	table, err := importer.DeclareTable(configuration, options)
	if err != nil {
		return err
	}
	content, kept, err := renderManifest(configuration, declarations, options, existing)
	if err != nil {
		return err
	}
	if _, err = manifest.Parse(cmp.Or(f.write, "the imported manifest"), content); err != nil {
		return fmt.Errorf("the manifest would be refused: %w", err)
	}
	if f.write == "" {
		_, err = out.Write(content)
	} else {
		err = replaceFile(f.write, content)
	}
	if err != nil {
		return fmt.Errorf("writing the manifest: %w", err)
	}
	isOpen := func(note importer.Note) bool { return !note.Deferred }
	if existing != nil {
		isOpen = existing.HasTODO
		table.Remarks = slices.DeleteFunc(table.Remarks, existing.Declares)
	}
	return printNextSteps(messages, configuration,
		append(f.sources.readingNotes(configuration), f.sources.dotenvNote(configuration)...),
		append([]importer.Declaration{table}, declarations...), options, isOpen, kept)
}

// openExisting opens the manifest to update. It returns nil if path is empty or the file does not
// exist yet.
func openExisting(path, name string) (*importer.Manifest, error) {
	if path == "" {
		return nil, nil
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return nil, fmt.Errorf("%s is a directory: name the file to write, such as %s", path, filepath.Join(path, "inbox.yaml"))
	}
	content, err := os.ReadFile(path) // #nosec G304 -- the user names the file to update
	if errors.Is(err, fs.ErrNotExist) {
		if _, err = os.Stat(filepath.Dir(path)); errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%s cannot be written: the directory %s does not exist; create it first",
				path, filepath.Dir(path))
		}
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the manifest to update: %w", err)
	}
	if _, err := manifest.Parse(path, content); err != nil {
		return nil, fmt.Errorf("fix the manifest before it is updated: %w", err)
	}
	return importer.OpenManifest(path, content, name)
}

func renderManifest(
	configuration *messenger.Configuration, declarations []importer.Declaration, options importer.Options,
	existing *importer.Manifest,
) ([]byte, []string, error) {
	document, err := importer.Document(configuration, declarations, options)
	if err != nil {
		return nil, nil, err
	}
	if existing == nil {
		fresh, encodeErr := importer.EncodeDocument(document)
		return fresh, nil, encodeErr
	}
	kept, err := existing.Update(document)
	if err != nil {
		return nil, nil, err
	}
	content, err := existing.Encode()
	return content, kept, err
}

// replaceFile replaces a file atomically and preserves its permissions.
func replaceFile(path string, content []byte) (err error) {
	temporary, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = os.Remove(temporary.Name()) // Best effort; the original error is returned.
		}
	}()
	mode := fs.FileMode(0o644)
	if info, statErr := os.Stat(path); statErr == nil {
		mode = info.Mode().Perm()
	}
	if _, err = temporary.Write(content); err != nil {
		return errors.Join(err, temporary.Close())
	}
	if err = errors.Join(temporary.Chmod(mode), temporary.Close()); err != nil {
		return err
	}
	return os.Rename(temporary.Name(), path)
}

// printNextSteps prints the remaining steps to standard error.
func printNextSteps(
	messages io.Writer, configuration *messenger.Configuration, readingNotes []string,
	declarations []importer.Declaration, options importer.Options, isOpen func(importer.Note) bool, kept []string,
) error {
	var lines []string
	covered := false
	for _, declaration := range declarations {
		inbox, _ := declaration.Field("inbox")
		covered = covered || inbox.Value == "true"
		for _, note := range declaration.Notes {
			if isOpen(note) {
				lines = append(lines, "TODO "+note.String())
			}
		}
	}
	if !covered {
		lines = append(lines,
			"warning: no transport has inbox: true, so the manifest protects nothing yet: "+
				"set it in the configuration of a transport, and import again")
	}
	unrecognized := configuration.Unrecognized
	for _, transport := range configuration.Transports {
		unrecognized = append(unrecognized, transport.Unrecognized()...)
	}
	for _, name := range unrecognized {
		lines = append(lines, fmt.Sprintf("warning: %s: %s", name.At, egress.OneLine(name.String())))
	}
	for _, declaration := range declarations {
		for _, remark := range declaration.Remarks {
			lines = append(lines, "note: "+remark.String())
		}
	}
	lines = append(lines, readingNotes...)
	for _, imported := range configuration.Imports {
		lines = append(lines,
			fmt.Sprintf("warning: %s: %s is imported there and was not read: name it too if it concerns Messenger",
				imported.At, messenger.MaskText(imported.Value.String())))
	}
	for _, name := range configuration.VariableNames() {
		lines = append(lines,
			fmt.Sprintf("note: %s was not given, so its default at %s counts: "+
				"use --set-env if it is set where the application runs", messenger.MaskValue(name),
				configuration.DefaultedVariables[name]))
	}
	for _, edit := range kept {
		lines = append(lines, "kept: "+edit)
	}
	lines = append(lines, "Create the Secrets, with your own values:")
	for _, command := range importer.Secrets(declarations, options) {
		lines = append(lines, "  "+command)
	}
	if _, err := fmt.Fprintln(messages, strings.Join(lines, "\n")); err != nil {
		return fmt.Errorf("printing the next steps: %w", err)
	}
	return nil
}
