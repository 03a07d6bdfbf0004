package messenger

import (
	"cmp"
	"regexp"
	"slices"
)

// The middleware that opens a transaction.
const (
	// InboxTransaction is the service of docs/examples/InboxTransactionMiddleware.php. Its arguments on
	// a bus are the transports whose messages get a transaction.
	InboxTransaction = "inbox_transaction"
	// ORMTransaction wraps the whole bus. Its argument is an entity manager.
	ORMTransaction = "doctrine_transaction"
	// DBALTransaction wraps the whole bus. Its argument is a connection.
	DBALTransaction = "doctrine_dbal_transaction"
)

// Transactions returns the middleware that opens a transaction for a message that is received from t.
func (b Bus) Transactions(t *Transport) []Middleware {
	var found []Middleware
	for _, m := range b.Middleware {
		wrapsBus := m.Name == ORMTransaction || m.Name == DBALTransaction
		listsTransport := m.Name == InboxTransaction && slices.Contains(m.Arguments, t.Name)
		if wrapsBus || listsTransport {
			found = append(found, m)
		}
	}
	return found
}

// TransactionConnection returns the connection on which m opens the transaction for an inbox, or "" if
// it is unknown.
func (d *Doctrine) TransactionConnection(m Middleware, inbox Inbox) string {
	if len(d.Unread) > 0 {
		return ""
	}
	if m.Name == InboxTransaction {
		return d.inboxTransactionConnection(inbox)
	}
	name := ""
	if len(m.Arguments) > 0 {
		name = m.Arguments[0]
	}
	if m.Name == ORMTransaction {
		manager := cmp.Or(name, d.managers.defaultEntry())
		connection, found := d.managers.get(manager, "connection")
		if !found && manager != d.managers.defaultEntry() {
			return ""
		}
		name = connection.text
	}
	if name = cmp.Or(name, d.connections.defaultEntry()); isName(name) {
		return name
	}
	return ""
}

var connectionService = regexp.MustCompile(`^@doctrine\.dbal\.([\w.-]{1,100})_connection$`)

// inboxTransactionConnection reads the connection from the service's definition. If the definition
// is missing or names no connection, the service is assumed to match an inbox on the default
// connection. For any other inbox, the result is "".
func (d *Doctrine) inboxTransactionConnection(inbox Inbox) string {
	for _, argument := range d.inboxTransaction.Get("arguments").children {
		if match := connectionService.FindStringSubmatch(argument.text); match != nil {
			return match[1]
		}
	}
	if inbox.Connection == d.connections.defaultEntry() {
		return inbox.Connection
	}
	return ""
}
