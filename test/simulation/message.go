package simulation

import "time"

// message is one in-flight copy of the simulated message.
type message struct {
	stop     *stop
	entered  time.Duration // time of first arrival at this stop
	retries  int64         // retries used at this stop
	delays   time.Duration // total delay of those retries
	lostAcks int64         // acknowledgements lost at this stop
	waited   time.Duration // downtime used across all stops
	rejected bool          // the next delivery is rejected before a handler sees it
	last     *Event        // most recent event
}

// first reports whether this is the copy's first delivery at a stop other than a failure transport.
func (m message) first() bool { return !m.stop.failure && m.retries == 0 && m.lostAcks == 0 }

// expiresAt returns the latest time at which the message leaves a failure or opaque transport.
func (m message) expiresAt() time.Duration {
	if m.stop.opaque {
		return m.entered + m.stop.window
	}
	return m.entered + m.stop.stay
}

// retryAt returns when a due message is retried. In a failure transport, a manual retry can occur
// at any time until expiresAt.
func (m message) retryAt(due time.Duration, a Adversary) time.Duration {
	if !m.stop.failure || due >= m.expiresAt() {
		return due
	}
	return due + a.Takes(InFailureTransport, m.expiresAt()-due)
}

// A delivery hands one copy of the message to a worker.
type delivery struct {
	message
	at time.Duration
}

// deliveries is a min-heap of pending deliveries, ordered by time.
type deliveries []delivery

func (d deliveries) Len() int           { return len(d) }
func (d deliveries) Less(i, j int) bool { return d[i].at < d[j].at }
func (d deliveries) Swap(i, j int)      { d[i], d[j] = d[j], d[i] }
func (d *deliveries) Push(x any)        { *d = append(*d, x.(delivery)) } //nolint:errcheck,forcetypeassert // as Run

// Pop implements heap.Interface.
func (d *deliveries) Pop() any {
	last := (*d)[len(*d)-1]
	*d = (*d)[:len(*d)-1]
	return last
}
