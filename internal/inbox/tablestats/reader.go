// Package tablestats reads from the inbox table: PostgreSQL's cumulative statistics, the transport names,
// and the followed records of each transport.
package tablestats

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/postgres"
)

// maxSteps limits the index lookups of a recursive query, and with that the number of transport names
// that can be listed.
const maxSteps = 1000

// Records outside this range of SQL literals are ignored, because the status cannot hold every time that
// PostgreSQL can.
const (
	earliestTime = `'epoch'`
	latestTime   = `'9999-01-01'`
)

// orderedReader reads records in time order through an index.
type orderedReader struct {
	observed dbschema.Observed
	names    *strings.Replacer
	// hasTransportIndex is true if the table has Symfony's index, which sorts each transport by time.
	hasTransportIndex bool
}

func newOrderedReader(contract dbschema.Contract, observed dbschema.Observed) orderedReader {
	_, hasTransportIndex := observed.TransportIndex()
	return orderedReader{observed: observed, names: contract.Names(), hasTransportIndex: hasTransportIndex}
}

// withIndexScans calls read in a transaction that disables sequential scans and sorts, which forces
// the planner to use an ordered index. Row-level security causes an error instead of hiding
// records.
func withIndexScans(ctx context.Context, on postgres.Beginner, limits postgres.Limits, read func(pgx.Tx) error) error {
	return limits.Read(ctx, on, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx,
			`SELECT set_config(name, 'off', true)
				FROM unnest(ARRAY['enable_seqscan', 'enable_sort', 'enable_incremental_sort']) AS name`)
		if err != nil {
			return err
		}
		return read(tx)
	})
}

// distinctTransportsSQL returns a CTE that lists the distinct transports with a loose index scan.
// The last name is NULL unless maxSteps was reached. It scans backward to land on each transport's
// newest records, because pruning leaves dead index entries at the old end until the next vacuum.
func (o orderedReader) distinctTransportsSQL() string {
	by := `"consumer" DESC`
	if o.hasTransportIndex {
		by += `, "handled_at" DESC`
	}
	return fmt.Sprintf(`WITH RECURSIVE found (name, step) AS (
		SELECT (SELECT "consumer" FROM {table} WHERE "consumer" IS NOT NULL ORDER BY %[1]s LIMIT 1), 1
		UNION ALL SELECT (SELECT "consumer" FROM {table} WHERE "consumer" < name ORDER BY %[1]s LIMIT 1), step + 1
		FROM found WHERE name IS NOT NULL AND step < %[2]d)`, by, maxSteps)
}

// inZone returns an SQL expression that converts value from a timestamptz to the time column's type,
// or back. AT TIME ZONE does both, depending on the type of value.
func (o orderedReader) inZone(value string) string {
	if column, _ := o.observed.Column(dbschema.ColumnHandledAt); column.WithoutTimeZone() {
		return value + " AT TIME ZONE 'UTC'"
	}
	return value
}
