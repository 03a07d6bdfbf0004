// Package queuesource identifies the tables and streams that hold waiting messages. It does no I/O, so
// the policy can import it.
package queuesource

import "strings"

// The text form of a Source is a format, not prose: reports carry it, and the lease row stores its digest.
const (
	serverSeparator = " at "
	streamPrefix    = "stream "
)

// Source identifies a table or stream that holds waiting messages. It never contains credentials.
// Reports and the status use its text form, NAME or "NAME at SERVER".
type Source struct {
	// Name is SCHEMA.TABLE for a Doctrine table, and "stream KEY" for a Redis stream.
	Name string
	// Server identifies the PostgreSQL or Redis database. It is empty for a table of the inbox's database.
	// It omits the login, because each new login would otherwise start a lease row without marks.
	Server string
}

// Stream returns the source of the Redis stream with this key.
func Stream(key, server string) Source { return Source{Name: streamPrefix + key, Server: server} }

// Parse is the inverse of Source.String. A name that contains " at " is taken for a source on
// another server, which only keeps records longer.
func Parse(text string) Source {
	name, server, _ := strings.Cut(text, serverSeparator)
	return Source{Name: name, Server: server}
}

// InInboxDatabase reports whether the source is a table of the inbox's database.
func (s Source) InInboxDatabase() bool { return s.Server == "" }

// IsStream reports whether the source is a Redis stream.
func (s Source) IsStream() bool { return strings.HasPrefix(s.Name, streamPrefix) }

// String returns the text form.
func (s Source) String() string {
	if s.InInboxDatabase() {
		return s.Name
	}
	return s.Name + serverSeparator + s.Server
}

// Compare orders sources by their text form.
func (s Source) Compare(other Source) int { return strings.Compare(s.String(), other.String()) }

// MarshalText returns the text form.
func (s Source) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText parses the text form.
func (s *Source) UnmarshalText(text []byte) error {
	*s = Parse(string(text))
	return nil
}
