package dbschema

import (
	"context"
	_ "embed" // inspect.sql
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
)

// Querier is implemented by *pgx.Conn, *pgxpool.Pool and pgx.Tx.
type Querier interface {
	QueryRow(ctx context.Context, sql string, arguments ...any) pgx.Row
	Begin(ctx context.Context) (pgx.Tx, error)
}

//go:embed inspect.sql
var inspectSQL string

// duplicateCountLimit is the timeout for counting duplicates, which scans the table.
const duplicateCountLimit = 5 * time.Second

// queryCanceled is the SQLSTATE after a statement_timeout or a cancellation.
const queryCanceled = "57014"

// resolveSchemaSQL returns the schema in which the search_path finds the table $1, or else the schema
// in which CREATE TABLE would put it.
const resolveSchemaSQL = `SELECT coalesce(
	(SELECT n.nspname FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
		WHERE c.oid = to_regclass(quote_ident($1::text)) AND c.relpersistence <> 't'),
	current_schema(), '')::text`

// ResolveSchema returns the schema that an unqualified table name refers to on the connection.
func ResolveSchema(ctx context.Context, q Querier, table string) (schema string, err error) {
	if err = q.QueryRow(ctx, resolveSchemaSQL, table).Scan(&schema); err != nil {
		return "", fmt.Errorf("resolve the schema of table %s: %w", quote(table), err)
	}
	if identifierProblem(schema) != "" {
		return "", failf(errclass.WaitingOnUser, errclass.ReasonPermissionDenied,
			"The role's search_path has no existing schema on which it has USAGE. Set spec.database.schema.")
	}
	return schema, nil
}

// Inspect reads the table's definition from the catalog. That query is read-only, does not block
// writers, and needs no privilege on the table.
//
// Inspect reads the table itself only if the unique key is missing, to count duplicates for up to five seconds.
func Inspect(ctx context.Context, q Querier, c Contract) (Observed, error) {
	return inspect(ctx, q, c, duplicateCountLimit)
}

func inspect(ctx context.Context, q Querier, c Contract, countLimit time.Duration) (Observed, error) {
	if err := c.Validate(); err != nil {
		return Observed{}, err
	}
	var document []byte
	err := q.QueryRow(ctx, inspectSQL, c.Schema, c.Table).Scan(&document)
	if err != nil {
		return Observed{}, fmt.Errorf("inspect table %s: %w", c.QualifiedTable(), err)
	}
	if err = egress.CheckJSON(document, maxTokens); err != nil {
		return Observed{}, err
	}
	var o Observed
	if err = json.Unmarshal(document, &o); err == nil {
		err = o.check()
	}
	if err != nil {
		return Observed{}, fmt.Errorf("read the description of table %s: %w", c.QualifiedTable(), err)
	}
	if !mayAddUniqueKey(c, o) {
		return o, nil
	}
	o.Duplicates, err = countDuplicates(ctx, q, c, countLimit)
	return o, err
}

const countDuplicatesSQL = `
	SELECT count(*), coalesce(sum(n), 0)::bigint
	FROM (SELECT count(*) AS n FROM {table} GROUP BY "consumer", "message_id" HAVING count(*) > 1) AS repeated`

// countSettingsSQL limits countDuplicatesSQL. The lock timeout distinguishes a locked table from one
// that is too large to count.
const countSettingsSQL = `SELECT set_config('statement_timeout', $1, true), set_config('lock_timeout', $2, true),
	set_config('row_security', 'off', true), set_config('jit', 'off', true)`

func countDuplicates(ctx context.Context, q Querier, c Contract, limit time.Duration) (*DuplicateCount, error) {
	count := &DuplicateCount{}
	err := pgx.BeginFunc(ctx, q, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, countSettingsSQL, postgres.Milliseconds(limit), postgres.Milliseconds(min(limit, defaultLockTimeout)))
		if err != nil {
			return err
		}
		return tx.QueryRow(ctx, c.sql(countDuplicatesSQL)).Scan(&count.Groups, &count.Rows)
	})
	if hasCode(err, queryCanceled) && ctx.Err() == nil {
		return &DuplicateCount{TimedOut: true}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("count the duplicates in table %s: %w", c.QualifiedTable(), err)
	}
	return count, nil
}

func hasCode(err error, codes ...string) bool {
	var pgErr *pgconn.PgError
	return errors.As(err, &pgErr) && slices.Contains(codes, pgErr.Code)
}

// Limits on the catalog data that a server may return. A table has at most 1600 columns. A name has
// at most 63 bytes in a standard build, but some fields combine several names.
const (
	maxTokens    = 100_000 // JSON tokens
	maxColumns   = 1600
	maxObjects   = 1000
	maxNameBytes = 512
)

// check rejects an implausibly large table description, so that a hostile
// server cannot inflate the resource's status.
func (o *Observed) check() error {
	if len(o.Columns) > maxColumns ||
		max(len(o.Indexes), len(o.Triggers), len(o.Rules), len(o.ReplacingRules), len(o.ReferencedBy)) > maxObjects {
		return &egress.ResponseError{Problem: fmt.Sprintf("the table has more than %d columns, "+
			"or more than %d indexes, triggers, rules or references: check that the URL names the right server",
			maxColumns, maxObjects)}
	}
	names := slices.Concat([]string{o.ResolvedTable, string(o.Kind), string(o.Persistence),
		o.NoReplicaIdentity, o.RowSecurity.Role}, o.Triggers, o.Rules, o.ReferencedBy)
	for _, column := range o.Columns {
		names = append(names, column.Name, column.Type)
	}
	for _, rule := range o.ReplacingRules {
		names = append(names, rule.Name, rule.Statement)
	}
	for _, index := range o.Indexes {
		names = append(append(names, index.Name, index.Method), index.Columns...)
	}
	for _, name := range names {
		if len(name) > maxNameBytes {
			return &egress.ResponseError{Problem: fmt.Sprintf("a name in the catalog has %d bytes, "+
				"more than PostgreSQL allows: check that the URL names the right server", len(name))}
		}
	}
	return nil
}
