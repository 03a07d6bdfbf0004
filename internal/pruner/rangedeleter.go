package pruner

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// timestampResolution is the resolution of PostgreSQL's timestamps.
const timestampResolution = time.Microsecond

// nthTimeSQL returns the time at an offset in a UNION ALL of orderedTimesSQL, or NULL if there is
// none. PostgreSQL merges the branches without sorting, and reads only up to the offset.
const (
	nthTimeSQL      = `SELECT (SELECT at FROM (%s) AS merged ORDER BY at OFFSET %s LIMIT 1)`
	orderedTimesSQL = `(SELECT "handled_at" AS at FROM {table} WHERE %s ORDER BY 1)`
)

// rangeDeleter deletes ranges of an index, oldest records first. Its positions are values of the
// time column; a value without a time zone is represented as UTC. A batch covers all transports,
// because their records share heap pages, which would otherwise be rewritten once per transport.
type rangeDeleter struct {
	spans
	*deleter
	next *batchEnd // end of the next batch, if already known
	ties *ties     // timestamp ties at the current position, if any
}

// batchEnd is the exclusive upper bound of a batch.
type batchEnd struct {
	at   *time.Time // nil means the end of the current range
	size int        // the batch size for which the bound was computed
}

// newRangeDeleter starts at the oldest record. Records dated -infinity have no age and are kept.
func newRangeDeleter(ctx context.Context, batches *deleter, cutoff time.Time) (*rangeDeleter, error) {
	d := &rangeDeleter{deleter: batches}
	expired := predicate{condition: `"handled_at" > '-infinity' AND "handled_at" < $1`, arguments: []any{d.table.value(cutoff)}}
	var oldest *time.Time
	if err := d.session.transaction(ctx, d.nthTime(expired, 0, &oldest)); err != nil {
		return nil, fmt.Errorf("find the oldest record of %s: %w", d.table.name, err)
	}
	if oldest != nil {
		d.pending = []span{{from: *oldest, to: cutoff}}
	}
	return d, nil
}

// between selects the records in a half-open time range.
func (d *rangeDeleter) between(from, to time.Time) predicate {
	return predicate{
		condition: `"handled_at" >= $1 AND "handled_at" < $2`,
		arguments: []any{d.table.value(from), d.table.value(to)},
	}
}

// deletable restricts a predicate to the transports whose records the run deletes.
func (d *rangeDeleter) deletable(where predicate) predicate {
	return where.and(`"consumer" = ANY ($%d)`, d.table.covered)
}

// nthTime builds nthTimeSQL. It filters on indexed columns only, to allow an index-only scan.
func (d *rangeDeleter) nthTime(where predicate, offset int, result **time.Time) statement {
	var branches []string
	for _, transport := range d.table.covered { // Symfony's index is in time order only within a transport.
		condition := where.condition + where.bind(` AND "consumer" = $%d`, transport)
		branches = append(branches, fmt.Sprintf(orderedTimesSQL, condition))
	}
	sql := fmt.Sprintf(nthTimeSQL, strings.Join(branches, " UNION ALL "), where.bind("$%d", int64(offset)))
	return statement{sql: d.table.sql(sql), arguments: where.arguments, row: []any{result}}
}

// nextBatch returns the end of a batch of size records at the current position. last reports that
// the batch ends the current range, and tied that more than size records share its first timestamp.
func (d *rangeDeleter) nextBatch(ctx context.Context, size int) (end time.Time, last, tied bool, err error) {
	current := d.pending[0]
	next := d.next
	d.next = nil
	if next == nil || next.size > size+size/2 {
		next = &batchEnd{size: size}
		query := d.nthTime(d.between(current.from, current.to), size, &next.at)
		if err = d.session.transaction(ctx, query); err != nil {
			return time.Time{}, false, false, err
		}
	}
	switch {
	case next.at == nil:
		return current.to, true, false, nil
	case next.at.Equal(current.from):
		return current.from.Add(timestampResolution), false, true, nil
	}
	return *next.at, false, false, nil
}

// step deletes up to size records and advances. After an error the position is unchanged.
func (d *rangeDeleter) step(ctx context.Context, size int) (int64, error) {
	if d.ties != nil {
		return d.stepTies(ctx, size)
	}
	end, last, tied, err := d.nextBatch(ctx, size)
	if err != nil {
		return 0, err
	}
	if tied && !d.dryRun {
		d.ties = &ties{}
		return d.stepTies(ctx, size)
	}
	current := d.pending[0]
	var next *batchEnd
	var prefetch []statement
	if !last {
		// Find the end of the following batch in the same round trip, before any record is locked.
		next = &batchEnd{size: size}
		prefetch = []statement{d.nthTime(d.between(end, current.to), size, &next.at)}
	}
	rows, err := d.deleteBatch(ctx, d.deletable(d.between(current.from, end)), prefetch...)
	if err != nil {
		return 0, err
	}
	d.advance(end, last)
	d.next = next
	return rows, nil
}

