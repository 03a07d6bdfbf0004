package importer

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Imported fields directly under spec.
const (
	tableSchema       = "database.schema"
	tableName         = "table.name"
	applicationPeriod = "retention.applicationPeriod"
	discards          = "discardsFailedMessages"
)

// periodPlaceholder is the shortest retention that Symfony allows. It blocks pruning.
const periodPlaceholder = time.Second

// plainName matches an unquoted table name with an optional schema.
var plainName = regexp.MustCompile(`^(?:([a-z_][a-z0-9_$]*)\.)?([a-z_][a-z0-9_$]*)$`)

// DeclareTable returns the fields that all transports share. Their paths are relative to spec.
func DeclareTable(configuration *messenger.Configuration, options Options) (Declaration, error) {
	chosen, err := chooseLocation(configuration, options)
	if err != nil {
		return Declaration{}, err
	}
	var covered []*messenger.Transport
	for _, transport := range configuration.Transports {
		if transport.Inbox.IsTrue() && locationOf(configuration, transport) == chosen {
			covered = append(covered, transport)
		}
	}
	shared := declarer{configuration: configuration, transport: &messenger.Transport{}}
	if len(covered) > 0 && chosen.table != messenger.DefaultInboxTable {
		shared.declareTable(chosen.table, covered[0].InboxTable)
	}
	shared.declarePeriod(covered)
	shared.declareDiscarded(covered)
	return shared.result, nil
}

func (d *declarer) declareTable(name string, source messenger.Field) {
	parts := plainName.FindStringSubmatch(name)
	switch {
	case source.IsUnknown():
		d.unknown(tableName, source)
	case parts == nil:
		d.note(tableName, source.At, "%s is not a plain identifier: declare the table's name in the catalog", source.Key)
	default:
		if parts[1] != "" {
			d.set(tableSchema, parts[1], Text, source)
		}
		d.set(tableName, parts[2], Text, source)
		return
	}
	d.set(tableName, messenger.DefaultInboxTable, Text, source)
}

// declarePeriod imports the shortest inbox.retention of the covered transports.
func (d *declarer) declarePeriod(covered []*messenger.Transport) {
	shortest, source := redelivery.DefaultInboxRetention, messenger.Field{}
	for i, transport := range covered {
		own := transport.InboxRetention
		if own.IsUnknown() {
			d.unknown(applicationPeriod, own)
			d.result.Notes[len(d.result.Notes)-1].Message += fmt.Sprintf(" (%s is a placeholder that blocks pruning)",
				periodPlaceholder)
			shortest, source = periodPlaceholder, own
			break
		}
		if period := periodOf(own); i == 0 || period < shortest {
			shortest, source = period, own
		}
	}
	d.set(applicationPeriod, redelivery.Human(shortest), Text, source)
	if shortest > redelivery.DefaultInboxRetention {
		d.result.Remarks = append(d.result.Remarks, Note{Field: "spec.retention.period", At: source.At,
			Message: fmt.Sprintf("Symfony keeps records for %s, and the operator for %s where nothing else is declared",
				redelivery.Human(shortest), redelivery.Human(redelivery.DefaultInboxRetention))})
	}
}

// declareDiscarded sets discardsFailedMessages if a covered transport or its outbox has no failure
// transport other than itself.
func (d *declarer) declareDiscarded(covered []*messenger.Transport) {
	senders := slices.Clone(covered)
	for _, transport := range covered {
		if outbox := d.configuration.Transport(transport.Outbox.Text()); outbox != nil {
			senders = append(senders, outbox)
		}
	}
	for _, transport := range senders {
		if target := d.configuration.FailureTransportOf(transport); transport.Type().HasBroker() &&
			(!target.IsSet() || target.Text() == transport.Name) {
			d.set(discards, "true", Bool, messenger.Field{At: transport.At,
				Key: "transports." + transport.Name + ", which has no other failure_transport"})
			return
		}
	}
}

// periodOf converts inbox.retention, capped at UnboundedDuration.
func periodOf(retention messenger.Field) time.Duration {
	if !retention.IsSet() {
		return redelivery.DefaultInboxRetention
	}
	if period, fits := retention.Duration(time.Second); fits {
		return period
	}
	return UnboundedDuration
}

// table compares the shared fields. It compares the schema only if the configuration names one.
func (c *comparer) table(declaration *Declaration, spec *yaml.Node) {
	if _, named := declaration.Field(tableSchema); named {
		c.field(declaration, spec, tableSchema)
	}
	c.field(declaration, spec, tableName)
	c.field(declaration, spec, discards)
	c.field(declaration, spec, applicationPeriod)
}

// location identifies an inbox table. A resource describes exactly one.
type location struct{ connection, table string }

func locationOf(configuration *messenger.Configuration, transport *messenger.Transport) location {
	return location{
		connection: cmp.Or(transport.InboxConnection.Value.String(), configuration.Doctrine.DefaultConnection()),
		table:      cmp.Or(folded(transport.InboxTable.Value), messenger.DefaultInboxTable),
	}
}

// ForTransport returns the options that select the transport's inbox.
func (o Options) ForTransport(configuration *messenger.Configuration, transport *messenger.Transport) Options {
	chosen := locationOf(configuration, transport)
	o.Connection, o.Table = chosen.connection, chosen.table
	return o
}

// folded returns a table name in lower case, because Symfony does not quote it.
func folded(name messenger.Expression) string {
	if text, known := name.Known(); known {
		return strings.ToLower(text)
	}
	return name.String()
}

// chooseLocation returns the inbox that the options select. It fails if several match.
func chooseLocation(configuration *messenger.Configuration, options Options) (location, error) {
	wanted := location{connection: options.Connection, table: strings.ToLower(options.Table)}
	var connections, tables choices
	for _, transport := range configuration.Transports {
		at := locationOf(configuration, transport)
		if !transport.Inbox.IsTrue() || cmp.Or(wanted.connection, at.connection) != at.connection ||
			cmp.Or(wanted.table, at.table) != at.table {
			continue
		}
		connections.add(at.connection, transport)
		tables.add(at.table, transport)
	}
	switch {
	case len(connections.names) > 1:
		return location{}, fmt.Errorf("the inboxes are in more than one database: "+
			"connections %s; import each with --connection and a --name of its own", connections)
	case len(tables.names) > 1:
		return location{}, fmt.Errorf("the inboxes are in more than one table: "+
			"%s; import each with --table and a --name of its own", tables)
	}
	return location{
		connection: cmp.Or(wanted.connection, strings.Join(connections.names, "")),
		table:      cmp.Or(wanted.table, strings.Join(tables.names, ""), messenger.DefaultInboxTable),
	}, nil
}

// choices lists candidate names, each with the first transport that uses it.
type choices struct{ names, users []string }

func (c *choices) add(name string, transport *messenger.Transport) {
	if !slices.Contains(c.names, name) {
		c.names = append(c.names, name)
		c.users = append(c.users, fmt.Sprintf("%s (%s, %s)", messenger.MaskValue(name), transport.Name, transport.Inbox.At))
	}
}

func (c choices) String() string { return strings.Join(c.users, ", ") }
