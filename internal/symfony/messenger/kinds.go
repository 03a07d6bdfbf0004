package messenger

import "github.com/messaginginbox/operator/internal/redelivery"

// kind describes how Symfony's bridge for one transport type interprets options. Each type
// registers itself in a file named after it.
type kind struct {
	// ports maps schemes to default ports.
	ports map[string]string

	// options lists the options supported in any version up to Symfony 8.2.
	options map[string]optionType
	// notInDSN lists the options that are valid in the options map but not in a DSN.
	notInDSN []string
	// nested describes the options that have options of their own.
	nested map[string]nestedOptions
	// anyOption is true if the bridge also accepts unlisted options.
	anyOption bool
	// optionsWin is true if the options map overrides the DSN's query rather than the reverse.
	optionsWin bool

	// keepsHandled implements Transport.KeepsHandled. It may be nil.
	keepsHandled func(*Transport) []Field

	// destinations implements Transport.Destinations. It is nil if the type has no broker.
	destinations func(*Transport) []Destination

	// secretPlaceholder is the result of SecretPlaceholder.
	secretPlaceholder string
	// observeFields implements Transport.ObserveFields. It may be nil.
	observeFields func(*Transport) []ObserveField
}

// optionType is the type of an option's value.
type optionType int

const (
	text optionType = iota
	number
	secret // a credential, masked in all output
)

// nestedOptions describes the keys that are valid under an option.
type nestedOptions struct {
	// label names these keys in messages.
	label string
	// depth is the nesting level of the keys: 1 is directly under the option.
	depth   int
	options map[string]optionType
}

// ObserveField is a field of a transport's observe section that locates its queue on the broker.
type ObserveField struct {
	Field, Value string
	// Needed is true if the operator cannot derive the value from the Secret.
	Needed bool
}

var kinds = redelivery.Registry[kind]{}

func register(t redelivery.Type, k kind) { kinds.Add(t, k) }

// Types returns the registered transport types in alphabetical order.
func Types() []redelivery.Type { return kinds.Types() }

// SecretPlaceholder describes the Secret value that the operator needs to probe a transport of type
// t. It returns "" if the type cannot be probed or needs no Secret.
func SecretPlaceholder(t redelivery.Type) string { return kinds[t].secretPlaceholder }

// ObserveFields returns the observe fields that can be derived from the configuration.
func (t *Transport) ObserveFields() []ObserveField {
	if observeFields := kinds[t.Type()].observeFields; observeFields != nil {
		return observeFields(t)
	}
	return nil
}

// IsSecretOption reports whether name is a credential option of any transport type. It checks all
// types because a transport's type may be unknown.
func IsSecretOption(name string) bool {
	for _, known := range kinds {
		if known.options[name] == secret {
			return true
		}
	}
	return false
}
