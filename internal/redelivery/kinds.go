package redelivery

import (
	"maps"
	"slices"
	"time"
)

// Type is the kind of broker behind a transport. Any other value is treated as Custom.
type Type string

// kind describes one transport type. No other code in this package branches on the type. The formulas
// take their kind as an argument, because looking it up in kinds would be an initialization cycle.
type kind struct {
	// redelivery returns R, the maximum time from a commit whose acknowledgement is lost until a
	// running worker receives the message again. It is nil for types without a broker.
	redelivery func(Transport, kind) part
	// retryDelays returns D, the maximum total retry delay, including the transport's overhead.
	retryDelays func(Transport, kind) part
	// longestDelay is the broker's limit on a single delay. 0 means no limit.
	longestDelay time.Duration
	// rounding is how the transport rounds each delay up.
	rounding rounding
	// redelivers and forwards apply to types without a broker. They report whether the options cause a
	// redelivery or send a message to the failure transport. Nil means false.
	redelivers, forwards func(Transport) bool

	// settings lists the durations that redelivery and retryDelays depend on, in declaration order.
	settings []*Definition
	// ackTimeout is the timeout after which the broker redelivers a message that is still being
	// handled, or nil.
	ackTimeout *Definition
}

var kinds = Registry[kind]{
	AmpSQL:     ampSQLKind,
	AMQP:       amqpKind,
	Beanstalkd: beanstalkdKind,
	Custom:     customKind,
	Doctrine:   doctrineKind,
	InMemory:   inMemoryKind,
	MongoDB:    mongoDBKind,
	Redis:      redisKind,
	SQS:        sqsKind,
	Sync:       syncKind,
}

func kindOf(t Type) kind {
	if known, found := kinds[t]; found {
		return known
	}
	return kinds[Custom]
}

// Types returns all transport types in alphabetical order.
func Types() []Type { return kinds.Types() }

// HasBroker reports whether the type queues messages outside the dispatching process.
func (t Type) HasBroker() bool { return kindOf(t).redelivery != nil }

// Settings returns the type's duration settings that affect the window, in declaration order.
func (t Type) Settings() []*Definition { return kindOf(t).settings }

// AckTimeout returns the timeout after which the broker redelivers a message that is still being
// handled, or nil.
func (t Type) AckTimeout() *Definition { return kindOf(t).ackTimeout }

// Redelivers reports whether the transport can redeliver a message, directly or through a failure
// transport.
func (t Transport) Redelivers() bool {
	if t.Type.HasBroker() {
		return true
	}
	redelivers := kindOf(t.Type).redelivers
	return redelivers != nil && redelivers(t)
}

// forwards reports whether the transport sends failed messages to another transport. The global
// failure transport refers to itself, and Symfony does not resend messages to it.
func (t Transport) forwards() bool {
	if t.FailureTransport == "" || t.FailureTransport == t.Name {
		return false
	}
	if t.Type.HasBroker() {
		return true
	}
	forwards := kindOf(t.Type).forwards
	return forwards != nil && forwards(t)
}

// redelivery returns the maximum time until a message whose acknowledgement was lost is redelivered
// (R in the package documentation). The transport must have a broker.
func redelivery(t Transport) part {
	k := kindOf(t.Type)
	return k.redelivery(t, k)
}

func retryDelays(t Transport) part {
	k := kindOf(t.Type)
	return k.retryDelays(t, k)
}

func noDelay() part { return known(byDefault(time.Duration(0))) }

func windowField(t Transport) string { return t.Path + ".redelivery.window" }

// Registry holds one value per transport type.
type Registry[Kind any] map[Type]Kind

// Types returns the registered types in alphabetical order.
func (r Registry[Kind]) Types() []Type { return slices.Sorted(maps.Keys(r)) }
