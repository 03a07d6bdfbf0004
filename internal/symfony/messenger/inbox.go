package messenger

import (
	"math"
	"slices"
	"strings"
)

// DefaultInboxTable is Symfony's default for inbox.table_name.
const DefaultInboxTable = "messenger_inbox"

var inboxRetention = numberNode{integer: true, minimum: 1, maximum: math.Inf(1)}

// mergeInbox reads true, false, or a map.
func (l *loader) mergeInbox(transport *Transport, path string, entry Entry) {
	transport.Inbox = l.enabledFlag(path, entry)
	for _, child := range normalize(entry.Value.Entries) {
		l.checkKey(inboxKeys, "inbox key", path+".", child)
		switch key := path + "." + child.Key; child.Key {
		case "connection":
			transport.InboxConnection = l.requireName(l.scalar(key, child))
		case "table_name":
			transport.InboxTable = l.requireName(l.scalar(key, child))
		case "retention":
			transport.InboxRetention = l.scalar(key, child)
			l.checkNumber(transport.InboxRetention, child.Value, inboxRetention)
		}
	}
}

// finishInbox validates the merged inbox settings.
func (l *loader) finishInbox(transport *Transport) {
	if table := transport.InboxTable; table.Key != "" && !table.IsUnknown() && table.Text() == "" {
		l.failures.add(table.At, "%s is empty: set a table name or remove the key", table.Key)
	}
	l.checkRange(transport.InboxRetention, inboxRetention)
}

// outbox reads a transport name or a DSN. A value that is falsy in PHP disables the outbox.
func (l *loader) outbox(path string, entry Entry) Field {
	field := l.scalar(path, entry)
	if text, known := field.Value.Known(); known && slices.Contains([]string{"", "0", "false"}, text) {
		field.Kind = Null
	}
	return field
}

// addOutboxes adds the transport NAME.outbox that Symfony creates when the outbox of NAME is a DSN.
// It inherits the retry strategy and failure transport of NAME.
func (l *loader) addOutboxes() {
	for _, transport := range slices.Clone(l.configuration.Transports) {
		outbox := transport.Outbox
		if !isDSN(outbox) || l.configuration.Transport(outbox.Text()) != nil {
			continue
		}
		name := transport.Name + ".outbox"
		if l.configuration.Transport(name) != nil {
			l.failures.add(outbox.At,
				"%s is a DSN, so Symfony creates the transport %s, which already exists: rename that transport",
				outbox.Key, name)
			continue
		}
		result := &Transport{
			Name:             name,
			At:               outbox.At,
			DSN:              outbox,
			FailureTransport: transport.FailureTransport,
			Retry:            transport.Retry,
		}
		result.parseDSN()
		l.configuration.Transports = append(l.configuration.Transports, result)
		transport.Outbox = Field{Key: outbox.Key, Value: literal(name), Kind: Text, At: outbox.At}
	}
}

// isDSN reports whether Symfony treats an outbox value as a DSN rather than a transport name. It
// does so if the value contains a colon or a variable.
func isDSN(field Field) bool {
	return field.IsSet() &&
		(strings.Contains(field.Value.text, ":") || len(field.Value.Variables()) > 0 || field.Value.OpaqueProcessor() != "")
}
