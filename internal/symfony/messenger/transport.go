package messenger

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// DefaultInboxTable is Symfony's default name of the inbox table.
const DefaultInboxTable = "messenger_inbox"

// Transport is a configured transport.
type Transport struct {
	// Value is the transport's section of the configuration.
	Value
	Name string
	DSN  Value
	// Type is Custom for a third-party bridge and for an unknown scheme.
	Type redelivery.Type
	// FailureTransport names the other transport that receives failed messages, if any.
	FailureTransport Value
	// Outbox names the outbox transport, if any.
	Outbox Value
	// HasInbox is true if Symfony records handled messages in Inbox.
	HasInbox bool
	Inbox    Inbox

	parsed *dsn.DSN
	// options holds the options map and the DSN's options, in increasing order of precedence.
	options []Value
}

// Inbox identifies an inbox table. Table is in lower case, because Symfony does not quote it.
type Inbox struct{ Connection, Table string }

func (c *Configuration) readTransports() error {
	for _, value := range c.Get("transports").Children() {
		t := c.addTransport(value, value.Get("dsn"))
		outbox := value.Get("outbox")
		if outbox.text == "" || outbox.IsFalse() {
			continue
		}
		isPlainName := isName(outbox.text) && !strings.Contains(outbox.text, ":")
		switch {
		case c.Get("transports").has(outbox.text) || isPlainName:
			t.Outbox = outbox
		case c.Get("transports").has(t.Name + ".outbox"):
			return errorAt(outbox.At, "%s creates the transport %s.outbox, which already exists", outbox.Key, t.Name)
		default: // For a DSN, Symfony creates a transport that inherits two settings.
			value.name += ".outbox"
			value.children = []Value{value.Get("retry_strategy"), value.Get("failure_transport")}
			t.Outbox = outbox.withText(c.addTransport(value, outbox).Name)
		}
	}
	return nil
}

func (c *Configuration) addTransport(value, address Value) *Transport {
	if c.isDevelopmentDSN(address) {
		// Keep the rest, which distinguishes the queues of transports that share the variable.
		address.text = unknownVariable(address.firstVariable) + address.text
	}
	t := &Transport{Value: value, Name: value.name, DSN: address, parsed: dsn.Parse(address.text)}
	t.Type = t.parsed.Type
	t.readOptions()
	t.HasInbox = value.Get("inbox", "enabled").IsTrue()
	t.Inbox = Inbox{
		Connection: cmp.Or(value.Get("inbox", "connection").text, c.Doctrine.connections.defaultEntry()),
		Table:      strings.ToLower(cmp.Or(value.Get("inbox", "table_name").text, DefaultInboxTable)),
	}
	failure := value.Get("failure_transport")
	if failure.text == "" {
		failure = c.Get("failure_transport")
	}
	syncForwards := t.Type == redelivery.Sync && t.Option("failure_transport").IsTrue()
	forwards := t.Type.HasBroker() || syncForwards
	if forwards && failure.text != "" && failure.text != t.Name {
		t.FailureTransport = failure
	}
	c.Transports = append(c.Transports, t)
	return t
}

// isDevelopmentDSN reports whether a variable's DSN says nothing about production: .env often leaves
// it empty, or names no broker. Assuming no broker would also drop the failure transport, and so
// permit deleting the records of waiting messages.
func (c *Configuration) isDevelopmentDSN(address Value) bool {
	if address.firstVariable == "" || strings.HasPrefix(address.text, string(dsn.PlaceholderStart)) {
		return false
	}
	parsed := dsn.Parse(address.text)
	if parsed.Scheme == "" && !address.IsUnknown() {
		return true
	}
	replacesBroker := !parsed.Type.HasBroker() && parsed.Scheme != "schedule"
	return replacesBroker && slices.Contains(c.Assumed, address.firstVariable)
}

