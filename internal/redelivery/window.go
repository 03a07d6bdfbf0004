package redelivery

import (
	"slices"
	"time"
)

// Names of the terms of a window.
const (
	TermHandling = "handler time, twice" // from the record's timestamp to its commit
	TermReplay   = "replay window"
	TermDowntime = "downtime"

	// Terms of each hop, that is, each transport on a message's route. The package documentation
	// defines the symbols.
	TermFailureStay    = "time in the failure transport"          // F
	TermRedelivery     = "redelivery after lost acknowledgements" // k * R
	TermRetries        = "retry delays"                           // D
	TermDeclaredWindow = "declared window"                        // replaces the three terms above
	TermRenewal        = "renewal"                                // two thresholds; see RequireWithRenewal
)

// hopRole is the function of a transport on a route.
type hopRole int

const (
	ownHop hopRole = iota
	outboxHop
	failureHop
)

// Term is one summand of a window.
type Term struct {
	Name string
	// Transport names the outbox or failure transport that contributes the term. It is empty for the
	// window's own transport.
	Transport string
	Value     time.Duration
	Origin    Origin
}

// String returns the term's name, followed by its transport if set.
func (t Term) String() string {
	if t.Transport == "" {
		return t.Name
	}
	return t.Name + " (" + t.Transport + ")"
}

// Window is how long after its handling a message of one transport can be redelivered.
type Window struct {
	// Transport is the transport's name.
	Transport string
	// Covered reports that the inbox records the transport's messages.
	Covered bool
	// Redispatches reports that the transport is not covered, but its failed messages can reach a
	// covered one: messenger:failed:retry --redispatch sends a message to its whole route again.
	Redispatches bool
	// Bounded is false if a term is unknown or the sum overflows time.Duration.
	Bounded bool
	// Duration is the sum of the terms, or 0 if the window is unbounded.
	Duration time.Duration
	// Terms lists the known terms in formula order. Terms that are 0 by default are omitted.
	Terms []Term
	// Undeclared lists the fields that must be declared or fixed to bound the window.
	Undeclared []string
	// ShorterThan is the time that the transport's redeliveries and retries can take, if that exceeds
	// its declared window, and nil otherwise.
	ShorterThan *time.Duration
	// FailureTransports names the failure transports on the route, in order: the outbox's chain, then
	// the transport's own chain. A name can appear in both chains.
	FailureTransports []string
	// OwnFailureTransports is FailureTransports without the outbox's chain.
	OwnFailureTransports []string
	// longest tracks the largest term, whose field is reported if the sum overflows.
	longest struct {
		value time.Duration
		field string
	}
}

// Counts reports whether the retention must cover the window.
func (w Window) Counts() bool { return w.Covered || w.Redispatches }

// newWindow returns the window of a route without its terms.
func newWindow(r route) Window {
	w := Window{Transport: r.transport.Name, Covered: r.transport.Inbox, OwnFailureTransports: names(r.chain.links)}
	w.FailureTransports = slices.Concat(names(r.outboxChain.links), w.OwnFailureTransports)
	return w
}

func windowOf(r route) Window {
	w := newWindow(r)
	w.Bounded = true
	if r.transport.Window.IsSet() {
		w.ShorterThan = shorterThan(*r.transport)
	}
	if r.redelivers() {
		w.addRoute(r)
	}
	return w
}

// addRoute adds the terms of the route in order. The initial wait in the outbox does not count,
// because the record is written on handling. Duplicates do count: a relay can die after publishing,
// and a publish that the broker accepted can be reported as failed and retried from the outbox's
// failure transports. A route has at most one outbox, because senders write to it in their own
// transaction.
func (w *Window) addRoute(r route) {
	t := *r.transport
	if len(r.hops()) > 0 { // Without other hops, a declared window includes the handler time.
		handlers := t.MaxHandlerTime.or(DefaultMaxHandlerTime)
		handlers.Value = UntilCommit(handlers.Value)
		w.add(t, Term{Name: TermHandling}, known(handlers))
	}
	if r.noOutbox != "" {
		w.markUnbounded(r.noOutbox)
	}
	if r.outbox != nil {
		w.addHop(t, *r.outbox, outboxHop)
		w.addChain(t, r.outboxChain)
	}
	w.addHop(t, t, ownHop)
	w.addChain(t, r.chain)
	w.add(t, Term{Name: TermReplay}, r.replay())
	w.add(t, Term{Name: TermDowntime}, known(r.downtime()))
}

// addHop adds the terms of one hop on the route of t.
func (w *Window) addHop(t, hop Transport, role hopRole) {
	name := ""
	if role != ownHop {
		name = hop.Name
	}
	waits := role == failureHop // In a failure transport, a message waits for a manual retry.
	retries := retryDelays(hop)
	if hop.renewed { // Scans also see a message that waits for a delayed retry.
		waits = false
		retries = noDelay()
	}
	if hop.Window.IsSet() {
		w.add(hop, Term{Name: TermDeclaredWindow, Transport: name}, declaredWindow(t, hop, retries, role == ownHop, waits))
		return
	}
	if hop.Type.HasBroker() {
		if waits {
			w.add(hop, Term{Name: TermFailureStay, Transport: name}, stay(hop))
		}
		w.add(hop, Term{Name: TermRedelivery, Transport: name}, redelivery(hop).times(lostAcks(t, hop)))
	}
	w.add(hop, Term{Name: TermRetries, Transport: name}, retries)
}

