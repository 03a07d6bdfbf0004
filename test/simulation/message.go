package simulation

import "time"

// message is one copy of the message, on its way.
type message struct {
	stop     *stop
	entered  time.Duration // its first entry at this stop
	retries  int64         // used up at this stop
	delays   time.Duration // the sum of the delays of these retries
	lostAcks int64         // at this stop
	waited   time.Duration // the part of the one downtime that it has had, at all stops
	rejected bool          // the next delivery is rejected before a handler sees it
	last     *Event        // what happened to it last
}

// first reports that no delivery of this copy at this stop came before.
func (m message) first() bool { return !m.stop.failure && m.retries == 0 && m.lostAcks == 0 }

// leaves is when a failure or opaque transport has surely given the message up.
func (m message) leaves() time.Duration {
	if m.stop.opaque {
		return m.entered + m.stop.window
	}
	return m.entered + m.stop.stay
}

// stillThere is when a message that is due from a failure transport is retried: at
// once, or manually as long as it may stay.
func (m message) stillThere(due time.Duration, a Adversary) time.Duration {
	if !m.stop.failure || due >= m.leaves() {
		return due
	}
	return due + a.Takes(InFailureTransport, m.leaves()-due)
}

// A delivery hands one copy of the message to a worker.
type delivery struct {
	message
	at time.Duration
}

// deliveries is a heap of what is due, the earliest first.
type deliveries []delivery

func (d deliveries) Len() int           { return len(d) }
func (d deliveries) Less(i, j int) bool { return d[i].at < d[j].at }
func (d deliveries) Swap(i, j int)      { d[i], d[j] = d[j], d[i] }
func (d *deliveries) Push(x any)        { *d = append(*d, x.(delivery)) } //nolint:errcheck,forcetypeassert // as Run

// Pop removes the last one, which heap.Pop has made the earliest.
func (d *deliveries) Pop() any {
	last := (*d)[len(*d)-1]
	*d = (*d)[:len(*d)-1]
	return last
}
