package importer

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/messenger"
	"github.com/messaginginbox/operator/internal/redelivery"
)

const (
	maxTransports    = 320
	maxTransportName = 190
)

// Declare says what the configuration declares of each transport. An error is
// something that Symfony or the API server would refuse.
func Declare(configuration *messenger.Configuration, options Options) ([]Declaration, error) {
	if err := importable(configuration); err != nil {
		return nil, err
	}
	chosen, err := choosePlace(configuration, options)
	if err != nil {
		return nil, err
	}
	declarations := make([]Declaration, 0, len(configuration.Transports))
	secrets := map[string]bool{options.Secret: true}
	for _, transport := range configuration.Transports {
		one := declaring{configuration: configuration, transport: transport, place: chosen, options: options, secrets: secrets}
		declaration, err := one.declare()
		if err != nil {
			return nil, err
		}
		declarations = append(declarations, declaration)
	}
	postpone(declarations)
	return declarations, nil
}

func importable(configuration *messenger.Configuration) error {
	switch {
	case !configuration.Declared:
		return configuration.Undeclared()
	case !configuration.Enabled:
		return &messenger.Error{At: configuration.At, Message: "messenger is off here: there is nothing to import"}
	case len(configuration.Transports) == 0:
		return &messenger.Error{At: configuration.At, Message: "messenger declares no transport: nothing can be redelivered, so there is nothing to import"}
	case len(configuration.Transports) > maxTransports:
		return &messenger.Error{At: configuration.Transports[maxTransports].At, Message: fmt.Sprintf("there are %d transports; one resource holds %d", len(configuration.Transports), maxTransports)}
	}
	var misspelt messenger.Errors
	for _, key := range configuration.Unrecognized {
		if key.Suggestion != "" {
			misspelt = append(misspelt, &messenger.Error{At: key.At, Message: key.String()})
		}
	}
	if len(misspelt) > 0 {
		return misspelt
	}
	return nil
}

// declaring collects the facts of one transport.
type declaring struct {
	configuration *messenger.Configuration
	transport     *messenger.Transport
	place         place
	options       Options
	secrets       map[string]bool // the names that are taken
	result        Declaration
	unbounded     []string // what keeps the window from being known
}

func (d *declaring) declare() (Declaration, error) {
	transport := d.transport
	d.result = Declaration{Name: transport.Name, At: transport.At}
	switch {
	case transport.Name == "" || len([]rune(transport.Name)) > maxTransportName:
		return d.result, &messenger.Error{At: transport.At, Message: fmt.Sprintf("the transport's name has %d characters; a resource holds 1 to %d", len([]rune(transport.Name)), maxTransportName)}
	case strings.ContainsFunc(transport.Name, unicode.IsControl):
		return d.result, &messenger.Error{At: transport.At, Message: "the transport's name has a control character, such as the end of a line, which no resource holds"}
	case transport.Name == v1alpha1.ReservedLeaseTransportName:
		return d.result, &messenger.Error{At: transport.At, Message: "the transport name " + transport.Name + " is reserved for leases"}
	case transport.Name == v1alpha1.ReservedTransportName:
		return d.result, &messenger.Error{At: transport.At, Message: "the transport name " + transport.Name + " is reserved for drills"}
	}
	d.declareType()
	d.declareInbox()
	if err := d.declareTargets(); err != nil {
		return d.result, err
	}
	if err := d.declareRedelivery(); err != nil {
		return d.result, err
	}
	if isFailureTransport(d.configuration, transport) && transport.Type().HasBroker() && !d.foreign() {
		d.note("redelivery.maxAge", transport.At, "how long may a failed message stay here, from its first entry? Nothing in Symfony bounds it, and without a bound no proof can be pruned")
	}
	d.noteCooldown()
	d.declareWindow()
	d.declareObserve()
	d.remarkOnMessages()
	return d.result, nil
}

func (d *declaring) set(path, value string, kind Kind, source messenger.Field) {
	d.result.Fields = append(d.result.Fields, Field{Path: path, Value: value, Kind: kind, At: source.At, Key: source.Key})
}

func (d *declaring) note(field string, at messenger.Position, format string, arguments ...any) {
	d.result.Notes = append(d.result.Notes, Note{Transport: d.transport.Name, Field: field, Message: fmt.Sprintf(format, arguments...), At: at})
}

func (d *declaring) remark(at messenger.Position, format string, arguments ...any) {
	d.result.Remarks = append(d.result.Remarks, Note{Transport: d.transport.Name, Message: fmt.Sprintf(format, arguments...), At: at})
}

// unknown notes a value that only the application's environment knows.
func (d *declaring) unknown(field string, value messenger.Field) {
	variables, processor := value.Value.Variables(), value.Value.OpaqueProcessor()
	switch {
	case processor != "":
		d.note(field, value.At, "%s is behind the processor %s:, which is not worked out here: declare it", value.Key, messenger.MaskValue(processor))
		return
	case len(variables) > 0:
		d.note(field, value.At, "%s is behind %s: import again with --set-env or --env-file, or declare it", value.Key, strings.Join(variables, ", "))
		return
	}
	d.note(field, value.At, "%s is %s, which these files do not explain: declare it", value.Key, messenger.MaskValue(value.Value.String()))
}

func (d *declaring) declareType() {
	transport := d.transport
	source := transport.DSN
	if !source.IsSet() {
		source = messenger.Field{Key: "transports." + transport.Name, At: transport.At}
	}
	if transport.TypeKnown() {
		d.set("type", string(transport.Type()), Text, source)
	} else {
		d.set("type", string(redelivery.Custom), Text, source)
		d.note("type", source.At, "%s", d.whyUnknown())
		d.unbounded = append(d.unbounded, "the broker")
	}
}

