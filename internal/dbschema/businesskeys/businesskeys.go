// Package businesskeys checks that unique indexes enforce the declared business keys. An inbox
// detects a repeated message, but not a repeated payment: if a producer sends two messages for one
// payment, only a unique index on the payment's key stops the second.
package businesskeys

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/postgres"
)

// Key is a declared business key.
type Key struct {
	// Schema of the table.
	Schema string
	// Table of the key.
	Table string
	// Columns of the key, in any order.
	Columns []string
}

// Table describes a key's table, as read from the catalog.
type Table struct {
	// Kind is pg_class.relkind, or empty if the relation does not exist.
	Kind string `json:"kind"`
	// Inherited is true if the table has inheritance children, which its indexes do not cover.
	Inherited bool `json:"inherited"`
	// Columns maps each column name to whether the column is NOT NULL.
	Columns map[string]bool `json:"columns"`
	// Indexes lists the unique indexes.
	Indexes []Index `json:"indexes"`
	// NullsNotDistinct is true if the server supports NULLS NOT DISTINCT (PostgreSQL 15 or later).
	NullsNotDistinct bool `json:"nullsNotDistinct"`
}

// Index is one unique index.
type Index struct {
	// Name of the index.
	Name string `json:"name"`
	// Columns lists the key columns, without INCLUDE columns. An expression appears as "".
	Columns []string `json:"columns"`
	// Valid is false while the index is being built, and after its build has failed.
	Valid bool `json:"valid"`
	// Ready indexes are kept up to date by writers.
	Ready bool `json:"ready"`
	// Immediate is false when the check may be deferred to the commit.
	Immediate bool `json:"immediate"`
	// Partial indexes have a WHERE clause.
	Partial bool `json:"partial"`
	// NullsNotDistinct indexes refuse a second NULL.
	NullsNotDistinct bool `json:"nullsNotDistinct"`
}

// inspectSQL reads one table; $1 is its schema and $2 its name.
const inspectSQL = `WITH relation AS (
	SELECT c.oid, c.relkind FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
	WHERE n.nspname = $1::text AND c.relname = $2::text
)
SELECT json_build_object(
	'kind', coalesce((SELECT relkind::text FROM relation), ''),
	'inherited', EXISTS (SELECT FROM pg_catalog.pg_inherits i JOIN relation r ON r.oid = i.inhparent
		WHERE r.relkind = 'r'),
	'nullsNotDistinct', current_setting('server_version_num')::int >= 150000,
	'columns', coalesce((SELECT json_object_agg(a.attname, a.attnotnull)
		FROM pg_catalog.pg_attribute a JOIN relation r ON a.attrelid = r.oid
		WHERE a.attnum > 0 AND NOT a.attisdropped), '{}'),
	'indexes', coalesce((SELECT json_agg(json_build_object(
			'name', c.relname,
			'columns', (SELECT json_agg(coalesce(a.attname, '') ORDER BY k.position)
				FROM unnest(i.indkey) WITH ORDINALITY k(attnum, position)
				LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum AND k.attnum <> 0
				WHERE k.position <= i.indnkeyatts),
			'valid', i.indisvalid,
			'ready', i.indisready AND i.indislive,
			'immediate', i.indimmediate,
			'partial', i.indpred IS NOT NULL,
			'nullsNotDistinct', coalesce((to_jsonb(i) ->> 'indnullsnotdistinct')::boolean, false)
		) ORDER BY c.relname)
		FROM pg_catalog.pg_index i JOIN relation r ON i.indrelid = r.oid JOIN pg_catalog.pg_class c ON c.oid = i.indexrelid
		WHERE i.indisunique), '[]')
)`

// Check evaluates each key against the catalog, which needs no table privileges.
func Check(ctx context.Context, q postgres.Querier, keys []Key) ([]Finding, error) {
	findings := make([]Finding, 0, len(keys))
	for _, key := range keys {
		var document []byte
		if err := q.QueryRow(ctx, inspectSQL, key.Schema, key.Table).Scan(&document); err != nil {
			return nil, fmt.Errorf("inspect table %s: %w", key.table(), err)
		}
		var table Table
		if err := json.Unmarshal(document, &table); err != nil {
			return nil, fmt.Errorf("read the description of table %s: %w", key.table(), err)
		}
		findings = append(findings, Evaluate(key, table))
	}
	return findings, nil
}

func (k Key) table() string { return pgx.Identifier{k.Schema, k.Table}.Sanitize() }
