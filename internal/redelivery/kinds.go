package redelivery

import "time"

// Type is the kind of broker behind a transport. Any other value is treated as Custom.
type Type string

// kind describes one transport type. Each type registers itself in its own file; no other code in
// this package branches on the type.
type kind struct {
	// redelivery is R: the latest moment, after a commit whose acknowledgement was lost, at
	// which a live worker gets the message again. It is nil for a type that handles a message
	// in the process that dispatched it: there is no queue from which it could be redelivered.
	redelivery func(Transport) part
	// retryDelays is D: the longest that its retry strategy can delay one message in all, and
	// what the transport adds to each of the delays.
	retryDelays func(Transport) part
	// longestDelay is how long the broker can delay a message; 0 is no limit.
	longestDelay time.Duration
	// rounding is how the transport rounds each delay up.
	rounding rounding
	// returns and forwards apply to types without a broker. They report whether the options cause a
	// redelivery or send a message to the failure transport. Nil means false.
	returns, forwards func(Transport) bool

	// settings that decide R and D, in the order in which they are declared.
	settings []*Definition
	// switches are its settings that are true or false.
	switches []*Switch
	// handsOutAfter is the timeout after which the broker redelivers a message that is still being
	// handled, or nil.
	handsOutAfter *Definition
}

var kinds = Registry[kind]{}

func register(t Type, k kind) { kinds.Add(t, k) }

func kindOf(t Type) kind {
	if known, found := kinds[t]; found {
		return known
	}
	return kinds[Custom]
}

// Types are all transport types, in alphabetical order.
func Types() []Type { return kinds.Types() }

// HasBroker is false for the types that handle a message in the process that dispatched
// it: there is no queue from which it could be redelivered.
func (t Type) HasBroker() bool { return kindOf(t).redelivery != nil }

// Settings of the type that decide how late a message is redelivered, in the order in which they are declared.
func (t Type) Settings() []*Definition { return kindOf(t).settings }

// Switches are the settings of the type that are true or false.
func (t Type) Switches() []*Switch { return kindOf(t).switches }

// CanReturn reports whether any configuration of the type can redeliver a message.
func (t Type) CanReturn() bool { return t.HasBroker() || kindOf(t).returns != nil }

// HandsOutAfter returns the timeout after which the broker redelivers a message that is still being
// handled, or nil.
func (t Type) HandsOutAfter() *Definition { return kindOf(t).handsOutAfter }

// SettingOf returns the setting for a field of a transport's redelivery section, or nil.
func SettingOf(field string) *Definition {
	for _, known := range kinds {
		for _, setting := range known.settings {
			if setting.Field == field {
				return setting
			}
		}
	}
	return nil
}

// SwitchOf returns the switch for a field of a transport's redelivery section, or nil.
func SwitchOf(field string) *Switch {
	for _, known := range kinds {
		for _, toggle := range known.switches {
			if toggle.Field == field {
				return toggle
			}
		}
	}
	return nil
}

// Returns reports whether the transport itself delivers a message again, or sends it to where
// that can happen.
func (t Transport) Returns() bool {
	returns := kindOf(t.Type).returns
	return t.Type.HasBroker() || returns != nil && returns(t)
}

// forwards reports whether the transport sends what it cannot handle to a failure transport.
// The global failure transport is its own, where Symfony sends nothing a second time.
func (t Transport) forwards() bool {
	if t.FailureTransport == "" || t.FailureTransport == t.Name {
		return false
	}
	forwards := kindOf(t.Type).forwards
	return t.Type.HasBroker() || forwards != nil && forwards(t)
}

// redelivery is R of a transport that has a broker.
func redelivery(t Transport) part { return kindOf(t.Type).redelivery(t) }

func retryDelays(t Transport) part { return kindOf(t.Type).retryDelays(t) }

func nothing(Transport) part { return known(byDefault(time.Duration(0))) }

func windowField(t Transport) string { return t.Path + ".redelivery.window" }
