package importer

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/messenger"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// declareObserve refers to a Secret for the DSN, whose credentials never enter the manifest.
// Where the operator cannot look at the transport, it says why.
func (d *declaring) declareObserve() {
	transport := d.transport
	switch {
	case !transport.Type().HasBroker() || !transport.TypeKnown():
		return
	case messenger.SecretPlaceholder(transport.Type()) == "":
		d.remark(transport.DSN.At, "it is not observed: the operator cannot look at %s, so it neither counts the messages that wait there nor keeps their proofs longer than declared", transport.BrokerName())
		return
	case len(transport.Destinations()) > 1:
		d.note("observe", transport.DSN.At, "the transport reads %d queues, and observe looks at one: give each queue a transport of its own, or leave observe out and nothing counts what waits there%s", len(transport.Destinations()), d.accepting("observe"))
		return
	case hasRole(transport):
		without := " and declare redelivery.visibilityTimeout"
		if _, declared := d.result.Field(redeliveryField("visibilityTimeout")); declared {
			without = " and nothing counts what waits there" + d.accepting("observe")
		}
		d.note("observe", transport.DSN.At, "the DSN has no access_key, so the workers have a role in AWS, which the operator cannot take on: name a Secret with a DSN that has the keys of a user who may read the queue's attributes, or leave observe out%s", without)
		return
	}
	if !d.onInboxsConnection() {
		d.set("observe.urlSecretRef.name", d.secretName(), Text, transport.DSN)
		d.set("observe.urlSecretRef.key", secretKey, Text, transport.DSN)
	}
	d.noteAccess()
	for _, place := range transport.ObserveFields() {
		if !d.setKnown("observe."+place.Field, place.Value) && place.Needed {
			d.note("observe."+place.Field, transport.DSN.At, "its name is not known from these files: declare it")
		}
	}
}

// accepting says how a person leaves out what a note asks for, so that the next import does not ask again.
func (d *declaring) accepting(field string) string {
	return fmt.Sprintf(" (to accept that, add %s/%s to the annotation %s)", d.transport.Name, field, KeepAnnotation)
}

// onInboxsConnection says that the transport is a table in the inbox's own database, at
// which the operator looks without a Secret of its own.
func (d *declaring) onInboxsConnection() bool {
	connection, known := d.transport.DoctrineConnection()
	return known && connection == cmp.Or(d.place.connection, d.configuration.Doctrine.DefaultConnection())
}

// setKnown leaves out what is not known.
func (d *declaring) setKnown(path, value string) bool {
	known := value != "" && len(value) <= 255 && !strings.ContainsAny(value, "%@")
	if known {
		d.set(path, value, Text, d.transport.DSN)
	}
	return known
}

const secretKey = "url"

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// maxSecretName leaves room below the limit of 253 characters.
const maxSecretName = 200

func transportSecret(resource, transport string) string {
	name := resource + "-" + strings.Trim(notInNames.ReplaceAllString(strings.ToLower(transport), "-"), "-")
	if len(name) > maxSecretName {
		name = name[:maxSecretName]
	}
	return strings.Trim(name, "-.")
}

// secretName tells transports apart whose names become the same.
func (d *declaring) secretName() string {
	base := transportSecret(d.options.Name, d.transport.Name)
	name := base
	for number := 2; d.secrets[name]; number++ {
		name = fmt.Sprintf("%s-%d", base, number)
	}
	d.secrets[name] = true
	return name
}

// DatabaseSecret is the default name of the Secret with the database's URL.
func DatabaseSecret(resource string) string { return resource + "-database" }

// SecretCommand is the command that creates a Secret, with a placeholder for its value.
func SecretCommand(namespace, name, placeholder string) string {
	in := ""
	if namespace != "" {
		in = " --namespace " + namespace
	}
	return fmt.Sprintf("kubectl create secret generic %s%s --from-literal=%s='%s'", name, in, secretKey, placeholder)
}

const databasePlaceholder = "<the DATABASE_URL of the application>"

// Secrets are the commands that create the Secrets to which the manifest refers.
func Secrets(declarations []Declaration, options Options) []string {
	commands := []string{SecretCommand(options.Namespace, options.Secret, databasePlaceholder)}
	for _, declaration := range declarations {
		if name, ok := declaration.Field("observe.urlSecretRef.name"); ok {
			kind, _ := declaration.Field("type")
			commands = append(commands, SecretCommand(options.Namespace, name.Value, messenger.SecretPlaceholder(redelivery.Type(kind.Value))))
		}
	}
	return commands
}

// symfonysSerializers keep the stamps of a message, and so its id.
var symfonysSerializers = []string{"messenger.default_serializer", "messenger.transport.symfony_serializer", "messenger.transport.native_php_serializer"}

// remarkOnMessages says what a reader should know of how messages are kept and written.
func (d *declaring) remarkOnMessages() {
	transport := d.transport
	if kept := transport.Setting("delete_after_ack"); transport.SupportsOption("delete_after_ack") && kept.IsSet() && !kept.IsUnknown() && !kept.IsTrue() {
		d.remark(kept.At, "delete_after_ack is off, so handled messages stay in the stream: the counts of what waits are too high")
	}
	for _, holdsUp := range []messenger.Field{transport.RateLimiter, transport.Setting("prefetch_count")} {
		if transport.Inbox.IsTrue() && holdsUp.IsSet() && holdsUp.Text() != "0" {
			d.remark(holdsUp.At, "with %s a message can wait in its worker, before this looks for the proof: add the longest such wait to redelivery.maxHandlerTime", holdsUp.Key)
		}
	}
	if own := transport.Serializer; transport.Inbox.IsTrue() && own.IsSet() && !slices.Contains(symfonysSerializers, own.Text()) {
		d.remark(own.At, "the serializer %s must keep the stamps of a message: one of them carries the id by which the inbox recognises it", messenger.MaskValue(own.Value.String()))
	}
}
