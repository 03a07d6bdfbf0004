package lint

import (
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

var inboxAbsent = &Rule{
	ID:       "inbox-absent",
	Severity: Warning,
	Summary:  "No transport has an inbox, so a redelivery repeats the work.",
	Fix: "Check the handlers of one transport, as docs/getting-started/prepare.md in the repository describes. " +
		`Then set "inbox: {retention: 31536000}" on it (a year; Symfony 8.2 or newer).`,
	Causes: []*Rule{fileNotRead},
	check: func(s *subject, report reporter) {
		if len(s.covered) == 0 && slices.ContainsFunc(s.Transports, func(t *messenger.Transport) bool { return t.Type.HasBroker() }) {
			report(s.Get("transports").At, "no transport has an inbox")
		}
	},
}

var identityStampsOff = &Rule{
	ID:       "inbox-without-identity-stamps",
	Severity: Error,
	Summary:  "Messages get no id, which the inbox needs to detect a redelivery.",
	Fix:      "Set identity_stamps: true in every application that sends or handles these messages.",
	Causes:   []*Rule{fileNotRead},
	check: func(s *subject, report reporter) {
		if stamps := s.Get("identity_stamps"); len(s.covered) > 0 && !stamps.IsTrue() {
			report(stamps.At, "identity_stamps is off")
		}
	},
}

var transactions = []string{messenger.InboxTransaction, messenger.ORMTransaction, messenger.DBALTransaction}

const addTransaction = "Add the middleware inbox_transaction to the bus, and list each transport with an inbox in it. " +
	"See docs/getting-started/prepare.md in the repository."

var transactionMissing = &Rule{
	ID:       "inbox-without-transaction",
	Severity: Error,
	Summary:  "The default bus opens no transaction for a transport with an inbox, so its messages fail.",
	Fix: addTransaction +
		" If your own middleware opens the transaction, pass --ignore inbox-without-transaction to inbox lint.",
	Causes: []*Rule{fileNotRead},
	check:  func(s *subject, report reporter) { s.requireTransaction(s.Buses[:1], report) },
}

// transactionNotFound replaces transactionMissing while an unread file may add the middleware.
var transactionNotFound = &Rule{
	ID:       "transaction-not-found",
	Severity: Warning,
	Summary:  "The default bus opens no transaction in the files that were read. Without one, the inbox fails every message.",
	Fix:      addTransaction + " If an unread file adds it, add --console or pass a dump.",
	Causes:   []*Rule{transactionMissing},
	check: func(s *subject, report reporter) {
		if len(s.Unread) > 0 {
			s.requireTransaction(s.Buses[:1], report)
		}
	},
}

var otherBusWithoutTransaction = &Rule{
	ID:       "other-bus-without-transaction",
	Severity: Warning,
	Summary:  "Another bus opens no transaction, so its messages fail on a transport with an inbox.",
	Fix:      addTransaction,
	Causes:   []*Rule{fileNotRead, transactionMissing},
	check:    func(s *subject, report reporter) { s.requireTransaction(s.Buses[1:], report) },
}

func (s *subject) requireTransaction(buses []messenger.Bus, report reporter) {
	for _, bus := range buses {
		if !s.mayUseInbox(bus) {
			continue
		}
		if bus.Index(transactions...) < 0 {
			report(bus.At, "bus %q has no transaction middleware", bus.Name)
			continue
		}
		for _, t := range s.covered {
			if len(bus.Transactions(t)) == 0 {
				report(bus.At, "inbox_transaction of bus %q does not list transport %q", bus.Name, t.Name)
			}
		}
	}
}

func (s *subject) mayUseInbox(bus messenger.Bus) bool {
	return len(s.covered) > 0 && (bus.Name == s.Buses[0].Name || bus.Index("send_message", "inbox") >= 0)
}

var inboxMiddlewareMisplaced = &Rule{
	ID:       "inbox-middleware-misplaced",
	Severity: Error,
	Summary:  "A middleware list omits the inbox or has the wrong order, so work is repeated or not stored.",
	Fix: "Put the transaction after any middleware that pings or closes the connection. " +
		"Without the default middleware, use this order: flow_context, the transaction, send_message, inbox, handle_message.",
	check: func(s *subject, report reporter) {
		for _, bus := range s.Buses {
			if !s.mayUseInbox(bus) {
				continue
			}
			inbox := bus.Index("inbox")
			handler := bus.Index("handle_message")
			ids := bus.Index("flow_context")
			switch {
			case inbox < 0:
				report(bus.At, "bus %q has no inbox middleware", bus.Name)
			case handler >= 0 && handler < inbox:
				report(bus.At, "bus %q runs inbox after handle_message", bus.Name)
			case bus.Index(transactions...) > inbox:
				report(bus.At, "bus %q runs inbox before the transaction", bus.Name)
			case ids < 0 || ids > bus.Index("send_message", "inbox"):
				report(bus.At, "bus %q does not run flow_context first, so messages get no id", bus.Name)
			}
			checkConnectionStaysOpen(bus, report)
		}
	},
}

// connectionMiddleware lists the middleware that can close the connection. A failed ping closes it too.
var connectionMiddleware = []string{
	"doctrine_ping_connection", "doctrine_close_connection",
	"doctrine_dbal_ping_connection", "doctrine_dbal_close_connection",
}

// checkConnectionStaysOpen reports middleware that can close the connection inside inbox_transaction,
// which discards the transaction.
func checkConnectionStaysOpen(bus messenger.Bus, report reporter) {
	transaction := bus.Index(messenger.InboxTransaction)
	if transaction < 0 {
		return
	}
	for _, inner := range bus.Middleware[transaction:] {
		if slices.Contains(connectionMiddleware, inner.Name) {
			report(bus.At, "bus %q runs inbox_transaction before %s", bus.Name, inner.Name)
		}
	}
}

var inboxOnAnotherConnection = &Rule{
	ID:       "inbox-on-another-connection",
	Severity: Error,
	Summary:  "The inbox is not on the connection of the handlers' transaction, so it fails every message.",
	Fix: "Use the same connection for inbox.connection and the transaction middleware. " +
		"The service inbox_transaction takes it as the argument '@doctrine.dbal.NAME_connection'.",
	check: func(s *subject, report reporter) {
		for _, t := range s.covered {
			connections := s.transactionConnections(t)
			if len(connections) > 0 && !slices.Contains(connections, t.Inbox.Connection) {
				report(t.Get("inbox", "connection").At, "the inbox of %q is on %s, but the transaction is on %s",
					t.Name, t.Inbox.Connection, strings.Join(connections, ", "))
			}
		}
	},
}

var workInTwoDatabases = &Rule{
	ID:       "work-in-two-databases",
	Severity: Warning,
	Summary:  "The default bus commits on several connections. A crash in between repeats or loses work.",
	Fix:      "Write only through the inbox's connection, and reach other databases through an outbox.",
	Causes:   []*Rule{inboxOnAnotherConnection},
	check: func(s *subject, report reporter) {
		for _, t := range s.covered {
			if connections := s.transactionConnections(t); len(connections) > 1 {
				report(s.Buses[0].At, "bus %q has transactions on %s", s.Buses[0].Name, strings.Join(connections, ", "))
			}
		}
	},
}

// transactionConnections returns the connections on which the default bus opens transactions for the
// messages of t. It returns nil if any is unknown.
func (s *subject) transactionConnections(t *messenger.Transport) []string {
	var connections []string
	for _, middleware := range s.Buses[0].Transactions(t) {
		connections = append(connections, s.Doctrine.TransactionConnection(middleware, t.Inbox))
	}
	if slices.Contains(connections, "") {
		return nil
	}
	slices.Sort(connections)
	return slices.Compact(connections)
}

var connectionUnknown = &Rule{
	ID:       "connection-unknown",
	Severity: Note,
	Summary:  "The connection of the handlers' transaction is unknown, so it was not compared with the inbox's.",
	Fix: `Add --console, or pass the output of "bin/console debug:config doctrine". ` +
		"Also pass the YAML file that defines the service inbox_transaction, if you use it.",
	check: func(s *subject, report reporter) {
		bus := s.Buses[0]
		for _, t := range s.covered {
			for _, middleware := range bus.Transactions(t) {
				switch {
				case s.Doctrine.TransactionConnection(middleware, t.Inbox) != "":
					continue
				case len(s.Doctrine.Unread) > 0:
					report(bus.At, "not read: %s", strings.Join(s.Doctrine.Unread, ", "))
				case middleware.Name == messenger.InboxTransaction:
					report(bus.At, "the input does not show whether the service inbox_transaction uses connection %q", t.Inbox.Connection)
				default:
					report(bus.At, "bus %q uses an entity manager that the input does not configure", bus.Name)
				}
			}
		}
	},
}
