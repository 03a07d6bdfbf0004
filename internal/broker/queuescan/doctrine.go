package queuescan

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// InboxDSN is the DSN of a Doctrine transport on the inbox's connection.
const InboxDSN = "doctrine://default"

// NewDoctrineTarget creates a Target for a table in the database of config. If config is the inbox's
// own connection, doctrineDSN is the transport's doctrine:// DSN. Otherwise it must be empty.
func NewDoctrineTarget(name, doctrineDSN string, place Place, config *postgres.Config) (Target, error) {
	target, err := NewTarget(name, redelivery.Doctrine, doctrineDSN, place)
	target.database = config
	return target, err
}

// InInboxDatabase reports whether a Doctrine target uses the inbox's own connection.
func (t Target) InInboxDatabase() bool { return t.rawURL != "" }

// Open connects to the database of a Doctrine target. The caller must close the pool.
func (t Target) Open(ctx context.Context) (*postgres.Pool, error) {
	return t.database.Open(ctx, t.Limits)
}

// DoctrineTable returns the table and queue name of a Doctrine transport. The table is
// schema-qualified if it was declared that way.
func (t Target) DoctrineTable() (table pgx.Identifier, queueName string) {
	name := cmp.Or(t.Place.Table, t.option("table_name", "messenger_messages"))
	return strings.SplitN(name, ".", 2), cmp.Or(t.Place.Queue, t.option("queue_name", "default"))
}

// NamesQueue reports whether the spec or the DSN states the queue name of a Doctrine transport.
func (t Target) NamesQueue() bool { return t.Place.Queue != "" || t.option("queue_name", "") != "" }

// SameTable reports whether two targets are known to use the same Doctrine table. It compares all
// connection settings, because a URL's options can select another schema or server.
func (t Target) SameTable(other Target) bool {
	if t.database == nil || other.database == nil {
		return false
	}
	table, _ := t.DoctrineTable()
	otherTable, _ := other.DoctrineTable()
	return t.brokerKey() == other.brokerKey() && slices.Equal(table, otherTable)
}

// HoldTable resolves and locks the table of a Doctrine transport; see postgres.HoldTable.
//
// With a schema per tenant, several schemas have a table of the same name. An unqualified name is
// then accepted only if it resolves to the inbox's schema, which suggests that the role has the
// tenant's search_path. This does not apply to public, which is on every default search_path.
func (t Target) HoldTable(ctx context.Context, tx pgx.Tx) (string, error) {
	name, _ := t.DoctrineTable()
	if t.InInboxDatabase() && t.InboxSchema != "public" {
		return postgres.HoldTable(ctx, tx, name, t.InboxSchema)
	}
	return postgres.HoldTable(ctx, tx, name, "")
}

// explainDoctrine converts a database error into a Failure that names the table where possible.
func explainDoctrine(target Target, err error) *Failure {
	name, _ := target.DoctrineTable()
	table := name.Sanitize()
	var response *pgconn.PgError
	if errors.As(err, &response) && !postgres.HidesRows(err) {
		switch response.Code {
		case "42703": // undefined_column
			return failed(ReasonQueueNotFound,
				"%s lacks %s of a Symfony Doctrine transport table: add it, or correct queue.table", table, missingColumn(response.Message))
		case "42501": // insufficient_privilege
			if len(name) == 2 && strings.Contains(response.Message, "for schema") {
				return failed(ReasonPermissionDenied,
					"the role may not read the messages: GRANT USAGE ON SCHEMA %s and GRANT SELECT ON %s to it", name[:1].Sanitize(), table)
			}
			return failed(ReasonPermissionDenied, "the role may not read the messages: GRANT SELECT ON %s to it", table)
		case "57014": // query_canceled
			return failed(ReasonNoAnswer, "reading %s took too long: add an index on (queue_name, available_at)", table)
		}
	}
	failure := postgres.Classify(err)
	_, inLogin := errors.AsType[*postgres.ConnectError](err)
	switch {
	case errors.Is(err, postgres.ErrNotFound):
		return failed(ReasonQueueNotFound,
			"%s has no table %s: run the application's migrations or messenger:setup-transports, or check queue.table",
			target.Broker(), table)
	case errors.Is(err, context.DeadlineExceeded) && inLogin:
		failure.Reason = ReasonNoAnswer // The message names the connection timeout.
	case errors.Is(err, context.DeadlineExceeded):
		return failed(ReasonNoAnswer, "%s did not answer within %s", target.Broker(), target.Timeout)
	case failure.Reason == errclass.ReasonSchemaMismatch, failure.Reason == errclass.ReasonAmbiguousTable:
		failure.Message += " (see queue.table)"
	}
	return &Failure{Reason: failure.Reason, Message: failure.Message}
}

var quotedColumn = regexp.MustCompile(`"(id|body|headers|queue_name|created_at|available_at|delivered_at)"`)

// missingColumn names the column in the server's undefined_column message, and repeats nothing else of it.
func missingColumn(message string) string {
	if match := quotedColumn.FindStringSubmatch(message); match != nil {
		return "the column " + match[1]
	}
	return "a column"
}
