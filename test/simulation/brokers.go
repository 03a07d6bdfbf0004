package simulation

import "time"

// broker is what a transport's broker does with a message (section 2).
type broker interface {
	// redelivery says how long after a lost acknowledgement the broker redelivers the message.
	redelivery(a Adversary) time.Duration
	// waitsFor is for how long a message with this delay is kept: some transports cut or round it.
	waitsFor(delay time.Duration) time.Duration
	// wakeUp is how long after its delay a worker gets a delayed message.
	wakeUp(a Adversary) time.Duration
	// wakesUpLate reports that this is ever later than at once.
	wakesUpLate() bool
	// rejectsRedelivered reports that Symfony rejects and retries a redelivered message
	// before any handler sees it.
	rejectsRedelivered() bool
}

// timer redelivers a message when a timeout has passed since it was handed out.
type timer struct {
	timeout time.Duration
	plain
}

func (t timer) redelivery(Adversary) time.Duration { return t.timeout }

// inProcess is a type without a broker: the process that dispatches a message handles it,
// and no broker keeps it.
type inProcess struct{ plain }

func (inProcess) redelivery(Adversary) time.Duration { return 0 }

// plain is what most brokers do.
type plain struct{}

func (plain) waitsFor(delay time.Duration) time.Duration { return delay }

func (plain) wakeUp(Adversary) time.Duration { return 0 }

func (plain) wakesUpLate() bool { return false }

func (plain) rejectsRedelivered() bool { return false }
