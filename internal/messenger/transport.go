package messenger

import (
	"cmp"
	"slices"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Transport is one declared transport after all merges.
type Transport struct {
	Name string
	// At is where the transport is first declared.
	At               Position
	DSN              Field
	FailureTransport Field
	Retry            RetryStrategy
	Cooldown         CooldownStrategy
	// Outbox is the name of the transport through which messages reach this one, also where the sources hold its DSN.
	Outbox Field
	// Inbox is on when handled messages are recorded.
	Inbox Field
	// InboxConnection is the Doctrine connection of the inbox; not set is the default one.
	InboxConnection Field
	// InboxTable is the table of the inbox; not set is DefaultInboxTable.
	InboxTable Field
	// InboxRetention is the number of seconds for which Symfony keeps its records; not set is
	// redelivery.DefaultInboxRetention.
	InboxRetention Field
	// Serializer is the service that writes and reads its messages; not set is Symfony's default.
	Serializer Field
	// RateLimiter is for what a worker waits after it received a message; not set is for nothing.
	RateLimiter Field
	// UnknownOptions is set when all options together come from one variable or tag.
	UnknownOptions Field

	// Address is the DSN, taken apart.
	Address DSN

	declared []Option // by options
	queried  []Option // by the DSN's query
	path     []Option // by the DSN's path
}

// Bus is one message bus.
type Bus struct {
	Name       string
	At         Position
	Middleware []Middleware
	// WithoutDefaults is default_middleware where it is off: the bus then has the middleware
	// that it lists, and no other.
	WithoutDefaults Field
}

// Middleware is one middleware of a bus.
type Middleware struct {
	Name      string
	Arguments []*Value
	At        Position
}

// Has returns the middleware of a name; nil when the bus has none.
func (b *Bus) Has(name string) *Middleware {
	for i := range b.Middleware {
		if b.Middleware[i].Name == name {
			return &b.Middleware[i]
		}
	}
	return nil
}

// Argument is the middleware's first argument; "" when it has none.
func (m *Middleware) Argument() string {
	if len(m.Arguments) == 0 {
		return ""
	}
	return textOf(m.Arguments[0])
}

// Route sends a message class to transports.
type Route struct {
	Message string
	Senders []Field
	At      Position
}

// Option is one option of a transport, from its options, its DSN's query or its DSN's path.
type Option struct {
	Name  string
	Field Field
	// At is where the name stands; unknown when it came from the DSN.
	At Position
	// Nested is the whole value when it came from options and is a list or map.
	Nested  *Value
	fromDSN bool
	// Sub has the keys below the name when it came from a query: queues[orders].
	Sub []string
}

func (t *Transport) setDeclared(option Option) {
	for i := range t.declared {
		if t.declared[i].Name == option.Name {
			t.declared[i] = option
			return
		}
	}
	t.declared = append(t.declared, option)
}

// Declared are the options below options, in their order.
func (t *Transport) Declared() []Option { return slices.Clone(t.declared) }

// Type of the transport; Custom also when it is not known.
func (t *Transport) Type() redelivery.Type { return t.Address.Type }

// BrokerName is what the transport's messages wait in, for a message: the type, or the
// scheme of a DSN that is of none of Symfony's own.
func (t *Transport) BrokerName() string {
	if t.Type() == redelivery.Custom && t.Address.Scheme != "" {
		return MaskValue(t.Address.Scheme)
	}
	return string(t.Type())
}

// TypeKnown is false when the DSN, or its scheme, is not in the sources.
func (t *Transport) TypeKnown() bool { return t.Address.SchemeKnown }

// AssumeType takes the type that a person declared for a transport whose DSN is not in the sources, so that its options
// mean something. TypeKnown stays false.
func (t *Transport) AssumeType(declared redelivery.Type) {
	if !t.TypeKnown() && declared.HasBroker() {
		t.Address.Type = declared
	}
}

// Option returns the option that counts: Symfony prefers the DSN's path to its query
// and its query to options, but for the types in which options win.
func (t *Transport) Option(name string) (Option, bool) {
	for _, origin := range t.origins() {
		// PHP keeps the last of a repeated option.
		for _, option := range slices.Backward(origin) {
			if option.Name == name && len(option.Sub) == 0 && option.Field.Kind != Null && !t.refuses(option) {
				return option, true
			}
		}
	}
	return Option{}, false
}

// refuses says that Symfony takes the option below options only, and this one is in the DSN.
func (t *Transport) refuses(option Option) bool {
	return option.fromDSN && slices.Contains(kinds[t.Type()].notInDSN, option.Name)
}

func (t *Transport) origins() [][]Option {
	if kinds[t.Type()].optionsWin {
		return [][]Option{t.declared, t.queried}
	}
	return [][]Option{t.path, t.queried, t.declared}
}

// Shadowed returns, for each option that the DSN and options set differently, the one
// that counts and the one that does not.
func (t *Transport) Shadowed() [][2]Option {
	var shadowed [][2]Option
	for _, declared := range t.declared {
		if declared.Field.Kind == Null {
			continue
		}
		for _, queried := range slices.Concat(t.path, t.queried) {
			if queried.Name != declared.Name || len(queried.Sub) > 0 || queried.Field.Value.String() == declared.Field.Value.String() {
				continue
			}
			winner, _ := t.Option(declared.Name)
			loser := declared
			if winner.Field.Key == declared.Field.Key {
				loser = queried
			}
			shadowed = append(shadowed, [2]Option{winner, loser})
			break
		}
	}
	return shadowed
}

// Setting is the field of an option; one that is not set has no key.
func (t *Transport) Setting(name string) Field {
	option, _ := t.Option(name)
	return option.Field
}

// BoolOption reads an option that Symfony takes for a switch, as PHP does: the texts true,
// on, yes and 1 are on, false, off, no, 0 and "" are off. Known is false for what only the
// application knows; the error says that PHP refuses the value.
func (t *Transport) BoolOption(name string) (on, known bool, err error) {
	option, set := t.Option(name)
	field := option.Field
	switch {
	case !set:
		return false, true, nil
	case field.IsUnknown():
		return false, false, nil
	}
	if value, valid := dsn.ParseBool(field.Text()); valid {
		return value, true, nil
	}
	return false, true, &Error{At: field.At, Message: field.Key + " is neither true nor false"}
}

// HasCredentials says that the DSN or an option carries a user, a password or a key.
func (t *Transport) HasCredentials() bool {
	return t.Address.Credentials || slices.ContainsFunc(t.declared, func(option Option) bool {
		return IsSecretOption(option.Name) && option.Field.IsSet()
	})
}

// Secrets are all credentials that are known; never show them.
func (t *Transport) Secrets() []string { return slices.Concat(t.Address.Secrets, t.OptionSecrets()) }

// OptionSecrets are those that options hold.
func (t *Transport) OptionSecrets() []string {
	var secrets []string
	for _, option := range t.declared {
		if !IsSecretOption(option.Name) {
			continue
		}
		secrets = append(secrets, option.Field.Value.literals()...)
		for _, entry := range pairsOf(cmp.Or(option.Nested, &Value{})) { // auth: [user, password]
			secrets = append(secrets, entry.Value.Text.literals()...)
		}
	}
	return secrets
}
