package lint

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

const doctrineTransaction = "doctrine_transaction"

var inboxAbsent = &Rule{
	ID:       "inbox-absent",
	Severity: Warning,
	Summary:  "No transport has an inbox.",
	Why:      "Brokers deliver at least once. Without an inbox, a redelivery repeats the work.",
	Fix: "Set inbox: true (Symfony 8.2 or newer) on each transport whose work must not be repeated, " +
		"and run lint again.",
	check: func(s *subject, report reporter) {
		mayHaveOne := func(transport *messenger.Transport) bool {
			return transport.Inbox.IsTrue() || transport.Inbox.IsUnknown()
		}
		if slices.ContainsFunc(s.Transports, mayHaveOne) {
			return
		}
		failureTransports := s.failureTransports()
		for _, transport := range s.Transports {
			if s.canRedeliver(transport) && !slices.Contains(failureTransports, transport.Name) {
				report(transport.At, "transports."+transport.Name, "no transport has inbox: true")
				return
			}
		}
	},
}

var inboxWithoutIdentityStamps = &Rule{
	ID:       "inbox-without-identity-stamps",
	Severity: Error,
	Summary:  "A transport has an inbox, but messages get no id.",
	Why:      "The inbox detects a redelivery by the message id, which requires identity_stamps.",
	Fix: "Set framework.messenger.identity_stamps: true in every application that sends or handles these " +
		"messages. A message sent without an id gets a new one at each delivery.",
	check: func(s *subject, report reporter) {
		if s.IdentityStamps.IsTrue() || s.IdentityStamps.IsUnknown() {
			return
		}
		for _, transport := range s.protected() {
			report(transport.Inbox.At, transport.Inbox.Key,
				fmt.Sprintf("%s has an inbox, but identity_stamps is not on", transport.Name))
		}
	},
}

var inboxWithoutDoctrineTransaction = &Rule{
	ID:       "inbox-without-doctrine-transaction",
	Severity: Error,
	Summary:  "A transport has an inbox, but the bus that handles its messages opens no transaction.",
	Why: "The record must commit together with the handlers' work. " +
		"Without the middleware doctrine_transaction a crash between the two leaves work without a record, " +
		"or a record without the work.",
	Fix: "Add doctrine_transaction to the middleware of the bus.",
	check: func(s *subject, report reporter) {
		covered := s.protected()
		if len(covered) == 0 {
			return
		}
		if len(s.Buses) == 0 {
			report(covered[0].Inbox.At, covered[0].Inbox.Key,
				"no bus is declared, and the default bus has no middleware doctrine_transaction")
			return
		}
		if bus := s.handlingBus(); bus.Has(doctrineTransaction) == nil {
			report(bus.At, "buses."+bus.Name,
				fmt.Sprintf("the bus %s has no middleware doctrine_transaction, but %s has an inbox",
					bus.Name, covered[0].Name))
		}
	},
}

// handlingBus returns the default bus.
func (s *subject) handlingBus() *messenger.Bus {
	for _, bus := range s.Buses {
		if bus.Name == s.DefaultBus.Value.String() {
			return bus
		}
	}
	return s.Buses[0]
}

var otherBusWithoutDoctrineTransaction = &Rule{
	ID:       "other-bus-without-doctrine-transaction",
	Severity: Warning,
	Summary:  "A bus other than the default one opens no transaction.",
	Why: "A message is handled by the bus that dispatched it. " +
		"When this bus sends a message to a transport with an inbox, the record does not commit together with the work.",
	Fix: "Add doctrine_transaction to the middleware of this bus, " +
		"or send none of its messages to a transport with an inbox.",
	check: func(s *subject, report reporter) {
		if len(s.covered()) == 0 || len(s.Buses) < 2 {
			return
		}
		for _, bus := range s.Buses {
			if bus != s.handlingBus() && bus.Has(doctrineTransaction) == nil {
				report(bus.At, "buses."+bus.Name, fmt.Sprintf("the bus %s has no middleware doctrine_transaction",
					bus.Name))
			}
		}
	},
}

var inboxOnAnotherConnection = &Rule{
	ID:       "inbox-on-another-connection",
	Severity: Error,
	Summary:  "The inbox is on another database connection than the handlers' transaction.",
	Why: "Two connections are two transactions: the record can commit while the work rolls back, " +
		"and then the work is never done.",
	Fix: "Give inbox.connection and the argument of doctrine_transaction the same connection.",
	check: func(s *subject, report reporter) {
		transactions := s.transactions()
		if len(transactions) == 0 {
			return
		}
		for _, transport := range s.covered() {
			if transport.InboxConnection.IsUnknown() {
				continue
			}
			inbox := cmp.Or(transport.InboxConnection.Text(), s.Doctrine.DefaultConnection())
			if slices.ContainsFunc(transactions, func(one transaction) bool { return one.connection == inbox }) {
				continue
			}
			field := transport.Inbox
			if transport.InboxConnection.IsSet() {
				field = transport.InboxConnection
			}
			report(field.At, field.Key,
				fmt.Sprintf("the inbox of %s is on the connection %s, the transaction of the bus %s on %s (%s)",
					transport.Name, messenger.MaskValue(inbox), s.handlingBus().Name,
					messenger.MaskValue(transactions[0].connection), transactions[0].at))
		}
	},
}

