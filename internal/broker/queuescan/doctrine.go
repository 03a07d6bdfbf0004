package queuescan

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// InboxDSN is the DSN of a Doctrine transport on the inbox's connection.
const InboxDSN = "doctrine://default"

// NewDoctrineTarget creates a Target for a table in the database of config. If config is the inbox's
// own connection, doctrineDSN is the transport's doctrine:// DSN. Otherwise it must be empty.
func NewDoctrineTarget(name, doctrineDSN string, place Place, config *postgres.Config) Target {
	return Target{
		Transport: name, Type: redelivery.Doctrine, Place: place,
		dsn: dsn.Parse(doctrineDSN), database: config, inInboxDatabase: doctrineDSN != "",
	}
}

// InInboxDatabase reports whether a Doctrine target uses the inbox's own connection.
func (t Target) InInboxDatabase() bool { return t.inInboxDatabase }

// open connects to the database of a Doctrine target. The caller must close the pool.
func (t Target) open(ctx context.Context) (*postgres.Pool, error) {
	return t.database.Open(ctx, t.Limits)
}

// doctrineTable returns the table and queue name of a Doctrine transport. The table is
// schema-qualified if it was declared that way.
func (t Target) doctrineTable() (table pgx.Identifier, queueName string) {
	name := cmp.Or(t.Place.Table, t.option("table_name", redelivery.DefaultQueueTable))
	return strings.SplitN(name, ".", 2), cmp.Or(t.Place.Queue, t.option("queue_name", "default"))
}

// namesQueue reports whether the spec or the DSN states the queue name of a Doctrine transport.
func (t Target) namesQueue() bool { return t.Place.Queue != "" || t.option("queue_name", "") != "" }

// SameTable reports whether two targets are known to use the same Doctrine table. It compares all
// connection settings, because a URL's options can select another schema or server, and some poolers
// select the tenant by login.
func (t Target) SameTable(other Target) bool {
	if t.database == nil || other.database == nil {
		return false
	}
	table, _ := t.doctrineTable()
	otherTable, _ := other.doctrineTable()
	return t.database.Fingerprint() == other.database.Fingerprint() && slices.Equal(table, otherTable)
}

// resolveAndLock resolves and locks the table of a Doctrine transport; see postgres.LockTable.
//
// With a schema per tenant, several schemas have a table of the same name. An unqualified name is
// then accepted only if it resolves to the inbox's schema, which suggests that the role has the
// tenant's search_path. This does not apply to public, which is on every default search_path.
func (t Target) resolveAndLock(ctx context.Context, tx pgx.Tx) (string, error) {
	name, _ := t.doctrineTable()
	if t.InInboxDatabase() && t.InboxSchema != "public" {
		return postgres.LockTable(ctx, tx, name, t.InboxSchema)
	}
	return postgres.LockTable(ctx, tx, name, "")
}
