// Package leasetable reads and writes the retention leases in an inbox table. Package lease defines
// their format and meaning.
package leasetable

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/lease"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/redelivery"
)

var limits = postgres.Limits{StatementTimeout: 5 * time.Second, LockTimeout: 500 * time.Millisecond}

// IsRecord is an SQL condition that excludes lease rows.
const IsRecord = `"consumer" IS DISTINCT FROM '` + lease.TransportName + `'`

// isLease is an SQL condition that selects lease rows.
const isLease = `"consumer" = '` + lease.TransportName + `'`

// rowID is a row's message id as lease.Set.Add expects it.
const rowID = `coalesce("message_id"::text, '')`

const (
	// selectClock also returns the sum of the file nodes of table $1 and its partitions. It avoids
	// pg_partition_tree, which would wait for a lock on any partition.
	selectClock = `
WITH RECURSIVE tree (id) AS (
	SELECT $1::text::regclass::oid UNION SELECT inhrelid FROM pg_catalog.pg_inherits JOIN tree ON inhparent = id)
SELECT clock_timestamp(), (SELECT coalesce(sum(pg_relation_filenode(id)::bigint), 0)::text FROM tree)
FROM set_config('enable_seqscan', 'off', true)`
	selectOldest = `
SELECT wanted.name, oldest.at FROM unnest($1::text[]) AS wanted (name),
LATERAL (SELECT "handled_at" AS at FROM {table} WHERE "consumer" = wanted.name AND "handled_at" > $2 ORDER BY 1 LIMIT 1) AS oldest`
	selectRows = `SELECT left(` + rowID + `, $2), "handled_at" FROM {table} WHERE ` + isLease + ` LIMIT $1`
	lockLease  = `SELECT pg_advisory_xact_lock(hashtextextended('` + lease.TransportName + `' || $1::text, 0))`
	insertRow  = `
INSERT INTO {table} ("consumer", "message_id", "handled_at")
VALUES ('` + lease.TransportName + `', $1::text, {now})`
	// Rows are updated in place, so that they do not count as inserted or deleted records.
	updateRow = `
UPDATE {table} SET "message_id" = $1::text, "handled_at" = {now}
WHERE ` + isLease + ` AND "message_id" = $2::text`
	// deleteRows truncates the ids as selectRows does.
	deleteRows = `DELETE FROM {table} WHERE ` + isLease + ` AND left(` + rowID + `, $2) = ANY ($1::text[])`
)

// ErrSwallowed reports that a lease was written without an error, but is not in the table.
var ErrSwallowed = errors.New("a trigger or rule discards the INSERT or UPDATE of rows with the transport name " +
	lease.TransportName + ": exempt these rows from it")

// errDeleteSwallowed reports that lease rows were deleted without an error, but are still in the table.
var errDeleteSwallowed = errors.New("a trigger, rule or policy discards the DELETE of rows with the transport name " +
	lease.TransportName + ": exempt these rows from it")

// Table reads and writes the leases of an inbox table.
type Table struct {
	name  string
	now   string // expression for the time of a written row
	names *strings.Replacer
}

// New returns a Table for the observed inbox table, which must meet the contract.
func New(c dbschema.Contract, o dbschema.Observed) Table {
	t := Table{
		name: c.QualifiedTable(), names: c.Names(),
		now: `date_trunc('second', statement_timestamp())`,
	}
	if column, _ := o.Column(dbschema.ColumnHandledAt); column.WithoutTimeZone() {
		t.now += ` AT TIME ZONE 'UTC'`
	}
	return t
}

func (t Table) sql(statement string) string {
	return t.names.Replace(strings.ReplaceAll(statement, "{now}", t.now))
}

// Changed returns an SQL condition that is true if a lease has changed since it was read. Its
// parameter, whose number replaces %d, is lease.Set.RowIDs. The caller fills in {table}.
// PostgreSQL evaluates it once per statement.
func (t Table) Changed() string {
	return `EXISTS (SELECT FROM {table} AS lease WHERE ` + isLease + ` AND ` + rowID + ` <> ALL ($%d::text[]))`
}

// OneOf returns an SQL condition that selects lease rows by message id. Its parameter, whose number
// replaces %d, is the list of ids.
func (t Table) OneOf() string { return isLease + ` AND ` + rowID + ` = ANY ($%d::text[])` }

// Read returns all leases. It needs SELECT.
func (t Table) Read(ctx context.Context, db postgres.Beginner) (set lease.Set, err error) {
	err = limits.Read(ctx, db, func(tx pgx.Tx) error {
		set, err = t.read(ctx, tx)
		return err
	})
	if err != nil {
		return lease.Set{}, fmt.Errorf("read the leases in %s: %w", t.name, err)
	}
	return set, nil
}

func (t Table) read(ctx context.Context, tx pgx.Tx) (lease.Set, error) {
	set := lease.Set{RowIDs: []string{}}
	if err := tx.QueryRow(ctx, selectClock, t.name).Scan(&set.Now, &set.FileNode); err != nil {
		return lease.Set{}, err
	}
	// Exceed both limits by one, so that the set can tell that a limit was exceeded.
	rows, err := tx.Query(ctx, t.sql(selectRows), int64(lease.MaxRows+1), lease.MaxIDLength+1) //nolint:rowserrcheck // ForEachRow checks it
	if err != nil {
		return lease.Set{}, err
	}
	var id string
	var written time.Time
	_, err = pgx.ForEachRow(rows, []any{&id, &written}, func() error {
		set.Add(id, written)
		return nil
	})
	return set, err
}

