package redelivery

import (
	"slices"
	"time"
)

// Origin says where a value came from.
type Origin string

// The origins, from the least to the most informative. A value that was made from
// several has the most informative one: it is a default only when every part is.
const (
	OriginDefault  Origin = "default"
	OriginDSN      Origin = "dsn"
	OriginDeclared Origin = "declared"
	OriginObserved Origin = "observed"
)

var originsByInformation = []Origin{OriginDefault, OriginDSN, OriginDeclared, OriginObserved}

func mostInformative(origins ...Origin) Origin {
	return slices.MaxFunc(origins, func(a, b Origin) int {
		return slices.Index(originsByInformation, a) - slices.Index(originsByInformation, b)
	})
}

// Sourced is a value and where it came from. One without an Origin is not set:
// the default applies. A negative value counts as 0.
type Sourced[T ~int64] struct {
	Value  T
	Origin Origin
}

// Setting is a duration and where it came from.
type Setting = Sourced[time.Duration]

// Count is a number and where it came from.
type Count = Sourced[int64]

// Declared is a duration that the user declared.
func Declared(value time.Duration) Setting {
	return Setting{Value: value, Origin: OriginDeclared}
}

// DeclaredCount is a number that the user declared.
func DeclaredCount(value int64) Count {
	return Count{Value: value, Origin: OriginDeclared}
}

// IsSet reports whether the value is known from anywhere but the defaults of this package.
func (s Sourced[T]) IsSet() bool { return s.Origin != "" }

func (s Sourced[T]) or(fallback T) Sourced[T] {
	if !s.IsSet() {
		return byDefault(fallback)
	}
	return Sourced[T]{Value: max(s.Value, 0), Origin: s.Origin}
}

func byDefault[T ~int64](value T) Sourced[T] {
	return Sourced[T]{Value: value, Origin: OriginDefault}
}

// Ratio is a decimal number in billionths, as a time.Duration is a time in
// billionths of a second: Ratio(1_500_000_000) is 1.5. A billionth is the finest
// step of a Kubernetes quantity, whose ScaledValue(resource.Nano) is this number.
type Ratio int64

// One is the ratio 1.
const One Ratio = 1_000_000_000

// RetryStrategy is the retry_strategy of a transport. What is not set has the
// default of the framework.
type RetryStrategy struct {
	// Service is the id of a retry strategy service, or empty. A service is opaque: only MaxTotal
	// bounds its delays and, on a doctrine transport, MaxRetries their number.
	Service string
	// MaxTotal is the largest sum of the delays that the service gives one message.
	MaxTotal Setting
	// MaxRetries is the number of retries after the first delivery.
	MaxRetries Count
	// Delay before the first retry. Symfony counts in milliseconds: a part of one counts as a whole one.
	Delay Setting
	// MaxDelay caps each delay; 0 is no cap.
	MaxDelay Setting
	// Multiplier of the delay from one retry to the next; below 1, which Symfony refuses, it counts as 1.
	Multiplier *Ratio
	// Jitter is the part of each delay that is added at random, from 0 to 1.
	Jitter *Ratio
}

// Transport holds the settings of one transport. Options of other transport types are ignored.
type Transport struct {
	// Name of the transport, unique among all.
	Name string
	// Path is the prefix of the transport's fields in Window.Undeclared, such as spec.transports[orders].
	Path string
	// Type of the transport.
	Type Type

	// Inbox reports that the inbox records the handled messages of this transport.
	Inbox bool
	// BatchHandlers reports that its messages go to batch handlers, which Symfony does not record.
	BatchHandlers bool
	// OrdinaryHandlers reports that, beside BatchHandlers, some of its messages go or went to
	// other handlers: their records need a window.
	OrdinaryHandlers bool
	// Outbox is the name of the transport through which messages reach this one; "" is none.
	Outbox string
	// FailureTransport names the transport that receives messages after the last retry, or is empty.
	FailureTransport string
	// FailureTransportUndeclared means that it is unknown whether a failure transport exists.
	// Symfony's recipe configures one for every application.
	FailureTransportUndeclared bool

	// Window is the transport's own part of the window, declared outright: how long after its
	// handling a message can still be redelivered from there, with the transport's own replays and
	// downtime. On an outbox it stands for k * R + D of that outbox. On a failure
	// transport it stands for all of that transport's part, F + D + k * R: it says how
	// long after its first entry a message can still be redelivered from there. The other
	// transports on the route are always added. Settings that add up to more override it.
	Window Setting

	// RedeliverTimeout of a doctrine, redis, mongodb or ampSQL transport.
	RedeliverTimeout Setting
	// CheckDelayedInterval of a doctrine transport; 0 says that it polls and so waits for no notification.
	CheckDelayedInterval Setting
	// ClaimInterval of a redis transport.
	ClaimInterval Setting
	// MaxPending is the largest number of pending entries of a redis consumer group.
	MaxPending Count
	// ConsumerTimeout is the consumer_timeout of RabbitMQ.
	ConsumerTimeout Setting
	// Heartbeat of an amqp transport; 0 is none.
	Heartbeat Setting
	// HandlesRedelivered is reject_redelivered_messages: false of an amqp transport: what
	// RabbitMQ redelivers reaches the handlers at once, without a retry delay.
	HandlesRedelivered bool
	// VisibilityTimeout of an SQS queue.
	VisibilityTimeout Setting
	// TTR is the time to run of a beanstalkd transport.
	TTR Setting
	// SyncRetry is retry=true of a sync transport: its retry strategy applies.
	SyncRetry bool
	// SyncFailureTransport is failure_transport=true of a sync transport: what it cannot
	// handle goes to its failure transport.
	SyncFailureTransport bool

	// Retry strategy of the transport.
	Retry RetryStrategy

	// MaxAge is F, for a failure transport: how long a message may stay in it, from its
	// first entry. In a doctrine table created_at restarts at each retry and skip (onMessageSkip in
	// Messenger/EventListener/SendFailedMessageToFailureTransportListener.php), so there a
	// clean-up of rows older than A makes this up to (1 + maxRetries) * A, and more with skips.
	MaxAge Setting
	// Scanned reports that the records of the messages that wait here are renewed. Only
	// RequireWithRenewal honors it.
	Scanned bool
	// scanInterval is Scans.Interval, or 0 without renewal.
	scanInterval time.Duration

	// LostAcks is k; below 1 it counts as 1. An outbox and a failure transport use the
	// larger of their own and the transport's.
	LostAcks Count
	// MaxDowntime is the longest time without workers, and the time that they then need for
	// the backlog. The longest one on a message's route counts, once.
	MaxDowntime Setting
	// LongestWait is how long a message was seen to wait in the transport. It counts as a
	// downtime there and of an outbox; in a failure transport it is part of the stay.
	LongestWait Setting
	// ReplayWindow is how long an operator of the broker may still replay a message. The
	// longest one on a message's route counts, once.
	ReplayWindow Setting
	// KeepsHandled reports that the broker was seen to keep messages that can have been handled: in a
	// dead-letter queue, buried, or in a stream. Only a declared ReplayWindow then bounds how late one is redelivered.
	KeepsHandled bool
	// MaxHandlerTime is the longest time that handling one message takes. Where workers
	// handle the messages of several transports, the longest of all counts.
	MaxHandlerTime Setting
	// MaxWorkerHang is the time after which a hung or cut-off worker is surely killed.
	MaxWorkerHang Setting
}
