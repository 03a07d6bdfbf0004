package simulation

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Story is the simulated history of one message.
type Story struct {
	// Handled reports that a handler transaction committed a record.
	Handled bool
	// Proof is the record's timestamp, relative to the first dispatch.
	Proof time.Duration
	// Redeliveries counts how often the message reached the handlers again.
	Redeliveries int
	// Deliveries counts all deliveries to workers and relays.
	Deliveries int
	// Cut reports that the simulation stopped at the delivery limit.
	Cut bool

	first, latest *Event
}

// An Event is a step in the history of one copy of the message.
type Event struct {
	// At is the time since the message was dispatched.
	At time.Duration
	// Where is the name of the transport.
	Where string
	// What describes the event.
	What string

	before *Event
}

// Latest returns the time from the record's timestamp to the last redelivery, or 0 if the message
// was not redelivered.
func (s Story) Latest() time.Duration {
	if s.latest == nil {
		return 0
	}
	return s.latest.At - s.Proof
}

// Timeline returns the events that led to the last redelivery and the event that wrote the record,
// in chronological order.
func (s Story) Timeline() []Event {
	var timeline []Event
	for e := s.latest; e != nil; e = e.before {
		timeline = append(timeline, *e)
	}
	slices.Reverse(timeline)
	if s.first != nil && !slices.ContainsFunc(timeline, func(e Event) bool { return e == *s.first }) {
		timeline = append(timeline, *s.first)
		slices.SortStableFunc(timeline, func(a, b Event) int { return int(min(max(a.At-b.At, -1), 1)) })
	}
	return timeline
}

// String formats the timeline with one event per line. Times are relative to the record's timestamp.
func (s Story) String() string {
	var text strings.Builder
	for _, e := range s.Timeline() {
		fmt.Fprintf(&text, "%+15s  %-12s %s\n", e.At-s.Proof, e.Where, e.What)
	}
	return text.String()
}

func (s *Story) recorded(at time.Duration, e *Event) {
	s.Handled, s.Proof, s.first = true, at, e
}

func (s *Story) redelivered(at time.Duration, e *Event) {
	s.Redeliveries++
	if s.latest == nil || at > s.latest.At {
		s.latest = e
	}
}

// note appends an event to this copy's history.
func (m *message) note(at time.Duration, what string) {
	m.last = &Event{At: at, Where: m.stop.name, What: what, before: m.last}
}
