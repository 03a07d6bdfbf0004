package redelivery

import (
	"slices"
	"strings"
)

// chain is the sequence of failure transports that a failing message passes through. Only the last
// transport discards the message.
type chain struct {
	links []*Transport
	// broken names the field to fix if the chain has a cycle or an undeclared link. It is empty for a
	// valid chain.
	broken string
}

// failureChain returns the chain that begins at the failure transport of start.
func failureChain(start *Transport, transports map[string]*Transport) chain {
	var c chain
	if start.FailureTransportUndeclared && start.Type.HasBroker() {
		c.broken = undeclaredFailureTransport(start, transports)
		return c
	}
	passed := []string{start.Name}
	for from := start; from.forwards(); {
		field := from.Path + ".failureTransport"
		next, exists := transports[from.FailureTransport]
		if !exists {
			c.broken = noSuchTransport(field, from.FailureTransport)
			return c
		}
		if first := slices.Index(passed, next.Name); first >= 0 {
			c.broken = closesCycle(field, append(passed[first:], next.Name))
			return c
		}
		if !next.Window.IsSet() && !next.Redelivers() {
			return c // The message is handled synchronously or lost when the process exits.
		}
		passed = append(passed, next.Name)
		c.links = append(c.links, next)
		from = next
	}
	return c
}

func undeclaredFailureTransport(t *Transport, transports map[string]*Transport) string {
	for _, other := range transports {
		if other.FailureTransport == t.Name {
			return t.Path + ".inbox: false (if it only holds failed messages)"
		}
	}
	return t.Path + ".failureTransport (or spec.discardsFailedMessages: true if there is none)"
}

func noSuchTransport(field, name string) string {
	return field + " (no transport is named " + name + ")"
}

func closesCycle(field string, members []string) string {
	return field + " without the cycle " + strings.Join(members, " -> ")
}

// withLongestHandlers indexes the transports by name and raises each MaxHandlerTime to cover all
// handlers that the transport's workers run. A failure transport runs the handlers of every
// transport that fails into it. An outbox relay runs the handlers of a target without a broker.
func withLongestHandlers(transports []Transport) map[string]*Transport {
	raised := byName(slices.Clone(transports))
	raise := func(name string, handlers Setting) {
		hop := raised[name]
		if own := hop.MaxHandlerTime.or(DefaultMaxHandlerTime); own.Value < handlers.Value {
			hop.MaxHandlerTime = handlers
		}
	}
	declared := byName(transports)
	for i, t := range transports {
		handlers := t.MaxHandlerTime.or(DefaultMaxHandlerTime)
		hops := failureChain(&transports[i], declared).links
		if outbox, exists := declared[t.Outbox]; exists && !t.Type.HasBroker() {
			hops = slices.Concat(hops, []*Transport{outbox}, failureChain(outbox, declared).links)
		}
		for _, hop := range hops {
			raise(hop.Name, handlers)
		}
	}
	return raised
}

func names(transports []*Transport) []string {
	var names []string
	for _, t := range transports {
		names = append(names, t.Name)
	}
	return names
}

func byName(transports []Transport) map[string]*Transport {
	named := make(map[string]*Transport, len(transports))
	for i := range transports {
		named[transports[i].Name] = &transports[i]
	}
	return named
}
