package simulation

import (
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// What Symfony and the brokers do when nothing is declared (sections 2 and 3), and
// the operator's own visible defaults (section 5).
const (
	redeliverTimeout = 3600 * time.Second

	maxRetries = 3
	retryDelay = 1000 * time.Millisecond
	multiplier = 2
	jitter     = 0.1

	lostAcks       = 1
	maxDowntime    = 24 * time.Hour
	maxHandlerTime = 60 * time.Second
	maxWorkerHang  = 2 * time.Hour
)

// A stop is one transport on the route of a message, with every default filled in.
type stop struct {
	place
	broker
	next *stop // where an exhausted message goes; nil discards it

	brokered bool // a broker keeps the message, so that it survives its worker
	gives    bool // an exhausted message goes to the failure transport
	retry    retryStrategy
	lostAcks int64 // k, for one stay of a message here

	stay   time.Duration // F of a failure transport, from the first entry
	window time.Duration // what is declared of an opaque transport, from the first delivery
	opaque bool

	handlerTime time.Duration
	downtime    time.Duration
	replay      time.Duration
	unbounded   bool // something must be declared first
}

// stopOf fills in the defaults. longest is the time of the longest handling of any
// message that the transport holds.
func stopOf(t redelivery.Transport, p place, longest time.Duration) *stop {
	s := &stop{
		place:       p,
		broker:      brokerOf(t, longest),
		brokered:    hasBroker(t.Type),
		gives:       hasBroker(t.Type) || t.SyncFailureTransport,
		lostAcks:    max(or(t.LostAcks, lostAcks), 1),
		stay:        or(t.MaxAge, 0),
		window:      or(t.Window, 0),
		opaque:      t.Window.IsSet(),
		handlerTime: or(t.MaxHandlerTime, maxHandlerTime),
		downtime:    or(t.MaxDowntime, maxDowntime),
		replay:      or(t.ReplayWindow, 0),
	}
	if s.opaque && !p.relays && !p.failure {
		s.downtime, s.replay = 0, 0 // what is declared of a transport with an inbox contains them
	}
	s.retry = strategyOf(t.Retry)
	if !s.brokered && !t.SyncRetry {
		s.retry.retries = 0
	}
	if s.opaque {
		s.window = max(s.window, s.declaredDelay(t))
	}
	noStay := p.failure && !t.MaxAge.IsSet()
	s.unbounded = !s.opaque && (s.broker == nil || noStay || s.opaqueService(t))
	return s
}

// declaredDelay is how long an opaque transport holds a message when it uses up every declared
// setting. Symfony and the broker follow their settings, whatever window the manifest declares.
func (s *stop) declaredDelay(t redelivery.Transport) time.Duration {
	played := *s
	if played.broker == nil {
		played.broker = inProcess{}
	}
	var total, delays time.Duration
	if t.Retry.MaxRetries.IsSet() || t.Retry.Delay.IsSet() || t.Retry.MaxDelay.IsSet() ||
		t.Retry.Multiplier != nil || t.Retry.Jitter != nil || t.Retry.MaxTotal.IsSet() {
		for retry := range s.retry.retries {
			delay := played.delayOf(retry, delays, Latest{})
			delays += delay
			total += played.waitsFor(delay) + played.wakeUp(Latest{})
		}
	}
	if s.broker != nil {
		timeout, stock := s.redelivery(Latest{}), brokerOf(redelivery.Transport{Type: t.Type}, maxHandlerTime)
		if t.LostAcks.IsSet() || timeout > stock.redelivery(Latest{}) {
			total += time.Duration(s.lostAcks) * timeout
		}
	}
	if s.failure {
		total += s.stay
	} else if !s.relays {
		total += 2*or(t.MaxHandlerTime, 0) + or(t.MaxDowntime, 0) + or(t.ReplayWindow, 0)
	}
	return total
}

// waits is how long a message that has already waited stands here without workers or
// behind a backlog. What is handled in the process that sent it waits for nobody.
func (s *stop) waits(waited time.Duration, what Delay, a Adversary) time.Duration {
	if !s.brokered {
		return 0
	}
	return a.Takes(what, max(s.downtime-waited, 0))
}

// opaqueService reports that nobody knows how long a retry strategy service delays a
// message, or how often: each retry of doctrine waits for a worker's check as well.
func (s *stop) opaqueService(t redelivery.Transport) bool {
	if t.Retry.Service == "" || !s.brokered && !t.SyncRetry {
		return false
	}
	return !t.Retry.MaxTotal.IsSet() || s.broker != nil && s.wakesUpLate() && !t.Retry.MaxRetries.IsSet()
}

func strategyOf(r redelivery.RetryStrategy) retryStrategy {
	return retryStrategy{
		retries:    or(r.MaxRetries, maxRetries),
		delay:      or(r.Delay, retryDelay),
		multiplier: max(float(r.Multiplier, multiplier), 1),
		maxDelay:   or(r.MaxDelay, 0),
		jitter:     float(r.Jitter, jitter),
		service:    r.Service != "",
		total:      or(r.MaxTotal, 0),
	}
}

func or[T ~int64](declared redelivery.Sourced[T], byDefault T) T {
	if !declared.IsSet() {
		return byDefault
	}
	return max(declared.Value, 0)
}

func float(declared *redelivery.Ratio, byDefault float64) float64 {
	if declared == nil {
		return byDefault
	}
	return float64(*declared) / float64(redelivery.One)
}