// skip advances by about size records without deleting them.
func (d *rangeDeleter) skip(ctx context.Context, size int) error {
	if d.ties != nil {
		d.ties.skipped = true
		d.advanceTies(len(d.ties.nextBatch(size)), 0)
		return nil
	}
	end, last, _, err := d.nextBatch(ctx, size)
	if err == nil {
		d.skipTo(end, last)
	}
	return err
}

// listTies lists enough records for batchesPerListing batches, but at most maxListedTies, which take
// 12 bytes of memory each. It lists many at once, because each query has to read past the dead index
// entries of the records that were already deleted.
const (
	batchesPerListing = 400
	maxListedTies     = 100_000
)

const listTiesSQL = `SELECT tableoid, ctid FROM {table} WHERE %s LIMIT %s`

// tiesAtLocations selects records by the physical locations that listTies returned. It checks the
// time again, because a location can hold another record by now. It uses IS DISTINCT FROM, which no
// index can serve, so that PostgreSQL fetches the rows by location.
const tiesAtLocations = `tableoid = $1::bigint::oid AND ctid = ANY ($2::tid[]) AND NOT ("handled_at" IS DISTINCT FROM $3)`

// ties tracks records that share one timestamp and exceed the batch size, as renewed records do. No
// time range can divide them, so they are listed and then deleted by physical location.
type ties struct {
	listed   []location // not yet deleted or skipped
	complete bool       // the last listing reached the end of the ties
	kept     int        // listed records that were not deleted, and may be listed again
	skipped  bool       // some records were locked
}

// location is the physical address of a record.
type location struct {
	partition uint32 // OID of the table or partition
	tid       pgtype.TID
}

// nextBatch returns the TIDs of up to size listed records, all in the same partition.
func (t *ties) nextBatch(size int) []pgtype.TID {
	var tids []pgtype.TID
	for _, l := range t.listed {
		if len(tids) == size || l.partition != t.listed[0].partition {
			break
		}
		tids = append(tids, l.tid)
	}
	return tids
}

func (d *rangeDeleter) listTies(ctx context.Context, size int) error {
	limit := d.ties.kept + min(size*batchesPerListing, maxListedTies)
	where := d.deletable(predicate{condition: `"handled_at" = $1`, arguments: []any{d.table.value(d.pending[0].from)}})
	sql := d.table.sql(fmt.Sprintf(listTiesSQL, where.condition, where.bind("$%d", int64(limit))))
	listed := make([]location, 0, limit)
	var l location
	err := d.session.transaction(ctx, statement{sql: sql, arguments: where.arguments, each: func(rows pgx.Rows) error {
		err := rows.Scan(&l.partition, &l.tid)
		listed = append(listed, l)
		return err
	}})
	if err == nil {
		d.ties.listed = listed
		d.ties.complete = len(listed) < limit
	}
	return err
}

// atLocations selects listed ties, if they still have the given time.
func (d *rangeDeleter) atLocations(partition uint32, tids []pgtype.TID, at time.Time) predicate {
	return d.table.onlyCovered(predicate{condition: tiesAtLocations, arguments: []any{int64(partition), tids, d.table.value(at)}})
}

// stepTies deletes up to size of the ties at the current position.
func (d *rangeDeleter) stepTies(ctx context.Context, size int) (rows int64, err error) {
	if len(d.ties.listed) == 0 {
		if err = d.listTies(ctx, size); err != nil {
			return 0, err
		}
	}
	tids := d.ties.nextBatch(size)
	if len(tids) > 0 {
		rows, err = d.deleteBatch(ctx, d.atLocations(d.ties.listed[0].partition, tids, d.pending[0].from))
		if err != nil {
			return 0, err
		}
	}
	d.advanceTies(len(tids), int(rows))
	return rows, nil
}

// advanceTies drops the processed records from the list. Once all records with this timestamp
// are processed, it moves the position to the next timestamp.
func (d *rangeDeleter) advanceTies(processed, deleted int) {
	d.ties.listed = d.ties.listed[processed:]
	d.ties.kept += processed - deleted
	if len(d.ties.listed) > 0 || !d.ties.complete {
		return
	}
	end := d.pending[0].from.Add(timestampResolution)
	last := !end.Before(d.pending[0].to)
	if d.ties.skipped {
		d.skipTo(end, last)
	} else {
		d.advance(end, last)
	}
	d.ties = nil
}
