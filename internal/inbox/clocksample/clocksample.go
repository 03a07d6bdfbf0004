// Package clocksample reads the timestamps of newly inserted records, which package writerclock
// evaluates.
package clocksample

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/writerclock"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/postgres"
)

// sampledKeys is how many keys are read per transport. With random ids, about this many inserts
// fall into the sample per retention period, whatever the traffic.
const sampledKeys = 256

// allTransports is used in place of a transport name if the unique key begins with the message id.
// Such a key cannot be searched by transport, so all transports are sampled together.
const allTransports = ""

// Sample is a writerclock.Sample with the keys that tell the next sample which records are new.
type Sample struct {
	writerclock.Sample
	// ranges holds the sampled keys of each transport.
	ranges map[string]keyRange
}

// keyRange holds the hashes of all keys whose message id is above floor. A key above floor that a
// later sample finds, and that is not among them, must have been inserted since.
type keyRange struct {
	// floor is the message id at which the sample was cut off, or nil if the sample has every key.
	floor  *string
	hashes []int64
}

// highestKeys reads the $2 highest keys of transport $3, or of all transports if $3 is empty. It
// returns the time only for records of the transports $4 that are above the previous floor $5. $1 is
// the result of Zone.
const highestKeys = `SELECT {id}::text, hashtextextended(concat({transport}, ' ', {id}), 0),
		CASE WHEN {transport}::text = ANY ($4::text[]) AND isfinite({time})
			AND ($5::text IS NULL OR {id} > $5::text::{idType})
			THEN CASE WHEN $1::text = '' THEN {time}::timestamptz ELSE {time} AT TIME ZONE $1 END END
	FROM {table} AS inbox
	WHERE ($3::text = '' OR {transport} = $3::text::{transportType}) AND {id} IS NOT NULL
	ORDER BY inbox.{id} DESC LIMIT $2::bigint`

// TakeInserted samples the highest keys of the transports and returns the times of those inserted
// since the previous sample. A renewal changes no key, so it is never reported. The first sample,
// for which previous is the zero value, has no times. It needs SELECT on the table.
func TakeInserted(ctx context.Context, on postgres.Beginner, contract dbschema.Contract, observed dbschema.Observed,
	transports []string, previous Sample,
) (Sample, error) {
	names := transports
	if key, found := observed.UniqueKey(contract); found && key.Columns[0] == contract.MessageID {
		names = []string{allTransports}
	}
	statement, zone := contract.Names(observed).Replace(highestKeys), Zone(contract, observed)
	return timedSample(ctx, on, contract, observed, func(tx pgx.Tx, sample *Sample) error {
		// With stale statistics, the planner would sort all records of a transport.
		if _, err := tx.Exec(ctx, `SET LOCAL enable_sort = off`); err != nil {
			return err
		}
		sample.ranges = make(map[string]keyRange, len(names))
		for _, name := range names {
			before, sampled := previous.ranges[name]
			rows, err := tx.Query(ctx, statement, zone, sampledKeys, name, transports, before.floor)
			if err != nil {
				return err
			}
			var inserted []time.Time
			if sample.ranges[name], inserted, err = scanKeys(rows, before); err != nil {
				return err
			}
			if sampled {
				sample.Times = append(sample.Times, inserted...)
			}
		}
		return nil
	})
}

// scanKeys reads the result of highestKeys.
func scanKeys(rows pgx.Rows, before keyRange) (after keyRange, inserted []time.Time, err error) {
	var (
		id   string
		hash int64
		at   *time.Time
	)
	_, err = pgx.ForEachRow(rows, []any{&id, &hash, &at}, func() error {
		after.hashes = append(after.hashes, hash)
		if at != nil && !slices.Contains(before.hashes, hash) {
			inserted = append(inserted, *at)
		}
		return nil
	})
	if len(after.hashes) >= sampledKeys {
		after.floor = &id
	}
	return after, inserted, err
}

// sampleTimeout limits each statement of a sample.
const sampleTimeout = 2 * time.Second

// Zone is the time zone in which the column is read; "" for a column with time zone.
func Zone(contract dbschema.Contract, observed dbschema.Observed) string {
	column, _ := observed.Column(contract.HandledAt)
	switch {
	case !column.WithoutTimeZone():
		return ""
	case contract.TimeZone == "":
		return "UTC"
	default:
		return contract.TimeZone
	}
}

// timedSample calls read between two readings of the database's clock.
func timedSample(ctx context.Context, on postgres.Beginner, contract dbschema.Contract, observed dbschema.Observed,
	read func(pgx.Tx, *Sample) error,
) (Sample, error) {
	var sample Sample
	limits := postgres.Limits{StatementTimeout: sampleTimeout, LockTimeout: sampleTimeout / 2}
	err := limits.Read(ctx, on, func(tx pgx.Tx) error {
		if err := tx.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&sample.Start); err != nil {
			return err
		}
		if err := read(tx, &sample); err != nil {
			return err
		}
		return sample.end(ctx, tx, Zone(contract, observed))
	})
	if err != nil {
		return Sample{}, fmt.Errorf("reading the newest records of %s.%s: %w", contract.Schema, contract.Table, err)
	}
	return sample, nil
}

// endSQL returns the time and whether the UTC offset of zone $1 changes within $2 of it.
const endSQL = `SELECT clock_timestamp(), count(DISTINCT moment AT TIME ZONE $1::text - moment AT TIME ZONE 'UTC') > 1
		FROM generate_series(clock_timestamp() - $2::interval, clock_timestamp() + $2::interval, $2::interval) AS moment`

// end sets End and NearTransition.
func (s *Sample) end(ctx context.Context, tx pgx.Tx, zone string) error {
	if zone == "" {
		zone = "UTC"
	}
	return tx.QueryRow(ctx, endSQL, zone, writerclock.WidestDifference).Scan(&s.End, &s.NearTransition)
}
