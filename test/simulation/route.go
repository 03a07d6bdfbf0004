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

// A Route holds all hops that a message can visit: its transport, the outbox, and the failure
// transports of both.
type Route struct {
	// HandlesRedelivered corresponds to reject_redelivered_messages: false. Messages that RabbitMQ
	// redelivers then reach the handlers at once. The formula does not know this setting.
	HandlesRedelivered bool

	entry    *hop // the outbox, if any; otherwise equal to handlers
	handlers *hop // the transport itself
}

// RouteOf returns the route of the named transport. The error wraps ErrUndeclared if the route
// cannot be simulated.
func RouteOf(name string, transports []redelivery.Transport) (Route, error) {
	b := builder{declared: map[string]redelivery.Transport{}, hops: map[hopKey]*hop{}}
	for _, t := range transports {
		b.declared[t.Name] = t
	}
	t := b.declared[name]
	handlers := b.hopAt(hopKey{name: name})
	route := Route{entry: handlers, handlers: handlers}
	if t.Outbox != "" {
		route.entry = b.hopAt(hopKey{name: t.Outbox, relays: true})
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

// hops returns all hops on the route.
func (r Route) hops() []*hop {
	hops, _ := chain(r.handlers)
	if r.entry != r.handlers {
		before, _ := chain(r.entry)
		hops = append(hops, before...)
	}
	return hops
}

// chain returns first and its failure transports in order. ends is false if they form a cycle.
func chain(first *hop) (hops []*hop, ends bool) {
	for s := first; s != nil; s = s.next {
		if slices.Contains(hops, s) {
			return hops, false
		}
		hops = append(hops, s)
	}
	return hops, true
}

// hopKey identifies a transport and its role on a route. An outbox and its failure transports relay
// messages; all other transports run the handlers.
type hopKey struct {
	name    string
	relays  bool
	failure bool
}

type builder struct {
	declared   map[string]redelivery.Transport
	hops       map[hopKey]*hop
	undeclared []string
}

func (b *builder) hopAt(p hopKey) *hop {
	if s := b.hops[p]; s != nil {
		return s
	}
	t := b.declared[p.name]
	s := newHop(t, p, b.longestHandling(p.name))
	b.hops[p] = s
	if s.unbounded {
		b.undeclared = append(b.undeclared, p.name)
	}
	// Only the last transport in a chain discards messages.
	if t.FailureTransport != "" && s.forwards {
		s.next = b.hopAt(hopKey{name: t.FailureTransport, relays: p.relays, failure: true})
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
