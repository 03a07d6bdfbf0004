package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/symfony/importer"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

type diffFlags struct {
	sources  sourceFlags
	manifest string
	name     string
	options  importer.Options
	output   string
}

func newDiffCommand() *cobra.Command {
	flags := &diffFlags{}
	command := &cobra.Command{
		Use:   "diff {FILE... | --project DIR} -f MANIFEST",
		Short: "Check that a manifest matches Symfony's messenger.yaml",
		Long: `Compares Symfony configuration with a MessagingInbox manifest: the inbox table, Symfony's
retention, and each transport's type, inbox, outbox, failure transport, timeouts and retry
strategy. Unset values use their defaults. Manifest-only fields, such as maxAge, are ignored.

Intentional differences are reported as kept and do not count as drift:
  - a manually set number that does not shorten any window
  - a transport that was added since the last import
  - an entry in the annotation ` + importer.KeepAnnotation + `, a comma-separated list of
    TRANSPORT/FIELD, TRANSPORT, or FIELD (relative to spec)

Use - to read standard input, or --project DIR to read the files that Symfony's kernel loads.

Exit code 0: no drift. 1: drift was found, or a file could not be read.`,
		Example: "  inbox diff config/packages/messenger.yaml -f deploy/inbox.yaml",
		PreRunE: func(*cobra.Command, []string) error {
			if flags.output != outputTable && flags.output != outputJSON {
				return fmt.Errorf("--output is %q; it can be %s or %s", flags.output, outputTable, outputJSON)
			}
			return nil
		},
		RunE: func(command *cobra.Command, files []string) error {
			return flags.run(files, command.OutOrStdout())
		},
	}
	flags.sources.add(command)
	command.Flags().StringVarP(&flags.manifest, "filename", "f", "", "manifest to compare")
	command.Flags().StringVar(&flags.name, "name", "", "resource to compare, if the manifest contains several")
	addInboxFlags(command, &flags.options)
	command.Flags().StringVarP(&flags.output, "output", "o", outputTable, "output format: table or json")
	return command
}

func (f *diffFlags) run(files []string, out io.Writer) error {
	if f.manifest == "" {
		return errors.New("name the manifest with -f MANIFEST")
	}
	if f.manifest == standardInput && slices.Contains(files, standardInput) {
		return errors.New("standard input can be read once only: the configuration and the manifest are both -")
	}
	configuration, err := f.sources.load(files)
	if err = errors.Join(err, f.sources.close()); err != nil {
		return err
	}
	unknown := withUnknownBroker(configuration)
	if err = f.sources.printNotes(configuration, notCompared(unknown)...); err != nil {
		return err
	}
	content, err := manifest.Content(f.manifest)
	if err != nil {
		return err
	}
	if _, err = manifest.Parse(f.manifest, content); err != nil {
		return err
	}
	declared, err := importer.OpenManifest(f.manifest, content, f.name)
	if err != nil {
		return err
	}
	declared.ApplyTypes(configuration)
	options := f.options
	options.Name = declared.Name()
	table, err := importer.DeclareTable(configuration, options)
	if err != nil {
		return err
	}
	declarations, err := importer.Declare(configuration, options)
	if err != nil {
		return err
	}
	differences, err := importer.Compare(table, declarations, f.manifest, declared)
	if err != nil {
		return err
	}
	classified := importer.Classify(differences)
	if f.output == outputJSON {
		err = printJSON(out, differencesJSON(classified, unknown, f.sources.unread(configuration)))
	} else {
		err = printDifferences(out, classified, unknown, f.sources.unread(configuration))
	}
	if err != nil {
		return err
	}
	if len(classified.Drift) > 0 {
		return errors.New("the manifest does not agree with the configuration: " + nextStep(classified.Drift))
	}
	return nil
}

// withUnknownBroker returns the transports that cannot be compared because the files do not name
// their broker.
func withUnknownBroker(configuration *messenger.Configuration) []*messenger.Transport {
	return slices.DeleteFunc(slices.Clone(configuration.Transports), (*messenger.Transport).TypeKnown)
}

func notCompared(unknown []*messenger.Transport) []string {
	var notes []string
	for _, transport := range unknown {
		notes = append(notes,
			egress.OneLine(fmt.Sprintf("note: %s: the broker of %s is not known, so its type and what its DSN sets were not compared%s",
				transport.At, transport.Name, unknownDSNHint(transport))))
	}
	return notes
}

func namesOf(transports []*messenger.Transport) []string {
	names := []string{}
	for _, transport := range transports {
		names = append(names, egress.OneLine(transport.Name))
	}
	return names
}

// unknownDSNHint explains how to supply an unknown DSN. It returns "" if setting a variable would
// not help.
func unknownDSNHint(transport *messenger.Transport) string {
	if transport.DSN.Value.OpaqueProcessor() != "" || len(transport.DSN.Value.Variables()) == 0 {
		return ""
	}
	return ": give the variable of its DSN with --set-env or --env-file"
}

