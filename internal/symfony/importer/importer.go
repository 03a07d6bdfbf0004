// Package importer converts a Symfony Messenger configuration into a MessagingInbox manifest, and
// compares the two. It never guesses: a missing value becomes a Note, and a window that depends on
// it stays Unbounded, which blocks pruning until the user declares the value.
package importer

import (
	"fmt"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Unbounded is the longest duration that a manifest can hold (292 years). The operator
// refuses to prune while it is required.
const Unbounded = "2562047h"

// UnboundedDuration is Unbounded as a number.
const UnboundedDuration = 2_562_047 * time.Hour

// Options holds the settings that the configuration does not contain.
type Options struct {
	// Name and Namespace of the resource. Namespace may be empty.
	Name      string
	Namespace string
	// Secret is the name of the Secret with the database's URL.
	Secret string
	// Connection selects an inbox by its Doctrine connection. It may be empty if there is only one.
	Connection string
	// Table selects an inbox by its table. It may be empty if there is only one.
	Table string
}

// Kind is the kind of a field's value in the manifest.
type Kind int

// The kinds of values.
const (
	Text Kind = iota
	Bool
	Integer
)

// Field is one field of a transport in the manifest.
type Field struct {
	// Path below the transport, such as redelivery.retryStrategy.delay.
	Path  string
	Value string
	Kind  Kind
	// At and Key locate the value in the configuration. Key is "" for Symfony's default retention.
	At  messenger.Position
	Key string
}

// Origin returns the comment that names the value's source.
func (f Field) Origin() string {
	if f.Key == "" {
		return prunesByDefault
	}
	return originPrefix + origin(f.At, f.Key)
}

const (
	prunesByDefault = "Symfony prunes the table too, after 7 days by default"
	originPrefix    = "from "
	notePrefix      = "TODO(import) "
)

func origin(at messenger.Position, key string) string {
	at.Column = 0
	return egress.OneLine(fmt.Sprintf("%s %s", at, key))
}

// Note asks the user to declare a value that the configuration lacks.
type Note struct {
	// Transport is "" for a note about the whole resource.
	Transport string
	// Field is the path to set within the transport. Setting it resolves the note.
	Field   string
	Message string
	At      messenger.Position
	// Deferred is true if the required retention does not depend on the field. Such a note is not shown.
	Deferred bool
}

// Comment returns the note as a TODO comment.
func (n Note) Comment() string { return notePrefix + n.Field + ": " + egress.OneLine(n.Message) }

func (n Note) String() string {
	subject := n.Field
	switch {
	case n.Field == "":
		subject = n.Transport
	case n.Transport != "":
		subject = n.Transport + ": " + n.Field
	}
	return egress.OneLine(fmt.Sprintf("%s: %s: %s", n.At, subject, n.Message))
}

// Declaration holds the imported fields of one transport.
type Declaration struct {
	Name   string
	At     messenger.Position
	Fields []Field
	Notes  []Note
	// Remarks are informational and need no action.
	Remarks []Note

	// assumed fields are compared but not written, because an unknown DSN may override them.
	assumed []Field
}

// Field returns a field by its path.
func (d *Declaration) Field(path string) (Field, bool) {
	for _, field := range slices.Concat(d.Fields, d.assumed) {
		if field.Path == path {
			return field, true
		}
	}
	return Field{}, false
}

// covered reports whether the inbox records the transport's messages.
func (d *Declaration) covered() bool {
	inbox, _ := d.Field("inbox")
	return inbox.Value == "true"
}

// HasNote reports whether the user has to declare the field.
func (d *Declaration) HasNote(path string) bool {
	for _, note := range d.Notes {
		if note.Field == path {
			return true
		}
	}
	return false
}
