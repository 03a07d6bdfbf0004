package importer

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

const (
	maxTransports    = 320
	maxTransportName = 190
)

// Declare returns a Declaration for each transport. It fails for a configuration that Symfony or the
// API server would reject.
func Declare(configuration *messenger.Configuration, options Options) ([]Declaration, error) {
	if err := importable(configuration); err != nil {
		return nil, err
	}
	chosen, err := chooseLocation(configuration, options)
	if err != nil {
		return nil, err
	}
	declarations := make([]Declaration, 0, len(configuration.Transports))
	secrets := map[string]bool{options.Secret: true}
	for _, transport := range configuration.Transports {
		one := declarer{
			configuration: configuration, transport: transport, location: chosen, options: options, secrets: secrets,
		}
		declaration, err := one.declare()
		if err != nil {
			return nil, err
		}
		declarations = append(declarations, declaration)
	}
	deferNotes(declarations)
	return declarations, nil
}

func importable(configuration *messenger.Configuration) error {
	switch {
	case !configuration.Declared:
		return configuration.Undeclared()
	case !configuration.Enabled:
		return &messenger.Error{At: configuration.At, Message: "messenger is off here: there is nothing to import"}
	case len(configuration.Transports) == 0:
		return &messenger.Error{
			At:      configuration.At,
			Message: "messenger declares no transport: nothing can be redelivered, so there is nothing to import",
		}
	case len(configuration.Transports) > maxTransports:
		return &messenger.Error{
			At: configuration.Transports[maxTransports].At,
			Message: fmt.Sprintf("there are %d transports; one resource holds %d",
				len(configuration.Transports), maxTransports),
		}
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

// declarer builds the Declaration of one transport.
type declarer struct {
	configuration *messenger.Configuration
	transport     *messenger.Transport
	location      location
	options       Options
	secrets       map[string]bool // the names that are taken
	result        Declaration
	unbounded     []string // the unknown terms of the window
}

func (d *declarer) declare() (Declaration, error) {
	transport := d.transport
	d.result = Declaration{Name: transport.Name, At: transport.At}
	switch {
	case transport.Name == "" || len([]rune(transport.Name)) > maxTransportName:
		return d.result, &messenger.Error{
			At: transport.At, Message: fmt.Sprintf("the transport's name has %d characters; a resource holds 1 to %d",
				len([]rune(transport.Name)), maxTransportName),
		}
	case strings.ContainsFunc(transport.Name, unicode.IsControl):
		return d.result, &messenger.Error{
			At: transport.At, Message: "the transport's name has a control character, which the API rejects",
		}
	case transport.Name == v1alpha1.ReservedLeaseTransportName:
		return d.result, &messenger.Error{
			At: transport.At, Message: "the transport name " + transport.Name + " is reserved for leases",
		}
	case transport.Name == v1alpha1.ReservedTransportName:
		return d.result, &messenger.Error{
			At: transport.At, Message: "the transport name " + transport.Name + " is reserved for drills",
		}
	}
	d.declareType()
	d.declareInbox()
	if err := d.declareTargets(); err != nil {
		return d.result, err
	}
	if err := d.declareRedelivery(); err != nil {
		return d.result, err
	}
	d.noteCooldown()
	d.declareWindow()
	d.declareObserve()
	d.declareScan()
	d.remarkOnMessages()
	return d.result, nil
}

func (d *declarer) set(path, value string, kind Kind, source messenger.Field) {
	d.result.Fields = append(d.result.Fields, Field{Path: path, Value: value, Kind: kind, At: source.At, Key: source.Key})
}

func (d *declarer) note(field string, at messenger.Position, format string, arguments ...any) {
	d.result.Notes = append(d.result.Notes, Note{
		Transport: d.transport.Name, Field: field, Message: fmt.Sprintf(format, arguments...), At: at,
	})
}

func (d *declarer) remark(at messenger.Position, format string, arguments ...any) {
	d.result.Remarks = append(d.result.Remarks, Note{
		Transport: d.transport.Name, Message: fmt.Sprintf(format, arguments...), At: at,
	})
}

// unknown adds a note for a value that could not be resolved.
func (d *declarer) unknown(field string, value messenger.Field) {
	variables, processor := value.Value.Variables(), value.Value.OpaqueProcessor()
	switch {
	case processor != "":
		d.note(field, value.At, "%s depends on the processor %s:, which import cannot evaluate: declare it",
			value.Key, messenger.MaskValue(processor))
		return
	case len(variables) > 0:
		d.note(field, value.At, "%s depends on %s: import again with --set-env or --env-file, or declare it",
			value.Key, strings.Join(variables, ", "))
		return
	}
	d.note(field, value.At, "%s is %s, which these files do not define: declare it",
		value.Key, messenger.MaskValue(value.Value.String()))
}

func (d *declarer) declareType() {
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

// whyUnknown explains why the broker is unknown, with the next step.
func (d *declarer) whyUnknown() string {
	dsn := d.transport.DSN
	variables, processor := dsn.Value.Variables(), dsn.Value.OpaqueProcessor()
	switch {
	case !dsn.IsSet():
		return "the transport has no DSN in these files, so its broker is not known"
	case processor != "":
		return fmt.Sprintf("the scheme of the DSN depends on the processor %s:, which import cannot evaluate: "+
			"declare the type", messenger.MaskValue(processor))
	case len(variables) > 0:
		return fmt.Sprintf("the scheme of the DSN depends on %s: import again with --set-env or --env-file",
			strings.Join(variables, ", "))
	case dsn.IsUnknown():
		return fmt.Sprintf("the DSN is %s, which these files do not define: declare the type",
			messenger.MaskValue(dsn.Value.String()))
	case dsn.Text() == "":
		return "the DSN is empty in these files: give its variable with --set-env or --env-file"
	}
	return "the DSN has no scheme in these files, so its broker is not known"
}

func (d *declarer) declareInbox() {
	transport := d.transport
	inbox := transport.Inbox
	switch {
	case inbox.IsUnknown():
		d.set("inbox", "true", Bool, inbox)
		d.unknown("inbox", inbox)
	case inbox.IsTrue() && locationOf(d.configuration, transport) != d.location:
		d.set("inbox", "false", Bool, d.elsewhere())
	case inbox.IsSet():
		d.set("inbox", fmt.Sprint(inbox.IsTrue()), Bool, inbox)
	default:
		d.set("inbox", "false",
			Bool, messenger.Field{Key: "transports." + transport.Name + " (no inbox)", At: transport.At})
	}
}

// elsewhere returns the field that places the transport's inbox in another table or database.
func (d *declarer) elsewhere() messenger.Field {
	for _, field := range []messenger.Field{d.transport.InboxConnection, d.transport.InboxTable} {
		if field.IsSet() {
			return field
		}
	}
	return d.transport.Inbox
}

// declareTargets names the outbox and the failure transport.
func (d *declarer) declareTargets() error {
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
			// The global failure transport applies to itself too, but Symfony does not resend there.
		case name == d.transport.Name:
			return &messenger.Error{
				At: target.field.At, Message: fmt.Sprintf("%s names the transport itself", target.field.Key),
			}
		case d.configuration.Transport(name) == nil:
			return &messenger.Error{
				At: target.field.At, Message: fmt.Sprintf("%s names %q, which is not a declared transport",
					target.field.Key, messenger.MaskValue(name)),
			}
		case target.path == "failureTransport" && !d.forwards():
			// A transport without a broker uses its failure transport only on request.
		default:
			d.set(target.path, name, Text, target.field)
		}
	}
	return nil
}

// forwards reports whether the transport may send messages to its failure transport.
func (d *declarer) forwards() bool {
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

// declareWindow sets the Unbounded placeholder if a term of the window is unknown, or the broker is
// third-party.
func (d *declarer) declareWindow() {
	isThirdParty := d.isThirdParty()
	if len(d.unbounded) == 0 && !isThirdParty {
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
	if !isThirdParty {
		answer := "Declare the missing values and delete the placeholder"
		if !d.transport.TypeKnown() { // the type alone would not do: the transport's options count, too
			answer = "Import again with the DSN, or declare the redelivery window"
		}
		d.note(window, source.At, "these files do not show %s, so nothing is pruned: %s is a placeholder. %s",
			strings.Join(d.unbounded, ", "), Unbounded, answer)
		return
	}
	question := "how long after handling can a message be redelivered by %s, including worker downtime?"
	if isFailureTransport(d.configuration, d.transport) {
		question = "how long may a failed message stay in %s, including its last redelivery?"
	}
	d.note(window, source.At, question+" Declare it here: %s is a placeholder that blocks pruning",
		d.transport.BrokerName(), Unbounded)
}

// isThirdParty reports whether the broker is known but has no transport type in the API.
func (d *declarer) isThirdParty() bool {
	return d.transport.TypeKnown() && d.transport.Type() == redelivery.Custom
}

// deferredSuffix marks a placeholder that does not block pruning.
const deferredSuffix = " (a placeholder: no transport with an inbox needs it yet)"

// deferNotes defers the redelivery notes of transports that do not affect the required retention.
func deferNotes(declarations []Declaration) {
	relevant := relevantTransports(declarations)
	for i := range declarations {
		if relevant[declarations[i].Name] {
			continue
		}
		for j := range declarations[i].Notes {
			note := &declarations[i].Notes[j]
			note.Deferred = strings.HasPrefix(note.Field, redeliveryField(""))
		}
		for j := range declarations[i].Fields {
			if field := &declarations[i].Fields[j]; field.Path == window && field.Value == Unbounded {
				field.Key += deferredSuffix
			}
		}
	}
}

// relevantTransports returns the transports with an inbox, the transports whose failed messages can
// be redispatched to them, and the outboxes and failure transports of both.
func relevantTransports(declarations []Declaration) map[string]bool {
	targets, auxiliary := map[string][]string{}, map[string]bool{}
	anyCovered := false
	for _, declaration := range declarations {
		anyCovered = anyCovered || declaration.covered()
		for _, path := range []string{"outbox", "failureTransport"} {
			if target, named := declaration.Field(path); named {
				targets[declaration.Name] = append(targets[declaration.Name], target.Value)
				auxiliary[target.Value] = true
			}
		}
	}
	var roots []string
	for _, declaration := range declarations {
		_, fails := declaration.Field("failureTransport")
		outbox, _ := declaration.Field("outbox")
		redispatches := (fails || len(targets[outbox.Value]) > 0) && !auxiliary[declaration.Name]
		if declaration.covered() || anyCovered && redispatches {
			roots = append(roots, declaration.Name)
		}
	}
	return messenger.Reachable(roots, func(name string) []string { return targets[name] })
}
