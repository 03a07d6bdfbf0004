package simulation

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// ErrUndeclared means that a route cannot be simulated because a required bound is not declared.
var ErrUndeclared = errors.New("no bound is declared")

// A Route holds all stops that a message can visit: its transport, the outbox, and the failure
// transports of both (sections 4 and 5).
type Route struct {
	entry    *stop // the outbox, if any; otherwise equal to handlers
	handlers *stop // the transport itself
}

// RouteOf returns the route of the named transport. The error wraps ErrUndeclared if the route
// cannot be simulated.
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

// Endless reports whether the route's failure transports form a cycle.
func (r Route) Endless() bool {
	_, entryEnds := chain(r.entry)
	_, handlersEnd := chain(r.handlers)
	return !entryEnds || !handlersEnd
}

// stops returns all stops on the route.
func (r Route) stops() []*stop {
	stops, _ := chain(r.handlers)
	if r.entry != r.handlers {
		before, _ := chain(r.entry)
		stops = append(stops, before...)
	}
	return stops
}

// chain returns first and its failure transports in order. ends is false if they form a cycle.
func chain(first *stop) (stops []*stop, ends bool) {
	for s := first; s != nil; s = s.next {
		if slices.Contains(stops, s) {
			return stops, false
		}
		stops = append(stops, s)
	}
	return stops, true
}

// place identifies a transport and its role on a route. An outbox and its failure transports relay
// messages; all other transports run the handlers.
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
	// Only the last transport in a chain discards messages (section 4).
	if t.FailureTransport != "" && s.forwards {
		s.next = b.stopAt(place{name: t.FailureTransport, relays: p.relays, failure: true})
	}
	return s
}

// longestHandling returns the maximum handler time of the named transport and of all transports
// that fail into it.
func (b *builder) longestHandling(name string) time.Duration {
	var longest time.Duration
	for _, t := range b.declared {
		if b.leadsTo(t, name) {
			longest = max(longest, or(t.MaxHandlerTime, maxHandlerTime))
		}
	}
	return longest
}

// leadsTo reports whether the named transport is t or is in the failure chain of t.
func (b *builder) leadsTo(t redelivery.Transport, name string) bool {
	for range b.declared { // Bound the loop in case of a cycle.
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
