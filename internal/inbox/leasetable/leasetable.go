// Package leasetable reads and writes the lease rows of an inbox table. Package lease defines their
// format and meaning.
package leasetable

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/postgres"
)

// MaxRows is the most lease rows that a table may have.
const MaxRows = 1000

var limits = postgres.Limits{StatementTimeout: 5 * time.Second, LockTimeout: 500 * time.Millisecond}

// IsRecord is an SQL condition that excludes lease rows.
const IsRecord = `"consumer" IS DISTINCT FROM '` + reserved.Lease + `'`

// Changed is an SQL condition that is true if a row was added or written since the rows were read.
// Its parameter, whose number replaces %d, is lease.Set.IDs. The caller fills in {table}.
// PostgreSQL evaluates it once per statement.
const Changed = `EXISTS (SELECT FROM {table} AS lease WHERE ` + isLease + ` AND ` + rowID + ` <> ALL ($%d::text[]))`

// OneOf is an SQL condition that selects lease rows by message id. Its parameter, whose number
// replaces %d, is the list of ids.
const OneOf = isLease + ` AND ` + rowID + ` = ANY ($%d::text[])`

// isLease is an SQL condition that selects lease rows.
const isLease = `"consumer" = '` + reserved.Lease + `'`

// rowID is a row's message id, bounded in case the column is wider than Symfony's.
const rowID = `left(coalesce("message_id"::text, ''), 200)`

const (
	// selectClock also makes the following queries use an index, whatever the table's statistics say.
	selectClock = `SELECT clock_timestamp() FROM set_config('enable_seqscan', 'off', true)`
	selectRows  = `SELECT ` + rowID + `, "handled_at" FROM {table} WHERE ` + isLease + ` LIMIT $1`
	// lockRows excludes other runs, so that two first runs do not both insert a row.
	lockRows  = `SELECT pg_advisory_xact_lock(hashtextextended('` + reserved.Lease + `' || $1::text, 0))`
	insertRow = `
INSERT INTO {table} ("consumer", "message_id", "handled_at")
VALUES ('` + reserved.Lease + `', $1::text, {now})`
	// Rows are updated in place, so that they do not count as inserted or deleted records.
	updateRow = `
UPDATE {table} SET "message_id" = $1::text, "handled_at" = {now}
WHERE ` + isLease + ` AND "message_id" = $2::text`
)

// Table reads and writes the lease rows of an inbox table.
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

// Read returns all lease rows. It needs SELECT, and fails if there are more than MaxRows.
func (t Table) Read(ctx context.Context, db postgres.Beginner) (set lease.Set, err error) {
	err = limits.Read(ctx, db, func(tx pgx.Tx) error {
		set, err = t.read(ctx, tx)
		return err
	})
	if err != nil {
		return lease.Set{}, fmt.Errorf("read the lease rows of %s: %w", t.name, err)
	}
	return set, nil
}

func (t Table) read(ctx context.Context, tx pgx.Tx) (lease.Set, error) {
	var set lease.Set
	if err := tx.QueryRow(ctx, selectClock).Scan(&set.Now); err != nil {
		return lease.Set{}, err
	}
	rows, err := tx.Query(ctx, t.sql(selectRows), int64(MaxRows+1)) //nolint:rowserrcheck // ForEachRow checks it
	if err != nil {
		return lease.Set{}, err
	}
	var id string
	var written time.Time
	_, err = pgx.ForEachRow(rows, []any{&id, &written}, func() error {
		set.Rows = append(set.Rows, lease.Decode(id, written))
		return nil
	})
	if err == nil && len(set.Rows) > MaxRows {
		err = mismatch("%s has over %d rows of the transport %s, of which runs need one: find out what writes the others",
			t.name, MaxRows, reserved.Lease)
	}
	return set, err
}

// Record reads the rows, applies a scan that has just ended, and stores the run's row, all in one
// transaction. It needs SELECT, INSERT and UPDATE. If the table rejects or discards the row, the error is
// an *errclass.Failure. The result's deadlines are valid even then.
func (t Table) Record(ctx context.Context, db postgres.Beginner, rule lease.Rule, scan lease.Scan) (result lease.Result, err error) {
	options := pgx.TxOptions{IsoLevel: pgx.ReadCommitted, AccessMode: pgx.ReadWrite}
	err = pgx.BeginTxFunc(ctx, db, options, func(tx pgx.Tx) error {
		if txErr := limits.ApplyLocal(ctx, tx); txErr != nil {
			return txErr
		}
		if _, txErr := tx.Exec(ctx, lockRows, t.name); txErr != nil {
			return txErr
		}
		set, txErr := t.read(ctx, tx)
		if txErr != nil {
			return txErr
		}
		result = set.Apply(rule, scan)
		return t.write(ctx, tx, set.Writes(result.Row))
	})
	return result, t.explain(err)
}

// write stores rows, and reads them back to detect a trigger or rule that discarded them.
func (t Table) write(ctx context.Context, tx pgx.Tx, writes []lease.Write) error {
	batch := &pgx.Batch{}
	for _, w := range writes {
		if w.Replaces != "" {
			batch.Queue(t.sql(updateRow), w.ID, w.Replaces)
		} else {
			batch.Queue(t.sql(insertRow), w.ID)
		}
	}
	if err := tx.SendBatch(ctx, batch).Close(); err != nil {
		return err
	}
	set, err := t.read(ctx, tx)
	if err != nil {
		return err
	}
	for _, w := range writes {
		if !slices.Contains(set.IDs(), w.ID) {
			return mismatch("a trigger or rule of %s discards the INSERT or UPDATE of rows with the transport name %s: "+
				"exempt these rows from it", t.name, reserved.Lease)
		}
	}
	return nil
}

// SQLSTATE codes of a rejected row.
const (
	integrityViolationClass = "23"
	notNullViolation        = "23502"
	checkViolation          = "23514" // also for a row that matches no partition
)

// explain adds the next step to the error of a rejected row, and returns any other error unchanged.
func (t Table) explain(err error) error {
	rejection, fromServer := errors.AsType[*pgconn.PgError](err)
	switch {
	case !fromServer || !strings.HasPrefix(rejection.Code, integrityViolationClass):
		return err
	case rejection.Code == notNullViolation: // The server's primary message names the column, and quotes no row.
		return mismatch("%s rejects the lease row (%s): give that column a default",
			t.name, display.Printable(rejection.Message))
	case rejection.Code == checkViolation && rejection.ConstraintName == "":
		return mismatch("%s has no partition for the transport %s: create a partition FOR VALUES IN ('%[2]s')",
			t.name, reserved.Lease)
	default:
		return mismatch("a constraint of %s rejects rows with the transport name %s (SQLSTATE %s): exempt these rows from it",
			t.name, reserved.Lease, rejection.Code)
	}
}

func mismatch(format string, args ...any) error {
	return &errclass.Failure{Class: errclass.WaitingOnUser, Reason: errclass.ReasonSchemaMismatch, Message: fmt.Sprintf(format, args...)}
}
