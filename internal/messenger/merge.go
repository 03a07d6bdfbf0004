package messenger

import (
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// mergeMessenger merges one resolved framework.messenger block over what the blocks
// before it declared: scalars and lists of middleware replace, transports, buses and
// routes merge by name, each option of a transport replaces the whole option.
func (l *loader) mergeMessenger(block *Value) {
	configuration := l.configuration
	if !configuration.Declared {
		configuration.Declared, configuration.At = true, block.At
	}
	switch block.Kind {
	case Null:
		configuration.Enabled = true
		return
	case Bool:
		configuration.Enabled = dsn.IsTrue(block.Text.text)
		return
	case List:
		if len(block.Items) > 0 {
			l.failures.add(block.At, "messenger is %s, not a map", block.Kind)
			return
		}
	case Map: // without the key enabled it stays as it was
	default:
		l.failures.add(block.At, "messenger is %s, not a map", block.Kind)
		return
	}
	for _, entry := range l.plurals("", normalize(block.Entries), messengerPlurals) {
		l.recognize(messengerKeys, "key of messenger", "", entry)
		switch entry.Key {
		case "enabled":
			// A variable counts as true: Symfony looks at it before it has a value.
			configuration.Enabled = l.boolean("enabled", entry).IsTrue() || entry.Value.dynamic
		case "identity_stamps":
			configuration.IdentityStamps = l.boolean("identity_stamps", entry)
		case "default_bus":
			configuration.DefaultBus = l.named(l.scalar("default_bus", entry))
		case "failure_transport":
			configuration.FailureTransport = l.named(l.scalar("failure_transport", entry))
		case "reject_redelivered_messages":
			configuration.RejectRedelivered = l.boolean("reject_redelivered_messages", entry)
		case "transports":
			for _, transport := range l.namedChildren("name", "transports", entry) {
				l.mergeTransport(transport)
			}
		case "buses":
			l.mergeBuses(entry)
		case "reset_on_message":
			l.boolean("reset_on_message", entry)
		case "serializer":
			l.defaultSerializer(entry)
		case "deduplication":
			l.deduplication(entry)
		case "routing":
			if entry.Value.Kind == List && len(entry.Value.Items) > 0 {
				l.failures.add(entry.At, "routing is a list: write a map of message classes to transports")
				continue
			}
			for _, route := range l.children("routing", entry) {
				l.mergeRoute(route)
			}
		}
	}
}

// defaultSerializer checks what says how messages are written; nothing here depends on it.
func (l *loader) defaultSerializer(entry Entry) {
	for _, child := range normalize(l.children("serializer", entry)) {
		if child.Key == "default_serializer" {
			l.scalar("serializer.default_serializer", child)
		}
	}
}

// scalar reads a node that Symfony declares as a scalar.
func (l *loader) scalar(key string, entry Entry) Field {
	switch {
	case !l.providesOne(key, entry.Value):
		return Field{}
	case entry.Value.Kind == List, entry.Value.Kind == Map:
		l.failures.add(entry.At, "%s is %s, where Symfony expects one value", key, entry.Value.Kind)
		return Field{}
	case entry.Value.tagged:
		l.failures.add(entry.Value.At, "%s has a tag of the service container, where Symfony expects one value", key)
		return Field{}
	}
	field := fieldOf(key, entry.Value)
	if entry.Value.Kind == Null {
		field.At = entry.At
	}
	return field
}

// named refuses a DSN where a name belongs: it would be quoted, and written to manifests.
func (l *loader) named(field Field) Field {
	if holdsDSN(field.Value.String()) {
		l.failures.add(field.At, "%s holds a DSN, where a name belongs", field.Key)
		return Field{}
	}
	return field
}

func holdsDSN(name string) bool { return strings.Contains(name, "://") }

// switched reads a node that can be true, false or a map with its own enabled.
func (l *loader) switched(key string, entry Entry) Field {
	if !l.providesNoMap(key, entry) {
		return Field{}
	}
	if entry.Value.Kind != Map && (entry.Value.Kind != List || len(entry.Value.Items) > 0) {
		return l.boolean(key, entry)
	}
	for _, child := range entry.Value.Entries {
		if child.Key != "enabled" {
			continue
		}
		enabled := l.boolean(key+".enabled", child)
		if enabled.Key != "" && child.Value.dynamic { // it counts as true: Symfony looks at it before it has a value
			enabled.Kind, enabled.Value = Bool, literal("true")
		}
		return enabled
	}
	return Field{Key: key, Kind: Bool, Value: literal("true"), At: entry.At}
}

// boolean reads a node that Symfony declares as a boolean: it refuses a string or a
// number, however true it looks. Null is true.
func (l *loader) boolean(key string, entry Entry) Field {
	field := l.scalar(key, entry)
	switch {
	case field.Key == "": // refused already
	case !entry.Value.provides("bool"):
		l.failures.add(field.At, "%s is a variable that Symfony takes for a string: write %%env(bool:VARIABLE)%%", field.Key)
	case field.Kind == Null:
		field.Kind, field.Value = Bool, literal("true")
	case field.Kind == Bool, field.IsUnknown(), entry.Value.dynamic:
	default:
		l.failures.add(field.At, "%s is %s: Symfony takes only true or false here, without quotes; in YAML 1.2, yes, no, on and off are strings", key, field.Kind)
	}
	return field
}

// sourceServes are the maps whose keys nobody else refers to by their value, so the source of a PHP constant
// tells them apart as well.
var sourceServes = []string{"buses", "routing"}

// children reads a node of named children. To PHP a list is a map of its indexes.
func (l *loader) children(key string, entry Entry) []Entry {
	if !l.providesNoMap(key, entry) {
		return nil
	}
	switch entry.Value.Kind {
	case Map:
		children := make([]Entry, 0, len(entry.Value.Entries))
		for _, child := range entry.Value.Entries {
			if child.Constant && !slices.Contains(sourceServes, key) { // the text would be taken for a name
				l.configuration.UnknownKeys = append(l.configuration.UnknownKeys, Field{Key: key, Value: literal(child.Key), Kind: Opaque, At: child.At})
				continue
			}
			children = append(children, child)
		}
		return children
	case List:
		return numbered(entry.Value.Items)
	case Null:
		return nil
	case Bool:
		if entry.Value.Text.text == "true" {
			return nil
		}
	}
	l.failures.add(entry.At, "%s is %s, not a map of names", key, entry.Value.Kind)
	return nil
}

func (l *loader) mergeTransport(entry Entry) {
	if holdsDSN(entry.Key) {
		l.failures.add(entry.At, "the name of a transport holds a DSN: write NAME: 'DSN'")
		return
	}
	key := "transports." + entry.Key
	transport := l.configuration.Transport(entry.Key)
	if transport == nil {
		transport = &Transport{Name: entry.Key, At: entry.At}
		l.configuration.Transports = append(l.configuration.Transports, transport)
	}
	value := entry.Value
	switch {
	case value.Kind == Null, value.Kind == Bool && value.Text.text == "true", value.Kind == List && len(value.Items) == 0:
		return
	case !l.providesOne(key, value):
		return
	case value.Kind == Text, value.Kind == Opaque && !value.tagged:
		transport.DSN = fieldOf(key, value)
		return
	case value.Kind == Map:
	default:
		l.failures.add(entry.At, "%s is %s, where Symfony expects a DSN or a map", key, entry.Value.Kind)
		return
	}
	for _, child := range l.plurals(key+".", normalize(entry.Value.Entries), transportPlurals) {
		l.recognize(transportKeys, "key of a transport", key+".", child)
		path := key + "." + child.Key
		switch child.Key {
		case "dsn":
			transport.DSN = l.scalar(path, child)
		case "options":
			l.mergeOptions(transport, path, child)
		case "failure_transport":
			transport.FailureTransport = l.named(l.scalar(path, child))
		case "retry_strategy":
			l.mergeStrategy(retryStrategy, transport.Retry.field, path, child)
		case "cooldown_strategy":
			l.mergeCooldown(&transport.Cooldown, path, child)
		case "serializer":
			transport.Serializer = l.scalar(path, child)
		case "rate_limiter":
			transport.RateLimiter = l.scalar(path, child)
		case "outbox":
			transport.Outbox = l.outbox(path, child)
		case "inbox":
			l.mergeInbox(transport, path, child)
		default:
			l.checkTransport(path, child)
		}
	}
}

func (l *loader) mergeOptions(transport *Transport, path string, entry Entry) {
	if !l.providesNoMap(path, entry) {
		return
	}
	switch entry.Value.Kind {
	case Text, Opaque:
		if field := fieldOf(path, entry.Value); !entry.Value.tagged && field.IsUnknown() { // a parameter of another file
			transport.UnknownOptions = field
			return
		}
		l.failures.add(entry.At, "%s is %s, where Symfony expects a map", path, entry.Value.Kind)
		return
	case Null:
		return
	}
	for _, option := range l.namedChildren("key", path, entry) {
		field := fieldOf(path+"."+option.Key, option.Value)
		if option.Value.Kind == Null {
			field.At = option.At
		}
		transport.setDeclared(Option{Name: option.Key, Field: field, At: option.At, Nested: option.Value})
	}
}
