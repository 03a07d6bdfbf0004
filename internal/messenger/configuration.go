package messenger

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// Configuration is what the sources declare together.
type Configuration struct {
	Sources     []Source
	Environment string

	// Unused are the sources of which nothing counts: they hold neither Messenger nor what it refers to,
	// or only for other environments.
	Unused []string

	// Declared says that a source holds framework.messenger or messenger, and At where the first does.
	Declared bool
	At       Position
	// Enabled is false after messenger: false.
	Enabled bool

	IdentityStamps   Field
	DefaultBus       Field
	FailureTransport Field
	// RejectRedelivered is reject_redelivered_messages: it is on when it is not set.
	RejectRedelivered Field
	Transports        []*Transport
	Buses             []*Bus
	// WithoutBus is buses where it is there and names none: Symfony then makes no bus of its own.
	WithoutBus Field
	Routes     []Route
	Doctrine   Doctrine

	// Unrecognized are the keys of Messenger, its transports and buses that Symfony refuses.
	Unrecognized []Unrecognized
	// UnknownKeys are keys that are PHP constants, such as the name of a transport, and where they stand:
	// Key is the path of the map. What belongs to them was not read.
	UnknownKeys []Field
	// Imports are what the sources import and nobody read.
	Imports []Field
	// Incomplete says that files which could not be read may declare more.
	Incomplete bool
	// DefaultedVariables are variables that nobody gave, and where the default that was used stands.
	DefaultedVariables map[string]Position
	// GivenVariables are the given variables whose values Messenger's configuration has.
	GivenVariables map[string]bool
}

// Field is one scalar of the configuration.
type Field struct {
	// Key is its path below framework.messenger, such as transports.orders.dsn; "" when it is not set.
	Key   string
	Value Expression
	Kind  Kind
	At    Position
}

// IsSet says whether the field has a value; null is none.
func (f Field) IsSet() bool { return f.Key != "" && f.Kind != Null }

// Text is the field's known text; "" when it is not set or not known.
func (f Field) Text() string {
	text, known := f.Value.Known()
	if !known || !f.IsSet() || f.Kind == Opaque {
		return ""
	}
	return text
}

// IsUnknown says that the field has a value which only the application knows.
func (f Field) IsUnknown() bool {
	_, known := f.Value.Known()
	return f.IsSet() && (!known || f.Kind == Opaque)
}

// IsTrue says that the field is on; unknown is not.
func (f Field) IsTrue() bool { return dsn.IsTrue(f.Text()) }

// shownSources is the number of sources that a message names.
const shownSources = 5

// Undeclared says that no source configures Messenger, and what may.
func (c *Configuration) Undeclared() error {
	if c.Incomplete {
		return fmt.Errorf("no file that could be read holds framework.messenger or messenger for the environment %s: let Symfony write what the others say with %s, and name messenger.yaml in the place of --project", c.Environment, DebugConfig)
	}
	var names []string
	for _, source := range c.Sources[:min(len(c.Sources), shownSources)] {
		names = append(names, source.Name)
	}
	if more := len(c.Sources) - shownSources; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	if len(names) == 0 {
		names = []string{"the files"}
	}
	return fmt.Errorf("none of %s holds framework.messenger or messenger for the environment %s", strings.Join(names, ", "), c.Environment)
}

// Transport returns a transport by its name; nil when there is none.
func (c *Configuration) Transport(name string) *Transport {
	for _, transport := range c.Transports {
		if transport.Name == name {
			return transport
		}
	}
	return nil
}

// FailureTransportOf is the transport's own failure transport, else the global one.
func (c *Configuration) FailureTransportOf(transport *Transport) Field {
	if transport.FailureTransport.IsSet() {
		return transport.FailureTransport
	}
	return c.FailureTransport
}

// rejectRedelivered is the middleware that reject_redelivered_messages puts on every bus.
const rejectRedelivered = "reject_redelivered_message_middleware"

// HandlesRedelivered says that a message that RabbitMQ redelivers reaches the handlers, on
// every bus: reject_redelivered_messages is off, and no bus has the middleware all the same.
func (c *Configuration) HandlesRedelivered() bool {
	option := c.RejectRedelivered
	return option.IsSet() && !option.IsUnknown() && !option.IsTrue() &&
		!slices.ContainsFunc(c.Buses, func(bus *Bus) bool { return bus.Has(rejectRedelivered) != nil })
}

// mayDeclareMore says that transports and buses may stand in files that were not read.
func (c *Configuration) mayDeclareMore() bool { return c.Incomplete || len(c.Imports) > 0 }

// Contributing are the names of the sources of which something counts.
func (c *Configuration) Contributing() []string {
	var names []string
	for _, source := range c.Sources {
		if !slices.Contains(c.Unused, source.Name) {
			names = append(names, source.Name)
		}
	}
	return names
}

// Source returns a source by its name.
func (c *Configuration) Source(name string) Source {
	for _, source := range c.Sources {
		if source.Name == name {
			return source
		}
	}
	return Source{Name: name}
}

// VariableNames are the names of the variables whose defaults were used, sorted.
func (c *Configuration) VariableNames() []string {
	return slices.Sorted(maps.Keys(c.DefaultedVariables))
}
