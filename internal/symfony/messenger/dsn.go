package messenger

import (
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// DSN is a transport's parsed data source name. Its parts may contain unresolved variables.
type DSN struct {
	// Type is Custom if the scheme is unknown or none of Symfony's own bridges supports it.
	Type redelivery.Type
	// SchemeKnown is false if the scheme is missing or comes from an unresolved variable.
	SchemeKnown bool
	Scheme      string
	// Address is the host and path, without credentials.
	Address Expression
	// Host is host[:port] or a comma-separated list of them. For Doctrine it is a connection name.
	Host Expression
	// Path includes the leading slash.
	Path Expression
	// Credentials is true if the DSN contains a user, password or key.
	Credentials bool
	// Secrets lists the literal credentials in the DSN. They must not be printed.
	Secrets []string

	parsed dsn.DSN
}

// parseDSN sets t.Address and collects the options in the DSN. It runs after all sources are merged.
func (t *Transport) parseDSN() {
	source := t.DSN.Value
	parsed := dsn.Parse(source.text)
	t.Address = DSN{
		Type:        parsed.Type,
		SchemeKnown: parsed.Scheme != "",
		Scheme:      parsed.Scheme,
		Address:     source.substring(parsed.Address),
		Host:        source.substring(parsed.Host),
		Path:        source.substring(parsed.Path),
		parsed:      *parsed,
	}
	for _, login := range parsed.RawLogins {
		// Without a colon the whole login is secret, because Redis uses it as the password.
		t.Address.addSecret(source.substring(login[strings.IndexByte(login, ':')+1:]))
	}
	for _, option := range parsed.Query {
		field := t.dsnField("query "+option.Name, option.Value)
		t.queried = append(t.queried, Option{Name: option.Name, Sub: option.Sub, Field: field, fromDSN: true})
		if IsSecretOption(option.Name) {
			t.Address.addSecret(field.Value)
			t.Address.addSecret(source.substring(option.RawValue))
		}
	}
	for _, option := range parsed.PathOptions() {
		t.path = append(t.path, Option{Name: option.Name, Field: t.dsnField("path", option.Value)})
	}
}

func (t *Transport) dsnField(label, value string) Field {
	return Field{Key: t.DSN.Key + " (" + label + ")", Value: t.DSN.Value.substring(value), Kind: Text, At: t.DSN.At}
}

func (d *DSN) addSecret(value Expression) {
	d.Credentials = true
	d.Secrets = append(d.Secrets, value.literals()...)
}

// literals returns the text between the unknown parts, omitting pieces too short to mask.
func (e Expression) literals() []string {
	separated := e.replace(func(int) string { return "\x00" })
	return slices.DeleteFunc(strings.Split(separated, "\x00"), func(text string) bool { return len(text) < 2 })
}
