package tablestats

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// The newest record of each transport of $1 by the time: that of each one in the index that Symfony makes, or
// of those among the newest records of the table. Two bounds and no equality: by that an index on the time
// alone would serve, too, and PostgreSQL would go through all of it for a transport without records.
//
// A renewal is no sign of a running worker. It locks each row before the UPDATE, which leaves a
// nonzero xmax in the new row version until VACUUM freezes it. One run writes a single time, so
// newestOfEach skips a whole run per step. If it finds only renewals, it returns the earliest.
const (
	newestOfEach = `SELECT name::text, at FROM unnest($1::text[]::{type}[]) AS name, LATERAL (
		WITH RECURSIVE steps (at, renewed, step) AS (
			(SELECT {time}, NOT xmax = 0, 1 FROM {table}
				WHERE {transport} >= name AND {transport} <= name AND {time} > '-infinity' AND {time} < 'infinity'
				ORDER BY {transport} %[1]s, {time} DESC LIMIT 1)
			UNION ALL
			SELECT older.*, step + 1 FROM steps, LATERAL (SELECT {time}, NOT xmax = 0 FROM {table}
				WHERE {transport} = name AND {time} > '-infinity' AND {time} < steps.at
				ORDER BY {time} DESC LIMIT 1) AS older
			WHERE renewed AND step < %[2]d)
		SELECT min(at) AS at FROM steps) AS newest`
	newestOfAll = `SELECT name, max(at) AS at FROM (
			SELECT {transport}::text AS name, {time} AS at, NOT xmax = 0 AS renewed FROM {table}
			WHERE {time} > '-infinity' AND {time} < 'infinity' ORDER BY {time} DESC LIMIT %d) AS newest
		WHERE name = ANY ($1::text[]) AND NOT renewed GROUP BY name`
)

// anyOfEach finds an arbitrary record of a transport by the unique key, which only shows that the
// transport has records. A condition on the time would let PostgreSQL scan the time index instead.
const anyOfEach = `SELECT name::text, at FROM unnest($1::text[]::{type}[]) AS name, LATERAL (SELECT {time} AS at FROM {table}
	WHERE {transport} = name LIMIT 1) AS one`

// lastRecords are the times of the newest records by transport, as far as an index tells them.
func (o order) lastRecords(ctx context.Context, tx pgx.Tx, names Names) (map[string]time.Time, error) {
	last := map[string]time.Time{}
	if o.ofEach {
		direction := "DESC"
		if index, _ := o.observed.TransportIndex(o.contract); index.Opposed {
			direction = "ASC"
		}
		return last, o.readTimes(ctx, tx, last, fmt.Sprintf(newestOfEach, direction, maxSteps), names.Covered)
	}
	if o.ofAll {
		if err := o.readTimes(ctx, tx, last, fmt.Sprintf(newestOfAll, endRecords), names.Covered); err != nil {
			return nil, err
		}
	}
	key, _ := o.observed.UniqueKey(o.contract)
	if len(key.Columns) == 0 || key.Columns[0] != o.contract.Transport {
		return last, nil
	}
	var missing []string
	for _, name := range names.Unseen {
		if _, found := last[name]; !found {
			missing = append(missing, name)
		}
	}
	return last, o.readTimes(ctx, tx, last, anyOfEach, missing)
}

// readTimes adds the times that a statement finds for the names. One without time zone is read in the contract's.
func (o order) readTimes(ctx context.Context, tx pgx.Tx, into map[string]time.Time, statement string, names []string) error {
	if len(names) == 0 {
		return nil
	}
	given := arguments{names}
	at := o.inZone(&given, "at")
	rows, err := tx.Query(ctx, o.fill(fmt.Sprintf("SELECT name, %s FROM (%s) AS found WHERE isfinite(at)", at, statement)), given...)
	if err != nil {
		return err
	}
	type record struct {
		Transport string
		Handled   time.Time
	}
	records, err := pgx.CollectRows(rows, pgx.RowToStructByPos[record])
	for _, newest := range records {
		into[newest.Transport] = newest.Handled
	}
	return err
}
