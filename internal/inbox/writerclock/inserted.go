package writerclock

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/postgres"
)

// sampledKeys is how many keys are read per transport. With random ids, about this many inserts
// fall into the sample per retention period, whatever the traffic.
const sampledKeys = 256

// allTransports names the only range of a table whose unique key begins with the message id.
const allTransports = ""

// keyRange lists every key whose message id is above floor.
type keyRange struct {
	// floor is nil if the range has all keys.
	floor  *string
	hashes []int64
}

// highestKeys reads the $2 highest keys of transport $3, or of all transports if $3 is empty. It
// returns the time only for records of the transports $4 that are above the previous floor $5.
const highestKeys = `SELECT {id}::text, hashtextextended(concat({transport}, ' ', {id}), 0),
		CASE WHEN {transport}::text = ANY ($4::text[]) AND isfinite({time})
			AND ($5::text IS NULL OR {id} > $5::text::{idType}) THEN {instant} END
	FROM {table} AS inbox
	WHERE ($3::text = '' OR {transport} = $3::text::{type}) AND {id} IS NOT NULL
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
	statement, zone := fill(highestKeys, contract, observed), Zone(contract, observed)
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
