package queuescan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/broker/queuesource"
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

// selectNamedTable finds the relation $2 in the schema $1, or else through the search_path, and reports
// whether the search_path resolves its name. It needs no privilege. PostgreSQL ignores the schemas of the
// search_path that the role may not use, so the query searches them itself, and the inbox's schema $3.
const selectNamedTable = `
SELECT n.nspname || '.' || c.relname, pg_table_is_visible(c.oid)
FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
WHERE c.relname = $2::name AND CASE WHEN $1::text <> '' THEN n.nspname = $1::text
	ELSE pg_table_is_visible(c.oid) OR n.nspname = $3::text OR n.nspname::text = ANY (string_to_array(
		replace(translate(current_setting('search_path'), '" ', ''), '$user', current_user), ',')) END
ORDER BY 2 DESC, 1 LIMIT 1`

// Tables are the tables that may hold waiting messages, each as SCHEMA.NAME.
type Tables struct {
	// Queues have the columns of a Doctrine transport, and Symfony can insert into them, because id has a
	// default or is an identity.
	Queues []string
	// Copies have only the columns, such as a history table or the result of CREATE TABLE AS.
	Copies []string
	// Named are the tables that queue.table names, whatever their schema and columns. The values are
	// the names under which they are read, so that a scan refuses an ambiguous name.
	Named map[string]string
	// Missing are the values of queue.table for which no table exists.
	Missing []string
}

// ToScan returns the queues, the named tables and the copies that are among declared, sorted.
func (t Tables) ToScan(declared []string) []string {
	tables := slices.AppendSeq(slices.Clone(t.Queues), maps.Keys(t.Named))
	for _, table := range t.Copies {
		if slices.Contains(declared, table) {
			tables = append(tables, table)
		}
	}
	slices.Sort(tables)
	return slices.Compact(tables)
}

// Place returns the place from which one of the tables is read.
func (t Tables) Place(table string) Place {
	return Place{Table: cmp.Or(t.Named[table], table)}
}

// MissingTableWarning describes one of Tables.Missing.
func MissingTableWarning(name string) string {
	return "Table " + name + " does not exist, so it is not scanned. Correct queue.table, or remove its transport."
}

// FindTables returns the Tables of a schema and those that named lists, whether or not the role may read
// them. If inboxTable is set, it also searches every schema without a table of that name. A schema with its
// own inbox belongs to another tenant.
func FindTables(ctx context.Context, db postgres.Beginner, schema, inboxTable string, named []string) (found Tables, err error) {
	found.Named = map[string]string{}
	err = postgres.Short().Read(ctx, db, func(tx pgx.Tx) error {
		for _, name := range named {
			if queryErr := found.addNamed(ctx, tx, name, schema); queryErr != nil {
				return queryErr
			}
		}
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

// addNamed adds a value of queue.table to Named or to Missing.
func (t *Tables) addNamed(ctx context.Context, tx pgx.Tx, name, inboxSchema string) error {
	schema, relation, qualified := strings.Cut(name, ".")
	if !qualified {
		schema = ""
		relation = name
	}
	var table string
	var inSearchPath bool
	err := tx.QueryRow(ctx, selectNamedTable, schema, relation, inboxSchema).Scan(&table, &inSearchPath)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		t.Missing = append(t.Missing, name)
	case err != nil:
		return err
	case inSearchPath:
		t.Named[table] = name
	default:
		t.Named[table] = table
	}
	return nil
}

// Selection says which tables ScanOtherTables reads.
type Selection struct {
	// Named are the values of queue.table. See Tables.Named.
	Named []string
	// Work are the tables of the declared transports, as SCHEMA.NAME. They are read even if they are copies.
	Work []string
	// Skip are the tables that are not read, as SCHEMA.NAME.
	Skip []string
}

// ScanOtherTables is like Scan for the selected tables and the queues that FindTables finds in
// inbox.InboxSchema. inbox is a Doctrine target on the inbox's connection. A table that cannot be read
// gives an *UnreadError, because it may be a mere copy. It also returns Tables.Missing.
func ScanOtherTables(
	ctx context.Context, inbox Target, selection Selection, visit func(Message) error,
) (sources []queuesource.Source, missing []string, err error) {
	var found Tables
	pool, err := inbox.open(ctx)
	if err == nil {
		found, err = FindTables(ctx, pool, inbox.InboxSchema, "", selection.Named)
		pool.Close() // Each scan opens its own connection.
	}
	if err != nil {
		return nil, nil, fmt.Errorf("find the queue tables: %s", postgres.Classify(err).Message)
	}
	var targets []Target
	for _, table := range found.ToScan(selection.Work) {
		if !slices.Contains(selection.Skip, table) {
			inbox.Place = found.Place(table)
			targets = append(targets, inbox)
		}
	}
	how := mode{otherTables: true, named: slices.Collect(maps.Values(found.Named))}
	sources, err = scanAll(ctx, targets, how, func(m Message) error {
		_, named := found.Named[m.Source.String()]
		m.InWorkQueue = named || slices.Contains(selection.Work, m.Source.String())
		return visit(m)
	})
	return sources, found.Missing, err
}

// ExclusionAdvice says how to keep ScanOtherTables from reading a table.
func ExclusionAdvice(table string) string {
	return "To exclude the table, declare a doctrine transport with inbox: false, scan: false and queue.table: " + table
}