// declaredWindow returns the hop's declared window or, if longer, the sum of the terms that the
// window replaces. The window overrides only terms that are unknown or consist of defaults.
func declaredWindow(t, hop Transport, retries part, own, waits bool) part {
	replaced := []part{retries}
	if hop.Type.HasBroker() {
		replaced = append(replaced, redelivery(hop).times(lostAcks(t, hop)))
	}
	if waits {
		replaced = append(replaced, stay(hop))
	}
	if own {
		handlers := hop.MaxHandlerTime.or(0)
		handlers.Value = UntilCommit(handlers.Value)
		replaced = append(replaced, known(handlers), known(hop.ReplayWindow.or(0)), known(hop.MaxDowntime.or(0)))
	}
	var sum Setting
	for _, term := range replaced {
		if term.known.Value == overflow {
			return term
		}
		if term.known.Origin != OriginDefault {
			sum = sum.plus(term.known)
		}
	}
	if declared := hop.Window.or(0); sum.Value <= declared.Value {
		return known(declared)
	}
	return known(sum)
}

// addChain adds the wait, redeliveries and retries of each failure transport. The wait counts once
// per transport, because it runs from the message's first arrival and so spans all retries there.
func (w *Window) addChain(t Transport, c chain) {
	for _, link := range c.links {
		w.addHop(t, *link, failureHop)
	}
	if c.broken != "" {
		w.markUnbounded(c.broken)
	}
}

func stay(failure Transport) part {
	if !failure.MaxAge.IsSet() {
		return unknown(failure.Path + ".redelivery.maxAge")
	}
	return known(failure.MaxAge.or(0))
}

// add adds one term of the hop or records the missing fields. On overflow, the field to correct is
// the window of the hop with the longest term.
func (w *Window) add(hop Transport, term Term, p part) {
	if len(p.missing) > 0 {
		w.markUnbounded(p.missing...)
		return
	}
	if p.known.Value > w.longest.value {
		w.longest.value = p.known.Value
		w.longest.field = windowField(hop)
		if hop.Window.IsSet() {
			w.longest.field += " (too long)"
		}
	}
	sum := add(w.sum(), p.known.Value)
	if sum == overflow {
		w.markUnbounded(w.longest.field)
		return
	}
	if p.known.Value == 0 && p.known.Origin == OriginDefault {
		return
	}
	term.Value = p.known.Value
	term.Origin = p.known.Origin
	w.Terms = append(w.Terms, term)
	if w.Bounded {
		w.Duration = sum
	}
}

func (w *Window) sum() time.Duration {
	var sum time.Duration
	for _, term := range w.Terms {
		sum += term.Value
	}
	return sum
}

func (w *Window) markUnbounded(fields ...string) {
	w.Bounded = false
	w.Duration = 0
	w.Undeclared = appendNew(w.Undeclared, fields...)
}

// shorterThan returns the time that the transport's redeliveries and retries can take, if that is
// bounded and exceeds the declared window, and nil otherwise.
func shorterThan(t Transport) *time.Duration {
	own := retryDelays(t)
	if t.Type.HasBroker() {
		own = redelivery(t).times(lostAcks(t, t)).plus(own)
	}
	if len(own.missing) > 0 || own.known.Value == overflow || own.known.Value <= t.Window.Value {
		return nil
	}
	return &own.known.Value
}

// lostAcks returns how many consecutive acknowledgements may be lost at a hop: the larger of the
// transport's and the hop's value. It is at least 1, because a broker that never loses an
// acknowledgement would need no inbox.
func lostAcks(t, hop Transport) Count {
	k := t.LostAcks.or(DefaultLostAcks)
	other := hop.LostAcks.or(DefaultLostAcks)
	hopOverridesDefault := hop.Window.IsSet() && k.Origin == OriginDefault
	if other.Value > k.Value || hopOverridesDefault {
		k = other
	}
	k.Value = max(k.Value, 1)
	return k
}

func appendNew(list []string, values ...string) []string {
	for _, value := range values {
		if !slices.Contains(list, value) {
			list = append(list, value)
		}
	}
	return list
}

// UntilCommit returns the longest time from a record's timestamp to its commit. Symfony takes the
// timestamp before the INSERT (Messenger/Bridge/Doctrine/Inbox/DoctrineInbox.php). The INSERT
// blocks while another worker handles the same message; if that worker rolls back, the handlers run
// again.
func UntilCommit(handlerTime time.Duration) time.Duration { return multiply(handlerTime, 2) }

// UnprotectedRetries returns the failure transports whose messages are handled again despite their
// records. Symfony looks a record up under the transport in which the message last failed, which is
// the original transport only in the first failure transport.
func (w Window) UnprotectedRetries() []string {
	if len(w.OwnFailureTransports) < 2 {
		return nil
	}
	return w.OwnFailureTransports[1:]
}