// Publish stores a claim. It needs SELECT, INSERT and UPDATE, and may return ErrSwallowed.
func (t Table) Publish(ctx context.Context, db postgres.Beginner, c lease.Claim) error {
	return t.write(ctx, db, c.ID, func(s lease.Set, _ pgx.Tx) []lease.Write { return s.Publish(c) })
}

// AdvanceScan atomically replaces the lease's scan state with the result of advance, which also
// receives the database's clock. See lease.Set.AdvanceScan. It provides complete.Oldest, and needs the
// same privileges as Publish.
func (t Table) AdvanceScan(ctx context.Context, db postgres.Beginner, id, scope string, sources []dsn.Source,
	advance func(state redelivery.ScanState, now time.Time) redelivery.ScanState, complete lease.Completeness,
) error {
	return t.write(ctx, db, id, func(s lease.Set, tx pgx.Tx) []lease.Write {
		complete.Oldest = func() map[string]time.Time {
			return t.oldest(ctx, tx, complete.Transports, s.Now.Add(-complete.Collected))
		}
		return s.AdvanceScan(id, scope, sources, advance, complete)
	})
}

// oldest returns the time of each transport's oldest record that is newer than cutoff. It uses a savepoint
// and ignores errors, such as a timeout for lack of an index: a missing time only makes verdicts more cautious.
func (t Table) oldest(ctx context.Context, tx pgx.Tx, transports []string, cutoff time.Time) map[string]time.Time {
	found := map[string]time.Time{}
	_ = pgx.BeginFunc(ctx, tx, func(savepoint pgx.Tx) error {
		rows, err := savepoint.Query(ctx, t.sql(selectOldest), transports, cutoff.UTC()) //nolint:rowserrcheck // ForEachRow checks it
		if err != nil {
			return err
		}
		var name string
		var at time.Time
		_, err = pgx.ForEachRow(rows, []any{&name, &at}, func() error {
			found[name] = at
			return nil
		})
		return err
	})
	return found
}

// Release deletes the rows that lease.Set.Release names, or returns its error. It needs SELECT and DELETE.
func (t Table) Release(ctx context.Context, db postgres.Beginner, id string, refreshed time.Time) error {
	return locked(ctx, db, id, func(tx pgx.Tx) error {
		set, err := t.read(ctx, tx)
		if err != nil {
			return err
		}
		rowIDs, err := set.Release(id, refreshed)
		if err != nil {
			return err
		}
		return t.delete(ctx, tx, rowIDs)
	})
}

// Remove deletes the rows that lease.Set.Removal names, or returns its error. It needs SELECT, and DELETE
// if there are such rows.
func (t Table) Remove(ctx context.Context, db postgres.Beginner, id string, own bool) (removal lease.Removal, err error) {
	err = locked(ctx, db, id, func(tx pgx.Tx) error {
		set, txErr := t.read(ctx, tx)
		if txErr != nil {
			return txErr
		}
		if removal, txErr = set.Removal(id, own); txErr != nil {
			return txErr
		}
		return t.delete(ctx, tx, slices.Concat(removal.Unparsable, removal.Released))
	})
	return removal, err
}

// delete removes lease rows, and reads the table again to detect a trigger or rule that kept them.
func (t Table) delete(ctx context.Context, tx pgx.Tx, rowIDs []string) error {
	if len(rowIDs) == 0 {
		return nil
	}
	if _, err := tx.Exec(ctx, t.sql(deleteRows), rowIDs, lease.MaxIDLength+1); err != nil {
		return err
	}
	set, err := t.read(ctx, tx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(rowIDs, func(id string) bool { return slices.Contains(set.RowIDs, id) }) {
		return errDeleteSwallowed
	}
	return nil
}

// write reads the current leases, passes them to change, and stores the rows that change returns. It
// then reads the rows back, to detect a trigger or rule that discarded the write.
func (t Table) write(ctx context.Context, db postgres.Beginner, id string, change func(lease.Set, pgx.Tx) []lease.Write) error {
	return locked(ctx, db, id, func(tx pgx.Tx) error {
		set, err := t.read(ctx, tx)
		if err != nil {
			return err
		}
		writes := change(set, tx)
		batch := &pgx.Batch{}
		for _, w := range writes {
			if w.Replaces != "" {
				batch.Queue(t.sql(updateRow), w.ID, w.Replaces)
			} else {
				batch.Queue(t.sql(insertRow), w.ID)
			}
		}
		if err = tx.SendBatch(ctx, batch).Close(); err != nil {
			return err
		}
		if set, err = t.read(ctx, tx); err != nil {
			return err
		}
		for _, w := range writes {
			if !set.Stored(w) {
				return ErrSwallowed
			}
		}
		return nil
	})
}

// locked runs a transaction that excludes other writers of the lease.
func locked(ctx context.Context, db postgres.Beginner, id string, run func(pgx.Tx) error) error {
	options := pgx.TxOptions{IsoLevel: pgx.ReadCommitted, AccessMode: pgx.ReadWrite}
	return pgx.BeginTxFunc(ctx, db, options, func(tx pgx.Tx) error {
		if err := limits.ApplyLocal(ctx, tx); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, lockLease, id); err != nil {
			return err
		}
		return run(tx)
	})
}
