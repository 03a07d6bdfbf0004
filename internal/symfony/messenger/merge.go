package messenger

import (
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// mergeMessenger merges a resolved messenger block into the configuration. Transports, buses and
// routes merge by name. Scalars, middleware lists and individual transport options are replaced.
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
	case Map: // Enabled changes only if the map has an enabled key
	default:
		l.failures.add(block.At, "messenger is %s, not a map", block.Kind)
		return
	}
	for _, entry := range l.pluralize("", normalize(block.Entries), messengerPlurals) {
		l.checkKey(messengerKeys, "messenger key", "", entry)
		switch entry.Key {
		case "enabled":
			// A variable counts as true, because Symfony tests its placeholder before resolving it.
			configuration.Enabled = l.boolean("enabled", entry).IsTrue() || entry.Value.dynamic
		case "identity_stamps":
			configuration.IdentityStamps = l.boolean("identity_stamps", entry)
		case "default_bus":
			configuration.DefaultBus = l.requireName(l.scalar("default_bus", entry))
		case "failure_transport":
			configuration.FailureTransport = l.requireName(l.scalar("failure_transport", entry))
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
			l.checkSerializer(entry)
		case "deduplication":
			l.checkDeduplication(entry)
		case "routing":
			if entry.Value.Kind == List && len(entry.Value.Items) > 0 {
				l.failures.add(entry.At, "routing is a list: use a map of message classes to transports")
				continue
			}
			for _, route := range l.children("routing", entry) {
				l.mergeRoute(route)
			}
		}
	}
}

// checkSerializer validates the serializer section, whose values this package does not use.
func (l *loader) checkSerializer(entry Entry) {
	for _, child := range normalize(l.children("serializer", entry)) {
		if child.Key == "default_serializer" {
			l.scalar("serializer.default_serializer", child)
		}
	}
}

// scalar reads a node that Symfony declares as a scalar.
func (l *loader) scalar(key string, entry Entry) Field {
	switch {
	case !l.requireScalarType(key, entry.Value):
		return Field{}
	case entry.Value.Kind == List, entry.Value.Kind == Map:
		l.failures.add(entry.At, "%s is %s, not a scalar", key, entry.Value.Kind)
		return Field{}
	case entry.Value.tagged:
		l.failures.add(entry.Value.At, "%s has a service container tag, but must be a scalar", key)
		return Field{}
	}
	field := fieldOf(key, entry.Value)
	if entry.Value.Kind == Null {
		field.At = entry.At
	}
	return field
}

// requireName rejects a DSN in a field that should be a name. Names appear in messages and
// manifests, so the DSN's credentials would leak.
func (l *loader) requireName(field Field) Field {
	if containsDSN(field.Value.String()) {
		l.failures.add(field.At, "%s must be a name, not a DSN", field.Key)
		return Field{}
	}
	return field
}

func containsDSN(name string) bool { return strings.Contains(name, "://") }

// enabledFlag reads a node that is true, false, or a map with an optional enabled key.
func (l *loader) enabledFlag(key string, entry Entry) Field {
	if !l.requireStatic(key, entry) {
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
		if enabled.Key != "" && child.Value.dynamic { // Symfony tests the placeholder, which is truthy
			enabled.Kind, enabled.Value = Bool, literal("true")
		}
		return enabled
	}
	return Field{Key: key, Kind: Bool, Value: literal("true"), At: entry.At}
}

// boolean reads a boolean node. Like Symfony, it rejects strings and numbers and treats null as true.
func (l *loader) boolean(key string, entry Entry) Field {
	field := l.scalar(key, entry)
	switch {
	case field.Key == "": // already reported
	case !entry.Value.provides("bool"):
		l.failures.add(field.At, "%s is a variable that is not a boolean: use %%env(bool:VARIABLE)%%", field.Key)
	case field.Kind == Null:
		field.Kind, field.Value = Bool, literal("true")
	case field.Kind == Bool, field.IsUnknown(), entry.Value.dynamic:
	default:
		l.failures.add(field.At, "%s is %s: use true or false without quotes (yes, no, on and off are strings)", key,
			field.Kind)
	}
	return field
}

// constantKeysAllowed lists the maps whose keys only need to be distinct, so that the source text
// of a PHP constant can serve as the key.
var constantKeysAllowed = []string{"buses", "routing"}

// children returns the entries of a map node. As in PHP, a list is a map keyed by index.
func (l *loader) children(key string, entry Entry) []Entry {
	if !l.requireStatic(key, entry) {
		return nil
	}
	switch entry.Value.Kind {
	case Map:
		children := make([]Entry, 0, len(entry.Value.Entries))
		for _, child := range entry.Value.Entries {
			if child.Constant && !slices.Contains(constantKeysAllowed, key) { // the actual name is unknown
				l.configuration.UnknownKeys = append(l.configuration.UnknownKeys, Field{
					Key:   key,
					Value: literal(child.Key),
					Kind:  Opaque,
					At:    child.At,
				})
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
	if containsDSN(entry.Key) {
		l.failures.add(entry.At, "a transport name must not be a DSN: use NAME: 'DSN'")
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
	case !l.requireScalarType(key, value):
		return
	case value.Kind == Text, value.Kind == Opaque && !value.tagged:
		transport.DSN = fieldOf(key, value)
		return
	case value.Kind == Map:
	default:
		l.failures.add(entry.At, "%s is %s, not a DSN or a map", key, entry.Value.Kind)
		return
	}
	for _, child := range l.pluralize(key+".", normalize(entry.Value.Entries), transportPlurals) {
		l.checkKey(transportKeys, "transport key", key+".", child)
		path := key + "." + child.Key
		switch child.Key {
		case "dsn":
			transport.DSN = l.scalar(path, child)
		case "options":
			l.mergeOptions(transport, path, child)
		case "failure_transport":
			transport.FailureTransport = l.requireName(l.scalar(path, child))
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
	if !l.requireStatic(path, entry) {
		return
	}
	switch entry.Value.Kind {
	case Text, Opaque:
		if field := fieldOf(path, entry.Value); !entry.Value.tagged && field.IsUnknown() { // a parameter from an unread file
			transport.UnknownOptions = field
			return
		}
		l.failures.add(entry.At, "%s is %s, not a map", path, entry.Value.Kind)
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
