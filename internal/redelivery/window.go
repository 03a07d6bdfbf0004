package redelivery

import (
	"slices"
	"time"
)

// Names of the terms of a window, in the order in which they appear. The terms of an
// outbox and of a failure transport also say whose they are.
const (
	TermDeclaredWindow = "declared window" // in place of all terms of the transport itself

	TermHandling = "handler time, twice" // from the date of the proof to its commit

	TermOutboxWindow     = "outbox declared window" // in place of the two below
	TermOutboxRedelivery = "outbox redelivery after lost acknowledgements"
	TermOutboxRetries    = "outbox retry delays"

	TermOutboxFailureWindow     = "outbox's failure transport declared window" // in place of the three below
	TermOutboxFailureStay       = "stay in the outbox's failure transport"
	TermOutboxFailureRetries    = "outbox's failure transport retry delays"
	TermOutboxFailureRedelivery = "outbox's failure transport redelivery after lost acknowledgements"

	TermRedelivery = "redelivery after lost acknowledgements" // k * R
	TermRetries    = "retry delays"

	TermFailureWindow     = "failure transport declared window" // in place of the three below
	TermFailureStay       = "stay in the failure transport"
	TermFailureRetries    = "failure transport retry delays"
	TermFailureRedelivery = "failure transport redelivery after lost acknowledgements" // k * R(failure)

	TermReplay   = "replay window"
	TermDowntime = "downtime"

	TermScanInterval = "scan interval" // replaces the stay in a scanned failure transport
	TermRedispatch   = "redispatch between two scans"
	TermRenewal      = "renewal threshold and next scan"
)

// hopTerms names the terms of one hop. stay is empty if the hop keeps no messages for manual retry.
type hopTerms struct{ window, stay, retries, redelivery string }

var (
	ownTerms           = hopTerms{window: TermDeclaredWindow, redelivery: TermRedelivery, retries: TermRetries}
	outboxTerms        = hopTerms{window: TermOutboxWindow, redelivery: TermOutboxRedelivery, retries: TermOutboxRetries}
	failureTerms       = hopTerms{window: TermFailureWindow, stay: TermFailureStay, redelivery: TermFailureRedelivery, retries: TermFailureRetries}
	outboxFailureTerms = hopTerms{window: TermOutboxFailureWindow, stay: TermOutboxFailureStay, redelivery: TermOutboxFailureRedelivery, retries: TermOutboxFailureRetries}
)

// Term is one duration that was added to a window.
type Term struct {
	Name string
	// Transport is the outbox or failure transport whose term it is; "" for the transport's own.
	Transport string
	Value     time.Duration
	Origin    Origin
}

// String is the term's name with the transport that it is of.
func (t Term) String() string {
	if t.Transport == "" {
		return t.Name
	}
	return t.Name + " (" + t.Transport + ")"
}

// Window is how long after its handling a message of one transport can be redelivered.
type Window struct {
	// Transport is its name.
	Transport string
	// Covered reports that the inbox records the transport's messages.
	Covered bool
	// Redispatches reports that the transport is not covered, but its failed messages can reach a
	// covered one: messenger:failed:retry --redispatch sends a message to its whole route again.
	Redispatches bool
	// Bounded is false when a term is unknown, and when the sum exceeds time.Duration.
	Bounded bool
	// Duration is the sum of the terms; 0 when the window is unbounded.
	Duration time.Duration
	// Terms are those that are known, in the order of the formula. One that is 0 by default is left out.
	Terms []Term
	// Way lists Terms and the unbounded terms in formula order. Unbounded terms have no Origin or
	// Value.
	Way []Term
	// Undeclared are the fields to declare or to correct to make an unbounded window bounded.
	Undeclared []string
	// ShorterThan is k * R + D of the transport when its declared window is shorter, else nil.
	ShorterThan *time.Duration
	// Raised lists the declared windows on the route that longer settings override, with the
	// transport's name and the value that counts.
	Raised []Term
	// FailureTransports are the names of those in which a message of the transport can stay
	// and from which it can be redelivered: the chain of its outbox, then its own, each in the
	// order in which the message goes on. One can be in both.
	FailureTransports []string
	// OwnFailureTransports are those behind the transport itself.
	OwnFailureTransports []string
	// longest is the longest part so far: the one to correct when the sum is too large.
	longest struct {
		value time.Duration
		field string
	}
}

// Counts reports whether the retention must cover the window.
func (w Window) Counts() bool { return w.Covered || w.Redispatches }

func windowOf(t Transport, transports map[string]Transport) Window {
	w := Window{Transport: t.Name, Covered: t.Inbox && (!t.BatchHandlers || t.OrdinaryHandlers), Bounded: true}
	through := routeOf(t, transports)
	w.OwnFailureTransports = names(through.chain.links)
	w.FailureTransports = slices.Concat(names(through.outboxChain.links), w.OwnFailureTransports)
	if t.Window.IsSet() {
		w.ShorterThan = shorterThan(t)
	}
	if through.returns() {
		w.addRoute(through)
	}
	return w
}

