package messenger

import "github.com/messaginginbox/operator/internal/redelivery"

// kind is what Symfony's bridge for one transport type makes of a DSN and of options. Each
// type has a file of its own, named after it, which registers it here; nothing else in this
// package asks for a type.
type kind struct {
	// ports by default, by scheme.
	ports map[string]string

	// options that it knows, in any version up to Symfony 8.2.
	options map[string]optionIs
	// notInDSN are those that it reads below options only, and refuses in a DSN.
	notInDSN []string
	// below are the names that it knows below an option.
	below map[string]nested
	// anyOption says that it takes other options too.
	anyOption bool
	// optionsWin says that options count before the DSN's query; else the query does.
	optionsWin bool

	// keepsHandled are the options by which the broker keeps messages that can have been handled; nil when none does.
	keepsHandled func(*Transport) []Field

	// destinations are the queues that a worker reads; nil when there is none.
	destinations func(*Transport) []Destination

	// lookThrough says what the Secret holds through which the operator looks at the transport;
	// "" when the operator cannot look, or needs no Secret of its own for that.
	lookThrough string
	// place says where on the broker to look, by the fields of observe; nil when the Secret says it all.
	place func(*Transport) []ObserveField
}

// optionIs says what an option's value is.
type optionIs int

const (
	text optionIs = iota
	number
	secret // a credential, which no message shows
)

// nested are names below an option.
type nested struct {
	// what they are, for a message.
	what string
	// depth at which they stand: 1 directly below the option.
	depth   int
	options map[string]optionIs
}

// ObserveField is a field of observe that says where on its broker a transport is.
type ObserveField struct {
	Field, Value string
	// Needed says that the Secret does not hold it.
	Needed bool
}

var kinds = redelivery.Registry[kind]{}

func register(t redelivery.Type, k kind) { kinds.Add(t, k) }

// Types are all transport types that the package knows, in alphabetical order.
func Types() []redelivery.Type { return kinds.Types() }

// SecretPlaceholder says what the user puts into the Secret through which the operator looks at a
// transport of the type; "" when there is none.
func SecretPlaceholder(t redelivery.Type) string { return kinds[t].lookThrough }

// Place is where on its broker the transport is, as far as the configuration says it.
func (t *Transport) ObserveFields() []ObserveField {
	if place := kinds[t.Type()].place; place != nil {
		return place(t)
	}
	return nil
}

// IsSecretOption says whether an option of this name holds a credential in a transport of
// any type: that of a transport is not always known.
func IsSecretOption(name string) bool {
	for _, known := range kinds {
		if known.options[name] == secret {
			return true
		}
	}
	return false
}
