package queuescan

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/postgres"
)

// selectTables uses CASE so that the columns of other tenants' tables are never read.
const selectTables = `
SELECT n.nspname || '.' || c.relname,
	EXISTS (SELECT FROM pg_catalog.pg_attribute WHERE attrelid = c.oid AND attname = 'id' AND (atthasdef OR attidentity <> ''))
FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind IN ('r', 'p') AND NOT c.relispartition AND c.relpersistence <> 't'
	AND CASE WHEN n.nspname = $1
			OR $2::text <> '' AND NOT EXISTS (SELECT FROM pg_catalog.pg_class WHERE relnamespace = n.oid AND relname = $2::name)
		THEN ARRAY(SELECT attname::text FROM pg_catalog.pg_attribute WHERE attrelid = c.oid)
			@> '{id,body,headers,queue_name,created_at,available_at,delivered_at}' END
ORDER BY 1`

// Tables are the tables that have the columns of a Doctrine transport, each as SCHEMA.NAME.
type Tables struct {
	// Queues are the tables that Symfony can insert into, because id has a default or is an identity.
	Queues []string
	// Copies are the others, such as a history table or the result of CREATE TABLE AS.
	Copies []string
}

// ToScan returns the queues and the copies that are among declared, sorted.
func (t Tables) ToScan(declared []string) []string {
	tables := slices.Clone(t.Queues)
	for _, table := range t.Copies {
		if slices.Contains(declared, table) {
			tables = append(tables, table)
		}
	}
	slices.Sort(tables)
	return tables
}

// FindTables returns the Tables of a schema, whether or not the role may read them. If inboxTable is
// set, it also searches every schema without a table of that name. A schema with its own inbox belongs
// to another tenant.
func FindTables(ctx context.Context, db postgres.Beginner, schema, inboxTable string) (found Tables, err error) {
	err = postgres.Short().Read(ctx, db, func(tx pgx.Tx) error {
		rows, queryErr := tx.Query(ctx, selectTables, schema, inboxTable) //nolint:rowserrcheck // ForEachRow checks it
		if queryErr != nil {
			return queryErr
		}
		var table string
		var generatesID bool
		_, queryErr = pgx.ForEachRow(rows, []any{&table, &generatesID}, func() error {
			if generatesID {
				found.Queues = append(found.Queues, table)
			} else {
				found.Copies = append(found.Copies, table)
			}
			return nil
		})
		return queryErr
	})
	return found, err
}

// ScanSchema is like Scan for the queues and the declared copies that FindTables finds in
// inbox.InboxSchema, except those in skip. inbox is a Doctrine target on the inbox's connection. A table
// that cannot be read gives an *UnreadError, because it may be a mere copy.
func ScanSchema(
	ctx context.Context, inbox probe.Target, declared, skip []string, visit func(Message) error,
) ([]queuestate.Source, error) {
	var found Tables
	pool, err := inbox.Open(ctx)
	if err == nil {
		found, err = FindTables(ctx, pool, inbox.InboxSchema, "")
	}
	if err != nil {
		return nil, fmt.Errorf("find the queue tables: %s", postgres.Classify(err).Message)
	}
	var targets []probe.Target
	for _, table := range found.ToScan(declared) {
		if !slices.Contains(skip, table) {
			inbox.Place.Table = table
			targets = append(targets, inbox)
		}
	}
	return scanAll(ctx, targets, mode{undeclared: true}, visit)
}

// ExclusionAdvice says how to keep ScanSchema from reading a table.
func ExclusionAdvice(table string) string {
	return "To exclude the table, declare a doctrine transport with inbox: false, scan: false and observe.table: " + table
}