// addRoute adds the terms of the route in order. The initial wait in the outbox does not count,
// because the record is written on handling. Duplicates do count: a relay can die after publishing,
// and a publish that the broker accepted can be reported as failed and retried from the outbox's
// failure transports. A route has at most one outbox, because senders write to it in their own
// transaction.
func (w *Window) addRoute(through route) {
	t := through.transport
	if len(through.hops()) > 0 { // a declared window contains it, as long as nothing else counts from the commit
		handlers := t.MaxHandlerTime.or(DefaultMaxHandlerTime)
		handlers.Value = UntilCommit(handlers.Value)
		w.add(t, Term{Name: TermHandling}, known(handlers))
	}
	if through.noOutbox != "" {
		w.miss(through.noOutbox)
	}
	if through.outbox != nil {
		w.addHop(t, *through.outbox, outboxTerms)
		w.addChain(t, through.outboxChain, outboxFailureTerms)
	}
	w.addHop(t, t, ownTerms)
	w.addChain(t, through.chain, failureTerms)
	w.add(t, Term{Name: TermReplay}, through.replay())
	w.add(t, Term{Name: TermDowntime}, known(through.downtime()))
}

// addHop adds one transport on the route of a message of t.
func (w *Window) addHop(t, hop Transport, names hopTerms) {
	name := ""
	if names != ownTerms {
		name = hop.Name
	}
	if names.stay != "" && hop.Scanned && hop.scanInterval > 0 {
		w.add(hop, Term{Name: TermScanInterval, Transport: name}, known(byDefault(hop.scanInterval)))
		names.stay = ""
	}
	if hop.Window.IsSet() {
		w.add(hop, Term{Name: names.window, Transport: name}, w.declaredWindow(t, hop, names))
		return
	}
	if hop.Type.HasBroker() {
		if names.stay != "" {
			w.add(hop, Term{Name: names.stay, Transport: name}, stay(hop))
		}
		w.add(hop, Term{Name: names.redelivery, Transport: name}, redelivery(hop).times(lostAcks(t, hop)))
	}
	w.add(hop, Term{Name: names.retries, Transport: name}, retryDelays(hop))
}

// declaredWindow returns the hop's declared window or, if longer, the sum of the terms that the
// window replaces. The window overrides only terms that are unknown or consist of defaults.
func (w *Window) declaredWindow(t, hop Transport, names hopTerms) part {
	replaced := []part{retryDelays(hop)}
	if hop.Type.HasBroker() {
		replaced = append(replaced, redelivery(hop).times(lostAcks(t, hop)))
	}
	if names.stay != "" {
		replaced = append(replaced, stay(hop))
	}
	if names == ownTerms {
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
	w.Raised = append(w.Raised, Term{Name: names.window, Transport: hop.Name, Value: sum.Value, Origin: sum.Origin})
	return known(sum)
}

// addChain adds F + k * R + D of every link. F is added once for each: it is declared from
// the first entry, so it spans all stays of a message in that failure transport.
func (w *Window) addChain(t Transport, c chain, names hopTerms) {
	for _, link := range c.links {
		w.addHop(t, link, names)
	}
	if c.broken != "" {
		w.miss(c.broken)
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
		w.miss(p.missing...)
		w.Way = append(w.Way, term)
		return
	}
	if p.known.Value > w.longest.value {
		w.longest.value, w.longest.field = p.known.Value, windowField(hop)
		if hop.Window.IsSet() {
			w.longest.field += " (too long, or still a placeholder)"
		}
	}
	sum := add(w.sum(), p.known.Value)
	if sum == overflow {
		w.miss(w.longest.field)
		return
	}
	if p.known.Value == 0 && p.known.Origin == OriginDefault {
		return
	}
	term.Value, term.Origin = p.known.Value, p.known.Origin
	w.Terms, w.Way = append(w.Terms, term), append(w.Way, term)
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

func (w *Window) miss(fields ...string) {
	w.Bounded, w.Duration = false, 0
	w.Undeclared = appendNew(w.Undeclared, fields...)
}

// shorterThan is k * R + D when that is longer than the declared window.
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

// lostAcks is k at a hop: the larger of what the transport and the hop tolerate. A broker
// that never loses an acknowledgement would need no inbox.
func lostAcks(t, hop Transport) Count {
	k, other := t.LostAcks.or(DefaultLostAcks), hop.LostAcks.or(DefaultLostAcks)
	if other.Value > k.Value || hop.Window.IsSet() && k.Origin == OriginDefault {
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
