package tablestats

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/internal/postgres"
)

// endsOfEach returns the key and time of the oldest record, and the time of the newest, among the
// transports listed in $1. finiteEnds wraps it and turns infinite times into NULL.
const (
	endsOfEach = `SELECT name::text, oldest.id, oldest.at, max(newest.at) OVER () FROM unnest($1::text[]) AS name,
		LATERAL (SELECT "message_id"::text AS id, "handled_at" AS at FROM {table}
			WHERE "consumer" = name AND "handled_at" IS NOT NULL ORDER BY "handled_at" LIMIT 1) AS oldest,
		LATERAL (SELECT "handled_at" AS at FROM {table}
			WHERE "consumer" = name AND "handled_at" IS NOT NULL ORDER BY "handled_at" DESC LIMIT 1) AS newest
		ORDER BY oldest.at LIMIT 1`
	finiteEnds = `SELECT isfinite(low), CASE WHEN isfinite(low) THEN %s END, CASE WHEN isfinite(high) THEN %s END,
		coalesce(transport, ''), coalesce(id, '') FROM (%s) AS ends (transport, id, low, high)`
)

// ReadAges returns the oldest and newest record times, ignoring retention leases. It reads the ends
// of each transport in Symfony's index. Without that index, or with too
// many transports, it returns unknown ages instead of scanning the table. A timestamp without time
// zone is interpreted as UTC.
func ReadAges(
	ctx context.Context, on postgres.Beginner, contract dbschema.Contract, observed dbschema.Observed,
) (lossdetect.Ages, error) {
	return readAges(ctx, on, contract, observed, func(transport string) bool { return transport == lease.TransportName })
}

// ReadAgesOf is like ReadAges for the records of some transports.
func ReadAgesOf(
	ctx context.Context, on postgres.Beginner, contract dbschema.Contract, observed dbschema.Observed, transports []string,
) (lossdetect.Ages, error) {
	return readAges(ctx, on, contract, observed, func(transport string) bool { return !slices.Contains(transports, transport) })
}

func readAges(
	ctx context.Context, on postgres.Beginner, contract dbschema.Contract, observed dbschema.Observed, ignore func(transport string) bool,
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
		args := arguments{slices.DeleteFunc(transports, ignore)}
		query := fmt.Sprintf(finiteEnds, reader.inZone("low"), reader.inZone("high"), endsOfEach)
		var key lossdetect.Key
		err = tx.QueryRow(ctx, reader.names.Replace(query), args...).Scan(&ages.Known, &ages.Oldest, &ages.Newest,
			&key.Transport, &key.ID)
		if errors.Is(err, pgx.ErrNoRows) {
			ages.Known = true
			return nil
		}
		if storable(key) {
			ages.OldestKey = key
		}
		return err
	})
	if err != nil {
		return lossdetect.Ages{}, fmt.Errorf("reading the ages of %s.%s: %w", contract.Schema, contract.Table, err)
	}
	for _, t := range []*time.Time{ages.Oldest, ages.Newest} {
		if t != nil && (t.Year() < 1 || t.Year() >= 9999) {
			return lossdetect.Ages{}, nil // The status cannot hold such a time.
		}
	}
	return ages, nil
}