// whyUnknown says why the files do not show the broker, and what would.
func (d *declaring) whyUnknown() string {
	dsn := d.transport.DSN
	variables, processor := dsn.Value.Variables(), dsn.Value.OpaqueProcessor()
	switch {
	case !dsn.IsSet():
		return "the transport has no DSN in these files, so its broker is not known"
	case processor != "":
		return fmt.Sprintf("the scheme of the DSN is behind the processor %s:, which is not worked out here: declare the type", messenger.MaskValue(processor))
	case len(variables) > 0:
		return fmt.Sprintf("the scheme of the DSN is behind %s: import again with --set-env or --env-file", strings.Join(variables, ", "))
	case dsn.IsUnknown():
		return fmt.Sprintf("the DSN is %s, which these files do not explain: declare the type", messenger.MaskValue(dsn.Value.String()))
	case dsn.Text() == "":
		return "the DSN is empty in these files: give its variable with --set-env or --env-file"
	}
	return "the DSN has no scheme in these files, so its broker is not known"
}

func (d *declaring) declareInbox() {
	transport := d.transport
	inbox := transport.Inbox
	switch {
	case inbox.IsUnknown():
		d.set("inbox", "true", Bool, inbox)
		d.unknown("inbox", inbox)
	case inbox.IsTrue() && placeOf(d.configuration, transport) != d.place:
		d.set("inbox", "false", Bool, d.elsewhere())
	case inbox.IsSet():
		d.set("inbox", fmt.Sprint(inbox.IsTrue()), Bool, inbox)
	default:
		d.set("inbox", "false", Bool, messenger.Field{Key: "transports." + transport.Name + " (no inbox)", At: transport.At})
	}
}

// elsewhere says that the transport's inbox is not the one that the resource is about.
func (d *declaring) elsewhere() messenger.Field {
	for _, field := range []messenger.Field{d.transport.InboxConnection, d.transport.InboxTable} {
		if field.IsSet() {
			return field
		}
	}
	return d.transport.Inbox
}

// declareTargets names the outbox and the failure transport.
func (d *declaring) declareTargets() error {
	for _, target := range []struct {
		path  string
		field messenger.Field
	}{
		{"outbox", d.transport.Outbox},
		{"failureTransport", d.configuration.FailureTransportOf(d.transport)},
	} {
		name := target.field.Text()
		switch {
		case !target.field.IsSet():
		case target.field.IsUnknown():
			d.unknown(target.path, target.field)
			d.unbounded = append(d.unbounded, "the "+target.path)
		case name == d.transport.Name && target.path == "failureTransport":
			// The global one stands for itself too; Symfony does not send a failed message there again.
		case name == d.transport.Name:
			return &messenger.Error{At: target.field.At, Message: fmt.Sprintf("%s names the transport itself", target.field.Key)}
		case d.configuration.Transport(name) == nil:
			return &messenger.Error{At: target.field.At, Message: fmt.Sprintf("%s names %q, which is not a declared transport", target.field.Key, messenger.MaskValue(name))}
		case target.path == "failureTransport" && !d.forwards():
			// It handles messages in the process that dispatched them, and sends none there.
		default:
			d.set(target.path, name, Text, target.field)
		}
	}
	return nil
}

// forwards says whether the transport sends a message to its failure transport, or may.
func (d *declaring) forwards() bool {
	if d.transport.Type().HasBroker() {
		return true
	}
	on, known, err := d.transport.BoolOption(redelivery.SyncFailureTransport.Option)
	return d.transport.Type().CanReturn() && (on || !known || err != nil)
}

func isFailureTransport(configuration *messenger.Configuration, transport *messenger.Transport) bool {
	return slices.ContainsFunc(configuration.Transports, func(other *messenger.Transport) bool {
		return other != transport && configuration.FailureTransportOf(other).Text() == transport.Name
	})
}

// declareWindow keeps the window open when something that it depends on is not known. That of a broker which is
// not Symfony's own must be declared whatever else is known.
func (d *declaring) declareWindow() {
	foreign := d.foreign()
	if len(d.unbounded) == 0 && !foreign {
		return
	}
	source := d.transport.DSN
	if !source.IsSet() {
		source = messenger.Field{Key: "transports." + d.transport.Name, At: d.transport.At}
	}
	at := slices.IndexFunc(d.result.Fields, func(field Field) bool { return strings.HasPrefix(field.Path, "redelivery.") })
	if at < 0 {
		at = len(d.result.Fields)
	}
	field := Field{Path: window, Value: Unbounded, At: source.At, Key: source.Key}
	d.result.Fields = slices.Insert(d.result.Fields, at, field)
	if !foreign {
		answer := "Replace it by how late a message can come back, or declare what is missing and delete the line"
		if !d.transport.TypeKnown() { // the type alone would not do: the transport's options count, too
			answer = "Import again with the DSN, or replace it by how late a message can come back"
		}
		d.note(window, source.At, "these files do not show %s, so nothing is pruned: %s is a placeholder. %s", strings.Join(d.unbounded, ", "), Unbounded, answer)
		return
	}
	question := "how long after its handling can a message come back from %s, the longest time without workers included?"
	if isFailureTransport(d.configuration, d.transport) {
		question = "how long may a failed message stay in %s, and how late can it be handed out again after that?"
	}
	d.note(window, source.At, question+" Declare it here: %s is a placeholder, and nothing is pruned while it stands", d.transport.BrokerName(), Unbounded)
}

// foreign says that the transport's broker is known, and none of those with a type of their own.
func (d *declaring) foreign() bool {
	return d.transport.TypeKnown() && d.transport.Type() == redelivery.Custom
}
