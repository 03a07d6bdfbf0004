package writerclock

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/dbschema"
)

// newest is how many records Take reads.
const newest = 64

// lookTimeout limits each statement of a look.
const lookTimeout = 2 * time.Second

// Possible reports whether Take is cheap: it needs a btree index on the time, or the one that Symfony makes, to find the newest
// records. Without one they could be anywhere in the table.
func Possible(contract dbschema.Contract, observed dbschema.Observed) bool {
	_, ofEach := observed.TransportIndex(contract)
	return ordered(contract, observed) || ofEach
}

// ordered says whether an index returns the records of all transports together in the order of time.
func ordered(contract dbschema.Contract, observed dbschema.Observed) bool {
	_, found := observed.TimestampIndex(contract)
	return found
}

// Zone is the time zone in which the column is read; "" for a column with time zone.
func Zone(contract dbschema.Contract, observed dbschema.Observed) string {
	column, _ := observed.Column(contract.ProcessedAt)
	switch {
	case !column.WithoutTimeZone():
		return ""
	case contract.TimeZone == "":
		return "UTC"
	default:
		return contract.TimeZone
	}
}

// Transports says whose records a look reads.
type Transports struct {
	// Reserved ones are left out: the operator writes their records itself.
	Reserved []string
	// Declared ones are read one by one where the table has only Symfony's index.
	Declared []string
}

// Take reads the times of the newest records, for Ahead. It needs SELECT on the table.
func Take(ctx context.Context, on database.Beginner, contract dbschema.Contract, observed dbschema.Observed, transports Transports) (Sample, error) {
	statement, names := ofAll, transports.Reserved
	if !ordered(contract, observed) {
		statement, names = ofEach, transports.Declared
	}
	return sample(ctx, on, contract, observed, func(tx pgx.Tx, look *Sample) error {
		rows, err := tx.Query(ctx, fill(statement, contract, observed), Zone(contract, observed), newest, names)
		if err != nil {
			return err
		}
		look.Times, err = pgx.CollectRows(rows, pgx.RowTo[time.Time])
		return err
	})
}

// sample calls read between two readings of the database's clock.
func sample(ctx context.Context, on database.Beginner, contract dbschema.Contract, observed dbschema.Observed,
	read func(pgx.Tx, *Sample) error,
) (Sample, error) {
	var look Sample
	limits := database.Limits{StatementTimeout: lookTimeout, LockTimeout: lookTimeout / 2}
	err := limits.Read(ctx, on, func(tx pgx.Tx) error {
		if err := tx.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&look.Start); err != nil {
			return err
		}
		if err := read(tx, &look); err != nil {
			return err
		}
		return look.end(ctx, tx, Zone(contract, observed))
	})
	if err != nil {
		return Sample{}, fmt.Errorf("reading the newest records of %s.%s: %w", contract.Schema, contract.Table, err)
	}
	return look, nil
}

// The times of the newest $2 records: of all transports except $3, and of the transports $3.
const (
	ofAll = `SELECT {instant} FROM {table}
		WHERE {time} > '-infinity' AND {time} < 'infinity' AND {transport} <> ALL ($3::text[])
		ORDER BY {time} DESC LIMIT $2::bigint`
	ofEach = `SELECT at FROM unnest($3::{type}[]) AS name, LATERAL (
			SELECT {instant} AS at FROM {table} WHERE {transport} = name AND {time} > '-infinity' AND {time} < 'infinity'
			ORDER BY {time} DESC LIMIT $2::bigint) AS newest
		ORDER BY at DESC LIMIT $2::bigint`
)

// fill substitutes names and types into a statement whose $1 is the result of Zone.
func fill(statement string, contract dbschema.Contract, observed dbschema.Observed) string {
	quote := func(name string) string { return pgx.Identifier{name}.Sanitize() }
	instant := fmt.Sprintf("CASE WHEN $1::text = '' THEN %[1]s::timestamptz ELSE %[1]s AT TIME ZONE $1 END",
		quote(contract.ProcessedAt))
	return strings.NewReplacer(
		"{table}", pgx.Identifier{contract.Schema, contract.Table}.Sanitize(),
		"{time}", quote(contract.ProcessedAt), "{instant}", instant,
		"{transport}", quote(contract.Transport), "{type}", observed.ParameterType(contract.Transport),
		"{id}", quote(contract.MessageID), "{idType}", observed.ParameterType(contract.MessageID),
	).Replace(statement)
}

// end reads the database's clock again, and whether the zone's clock is put forward or back near
// the look.
func (l *Sample) end(ctx context.Context, tx pgx.Tx, zone string) error {
	if zone == "" {
		zone = "UTC"
	}
	return tx.QueryRow(ctx, `SELECT clock_timestamp(), count(DISTINCT moment AT TIME ZONE $1::text - moment AT TIME ZONE 'UTC') > 1
		FROM generate_series(clock_timestamp() - $2::interval, clock_timestamp() + $2::interval, $2::interval) AS moment`, zone, WidestDifference).Scan(&l.End, &l.Turning)
}
