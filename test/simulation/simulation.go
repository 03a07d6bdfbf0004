package simulation

import (
	"container/heap"
	"time"
)

// maxDeliveries limits a simulation that would not terminate, as with a cycle of failure transports.
const maxDeliveries = 20_000

// Run simulates one message from its first delivery until no copy of it is left.
func Run(route Route, adversary Adversary) Result {
	r := run{route: route, adversary: adversary}
	start := message{hop: route.entry, last: &Event{Transport: route.entry.name, Description: "is dispatched"}}
	r.arrive(start, adversary.Duration(InFirstQueue, route.entry.downtime))
	for len(r.due) > 0 {
		if r.result.Deliveries == maxDeliveries {
			r.result.Truncated = true
			break
		}
		r.deliver(heap.Pop(&r.due).(delivery)) //nolint:errcheck,forcetypeassert // the heap holds nothing else
	}
	return r.result
}

type run struct {
	route     Route
	adversary Adversary
	due       deliveries
	result    Result
	handled   bool          // a handler transaction has committed or will commit
	locked    time.Duration // time until which a transaction locks the record's key
}

// deliver hands one copy to a worker.
func (r *run) deliver(d delivery) {
	r.result.Deliveries++
	switch {
	case d.rejected:
		r.reject(d.message, d.at)
	case d.hop.relays:
		r.relay(d)
	case d.at < r.locked:
		r.arrive(d.message, r.locked) // Wait for the other worker's transaction.
	case r.handled:
		d.logEvent(d.at, "is redelivered; the record is required")
		r.result.redelivered(d.at, d.last)
		r.end(d.message, d.at)
	default:
		r.handle(d)
	}
}

// handle runs the handlers. The record's timestamp is the start of its INSERT, and the transaction
// commits after the handlers finish.
func (r *run) handle(d delivery) {
	wait := r.adversary.Duration(BehindAnotherWorker, r.route.handlers.handlerTime)
	r.locked = d.at + wait + r.adversary.Duration(InHandlers, r.route.handlers.handlerTime)
	if r.adversary.Triggers(Rollback) {
		d.logEvent(r.locked, "is handled; the transaction rolls back")
		r.fail(d.message, r.locked, "fails")
		return
	}
	r.handled = true
	d.logEvent(d.at, "reaches the handlers for the first time; the record is written")
	r.result.recorded(d.at, d.last)
	if wait > 0 {
		d.logEvent(d.at+wait, "another worker with the same message rolls back")
	}
	d.logEvent(r.locked, "its transaction commits")
	r.replay(d.message)
	r.end(d.message, r.locked)
}

// reject retries a redelivered message without running the handlers. The worker can die
// before or after it sends the retry.
func (r *run) reject(m message, at time.Duration) {
	m.logEvent(at, "is redelivered, to be rejected before a handler sees it")
	options := []Outcome{Failed}
	if m.lostAcks < m.hop.lostAcks {
		options = append(options, AckLost, FailedAndAckLost)
	}
	outcome := r.adversary.Outcome(options)
	if outcome != AckLost {
		retry := m
		retry.rejected = false
		r.fail(retry, at, "is rejected")
	}
	if outcome != Failed {
		r.loseAck(m, at)
	}
}

// relay publishes a message from the outbox or from one of its failure transports.
func (r *run) relay(d delivery) {
	if r.adversary.Triggers(PublishFailure) {
		r.fail(d.message, d.at, "cannot be published")
		return
	}
	published := message{hop: r.route.handlers, entered: d.at, waited: d.waited, last: d.last}
	published.logEvent(d.at, "is published by the relay")
	if d.first() {
		d.entered = d.at // The initial wait in the outbox does not count.
		r.schedule(published, d.at, InFirstQueue)
	} else {
		r.schedule(published, d.at, InDowntime)
	}
	r.end(d.message, d.at)
}

