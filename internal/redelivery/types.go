package redelivery

import (
	"slices"
	"time"
)

// Origin is the source of a value.
type Origin string

// Origins of a value.
const (
	OriginDefault  Origin = "default"
	OriginDeclared Origin = "declared"
)

// derivedOrigin returns the origin of a value that is computed from others. It is a default only if
// no input is declared.
func derivedOrigin(inputs ...Origin) Origin {
	if slices.Contains(inputs, OriginDeclared) {
		return OriginDeclared
	}
	return OriginDefault
}

// Sourced is a value with its origin. If Origin is empty, the value is unset and the default
// applies. A negative value is treated as 0.
type Sourced[T ~int64] struct {
	Value  T
	Origin Origin
}

// Setting is a duration with its origin.
type Setting = Sourced[time.Duration]

// Count is an integer with its origin.
type Count = Sourced[int64]

// Declared returns a Setting with OriginDeclared.
func Declared(value time.Duration) Setting {
	return Setting{Value: value, Origin: OriginDeclared}
}

// DeclaredCount returns a Count with OriginDeclared.
func DeclaredCount(value int64) Count {
	return Count{Value: value, Origin: OriginDeclared}
}

// IsSet reports whether the value has an origin.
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

// Ratio is a fixed-point number in billionths: Ratio(1_500_000_000) is 1.5. This matches the
// precision of a Kubernetes quantity, as returned by ScaledValue(resource.Nano).
type Ratio int64

// One is the ratio 1.
const One Ratio = 1_000_000_000

func (r Ratio) float() float64 { return float64(r) / float64(One) }

// RetryStrategy is a transport's retry_strategy. Unset fields use Symfony's defaults.
type RetryStrategy struct {
	// Service is the id of a retry strategy service, or empty. A service is opaque: only MaxTotal
	// bounds its delays and, on a doctrine transport, MaxRetries their number.
	Service string
	// MaxTotal is the maximum total delay that the service applies to one message.
	MaxTotal Setting
	// MaxRetries is the number of retries after the first delivery.
	MaxRetries Count
	// Delay is the delay before the first retry. It is rounded up to milliseconds, Symfony's unit.
	Delay Setting
	// MaxDelay caps each delay. 0 means no limit.
	MaxDelay Setting
	// Multiplier is the factor between consecutive delays. Values below 1, which Symfony rejects, are
	// treated as 1.
	Multiplier *Ratio
	// Jitter is the maximum fraction of a delay that is added at random, from 0 to 1.
	Jitter *Ratio
}

// Transport holds the settings of one transport. Options of other transport types are ignored.
type Transport struct {
	// Name is the transport's unique name.
	Name string
	// Path is the prefix of the transport's fields in Window.Undeclared, such as spec.transports[orders].
	Path string
	// Type selects the broker model.
	Type Type

	// Inbox reports that the inbox records the handled messages of this transport.
	Inbox bool
	// Outbox names the transport that relays messages to this transport, or is empty.
	Outbox string
	// FailureTransport names the transport that receives messages after the last retry, or is empty.
	FailureTransport string
	// FailureTransportUndeclared means that it is unknown whether a failure transport exists.
	// Symfony's recipe configures one for every application.
	FailureTransportUndeclared bool

	// Window is a declared replacement for this transport's computed terms:
	//   - In its own window, it runs from the handling and includes replays and downtime.
	//   - For an outbox, it replaces k * R + D.
	//   - For a failure transport, it replaces F + k * R + D and runs from the first arrival.
	//
	// Other transports on the route are still added. If the transport's non-default settings add up
	// to more than Window, their sum is used instead.
	Window Setting

	// RedeliverTimeout is the redeliver_timeout of a doctrine, redis, mongodb or ampSQL transport.
	RedeliverTimeout Setting
	// CheckDelayedInterval is the check_delayed_interval of a doctrine transport. 0 means that
	// workers poll instead of waiting for notifications.
	CheckDelayedInterval Setting
	// ClaimInterval is the claim_interval of a redis transport.
	ClaimInterval Setting
	// MaxPending is the largest number of pending entries of a redis consumer group.
	MaxPending Count
	// ConsumerTimeout is the consumer_timeout of RabbitMQ.
	ConsumerTimeout Setting
	// Heartbeat is the heartbeat interval of an amqp transport. 0 disables heartbeats.
	Heartbeat Setting
	// VisibilityTimeout is the visibility timeout of an SQS queue.
	VisibilityTimeout Setting
	// TTR is the time to run of a beanstalkd transport.
	TTR Setting
	// SyncRetry is the retry option of a sync transport, which enables the retry strategy.
	SyncRetry bool
	// SyncFailureTransport is the failure_transport option of a sync transport, which enables sending
	// failed messages to FailureTransport.
	SyncFailureTransport bool

	// Retry is the transport's retry strategy.
	Retry RetryStrategy

	// MaxAge is the maximum time in a failure transport since the message first arrived. Doctrine
	// resets created_at on each retry and skip (onMessageSkip in
	// Messenger/EventListener/SendFailedMessageToFailureTransportListener.php). Deleting rows older
	// than A therefore allows an age of (1 + maxRetries) * A, or more with skips.
	MaxAge Setting
	// Scanned reports that scans renew the records of messages waiting in this transport. Only
	// RequireWithRenewal honors it.
	Scanned bool
	// renewed is true for a scanned failure transport.
	renewed bool

	// LostAcks is the number of consecutive acknowledgements that may be lost (k in the package
	// documentation). Values below 1 are treated as 1. An outbox or failure transport uses the larger
	// of its own value and the original transport's.
	LostAcks Count
	// MaxDowntime is the maximum time without workers, including the time to clear the backlog. Only
	// the largest value on a route counts.
	MaxDowntime Setting
	// ReplayWindow is how long a broker administrator may still replay a message. Only the largest
	// value on a route counts.
	ReplayWindow Setting
	// MaxHandlerTime is the maximum time to handle one message. Workers that handle messages of
	// several transports use the largest value.
	MaxHandlerTime Setting
	// MaxWorkerHang is the maximum time until a hung or unreachable worker is killed.
	MaxWorkerHang Setting
}
