package simulation

import (
	"container/heap"
	"time"
)

// maxDeliveries limits a simulation that would not terminate, as with a cycle of failure transports.
const maxDeliveries = 20_000

// Run simulates one message from its first delivery until no copy of it is left.
func Run(route Route, adversary Adversary) Story {
	r := run{route: route, adversary: adversary}
	start := message{stop: route.entry, last: &Event{Where: route.entry.name, What: "is dispatched"}}
	r.arrive(start, adversary.Takes(InFirstQueue, route.entry.downtime))
	for len(r.due) > 0 {
		if r.story.Deliveries == maxDeliveries {
			r.story.Cut = true
			break
		}
		r.deliver(heap.Pop(&r.due).(delivery)) //nolint:errcheck,forcetypeassert // the heap holds nothing else
	}
	return r.story
}

type run struct {
	route     Route
	adversary Adversary
	due       deliveries
	story     Story
	handled   bool          // a handler transaction has committed or will commit
	locked    time.Duration // time until which a transaction locks the record's key
}

// deliver hands one copy to a worker.
func (r *run) deliver(d delivery) {
	r.story.Deliveries++
	switch {
	case d.rejected:
		r.reject(d.message, d.at)
	case d.stop.relays:
		r.relay(d)
	case d.at < r.locked:
		r.arrive(d.message, r.locked) // Wait for the other worker's transaction (section 1).
	case r.handled:
		d.note(d.at, "reaches the handlers: the proof is needed")
		r.story.redelivered(d.at, d.last)
		r.end(d.message, d.at)
	default:
		r.handle(d)
	}
}

// handle runs the handlers. The record's timestamp is the start of its INSERT, and the transaction
// commits after the handlers finish (section 5).
func (r *run) handle(d delivery) {
	wait := r.adversary.Takes(BehindAnotherWorker, r.route.handlers.handlerTime)
	r.locked = d.at + wait + r.adversary.Takes(InHandlers, r.route.handlers.handlerTime)
	if r.adversary.Agrees(ToRollBack) {
		d.note(r.locked, "is handled; the transaction rolls back")
		r.fail(d.message, r.locked, "fails")
		return
	}
	r.handled = true
	d.note(d.at, "reaches the handlers for the first time; the proof is written")
	r.story.recorded(d.at, d.last)
	if wait > 0 {
		d.note(d.at+wait, "another worker, which had the message too, rolls back")
	}
	d.note(r.locked, "its transaction commits")
	r.replay(d.message)
	r.end(d.message, r.locked)
}

// reject retries a redelivered message without running the handlers (section 2). The worker can die
// before or after it sends the retry.
func (r *run) reject(m message, at time.Duration) {
	m.note(at, "is redelivered, to be rejected before a handler sees it")
	options := []Ending{Failed}
	if m.lostAcks < m.stop.lostAcks {
		options = append(options, AckLost, FailedAndAckLost)
	}
	ending := r.adversary.Ends(options)
	if ending != AckLost {
		retry := m
		retry.rejected = false
		r.fail(retry, at, "is rejected")
	}
	if ending != Failed {
		r.loseAck(m, at)
	}
}

// relay publishes a message from the outbox or from one of its failure transports.
func (r *run) relay(d delivery) {
	if r.adversary.Agrees(ToPublishNothing) {
		r.fail(d.message, d.at, "cannot be published")
		return
	}
	published := message{stop: r.route.handlers, entered: d.at, waited: d.waited, last: d.last}
	published.note(d.at, "is published by the relay")
	if d.first() {
		d.entered = d.at // The initial wait in the outbox does not count (section 5).
		r.schedule(published, d.at, InFirstQueue)
	} else {
		r.schedule(published, d.at, InDowntime)
	}
	r.end(d.message, d.at)
}

// replay simulates a broker administrator republishing the message (section 5).
func (r *run) replay(m message) {
	for _, s := range r.route.stops() {
		if s.brokered && s.replay > 0 {
			at := r.locked + r.adversary.Takes(UntilReplay, s.replay)
			again := message{stop: s, entered: at, last: m.last}
			again.note(at, "is replayed by an operator of the broker")
			r.schedule(again, again.retryAt(at, r.adversary), InDowntime)
		}
	}
}

// end lets the adversary pick how a delivery ends.
func (r *run) end(m message, at time.Duration) {
	switch r.adversary.Ends(r.endings(m, at)) {
	case Acknowledged:
	case AckLost:
		r.loseAck(m, at)
	case Failed:
		r.fail(m, at, "fails, although what it was to do is done")
	case FailedAndAckLost:
		r.fail(m, at, "fails; its worker sends the retry and dies")
		r.loseAck(m, at)
	case LeftInRow:
		m.note(at, "stays in its row after failed:retry")
		r.schedule(m, at+r.adversary.Takes(InFailureTransport, m.expiresAt()-at), InDowntime)
	case ComesBack:
		m.note(at, "comes back within the declared window")
		m.retries++
		r.schedule(m, at+r.adversary.Takes(InOpaqueTransport, m.expiresAt()-at), InDowntime)
	case Exhausted:
		r.exhaust(m, at)
	}
}

func (r *run) endings(m message, at time.Duration) []Ending {
	options := []Ending{Acknowledged}
	s := m.stop
	if s.opaque {
		if at < m.expiresAt() {
			options = append(options, ComesBack)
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
		options = append(options, LeftInRow)
	}
	return options
}

// loseAck drops the acknowledgement and schedules the broker's redelivery (section 2).
func (r *run) loseAck(m message, at time.Duration) {
	m.lostAcks++
	m.note(at, "its acknowledgement is lost")
	m.rejected = m.stop.rejectsRedelivered()
	r.schedule(m, at+m.stop.redelivery(r.adversary), InDowntime)
}

// fail schedules a retry or, after the last retry, moves the message to the next failure transport
// (sections 3 and 4).
func (r *run) fail(m message, at time.Duration, how string) {
	m.note(at, how)
	if m.stop.opaque || m.retries >= m.stop.retry.retries {
		r.exhaust(m, at)
		return
	}
	delay := m.stop.delayOf(m.retries, m.delays, r.adversary)
	m.retries++
	m.delays += delay
	delay = m.stop.effectiveDelay(delay)
	m.note(at, "is sent again with a delay of "+delay.String())
	r.schedule(m, m.retryAt(at+delay+m.stop.wakeUp(r.adversary), r.adversary), InDowntime)
}

// exhaust moves the message to the next failure transport, or discards it at the end of the chain
// (section 4).
func (r *run) exhaust(m message, at time.Duration) {
	next := m.stop.next
	if next == nil {
		return
	}
	m = message{stop: next, entered: at, waited: m.waited, last: m.last}
	m.note(at, "is exhausted and comes here")
	r.schedule(m, m.retryAt(at, r.adversary), InDowntime)
	if r.adversary.Agrees(ToTwoWorkers) {
		r.schedule(m, m.retryAt(at, r.adversary), InDowntime)
	}
}

// schedule queues a delivery at the due time plus any downtime. All stops share one downtime
// allowance (section 5).
func (r *run) schedule(m message, due time.Duration, what Delay) {
	if wait := m.stop.waits(m.waited, what, r.adversary); wait > 0 {
		m.note(due, "waits "+wait.String()+" for workers, or behind a backlog")
		m.waited += wait
		due += wait
	}
	r.arrive(m, due)
}

func (r *run) arrive(m message, at time.Duration) { heap.Push(&r.due, delivery{message: m, at: at}) }
