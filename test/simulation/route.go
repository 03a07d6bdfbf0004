package simulation

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// ErrUndeclared reports that a route cannot be simulated: something has no bound until the user declares one.
var ErrUndeclared = errors.New("no bound is declared")

// A Route is every place where a message of one transport can be: the transport, its
// outbox, and the failure transports behind each of them (sections 4 and 5).
type Route struct {
	entry    *stop // the outbox, when there is one, else handlers
	handlers *stop // the transport itself
}

// RouteOf finds the route of the named transport's messages. The error wraps
// ErrUndeclared when it cannot be simulated.
func RouteOf(name string, transports []redelivery.Transport) (Route, error) {
	b := builder{declared: map[string]redelivery.Transport{}, stops: map[place]*stop{}}
	for _, t := range transports {
		b.declared[t.Name] = t
	}
	t := b.declared[name]
	handlers := b.stopAt(place{name: name})
	route := Route{entry: handlers, handlers: handlers}
	if t.Outbox != "" {
		route.entry = b.stopAt(place{name: t.Outbox, relays: true})
	}
	if len(b.undeclared) > 0 {
		return Route{}, fmt.Errorf("transport %s: %w for %v", name, ErrUndeclared, b.undeclared)
	}
	return route, nil
}

// Endless reports that the failure transports form a cycle, in which a message can go round forever.
func (r Route) Endless() bool {
	_, entryEnds := chain(r.entry)
	_, handlersEnd := chain(r.handlers)
	return !entryEnds || !handlersEnd
}

// stops are all places of the route.
func (r Route) stops() []*stop {
	stops, _ := chain(r.handlers)
	if r.entry != r.handlers {
		before, _ := chain(r.entry)
		stops = append(stops, before...)
	}
	return stops
}

// chain is a stop and the failure transports behind it; it ends unless they form a cycle.
func chain(first *stop) (stops []*stop, ends bool) {
	for s := first; s != nil; s = s.next {
		if slices.Contains(stops, s) {
			return stops, false
		}
		stops = append(stops, s)
	}
	return stops, true
}

// place is a transport and what it is to the message: an outbox's failure
// transport publishes what is retried there, as the outbox does; the others handle it.
type place struct {
	name    string
	relays  bool
	failure bool
}

type builder struct {
	declared   map[string]redelivery.Transport
	stops      map[place]*stop
	undeclared []string
}

func (b *builder) stopAt(p place) *stop {
	if s := b.stops[p]; s != nil {
		return s
	}
	t := b.declared[p.name]
	s := stopOf(t, p, b.longestHandling(p.name))
	b.stops[p] = s
	if s.unbounded {
		b.undeclared = append(b.undeclared, p.name)
	}
	// Only the end of the chain discards (section 4).
	if t.FailureTransport != "" && s.gives {
		s.next = b.stopAt(place{name: t.FailureTransport, relays: p.relays, failure: true})
	}
	return s
}

// longestHandling is that of the transport itself, and of those whose exhausted messages it holds.
func (b *builder) longestHandling(name string) time.Duration {
	var longest time.Duration
	for _, t := range b.declared {
		if b.leadsTo(t, name) {
			longest = max(longest, or(t.MaxHandlerTime, maxHandlerTime))
		}
	}
	return longest
}

// leadsTo reports that what the transport cannot handle can come to the named one.
func (b *builder) leadsTo(t redelivery.Transport, name string) bool {
	for range b.declared { // a cycle leads nowhere new
		if t.Name == name {
			return true
		}
		if t.FailureTransport == "" || !hasBroker(t.Type) && !t.SyncFailureTransport {
			return false
		}
		t = b.declared[t.FailureTransport]
	}
	return t.Name == name
}
