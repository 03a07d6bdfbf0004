package redelivery

import (
	"cmp"
	"slices"
	"time"
)

// ReplayWindowField is the path of the replay window field, relative to a transport.
const ReplayWindowField = "redelivery.replayWindow"

// route lists the transports through which a message can be redelivered. The outbox is nil if it is
// absent or never redelivers.
type route struct {
	transport   *Transport
	outbox      *Transport
	noOutbox    string // field to fix if the named outbox is not declared
	outboxChain chain
	chain       chain
}

func routeOf(t *Transport, transports map[string]*Transport) route {
	found := route{transport: t, chain: failureChain(t, transports)}
	if t.Outbox == "" {
		return found
	}
	outbox, exists := transports[t.Outbox]
	switch {
	case !exists:
		found.noOutbox = noSuchTransport(t.Path+".outbox", t.Outbox)
	case outbox.Window.IsSet() || outbox.Redelivers():
		found.outbox = outbox
		found.outboxChain = failureChain(outbox, transports)
	}
	return found
}

// redelivers reports whether any transport on the route can redeliver a message.
func (p route) redelivers() bool {
	transportRedelivers := p.transport.Window.IsSet() || p.transport.Redelivers()
	outboxMayRedeliver := p.outbox != nil || p.noOutbox != ""
	return transportRedelivers || outboxMayRedeliver
}

// hops returns the transports whose replay window and downtime count. The route's own transport
// comes first. It is omitted if it has a declared window, which already includes both terms.
func (p route) hops() []*Transport {
	hops := slices.Concat(p.outboxChain.links, p.chain.links)
	if !p.transport.Window.IsSet() {
		hops = slices.Insert(hops, 0, p.transport)
	}
	if p.outbox != nil {
		hops = append(hops, p.outbox)
	}
	return hops
}

// replay returns the longest replay window on the route.
func (p route) replay() part {
	var windows []Setting
	for _, hop := range p.hops() {
		windows = append(windows, hop.ReplayWindow.or(DefaultReplayWindow))
	}
	return known(longest(windows))
}

// downtime returns the longest downtime on the route.
func (p route) downtime() Setting {
	var downtimes []Setting
	for _, hop := range p.hops() {
		downtimes = append(downtimes, hop.MaxDowntime.or(DefaultMaxDowntime))
	}
	return longest(downtimes)
}

// longest returns the first setting with the largest value, or a default of 0 if there are none.
func longest(settings []Setting) Setting {
	return slices.MaxFunc(append(settings, byDefault(time.Duration(0))), func(a, b Setting) int {
		return cmp.Compare(a.Value, b.Value)
	})
}