func pathsOf(differences []importer.Difference) []string {
	paths := make([]string, 0, len(differences))
	for _, difference := range differences {
		paths = append(paths, egress.OneLine(difference.Path()))
	}
	return paths
}

// nextStep explains how to resolve the drift. An import fixes only the values that the user has not
// edited.
func nextStep(drift []importer.Difference) string {
	edited := pathsOf(slices.DeleteFunc(slices.Clone(drift), func(difference importer.Difference) bool {
		return !difference.Manual
	}))
	var steps []string
	if len(edited) < len(drift) {
		steps = append(steps, "inbox import --write updates the unedited fields")
	}
	if len(edited) > 0 {
		steps = append(steps,
			fmt.Sprintf("change the manually set fields, or accept them with the annotation %s: %q",
				importer.KeepAnnotation, strings.Join(edited, ", ")))
	}
	return strings.Join(steps, "; ")
}

// noTransport fills the TRANSPORT column for fields that belong to no transport.
const noTransport = "-"

func printDifferences(
	out io.Writer, classified importer.Classification, unknown []*messenger.Transport, unread []string,
) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	switch { // Flush reports write errors.
	case len(classified.Drift) > 0:
		_, _ = fmt.Fprintln(table, "TRANSPORT\tFIELD\tCONFIGURATION\tMANIFEST")
	case len(unknown) > 0:
		_, _ = fmt.Fprintf(table,
			"The manifest agrees with what was compared. The type of %s and what the DSN sets were not.\n",
			strings.Join(namesOf(unknown), ", "))
	case len(classified.Unknown) > 0:
		_, _ = fmt.Fprintln(table, "The manifest agrees with what was compared.")
	case len(unread) > 0:
		_, _ = fmt.Fprintln(table, "The manifest agrees with what was read.")
	default:
		_, _ = fmt.Fprintln(table, "The manifest agrees with the configuration.")
	}
	for _, difference := range classified.Drift {
		_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", cmp.Or(difference.Transport, noTransport), difference.Field,
			difference.Configuration, difference.Manifest)
	}
	if len(classified.Kept) > 0 {
		_, _ = fmt.Fprintln(table, "\nManual values that are kept:\n\nTRANSPORT\tFIELD\tCONFIGURATION\tMANIFEST\tWHY")
	}
	for _, difference := range classified.Kept {
		_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", cmp.Or(difference.Transport, noTransport), difference.Field,
			difference.Configuration, difference.Manifest, difference.Kept)
	}
	if len(classified.Unknown) > 0 {
		_, _ = fmt.Fprintf(table,
			"\nNot compared, since the files do not show the value: %s. "+
				"Give its variable with --set-env or --env-file.\n", strings.Join(pathsOf(classified.Unknown), ", "))
	}
	if len(unread) > 0 {
		_, _ = fmt.Fprintf(table, "\nNot read, though Symfony reads it: %s.\n", strings.Join(unread, ", "))
	}
	if err := table.Flush(); err != nil {
		return fmt.Errorf("printing the differences: %w", err)
	}
	return nil
}

// diffJSON is the documented shape of "inbox diff -o json".
type diffJSON struct {
	Agree       bool             `json:"agree"`
	Differences []differenceJSON `json:"differences"`
	Kept        []differenceJSON `json:"kept"`
	// NotCompared lists the transports with an unknown broker and, as TRANSPORT/FIELD, the values
	// that the configuration does not show. Agree covers neither these values nor those transports'
	// types and options.
	NotCompared []string `json:"notCompared"`
	// NotRead lists files that Symfony reads but this command did not. Agree does not cover them.
	NotRead []string `json:"notRead,omitempty"`
}

type differenceJSON struct {
	Transport     string   `json:"transport"`
	Field         string   `json:"field,omitempty"`
	Configuration sideJSON `json:"configuration"`
	Manifest      sideJSON `json:"manifest"`
	// Why is the reason for keeping the difference. It is empty for drift.
	Why string `json:"why,omitempty"`
}

type sideJSON struct {
	Value   string `json:"value"`
	Default bool   `json:"default,omitempty"`
	File    string `json:"file,omitempty"`
	Line    int    `json:"line,omitempty"`
}

func differencesJSON(classified importer.Classification, unknown []*messenger.Transport, unread []string) diffJSON {
	return diffJSON{
		Agree: len(classified.Drift) == 0, Differences: listJSON(classified.Drift), Kept: listJSON(classified.Kept),
		NotCompared: append(namesOf(unknown), pathsOf(classified.Unknown)...), NotRead: unread,
	}
}

func listJSON(differences []importer.Difference) []differenceJSON {
	side := func(side importer.Side) sideJSON {
		return sideJSON{Value: side.Value, Default: side.Default, File: side.At.File, Line: side.At.Line}
	}
	list := []differenceJSON{}
	for _, difference := range differences {
		list = append(list, differenceJSON{
			Transport: difference.Transport, Field: difference.Field,
			Configuration: side(difference.Configuration), Manifest: side(difference.Manifest), Why: difference.Kept,
		})
	}
	return list
}
