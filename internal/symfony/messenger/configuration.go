package messenger

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// Configuration is the merged Messenger configuration of all sources.
type Configuration struct {
	Sources     []Source
	Environment string

	// Unused lists the sources that contribute nothing in this environment.
	Unused []string

	// Declared is true if any source has a framework.messenger or messenger section. At is the
	// position of the first such section.
	Declared bool
	At       Position
	// Enabled is false if Messenger is explicitly disabled.
	Enabled bool

	IdentityStamps   Field
	DefaultBus       Field
	FailureTransport Field
	// RejectRedelivered is reject_redelivered_messages, which defaults to true.
	RejectRedelivered Field
	Transports        []*Transport
	Buses             []*Bus
	// WithoutBus is the buses key if it is present but empty. Symfony then creates no default bus.
	WithoutBus Field
	Routes     []Route
	Doctrine   Doctrine

	// Unrecognized lists the keys that Symfony's configuration tree does not define.
	Unrecognized []Unrecognized
	// UnknownKeys lists map keys that are PHP constants, such as a transport name. Their values
	// were skipped. Field.Key is the path of the enclosing map.
	UnknownKeys []Field
	// Imports lists the imports that were not loaded.
	Imports []Field
	// Incomplete is true if unreadable files may contain more configuration.
	Incomplete bool
	// DefaultedVariables maps each variable that fell back to a default to the position of that default.
	DefaultedVariables map[string]Position
	// GivenVariables is the subset of Options.Variables that the Messenger configuration uses.
	GivenVariables map[string]bool
}

// Field is one scalar of the configuration.
type Field struct {
	// Key is the path under framework.messenger, such as transports.orders.dsn. It is empty if the
	// field is absent.
	Key   string
	Value Expression
	Kind  Kind
	At    Position
}

// IsSet reports whether the field is present and not null.
func (f Field) IsSet() bool { return f.Key != "" && f.Kind != Null }

// Text returns the field's value, or "" if it is unset or unknown.
func (f Field) Text() string {
	text, known := f.Value.Known()
	if !known || !f.IsSet() || f.Kind == Opaque {
		return ""
	}
	return text
}

// IsUnknown reports whether the field's value can only be resolved by the running application.
func (f Field) IsUnknown() bool {
	_, known := f.Value.Known()
	return f.IsSet() && (!known || f.Kind == Opaque)
}

// IsTrue reports whether the field is known to be true.
func (f Field) IsTrue() bool { return dsn.IsTrue(f.Text()) }

// maxListedSources limits how many file names an error message lists.
const maxListedSources = 5

// Undeclared returns the error to report when no source configures Messenger.
func (c *Configuration) Undeclared() error {
	if c.Incomplete {
		return fmt.Errorf("no readable file configures Messenger for environment %s: "+
			"run %s and pass that file instead of --project", c.Environment, DebugConfig)
	}
	var names []string
	for _, source := range c.Sources[:min(len(c.Sources), maxListedSources)] {
		names = append(names, source.Name)
	}
	if more := len(c.Sources) - maxListedSources; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	if len(names) == 0 {
		names = []string{"the files"}
	}
	return fmt.Errorf("no framework.messenger or messenger section found in %s for environment %s",
		strings.Join(names, ", "), c.Environment)
}

// Transport returns the named transport, or nil.
func (c *Configuration) Transport(name string) *Transport {
	for _, transport := range c.Transports {
		if transport.Name == name {
			return transport
		}
	}
	return nil
}

// FailureTransportOf returns the transport's own failure transport, falling back to the global one.
func (c *Configuration) FailureTransportOf(transport *Transport) Field {
	if transport.FailureTransport.IsSet() {
		return transport.FailureTransport
	}
	return c.FailureTransport
}

// rejectRedelivered is the middleware that reject_redelivered_messages puts on every bus.
const rejectRedelivered = "reject_redelivered_message_middleware"

// HandlesRedelivered reports whether every bus passes messages that RabbitMQ redelivers to its
// handlers: reject_redelivered_messages is false and no bus lists the middleware explicitly.
func (c *Configuration) HandlesRedelivered() bool {
	option := c.RejectRedelivered
	return option.IsSet() && !option.IsUnknown() && !option.IsTrue() &&
		!slices.ContainsFunc(c.Buses, func(bus *Bus) bool { return bus.Has(rejectRedelivered) != nil })
}

// mayDeclareMore reports whether files that were not loaded may declare transports or buses.
func (c *Configuration) mayDeclareMore() bool { return c.Incomplete || len(c.Imports) > 0 }

// Contributing returns the names of the sources that are not in Unused.
func (c *Configuration) Contributing() []string {
	var names []string
	for _, source := range c.Sources {
		if !slices.Contains(c.Unused, source.Name) {
			names = append(names, source.Name)
		}
	}
	return names
}

// VariableNames returns the sorted keys of DefaultedVariables.
func (c *Configuration) VariableNames() []string {
	return slices.Sorted(maps.Keys(c.DefaultedVariables))
}

// Reachable returns the set of names that can be reached by following next, including those in from.
func Reachable(from []string, next func(name string) []string) map[string]bool {
	reached := map[string]bool{}
	for open := from; len(open) > 0; {
		name := open[0]
		open = open[1:]
		if !reached[name] {
			reached[name] = true
			open = append(open, next(name)...)
		}
	}
	return reached
}
