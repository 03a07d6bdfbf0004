package simulation

import "time"

// broker models the delivery timing of a transport type.
type broker interface {
	// redelivery returns the time from a lost acknowledgement to the redelivery.
	redelivery(a Adversary) time.Duration
	// effectiveDelay returns a retry delay after the transport has capped or rounded it.
	effectiveDelay(delay time.Duration) time.Duration
	// wakeUp returns the time from when a delayed message is due until a worker receives it.
	wakeUp(a Adversary) time.Duration
	// wakesUpLate reports whether wakeUp can be positive.
	wakesUpLate() bool
	// rejectsRedelivered reports whether Symfony rejects and retries a redelivered message without
	// running its handlers, by default. Route.HandlesRedelivered overrides it.
	rejectsRedelivered() bool
}

// timer is a broker that redelivers after a fixed timeout.
type timer struct {
	timeout time.Duration
	baseBroker
}

func (t timer) redelivery(Adversary) time.Duration { return t.timeout }

// inProcess models a transport without a broker, whose messages stay in the dispatching process.
type inProcess struct{ baseBroker }

func (inProcess) redelivery(Adversary) time.Duration { return 0 }

// baseBroker provides default implementations of the broker methods.
type baseBroker struct{}

func (baseBroker) effectiveDelay(delay time.Duration) time.Duration { return delay }

func (baseBroker) wakeUp(Adversary) time.Duration { return 0 }

func (baseBroker) wakesUpLate() bool { return false }

func (baseBroker) rejectsRedelivered() bool { return false }