func (t *Transport) readOptions() {
	var inDSN []Value
	for _, option := range slices.Concat(t.parsed.Query, t.parsed.PathOptions()) {
		if option.Name == "use_notify" {
			continue // Symfony reads it only from the options map.
		}
		value := t.DSN.withText(option.Value)
		for _, name := range slices.Backward(option.Sub[:min(len(option.Sub), maxDepth)]) {
			value.name = name
			value = Value{At: t.DSN.At, kind: mapKind, children: []Value{value}}
		}
		value.name = option.Name
		value.Key = t.DSN.Key + "?" + option.Name
		inDSN = append(inDSN, value)
	}
	switch inMap := t.Get("options").Children(); t.Type {
	case redelivery.Beanstalkd, redelivery.MongoDB, redelivery.Sync:
		t.options = slices.Concat(inDSN, inMap)
	default:
		t.options = slices.Concat(inMap, inDSN)
	}
}

// Option returns the effective value of an option, from the DSN or the options map.
func (t *Transport) Option(name string) Value {
	for _, option := range slices.Backward(t.options) {
		if option.name == name && option.IsSet() {
			return option
		}
	}
	return t.Get("options", name)
}

func (t *Transport) optionOr(name, fallback string) Value {
	if option := t.Option(name); option.IsSet() {
		return option
	}
	return t.DSN.withText(fallback)
}

// DSNKnown reports whether the DSN shows the transport's type and which options it sets. Its
// credentials, host and option values may still be unknown.
func (t *Transport) DSNKnown() bool {
	switch {
	case t.parsed.Scheme == "":
		return false
	case t.Type == redelivery.Custom:
		return true
	case t.Type == redelivery.Doctrine: // any variable may add a table_name
		return !t.DSN.IsUnknown()
	case hasPlaceholder(t.parsed.Host) && t.parsed.Path == "": // the variable may include a path
		return false
	}
	return !slices.ContainsFunc(t.options, func(option Value) bool { return hasPlaceholder(option.name) })
}

// Connection returns the connection of a Doctrine transport.
func (t *Transport) Connection() string { return cmp.Or(t.parsed.Host, "default") }

// symfonySerializers matches the services and classes of the serializers that Symfony ships.
var symfonySerializers = regexp.MustCompile(
	`^messenger\.transport\.(native_php|symfony|interop)_serializer$|^Symfony\\Component\\Messenger\\`)

// CustomSerializer returns the setting that gives t a serializer that is not Symfony's. The result is
// null if there is no such setting.
func (c *Configuration) CustomSerializer(t *Transport) Value {
	serializer := t.Get("serializer")
	if serializer.text == "" || serializer.text == "messenger.default_serializer" {
		serializer = c.Get("serializer", "default_serializer")
	}
	if serializer.text == "" || symfonySerializers.MatchString(serializer.text) {
		return Value{}
	}
	return serializer
}

// UsesClaimCheck reports whether the transport stores large envelopes outside its queue.
func (t *Transport) UsesClaimCheck() bool {
	claim := t.Get("claim_check")
	isConfigured := claim.Get("cache_pool").IsSet() || claim.text != ""
	isDisabled := claim.IsFalse() || claim.Get("enabled").IsFalse()
	return isConfigured && !isDisabled
}

// KeepsHandled returns an option that makes, or may make, the broker keep handled messages. The
// result is null if there is no such option.
func (t *Transport) KeepsHandled() Value {
	if exchanges := t.QueueArguments("x-dead-letter-exchange"); len(exchanges) > 0 {
		return exchanges[0]
	}
	for _, name := range []string{"delete_after_ack", "delete_after_reject"} {
		if option := t.Option(name); t.Type == redelivery.Redis && option.IsSet() && !option.IsTrue() {
			return option
		}
	}
	bury := t.Option("bury_on_reject")
	if on, valid := dsn.ParseBool(bury.text); on || !valid {
		return bury
	}
	return Value{}
}
