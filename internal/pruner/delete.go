package pruner

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/inbox/leasetable"
)

// deleteSQL is the statement that deletes every batch. It checks its own preconditions, so a change
// since the preflight cannot make it delete a record that is still needed.
//
//   - {batch} selects expired records of covered transports. PostgreSQL evaluates it again for a
//     record that is updated concurrently, so a renewed record is kept.
//   - {cutoff_read_at} stops the deletion if the clock was set back: the cutoff may then be wrong.
//   - {unknown_lease} is true if the table has a lease row that the run has not evaluated.
//   - {table_unchanged} is tableUnchangedSQL.
//
// PostgreSQL evaluates the last three once per statement.
const deleteSQL = `DELETE FROM {table}
	WHERE {batch}
		AND now() >= {cutoff_read_at}
		AND NOT {unknown_lease}
		AND {table_unchanged}`

// countSQL replaces deleteSQL in a dry run.
const countSQL = `SELECT count(*) FROM {table} WHERE %s`

// predicate is an SQL condition with its positional arguments.
type predicate struct {
	condition string
	arguments []any
}

// bind appends an argument and returns the SQL with %d replaced by the argument's position.
func (p *predicate) bind(sql string, argument any) string {
	p.arguments = append(slices.Clip(p.arguments), argument)
	return fmt.Sprintf(sql, len(p.arguments))
}

// and returns p restricted by a condition, in which %d stands for the position of the argument.
func (p predicate) and(condition string, argument any) predicate {
	restricted := predicate{arguments: p.arguments}
	restricted.condition = p.condition + " AND " + restricted.bind(condition, argument)
	return restricted
}

// deleter deletes the batches that a rangeDeleter selects.
type deleter struct {
	session     *session
	table       table
	dryRun      bool     // count the records instead of deleting them
	knownLeases []string // message ids of the lease rows that the run has evaluated
}

// deleteBatch deletes the matching records, or counts them in a dry run. The statements in before
// run first, in the same transaction.
func (d *deleter) deleteBatch(ctx context.Context, where predicate, before ...statement) (rows int64, err error) {
	if err = d.session.transaction(ctx, append(before, d.deleteOrCount(where, &rows))...); err != nil {
		return 0, err
	}
	if rows == 0 {
		err = d.checkBlocked(ctx)
	}
	return rows, err
}

func (d *deleter) deleteOrCount(where predicate, rows *int64) statement {
	if d.dryRun {
		sql := d.table.sql(fmt.Sprintf(countSQL, where.condition))
		return statement{sql: sql, arguments: where.arguments, row: []any{rows}}
	}
	return d.delete(where, rows)
}

// delete builds deleteSQL for a batch.
func (d *deleter) delete(where predicate, rows *int64) statement {
	sql := strings.NewReplacer(
		"{batch}", where.condition,
		"{cutoff_read_at}", where.bind(`$%d::timestamptz`, d.session.earliest.Add(-clockTolerance)),
		"{unknown_lease}", where.bind(leasetable.Changed, d.knownLeases),
		"{table_unchanged}", where.bind(tableUnchangedSQL, d.table.identity()),
	).Replace(deleteSQL)
	return statement{sql: d.table.sql(sql), arguments: where.arguments, rowsAffected: rows}
}

// probeTableLocks requests the table-level locks that every batch needs, and changes nothing.
func (d *deleter) probeTableLocks(ctx context.Context) error {
	var rows int64
	var changed bool
	return d.session.transaction(ctx, d.deleteOrCount(predicate{condition: "false"}, &rows), d.leasesChanged(&changed))
}
