// Package collation detects text indexes whose sort order is out of date. An operating system or ICU
// upgrade can change a collation. An affected index misses existing rows and, if unique, accepts
// duplicates.
package collation

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/postgres"
)

// Changed is an SQL condition on a pg_catalog.pg_index row with the alias i. It is true if the
// current version of one of the index's collations differs from the recorded version.
//
// PostgreSQL records the version of the database's default collation (OID 100) since 15, but reports
// its current version only since 16. On 15, a collation with the same provider and locale is used
// instead. Since 16, a missing current version counts as changed.
const Changed = `EXISTS (SELECT FROM pg_catalog.pg_collation u, pg_catalog.pg_database d
	WHERE u.oid = ANY (i.indcollation::oid[]) AND d.datname = current_database()
	AND CASE u.oid WHEN 100 THEN to_jsonb(d) ->> 'datcollversion' ELSE u.collversion END <> coalesce(
		pg_collation_actual_version(u.oid),
		(SELECT min(pg_collation_actual_version(l.oid)) FROM pg_catalog.pg_collation l
			WHERE u.oid = 100 AND l.collprovider::text = to_jsonb(d) ->> 'datlocprovider'
			AND replace(lower(coalesce(to_jsonb(l) ->> 'colliculocale', l.collcollate)), '-', '')
				= replace(lower(coalesce(to_jsonb(d) ->> 'daticulocale', d.datcollate)), '-', '')),
		CASE WHEN current_setting('server_version_num')::int >= 160000 THEN '' END))`

const (
	// sampleBytes is the approximate sample size, including indexes: a few thousand rows.
	sampleBytes = 1 << 20
	// sampleTimeout limits each statement of Try.
	sampleTimeout = 2 * time.Second
)

// sizeSQL returns a table's size with its indexes and partitions. pg_partition_tree returns no rows
// for an ordinary table.
const sizeSQL = `SELECT pg_total_relation_size($1::text::regclass)
	+ coalesce((SELECT sum(pg_total_relation_size(relid)) FROM pg_partition_tree($1::text::regclass)), 0)::bigint`

// Search is the result of looking up sampled rows through an index.
type Search struct {
	// Sampled is the number of rows looked up. If 0, the result is inconclusive.
	Sampled int64
	// Missed is the number of rows that the index did not find.
	Missed int64
}

// Beginner begins transactions: a connection, a pool or another transaction.
type Beginner interface {
	Begin(ctx context.Context) (pgx.Tx, error)
}

// Try looks up a sample of the table's rows through the index on columns. table must be quoted. On
// any error, such as a missing SELECT privilege, it returns an inconclusive result.
func Try(ctx context.Context, q Beginner, table string, columns ...string) (found Search) {
	_ = pgx.BeginFunc(ctx, q, func(tx pgx.Tx) error {
		limits := postgres.Limits{StatementTimeout: sampleTimeout, LockTimeout: sampleTimeout}
		if err := limits.ApplyLocal(ctx, tx); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, "SET LOCAL enable_seqscan = off"); err != nil {
			return err
		}
		var size int64
		if err := tx.QueryRow(ctx, sizeSQL, table).Scan(&size); err != nil {
			return err
		}
		percent := min(100*sampleBytes/float64(max(size, 1)), 100)
		return tx.QueryRow(ctx, searchSample(table, columns), percent).Scan(&found.Sampled, &found.Missed)
	})
	return found
}

// searchSample builds the lookup query. It uses a correlated subquery, because a join could find rows
// without relying on the index order. Rows with a NULL key never match and are skipped.
func searchSample(table string, columns []string) string {
	equal, own := make([]string, 0, len(columns)), make([]string, 0, len(columns))
	for _, column := range columns {
		name := pgx.Identifier{column}.Sanitize()
		equal, own = append(equal, fmt.Sprintf("kept.%[1]s = sample.%[1]s", name)), append(own, "sample."+name)
	}
	return fmt.Sprintf(`SELECT count(*), count(*) FILTER (WHERE NOT found) FROM (
	SELECT coalesce((SELECT true FROM %[1]s AS kept WHERE %[2]s LIMIT 1), false) AS found
	FROM %[1]s AS sample TABLESAMPLE SYSTEM ($1::float4) WHERE ROW(%[3]s) IS NOT NULL) AS searched`,
		table, strings.Join(equal, " AND "), strings.Join(own, ", "))
}
