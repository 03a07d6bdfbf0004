package importer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/messenger"
)

// place is the table in which an inbox keeps its records, and its Doctrine connection. A resource is about one.
type place struct{ connection, table string }

func placeOf(configuration *messenger.Configuration, transport *messenger.Transport) place {
	return place{
		connection: cmp.Or(transport.InboxConnection.Value.String(), configuration.Doctrine.DefaultConnection()),
		table:      cmp.Or(folded(transport.InboxTable.Value), messenger.DefaultInboxTable),
	}
}

// Of are the options with which the inbox of one transport is imported.
func (o Options) Of(configuration *messenger.Configuration, transport *messenger.Transport) Options {
	chosen := placeOf(configuration, transport)
	o.Connection, o.Table = chosen.connection, chosen.table
	return o
}

// folded is the name under which PostgreSQL knows a table: Symfony does not quote it.
func folded(name messenger.Expression) string {
	if text, known := name.Known(); known {
		return strings.ToLower(text)
	}
	return name.String()
}

// choosePlace is the one that the options choose among those of all inboxes. An empty connection or table is the only one.
func choosePlace(configuration *messenger.Configuration, options Options) (place, error) {
	wanted := place{connection: options.Connection, table: strings.ToLower(options.Table)}
	var connections, tables choices
	for _, transport := range configuration.Transports {
		at := placeOf(configuration, transport)
		if !transport.Inbox.IsTrue() || cmp.Or(wanted.connection, at.connection) != at.connection || cmp.Or(wanted.table, at.table) != at.table {
			continue
		}
		connections.add(at.connection, transport)
		tables.add(at.table, transport)
	}
	switch {
	case len(connections.names) > 1:
		return place{}, fmt.Errorf("the inboxes are in more than one database: connections %s; import each with --connection and a --name of its own", connections)
	case len(tables.names) > 1:
		return place{}, fmt.Errorf("the inboxes are in more than one table: %s; import each with --table and a --name of its own", tables)
	}
	return place{
		connection: cmp.Or(wanted.connection, strings.Join(connections.names, "")),
		table:      cmp.Or(wanted.table, strings.Join(tables.names, ""), messenger.DefaultInboxTable),
	}, nil
}

// choices are the names between which a person has to choose, each with the first transport that uses it.
type choices struct{ names, users []string }

func (c *choices) add(name string, transport *messenger.Transport) {
	if !slices.Contains(c.names, name) {
		c.names = append(c.names, name)
		c.users = append(c.users, fmt.Sprintf("%s (%s, %s)", messenger.MaskValue(name), transport.Name, transport.Inbox.At))
	}
}

func (c choices) String() string { return strings.Join(c.users, ", ") }
