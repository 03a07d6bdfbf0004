package tablestats

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/internal/postgres"
)

// endsOfEach returns a row for each transport in $1 that has records: the key and time of its oldest record,
// the time of its newest, and the lowest and highest time of all rows. finiteEnds wraps it, turns infinite
// times into NULL, and puts the transport with the newest record first.
const (
	endsOfEach = `SELECT name::text, oldest.id, oldest.at, newest.at, min(oldest.at) OVER (), max(newest.at) OVER ()
		FROM unnest($1::text[]) AS name,
		LATERAL (SELECT "message_id"::text AS id, "handled_at" AS at FROM {table}
			WHERE "consumer" = name AND "handled_at" IS NOT NULL ORDER BY "handled_at" LIMIT 1) AS oldest,
		LATERAL (SELECT "handled_at" AS at FROM {table}
			WHERE "consumer" = name AND "handled_at" IS NOT NULL ORDER BY "handled_at" DESC LIMIT 1) AS newest`
	finiteEnds = `SELECT isfinite(low), CASE WHEN isfinite(low) THEN %s END, CASE WHEN isfinite(high) THEN %s END,
		transport, coalesce(id, ''), CASE WHEN isfinite(oldest) THEN %s END
		FROM (%s) AS ends (transport, id, oldest, newest, low, high) ORDER BY newest DESC, transport`
)

// ReadAges returns the oldest and newest record times, ignoring lease rows, and the oldest record of
// each covered transport. It reads the ends of each transport in Symfony's index. Without that index, or
// with too many transports, it returns unknown ages instead of scanning the table. A timestamp without
// time zone is interpreted as UTC.
func ReadAges(
	ctx context.Context, on postgres.Beginner, contract dbschema.Contract, observed dbschema.Observed, covered []string,
) (lossdetect.Ages, error) {
	reader := newOrderedReader(contract, observed)
	if !reader.hasTransportIndex {
		return lossdetect.Ages{}, nil
	}
	var ages lossdetect.Ages
	err := withIndexScans(ctx, on, postgres.Limits{}, func(tx pgx.Tx) error {
		transports, all, err := reader.transports(ctx, tx)
		if err != nil || !all {
			return err
		}
		transports = slices.DeleteFunc(transports, func(name string) bool { return name == lease.TransportName })
		ages, err = reader.ages(ctx, tx, transports, covered)
		return err
	})
	if err != nil {
		return lossdetect.Ages{}, fmt.Errorf("reading the ages of %s.%s: %w", contract.Schema, contract.Table, err)
	}
	for _, t := range []*time.Time{ages.Oldest, ages.Newest} {
		if t != nil && !storableTime(*t) {
			return lossdetect.Ages{}, nil
		}
	}
	return ages, nil
}

// ages reads the ends of the transports, and keeps the oldest records of the covered ones.
func (o orderedReader) ages(ctx context.Context, tx pgx.Tx, transports, covered []string) (lossdetect.Ages, error) {
	query := fmt.Sprintf(finiteEnds, o.inZone("low"), o.inZone("high"), o.inZone("oldest"), endsOfEach)
	rows, err := tx.Query(ctx, o.names.Replace(query), transports) //nolint:rowserrcheck // ForEachRow checks it
	if err != nil {
		return lossdetect.Ages{}, err
	}
	var (
		ages    = lossdetect.Ages{Known: true} // An empty table returns no row.
		key     lossdetect.Key
		handled *time.Time
	)
	_, err = pgx.ForEachRow(rows, []any{&ages.Known, &ages.Oldest, &ages.Newest, &key.Transport, &key.ID, &handled}, func() error {
		if !storable(key) {
			key.ID = ""
		}
		hasTime := handled != nil && storableTime(*handled)
		if hasTime && slices.Contains(covered, key.Transport) {
			ages.OldestRecords = append(ages.OldestRecords, lossdetect.Canary{Key: key, Handled: *handled})
		}
		return nil
	})
	return ages, err
}

// storableTime reports whether the status can hold the time.
func storableTime(t time.Time) bool { return t.Year() >= 1 && t.Year() < 9999 }
