package tablestats

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/postgres"
)

// Limits of ReadTransports.
const (
	// endRecords is how many records are read at each end of the index on the time.
	endRecords = 500
	// maxNames limits the number of unknown names returned. maxNameLength limits each name to the
	// number of characters that the spec allows.
	maxNames      = 100
	maxNameLength = 190
	// transportsTimeout limits each statement.
	transportsTimeout = 2 * time.Second
)

// Transports is the result of ReadTransports.
type Transports struct {
	// Others lists up to 100 names that are not in Names.Known, sorted and truncated to 190
	// characters.
	Others []string
	// All reports whether the query saw every transport name in the table.
	All bool
	// LastRecords maps each covered transport to the time of its newest record. Without Symfony's
	// index, a low-traffic transport may have an older time or no entry.
	LastRecords map[string]time.Time
}

// Names tells ReadTransports which transport names to expect and which to search for.
type Names struct {
	// Known names are excluded from Transports.Others.
	Known []string
	// Covered are the transports whose newest records are searched for.
	Covered []string
	// Unseen are the covered transports for which no record has been found yet. They get an
	// additional lookup through the unique key.
	Unseen []string
}

// byTime begins the query of ReadTransports if no index starts with the transport. It collects names
// from both ends of the timestamp index: active transports have the newest records, and unpruned
// transports the oldest. Its result column is true if it has read the whole table.
const byTime = `WITH newest AS MATERIALIZED (SELECT {transport}::text AS name FROM {table} ORDER BY {time} DESC LIMIT %[1]d),
	oldest AS MATERIALIZED (SELECT {transport}::text AS name FROM {table} ORDER BY {time} LIMIT %[1]d),
	found (name) AS (SELECT name FROM newest UNION SELECT name FROM oldest)
	SELECT (SELECT count(*) < %[1]d FROM newest), `

// byName follows distinctTransportsSQL in the query of ReadTransports. Its result column is true if
// all transport names were listed. Like byTime, it is completed by otherNames.
const byName = `
	SELECT (SELECT count(*) < %d FROM found), `

const otherNames = `(SELECT coalesce(array_agg(name ORDER BY name), '{}')
	FROM (SELECT DISTINCT left(name::text, %d) COLLATE "C" AS name FROM found
		WHERE name IS NOT NULL AND name::text <> ALL ($1::text[]) ORDER BY name LIMIT %d) AS others)`

// ReadTransports finds unknown transport names and the newest record of each covered transport,
// without scanning the table. It uses Symfony's index, a unique key that starts with the transport,
// or a btree on the timestamp, and returns an empty result if there is no such index. It needs
// SELECT on the table.
func ReadTransports(
	ctx context.Context, on postgres.Beginner, contract dbschema.Contract, observed dbschema.Observed, names Names,
) (Transports, error) {
	reader := newOrderedReader(contract, observed)
	key, _ := observed.UniqueKey(contract)
	var statement string
	switch {
	case reader.hasTransportIndex, len(key.Columns) > 0 && key.Columns[0] == contract.Transport:
		statement = reader.distinctTransportsSQL() + fmt.Sprintf(byName, maxSteps)
	case reader.hasTimeIndex:
		statement = fmt.Sprintf(byTime, endRecords)
	default:
		return Transports{}, nil
	}
	statement = reader.names.Replace(statement) + fmt.Sprintf(otherNames, maxNameLength, maxNames)
	var found Transports
	limits := postgres.Limits{StatementTimeout: transportsTimeout, LockTimeout: transportsTimeout / 2}
	err := withIndexScans(ctx, on, limits, func(tx pgx.Tx) error {
		// Pass an empty array instead of NULL, because "<> ALL (NULL)" is never true.
		if err := tx.QueryRow(ctx, statement, append([]string{}, names.Known...)).Scan(&found.All,
			&found.Others); err != nil {
			return err
		}
		var err error
		found.LastRecords, err = reader.lastRecords(ctx, tx, names)
		return err
	})
	if err != nil {
		return Transports{}, fmt.Errorf("reading the transport names in %s.%s: %w",
			contract.Schema, contract.Table, err)
	}
	// An SQL_ASCII database can return invalid UTF-8. The API server would alter such a name, and
	// it would not match in the next sample.
	for n, name := range found.Others {
		found.Others[n] = strings.ToValidUTF8(name, string(utf8.RuneError))
	}
	found.Others = slices.Compact(found.Others)
	return found, nil
}

// These queries return the newest record time for each transport in $1. newestOfEach uses Symfony's
// index, and newestOfAll reads the end of a timestamp index. newestOfEach matches the transport
// with two bounds instead of an equality. Otherwise the planner could pick a timestamp index and
// scan all of it for a transport without records.
//
// Both queries skip renewed records, because their time was written by the operator and says nothing
// about worker activity. They recognize these records by a nonzero xmax: renewal locks each row
// before the UPDATE, which leaves xmax set in the new row version until VACUUM freezes it. All
// records that one run renews get the same timestamp, so each step of newestOfEach skips all of them.
// If newestOfEach finds only renewed records, it returns the earliest time that it saw.
const (
	newestOfEach = `SELECT name::text, at FROM unnest($1::text[]::{transportType}[]) AS name, LATERAL (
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
const anyOfEach = `SELECT name::text, at FROM unnest($1::text[]::{transportType}[]) AS name, LATERAL (SELECT {time} AS at FROM {table}
	WHERE {transport} = name LIMIT 1) AS one`

// lastRecords returns the newest record time per transport, as far as the indexes allow.
func (o orderedReader) lastRecords(ctx context.Context, tx pgx.Tx, names Names) (map[string]time.Time, error) {
	last := map[string]time.Time{}
	if o.hasTransportIndex {
		direction := "DESC"
		if index, _ := o.observed.TransportIndex(o.contract); index.Opposed {
			direction = "ASC"
		}
		return last, o.readTimes(ctx, tx, last, fmt.Sprintf(newestOfEach, direction, maxSteps), names.Covered)
	}
	if o.hasTimeIndex {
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

// readTimes runs statement for the named transports and stores the resulting times in into.
func (o orderedReader) readTimes(
	ctx context.Context, tx pgx.Tx, into map[string]time.Time, statement string, names []string,
) error {
	if len(names) == 0 {
		return nil
	}
	at := o.inZone("at")
	rows, err := tx.Query(ctx,
		o.names.Replace(fmt.Sprintf("SELECT name, %s FROM (%s) AS found WHERE isfinite(at)", at, statement)), names)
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
