package messenger

import (
	"fmt"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/display"
)

// Configuration is the merged Messenger configuration.
type Configuration struct {
	// Value is the messenger section, with abbreviations expanded.
	Value
	Environment string
	Transports  []*Transport
	// Buses has at least one element. The first is the default bus.
	Buses    []Bus
	Doctrine Doctrine
	Code     Code

	// Complete is true if the input is a dump, the output of bin/console debug:config. Otherwise an
	// absent setting may still be set by a bundle.
	Complete bool
	// Unread names the files that Symfony may load but that were not read.
	Unread []string
	// Assumed names the variables whose value came from a .env file or a default.
	Assumed []string
	// Unset names the references in the variables' values that nothing sets.
	Unset []string
}

// DumpCommand returns the command that prints the complete configuration.
func (c *Configuration) DumpCommand() string {
	return "bin/console debug:config messenger --env=" + c.Environment
}

// DumpAdvice returns a sentence that asks for a dump.
func (c *Configuration) DumpAdvice() string {
	return fmt.Sprintf(`Add --console, or pass the output of %q ("framework messenger" before Symfony 8.2).`, c.DumpCommand())
}

// Advice returns a sentence that says how to provide an unknown value.
func (c *Configuration) Advice(value Value) string {
	if names := value.MissingVariables(); len(names) > 0 {
		advice := "Pass --set-env " + strings.Join(names, "=VALUE --set-env ") + "=VALUE with what production uses. " +
			"You can leave out credentials."
		if slices.Contains(c.Assumed, names[0]) {
			return "The value of " + names[0] + " in .env, or its default, was ignored because production may use another one. " + advice
		}
		return advice
	}
	if c.Complete {
		return "Replace it with a plain value in the dump."
	}
	return c.DumpAdvice()
}

// AssumedWarning returns one message about all assumed variables, or "".
func (c *Configuration) AssumedWarning() string {
	if len(c.Assumed) == 0 {
		return ""
	}
	return fmt.Sprintf("Taken from .env files or defaults: %s. Pass --set-env if production differs.",
		MaskValue(strings.Join(c.Assumed, ", ")))
}

// UnreadWarning returns one message about all unread files, or "".
func (c *Configuration) UnreadWarning() string {
	if len(c.Unread) == 0 {
		return ""
	}
	return display.OneLine("Not read: " + strings.Join(c.Unread, ", ") + ". " + c.DumpAdvice())
}

// UnreadDoctrineWarning returns one message about the unread Doctrine files, or "".
func (c *Configuration) UnreadDoctrineWarning() string {
	if len(c.Doctrine.Unread) == 0 {
		return ""
	}
	return display.OneLine(fmt.Sprintf(`The inbox's database may be set in %s, which was not read. `+
		`Add --console, or pass the output of "bin/console debug:config doctrine --env=%s" as another file.`,
		strings.Join(c.Doctrine.Unread, ", "), c.Environment))
}

// Transport returns the named transport, or nil.
func (c *Configuration) Transport(name string) *Transport {
	for _, t := range c.Transports {
		if t.Name == name {
			return t
		}
	}
	return nil
}

// IsFailureTransport reports whether another transport sends its failed messages to t.
func (c *Configuration) IsFailureTransport(t *Transport) bool {
	return slices.ContainsFunc(c.Transports, func(other *Transport) bool { return other.FailureTransport.text == t.Name })
}

// IsOutbox reports whether t is the outbox of any transport.
func (c *Configuration) IsOutbox(t *Transport) bool {
	return slices.ContainsFunc(c.Transports, func(other *Transport) bool { return other.Outbox.text == t.Name })
}

// RejectsRedelivered reports whether any bus rejects the messages that RabbitMQ redelivers.
func (c *Configuration) RejectsRedelivered() bool {
	return !c.Get("reject_redelivered_messages").IsFalse() ||
		slices.ContainsFunc(c.Buses, func(bus Bus) bool { return bus.Index("reject_redelivered_message_middleware") >= 0 })
}

// Bus is a message bus.
type Bus struct {
	Name string
	// At is the position of the middleware list in effect, which replaces those of earlier files. Without
	// a list, it is the position of the bus.
	At Position
	// Middleware lists the bus's own middleware and the defaults that concern the inbox, in order.
	Middleware []Middleware
}

// Middleware is a middleware's short name and its arguments. An argument that is not a scalar is empty.
type Middleware struct {
	Name      string
	Arguments []string
}

// Index returns the position of the first middleware with one of the names, or -1.
func (b Bus) Index(names ...string) int {
	return slices.IndexFunc(b.Middleware, func(m Middleware) bool { return slices.Contains(names, m.Name) })
}

func (c *Configuration) readBuses() error {
	buses := c.Get("buses").Children()
	if len(buses) == 0 {
		buses = []Value{c.Get("buses", "messenger.bus.default")}
	}
	for _, value := range buses {
		middleware := value.Get("middleware")
		list, err := c.readMiddleware(middleware)
		if err != nil {
			return err
		}
		if !value.Get("default_middleware", "enabled").IsFalse() {
			list = slices.Insert(list, 0, Middleware{Name: "flow_context"})
			list = append(list, Middleware{Name: "send_message"}, Middleware{Name: "inbox"}, Middleware{Name: "handle_message"})
		}
		position := len(c.Buses)
		if value.name == c.Get("default_bus").text {
			position = 0
		}
		c.Buses = slices.Insert(c.Buses, position, Bus{Name: value.name, At: middleware.At, Middleware: list})
	}
	return nil
}

// readMiddleware reads one item or a list.
func (c *Configuration) readMiddleware(value Value) ([]Middleware, error) {
	items := value.Children()
	isSingleMap := value.kind == mapKind && len(items) > 0
	if value.kind == textKind || isSingleMap {
		items = []Value{value}
	}
	var list []Middleware
	for _, item := range items {
		middleware, err := c.readMiddlewareItem(item)
		if err != nil {
			return nil, err
		}
		list = append(list, middleware)
	}
	return list, nil
}

// readMiddlewareItem reads NAME, {NAME: ARGUMENTS} or {id, arguments}.
func (c *Configuration) readMiddlewareItem(item Value) (Middleware, error) {
	name := item.text
	var arguments Value
	if item.has("id") {
		name = item.Get("id").text
		arguments = item.Get("arguments")
	} else if len(item.children) == 1 {
		arguments = item.Children()[0]
		name = arguments.name
	}
	if name == "" || !isName(name) {
		return Middleware{}, c.unsupported(item.withText(name), "is not a middleware")
	}
	middleware := Middleware{Name: strings.TrimPrefix(name, "messenger.middleware.")}
	listsTransports := middleware.Name == InboxTransaction
	if listsTransports && arguments.kind == textKind {
		return Middleware{}, c.unsupported(arguments, "is not a list")
	}
	for _, argument := range arguments.Children() {
		if listsTransports && argument.Text() == "" {
			return Middleware{}, c.unsupported(argument, "is not a name")
		}
		middleware.Arguments = append(middleware.Arguments, argument.text)
	}
	return middleware, nil
}