// replay simulates a broker administrator republishing the message.
func (r *run) replay(m message) {
	for _, s := range r.route.hops() {
		if s.brokered && s.replay > 0 {
			at := r.locked + r.adversary.Duration(UntilReplay, s.replay)
			again := message{hop: s, entered: at, last: m.last}
			again.logEvent(at, "is replayed by a broker administrator")
			r.schedule(again, again.retryAt(at, r.adversary), InDowntime)
		}
	}
}

// end lets the adversary pick how a delivery ends.
func (r *run) end(m message, at time.Duration) {
	switch r.adversary.Outcome(r.outcomes(m, at)) {
	case Acknowledged:
	case AckLost:
		r.loseAck(m, at)
	case Failed:
		r.fail(m, at, "fails after the commit or publish")
	case FailedAndAckLost:
		r.fail(m, at, "fails; its worker sends the retry and dies")
		r.loseAck(m, at)
	case LeftInQueue:
		m.logEvent(at, "stays in its row after failed:retry")
		r.schedule(m, at+r.adversary.Duration(InFailureTransport, m.expiresAt()-at), InDowntime)
	case Redelivered:
		m.logEvent(at, "is redelivered within the declared window")
		m.retries++
		r.schedule(m, at+r.adversary.Duration(InOpaqueTransport, m.expiresAt()-at), InDowntime)
	case Exhausted:
		r.exhaust(m, at)
	}
}

func (r *run) outcomes(m message, at time.Duration) []Outcome {
	options := []Outcome{Acknowledged}
	s := m.hop
	if s.opaque {
		if at < m.expiresAt() {
			options = append(options, Redelivered)
		}
		return append(options, Exhausted)
	}
	mayLose := s.brokered && m.lostAcks < s.lostAcks
	if mayLose {
		options = append(options, AckLost)
	}
	mayReturn := s.retry.retries > 0 || s.next != nil
	if mayReturn {
		options = append(options, Failed)
	}
	if mayLose && mayReturn {
		options = append(options, FailedAndAckLost)
	}
	if s.failure && at < m.expiresAt() {
		options = append(options, LeftInQueue)
	}
	return options
}

// loseAck drops the acknowledgement and schedules the broker's redelivery.
func (r *run) loseAck(m message, at time.Duration) {
	m.lostAcks++
	m.logEvent(at, "its acknowledgement is lost")
	m.rejected = m.hop.rejectsRedelivered() && !r.route.HandlesRedelivered
	r.schedule(m, at+m.hop.redelivery(r.adversary), InDowntime)
}

// fail schedules a retry or, after the last retry, moves the message to the next failure transport.
func (r *run) fail(m message, at time.Duration, how string) {
	m.logEvent(at, how)
	if m.hop.opaque || m.retries >= m.hop.retry.retries {
		r.exhaust(m, at)
		return
	}
	delay := m.hop.delayOf(m.retries, m.delays, r.adversary)
	m.retries++
	m.delays += delay
	delay = m.hop.effectiveDelay(delay)
	m.logEvent(at, "is retried with a delay of "+delay.String())
	r.schedule(m, m.retryAt(at+delay+m.hop.wakeUp(r.adversary), r.adversary), InDowntime)
}

// exhaust moves the message to the next failure transport, or discards it at the end of the chain.
func (r *run) exhaust(m message, at time.Duration) {
	next := m.hop.next
	if next == nil {
		return
	}
	m = message{hop: next, entered: at, waited: m.waited, last: m.last}
	m.logEvent(at, "arrives after exhausting its retries")
	r.schedule(m, m.retryAt(at, r.adversary), InDowntime)
	if r.adversary.Triggers(ConcurrentDelivery) {
		r.schedule(m, m.retryAt(at, r.adversary), InDowntime)
	}
}

// schedule queues a delivery at the due time plus any downtime. All hops share one downtime
// allowance.
func (r *run) schedule(m message, due time.Duration, kind Delay) {
	if wait := m.hop.waits(m.waited, kind, r.adversary); wait > 0 {
		m.logEvent(due, "waits "+wait.String()+" for workers, or behind a backlog")
		m.waited += wait
		due += wait
	}
	r.arrive(m, due)
}

func (r *run) arrive(m message, at time.Duration) { heap.Push(&r.due, delivery{message: m, at: at}) }
