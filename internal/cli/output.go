package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

const (
	outputWide = "wide"
	outputYAML = "yaml"
	outputName = "name"
)

// output implements kubectl's -o flag: machine-readable formats or text.
type output struct {
	format        string
	text          []string // human-readable formats other than the default
	managedFields bool
}

func newOutput(text ...string) *output { return &output{text: text} }

func (o *output) formats() []string {
	return append([]string{outputJSON, outputYAML, outputName}, o.text...)
}

func (o *output) addFlags(command *cobra.Command) {
	command.Flags().BoolVar(&o.managedFields, "show-managed-fields", false,
		"If true, keep the managedFields when printing objects in JSON or YAML format.")
	command.Flag("show-managed-fields").Hidden = true
	command.Flags().StringVarP(&o.format, "output", "o", "",
		"output format: "+strings.Join(o.formats(), ", ")+" (default: text)")
	complete(command, "output", oneOf(o.formats()...))
}

// check returns an error if the format is unknown.
func (o *output) check() error {
	if o.format != "" && !slices.Contains(o.formats(), o.format) {
		return fmt.Errorf("--output is %q; it can be %s", o.format, strings.Join(o.formats(), ", "))
	}
	return nil
}

func (o *output) humanReadable() bool {
	return o.format == "" || slices.Contains(o.text, o.format)
}

// print writes an object in a machine-readable format.
func (o *output) print(out io.Writer, object *v1alpha1.MessagingInbox) error {
	if o.format == outputName {
		kind := object.GetObjectKind().GroupVersionKind().GroupKind()
		_, err := fmt.Fprintf(out, "%s/%s\n", strings.ToLower(kind.String()), object.GetName())
		return err
	}
	o.withoutManagedFields(object)
	return o.printValue(out, object)
}

// printList writes the list as one object or, with -o name, as one name per line.
func (o *output) printList(out io.Writer, list *v1alpha1.MessagingInboxList) error {
	for i := range list.Items {
		if o.format != outputName {
			o.withoutManagedFields(&list.Items[i])
		} else if err := o.print(out, &list.Items[i]); err != nil {
			return err
		}
	}
	if o.format == outputName {
		return nil
	}
	return o.printValue(out, list)
}

// withoutManagedFields omits the managed fields, as kubectl does.
func (o *output) withoutManagedFields(object *v1alpha1.MessagingInbox) {
	if !o.managedFields {
		object.SetManagedFields(nil)
	}
}

// printValue writes a value as JSON or YAML.
func (o *output) printValue(out io.Writer, value any) error {
	switch o.format {
	case outputJSON:
		return printJSON(out, value)
	case outputYAML:
		document, err := yaml.Marshal(value)
		if err == nil {
			_, err = out.Write(document)
		}
		if err != nil {
			return fmt.Errorf("printing as %s: %w", o.format, err)
		}
	}
	return nil
}