var workInTwoDatabases = &Rule{
	ID:       "work-in-two-databases",
	Severity: Warning,
	Summary:  "The bus opens transactions on two database connections.",
	Why: "The transactions commit separately. If the worker dies in between, " +
		"the work outside the inbox's database is repeated or lost.",
	Fix: "Write only through the inbox's connection, and reach the other database by a message through an outbox.",
	check: func(s *subject, report reporter) {
		transactions := s.transactions()
		if len(s.covered()) == 0 || len(transactions) == 0 {
			return
		}
		for _, other := range transactions[1:] {
			if first := transactions[0]; other.connection != first.connection {
				report(other.at, "buses."+s.handlingBus().Name,
					fmt.Sprintf("the bus %s has a transaction on %s, and another one on %s",
						s.handlingBus().Name, messenger.MaskValue(first.connection), messenger.MaskValue(other.connection)))
				return
			}
		}
	},
}

// transaction describes one doctrine_transaction middleware.
type transaction struct {
	connection string
	at         messenger.Position
}

// transactions returns the transactions of the default bus.
func (s *subject) transactions() []transaction {
	if len(s.Buses) == 0 {
		return nil
	}
	var all []transaction
	for _, middleware := range s.handlingBus().Middleware {
		if middleware.Name != doctrineTransaction {
			continue
		}
		manager := middleware.Argument()
		connection, known := s.Doctrine.ConnectionOf(manager)
		if !known {
			connection = manager // a manager is nearly always named after its connection
		}
		all = append(all, transaction{connection, middleware.At})
	}
	return all
}

var inboxWithoutBroker = &Rule{
	ID:       "inbox-without-broker",
	Severity: Warning,
	Summary:  "A transport without a broker has an inbox.",
	Why: "sync:// and in-memory:// never redeliver a message unless they have an outbox, " +
		"retries or a failure transport.",
	Fix: "Remove inbox from this transport. Or give it the DSN of a broker, an outbox, " +
		"or (with sync://) the option retry or failure_transport.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.covered() {
			if !s.canRedeliver(transport) {
				report(transport.Inbox.At, transport.Inbox.Key,
					fmt.Sprintf("%s is %s: its messages cannot be redelivered", transport.Name, transport.Type()))
			}
		}
	},
}

var batchHandlersDeclared = &Rule{
	ID:       "batch-handlers",
	Severity: Warning,
	Summary:  "A transport with an inbox feeds batch handlers.",
	Why:      "Symfony does not record messages of batch handlers, so the inbox protects none of them.",
	Fix:      "Handle the messages one by one, or make the batch handler itself recognize a redelivery.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.covered() {
			if s.facts.Transports[transport.Name].BatchHandlers {
				report(transport.Inbox.At, transport.Inbox.Key,
					fmt.Sprintf("the manifest says that %s goes to batch handlers", transport.Name))
			}
		}
	},
}

// Part of the default middleware. Symfony's MessengerBundle puts flow_context first, and inbox after
// the bus's own middleware and send_message.
const (
	inboxMiddleware = "inbox"
	flowContext     = "flow_context"
)

var busWithoutInbox = &Rule{
	ID:       "bus-without-inbox",
	Severity: Error,
	Summary:  "A bus without the default middleware lacks the middleware inbox or flow_context.",
	Why:      "flow_context assigns the message id, and inbox records it. Without both, every redelivery repeats the work.",
	Fix: "Enable default_middleware, or list flow_context first and inbox between send_message and " +
		"handle_message, after doctrine_transaction.",
	check: func(s *subject, report reporter) {
		if len(s.protected()) == 0 {
			return
		}
		for _, bus := range s.Buses {
			off := bus.WithoutDefaults
			if !off.IsSet() || bus != s.handlingBus() && !hasMiddleware(bus, "send_message") {
				continue // its messages reach no transport
			}
			var missing []string
			for _, name := range []string{flowContext, inboxMiddleware} {
				if !hasMiddleware(bus, name) {
					missing = append(missing, name)
				}
			}
			if len(missing) > 0 {
				report(off.At, off.Key, fmt.Sprintf("the bus %s has no default middleware and no %s",
					bus.Name, strings.Join(missing, ", no ")))
			}
		}
	},
}

// hasMiddleware accepts the short name and the service id.
func hasMiddleware(bus *messenger.Bus, name string) bool {
	return bus.Has(name) != nil || bus.Has("messenger.middleware."+name) != nil
}
