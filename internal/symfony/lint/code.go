package lint

import (
	"slices"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// These rules also apply while no transport has an inbox, so that they warn before one is switched on.

var batchHandler = &Rule{
	ID:       "batch-handler",
	Severity: Warning,
	Summary:  "The inbox does not deduplicate batches, and on some Symfony versions a transaction loses their work.",
	Fix: "Keep the handler's messages on a transport without an inbox, which inbox_transaction does not list. " +
		"Then set batchHandlers: true on that transport in the manifest, and pass it with -f.",
	check: func(s *subject, report reporter) {
		if !s.declares(func(t v1alpha1.Transport) bool { return t.BatchHandlers }) {
			for _, at := range s.Code.BatchHandlers {
				report(at, "uses %s", messenger.BatchHandlerInterface)
			}
		}
		for _, spec := range s.specs {
			for _, declared := range spec.Transports {
				if t := s.Transport(string(declared.Name)); declared.BatchHandlers && t != nil {
					s.checkBatchTransport(t, report)
				}
			}
		}
	},
}

// checkBatchTransport reports a transport with batch handlers that has an inbox, or that inbox_transaction
// lists. Every bus counts, because the configuration does not show which bus the messages use.
//
// Symfony's own transaction middleware is accepted, because removing it is not safe either. If the last
// message of a batch fails, Symfony 8.1.10 acknowledges the others, so a rollback loses their work. The later
// release 6.4.50 retries them, so without a rollback, their work is stored twice.
func (s *subject) checkBatchTransport(t *messenger.Transport, report reporter) {
	if t.HasInbox {
		report(t.At, "%q has batch handlers and an inbox", t.Name)
		return
	}
	for _, bus := range s.Buses {
		for _, m := range bus.Transactions(t) {
			if m.Name == messenger.InboxTransaction {
				report(bus.At, "%q has batch handlers, but inbox_transaction lists it", t.Name)
			}
		}
	}
}

var dispatchAfterCurrentBus = &Rule{
	ID:       "dispatch-after-current-bus",
	Severity: Warning,
	Summary:  "With an inbox, a dispatch after the current bus fails if the message has no transport, or one without an outbox.",
	Fix: "Remove the stamp, or send the message to a transport with an outbox. " +
		"List that transport in dispatchesAfterCurrentBus of the handler's transport, and pass the manifest with -f. " +
		"If this code never runs on a transport with an inbox, pass --ignore dispatch-after-current-bus to inbox lint.",
	check: func(s *subject, report reporter) {
		if s.declares(func(t v1alpha1.Transport) bool { return len(t.DispatchesAfterCurrentBus) > 0 }) {
			return
		}
		for _, at := range s.Code.AfterCurrentBus {
			report(at, "uses %s", messenger.AfterCurrentBusStamp)
		}
		for _, at := range s.Code.Chains {
			report(at, "uses %s, whose steps are dispatched after the current bus", messenger.ChainStamp)
		}
	},
}

// declares reports whether any transport of the manifest has a field. One is enough, because a text
// search cannot tell on which transport a class runs.
func (s *subject) declares(hasField func(v1alpha1.Transport) bool) bool {
	return slices.ContainsFunc(s.specs, func(spec inboxSpec) bool { return slices.ContainsFunc(spec.Transports, hasField) })
}

var codeNotSearched = &Rule{
	ID:       "code-not-searched",
	Severity: Note,
	Summary:  "Some PHP code was not searched for batch handlers and dispatches after the current bus.",
	Fix: "Search that code for " + messenger.BatchHandlerInterface + ", " + messenger.AfterCurrentBusStamp +
		" and " + messenger.ChainStamp + " yourself. Then pass --ignore code-not-searched to inbox lint.",
	check: func(s *subject, report reporter) {
		for _, skipped := range s.Code.Skipped {
			report(skipped.At, "%s", skipped.Reason)
		}
	},
}
