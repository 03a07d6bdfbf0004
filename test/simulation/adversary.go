package simulation

import (
	"math/rand/v2"
	"slices"
	"time"
)

// An Adversary makes every choice that the reference leaves open, within what the user declared.
type Adversary interface {
	// Takes says how long something takes, from 0 to limit.
	Takes(what Delay, limit time.Duration) time.Duration
	// Agrees reports whether something happens.
	Agrees(what Turn) bool
	// Ends picks how a delivery ends. The options are never empty.
	Ends(options []Ending) Ending
}

// Delay identifies a duration that the adversary chooses.
type Delay int

// The delays.
const (
	// UntilCheck is the time until a worker's next periodic check.
	UntilCheck Delay = iota
	// InHandlers is the time of one handling.
	InHandlers
	// BehindAnotherWorker is the time for which another worker holds the key of the record, and then rolls back.
	BehindAnotherWorker
	// UntilConnectionEnds is the time for which a worker hangs or is cut off.
	UntilConnectionEnds
	// ForService is the delay that a retry strategy service picks.
	ForService
	// InJitter is the random part of a retry's delay, above its smallest value.
	InJitter
	// InFirstQueue is the time for which a message waits for its first delivery.
	InFirstQueue
	// InDowntime is the time without workers, or behind a backlog, before a further delivery.
	InDowntime
	// InFailureTransport is the time until somebody retries a message from a failure transport.
	InFailureTransport
	// UntilReplay is the time from the commit until somebody replays the message.
	UntilReplay
	// InOpaqueTransport is the time in a transport of which only a window is declared.
	InOpaqueTransport
)

// Turn identifies an optional event.
type Turn int

// The turns.
const (
	// ToWorkerRestart reports that a redis worker restarts under its consumer name.
	ToWorkerRestart Turn = iota
	// ToRollBack reports that a handling that would commit fails and rolls back.
	ToRollBack
	// ToTwoWorkers reports that messenger:consume and failed:retry take one message of a failure transport.
	ToTwoWorkers
	// ToPublishNothing reports that a relay fails before the broker took the message.
	ToPublishNothing
)

// Ending is how one delivery ends for the worker that got it.
type Ending int

// The endings.
const (
	// Acknowledged: the message is gone.
	Acknowledged Ending = iota
	// AckLost: the worker dies, hangs or is cut off before its acknowledgement arrives.
	AckLost
	// Failed: an exception, also one after the commit: a retry is sent, then the original is rejected.
	Failed
	// FailedAndAckLost: the worker dies between the two, which leaves two copies.
	FailedAndAckLost
	// LeftInRow: failed:retry dies; the row waits for the next manual retry.
	LeftInRow
	// ComesBack: a transport of which only a window is declared redelivers the message.
	ComesBack
	// Exhausted: a transport of which only a window is declared gives the message up.
	Exhausted
)

// Latest is the adversary that makes everything as late as it can: it loses each
// acknowledgement that it may, then fails each retry, then leaves the message in
// each failure transport for as long as it may. Only the first handling succeeds, at once.
type Latest struct{}

// Takes returns the limit, except for delays before the first handling.
func (Latest) Takes(what Delay, limit time.Duration) time.Duration {
	if what == InFirstQueue {
		return 0
	}
	return limit
}

// Agrees to nothing: each turn makes a redelivery earlier, or prevents the first handling.
func (Latest) Agrees(Turn) bool { return false }

// Ends with what keeps the message alive for longest.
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
	dice *rand.Rand
	late float64 // how often something takes as long as it may
	kind float64 // how often a message is simply acknowledged
	turn float64 // how often a turn is taken
}

// NewRandom makes the random adversary of a seed.
func NewRandom(seed uint64) *Random {
	dice := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // the same seed must give the same story again
	return &Random{dice: dice, late: dice.Float64(), kind: dice.Float64() / 2, turn: dice.Float64() / 2}
}

// Takes all of the limit, nothing, or something between.
func (r *Random) Takes(_ Delay, limit time.Duration) time.Duration {
	if limit <= 0 {
		return 0
	}
	if r.dice.Float64() < r.late {
		return limit
	}
	if r.dice.IntN(3) == 0 {
		return 0
	}
	return time.Duration(r.dice.Int64N(int64(limit)))
}

// Agrees returns true at random.
func (r *Random) Agrees(Turn) bool { return r.dice.Float64() < r.turn }

// Ends with any of the options.
func (r *Random) Ends(options []Ending) Ending {
	if options[0] == Acknowledged && r.dice.Float64() < r.kind {
		return Acknowledged
	}
	return options[r.dice.IntN(len(options))]
}
