package simulation

import (
	"math/rand/v2"
	"slices"
	"time"
)

// An Adversary makes the simulation's nondeterministic choices, within the declared limits.
type Adversary interface {
	// Takes chooses a duration from 0 to limit.
	Takes(what Delay, limit time.Duration) time.Duration
	// Agrees reports whether an optional event occurs.
	Agrees(what Turn) bool
	// Ends chooses the outcome of a delivery. options is never empty.
	Ends(options []Ending) Ending
}

// Delay identifies a duration that the adversary chooses.
type Delay int

// Durations that an Adversary chooses.
const (
	// UntilCheck is the time until a worker's next periodic check.
	UntilCheck Delay = iota
	// InHandlers is the time to handle one message.
	InHandlers
	// BehindAnotherWorker is how long another worker locks the record's key before rolling back.
	BehindAnotherWorker
	// UntilConnectionEnds is how long a hung or unreachable worker keeps its connection.
	UntilConnectionEnds
	// ForService is the delay that a retry strategy service picks.
	ForService
	// InJitter is the random part of a retry's delay, above its smallest value.
	InJitter
	// InFirstQueue is the time for which a message waits for its first delivery.
	InFirstQueue
	// InDowntime is the time without workers, or behind a backlog, before a further delivery.
	InDowntime
	// InFailureTransport is the time until a message is retried from a failure transport.
	InFailureTransport
	// UntilReplay is the time from the commit until the message is replayed.
	UntilReplay
	// InOpaqueTransport is the time in an opaque transport, which is modeled only by its declared window.
	InOpaqueTransport
)

// Turn identifies an optional event.
type Turn int

// Optional events that an Adversary can trigger.
const (
	// ToWorkerRestart restarts a Redis worker under the same consumer name.
	ToWorkerRestart Turn = iota
	// ToRollBack makes a handler fail and roll back.
	ToRollBack
	// ToTwoWorkers delivers a failed message to both messenger:consume and messenger:failed:retry.
	ToTwoWorkers
	// ToPublishNothing makes a relay fail before the broker accepts the message.
	ToPublishNothing
)

// Ending is the outcome of a delivery.
type Ending int

// Outcomes of a delivery.
const (
	// Acknowledged means that the broker removes the message.
	Acknowledged Ending = iota
	// AckLost means that the worker dies, hangs or is disconnected before it acknowledges.
	AckLost
	// Failed means that an exception occurs, possibly after the commit. The worker sends a retry and
	// then rejects the original.
	Failed
	// FailedAndAckLost means that the worker dies after sending the retry, leaving two copies.
	FailedAndAckLost
	// LeftInRow means that messenger:failed:retry dies, leaving the row for the next manual retry.
	LeftInRow
	// ComesBack means that an opaque transport redelivers the message.
	ComesBack
	// Exhausted means that an opaque transport stops retrying the message.
	Exhausted
)

// Latest is the worst-case Adversary. It lets the first delivery commit, and then loses as many
// acknowledgements as allowed, fails every retry, and keeps the message in each failure transport
// for the maximum time.
type Latest struct{}

// Takes returns the limit, or 0 for InFirstQueue.
func (Latest) Takes(what Delay, limit time.Duration) time.Duration {
	if what == InFirstQueue {
		return 0
	}
	return limit
}

// Agrees returns false, because no optional event makes the last redelivery later.
func (Latest) Agrees(Turn) bool { return false }

// Ends returns the outcome that keeps the message alive longest.
func (Latest) Ends(options []Ending) Ending {
	for _, ending := range []Ending{AckLost, ComesBack, Failed, Exhausted} {
		if slices.Contains(options, ending) {
			return ending
		}
	}
	return Acknowledged
}

// Random is a randomized adversary. Each seed has its own bias, so that many seeds cover the edge
// cases.
type Random struct {
	rng          *rand.Rand
	maxDelayRate float64 // probability of the maximum delay
	ackRate      float64 // probability of forcing an acknowledgement
	eventRate    float64 // probability of an optional event
}

// NewRandom returns a Random whose choices are determined by the seed.
func NewRandom(seed uint64) *Random {
	rng := rand.New(rand.NewPCG(seed, 0)) // the same seed must give the same story again
	return &Random{rng: rng, maxDelayRate: rng.Float64(), ackRate: rng.Float64() / 2, eventRate: rng.Float64() / 2}
}

// Takes returns the limit, 0 or a random duration in between.
func (r *Random) Takes(_ Delay, limit time.Duration) time.Duration {
	if limit <= 0 {
		return 0
	}
	if r.rng.Float64() < r.maxDelayRate {
		return limit
	}
	if r.rng.IntN(3) == 0 {
		return 0
	}
	return time.Duration(r.rng.Int64N(int64(limit)))
}

// Agrees returns true at random.
func (r *Random) Agrees(Turn) bool { return r.rng.Float64() < r.eventRate }

// Ends returns a random option, with a bias towards Acknowledged.
func (r *Random) Ends(options []Ending) Ending {
	if options[0] == Acknowledged && r.rng.Float64() < r.ackRate {
		return Acknowledged
	}
	return options[r.rng.IntN(len(options))]
}
