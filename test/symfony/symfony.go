// Package symfony provides test fixtures: Symfony's table definitions and serialized Messenger
// messages.
package symfony

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

// InboxTable creates the inbox table of Symfony 8.2, without its index.
const InboxTable = `CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL,
	handled_at timestamp(0) NOT NULL, PRIMARY KEY (consumer, message_id))`

// InboxIndex creates Symfony's index on the inbox table, with the name that Doctrine generates.
const InboxIndex = `CREATE INDEX idx_45cfa50d705b37276f4b26c ON messenger_inbox (consumer, handled_at)`

// MessagesTable creates the Doctrine transport's table. Its defaults make a new message available
// immediately.
const MessagesTable = `CREATE TABLE messenger_messages (id bigserial PRIMARY KEY, body text NOT NULL, headers text NOT NULL,
	queue_name varchar(190) NOT NULL, created_at timestamp(0) NOT NULL DEFAULT (now() AT TIME ZONE 'utc'),
	available_at timestamp(0) NOT NULL DEFAULT (now() AT TIME ZONE 'utc'), delivered_at timestamp(0))`

const (
	stamp    = `Symfony\Component\Messenger\Stamp\MessageIdStamp`
	envelope = `Symfony\Component\Messenger\Envelope`
	message  = `App\Message\Order`
	failure  = `Symfony\Component\Messenger\Exception\MessageDecodingFailedException`
)

// JSON returns a message in the JSON serializer's format, which stores stamps in the headers.
func JSON(id string) (headers, body string) {
	return encoded(map[string]string{
		"type":                     message,
		"X-Message-Stamp-" + stamp: encoded([]map[string]string{{"id": id}}),
		`X-Message-Stamp-Symfony\Component\Messenger\Stamp\DelayStamp`: `[{"delay":1000}]`,
	}), `{"order":5}`
}

// PHP returns a message in the PHP serializer's format, which stores the escaped envelope in the body.
func PHP(id string) (headers, body string) {
	return "[]", AddSlashes(Envelope(id))
}

// Envelope returns a PHP-serialized envelope with a MessageIdStamp.
func Envelope(id string) string {
	return object(envelope, private(envelope, "stamps"),
		`a:1:{`+text(stamp)+`a:1:{i:0;`+object(stamp, private(stamp, "id"), text(id))+`}}`,
		private(envelope, "message"), object(message, text("text"), text("a'b")))
}

// Undecoded wraps body the way Symfony 8.1 and later do when they send an undecodable message to
// the failure transport.
func Undecoded(body string) string {
	return AddSlashes(object(envelope, private(envelope, "stamps"), `a:0:{}`,
		private(envelope, "message"), object(failure, text("encodedEnvelope"), `a:1:{`+text("body")+text(body)+`}`)))
}

// UndecodedJSON is like Undecoded for a message in the JSON serializer's format.
func UndecodedJSON(id string) string {
	headers, body := JSON(id)
	var all map[string]string
	if err := json.Unmarshal([]byte(headers), &all); err != nil {
		panic(err) // unreachable: JSON returns valid headers
	}
	return AddSlashes(object(envelope, private(envelope, "stamps"), `a:0:{}`,
		private(envelope, "message"), object(failure, text("encodedEnvelope"), `a:2:{`+text("body")+text(body)+
			text("headers")+`a:1:{`+text("X-Message-Stamp-"+stamp)+text(all["X-Message-Stamp-"+stamp])+`}}`)))
}

// Entry returns a message as Redis stores it, both in a stream's "message" field and in the delayed set.
func Entry(headers, body string) string {
	return encoded(map[string]any{"body": body, "headers": json.RawMessage(headers)})
}

// AddSlashes is PHP's addslashes.
func AddSlashes(text string) string {
	return strings.NewReplacer(`\`, `\\`, `"`, `\"`, `'`, `\'`, "\x00", `\0`).Replace(text)
}

func encoded(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// object serializes an object. properties alternates serialized names and values.
func object(class string, properties ...string) string {
	return fmt.Sprintf(`O:%s:%d:{%s}`, lengthPrefixed(class), len(properties)/2, strings.Join(properties, ""))
}

// private serializes the name of a private property.
func private(class, name string) string { return text("\x00" + class + "\x00" + name) }

func text(value string) string { return "s:" + lengthPrefixed(value) + ";" }

// lengthPrefixed returns length:"value", with the length in bytes. PHP does not escape the value.
func lengthPrefixed(value string) string { return strconv.Itoa(len(value)) + `:"` + value + `"` }
