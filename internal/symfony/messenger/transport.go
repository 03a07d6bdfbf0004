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
	// Outbox is the name of the outbox transport. If the source gives a DSN, this is the name of
	// the transport that Symfony creates for it.
	Outbox Field
	// Inbox is true if handled messages are recorded.
	Inbox Field
	// InboxConnection is the inbox's Doctrine connection. If unset, the default connection applies.
	InboxConnection Field
	// InboxTable is the inbox's table. If unset, DefaultInboxTable applies.
	InboxTable Field
	// InboxRetention is how many seconds Symfony keeps inbox records. If unset,
	// redelivery.DefaultInboxRetention applies.
	InboxRetention Field
	// Serializer is the serializer service. If unset, the default serializer applies.
	Serializer Field
	// RateLimiter is the rate limiter that a worker waits for after receiving a message, if any.
	RateLimiter Field
	// UnknownOptions is set if the whole options map is an unresolved parameter or constant.
	UnknownOptions Field

	// Address is the parsed DSN.
	Address DSN

	declared []Option // from the options map
	queried  []Option // from the DSN's query
	path     []Option // from the DSN's path
}

// Option is one option of a transport, from its options, its DSN's query or its DSN's path.
type Option struct {
	Name  string
	Field Field
	// At is the position of the name. It is zero for an option from the DSN.
	At Position
	// Nested is the full value, including children. It is nil for an option from the DSN.
	Nested  *Value
	fromDSN bool
	// Sub holds the bracketed keys of a query option, such as orders in queues[orders].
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

// Declared returns the entries of the options map, in order.
func (t *Transport) Declared() []Option { return slices.Clone(t.declared) }

// Type returns the transport type, or Custom if it is unknown.
func (t *Transport) Type() redelivery.Type { return t.Address.Type }

// BrokerName names the broker in messages: the transport type, or the scheme of a custom DSN.
func (t *Transport) BrokerName() string {
	if t.Type() == redelivery.Custom && t.Address.Scheme != "" {
		return MaskValue(t.Address.Scheme)
	}
	return string(t.Type())
}

// TypeKnown reports whether the DSN's scheme could be resolved.
func (t *Transport) TypeKnown() bool { return t.Address.SchemeKnown }

// AssumeType applies a user-declared type to a transport whose scheme is unknown, so that its
// options can be interpreted. TypeKnown remains false.
func (t *Transport) AssumeType(declared redelivery.Type) {
	if !t.TypeKnown() && declared.HasBroker() {
		t.Address.Type = declared
	}
}

// Option returns the effective option. The DSN's path overrides its query, which overrides the
// options map, except for types that set kind.optionsWin.
func (t *Transport) Option(name string) (Option, bool) {
	for _, origin := range t.origins() {
		// The last occurrence wins, as in PHP.
		for _, option := range slices.Backward(origin) {
			if option.Name == name && len(option.Sub) == 0 && option.Field.Kind != Null && !t.invalidInDSN(option) {
				return option, true
			}
		}
	}
	return Option{}, false
}

// invalidInDSN reports whether option is in the DSN but is valid only in the options map.
func (t *Transport) invalidInDSN(option Option) bool {
	return option.fromDSN && slices.Contains(kinds[t.Type()].notInDSN, option.Name)
}

func (t *Transport) origins() [][]Option {
	if kinds[t.Type()].optionsWin {
		return [][]Option{t.declared, t.queried}
	}
	return [][]Option{t.path, t.queried, t.declared}
}

// Shadowed returns a pair {effective, overridden} for each option that has different values in the
// DSN and the options map.
func (t *Transport) Shadowed() [][2]Option {
	var shadowed [][2]Option
	for _, declared := range t.declared {
		if declared.Field.Kind == Null {
			continue
		}
		for _, queried := range slices.Concat(t.path, t.queried) {
			if queried.Name != declared.Name || len(queried.Sub) > 0 ||
				queried.Field.Value.String() == declared.Field.Value.String() {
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

// Setting returns the field of the effective option, or the zero Field if the option is unset.
func (t *Transport) Setting(name string) Field {
	option, _ := t.Option(name)
	return option.Field
}

// BoolOption parses an option with dsn.ParseBool. An unset option is false. known is false if the
// value is unresolved, and err is set if PHP would reject it.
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

// HasCredentials reports whether the DSN or an option contains a user, password or key.
func (t *Transport) HasCredentials() bool {
	return t.Address.Credentials || slices.ContainsFunc(t.declared, func(option Option) bool {
		return IsSecretOption(option.Name) && option.Field.IsSet()
	})
}

// Secrets returns the literal credentials in the DSN and options. They must not be printed.
func (t *Transport) Secrets() []string { return slices.Concat(t.Address.Secrets, t.OptionSecrets()) }

// OptionSecrets returns the literal credentials in the options map.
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
