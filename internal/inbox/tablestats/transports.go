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
	// NewestOfOthers maps Others to the time of their newest record, renewed or not. It omits truncated
	// names. It is empty without Symfony's index, or if Others may be incomplete.
	NewestOfOthers map[string]time.Time
	// All reports whether the query saw every transport name in the table.
	All bool
	// LastRecords maps each covered transport to the time of its newest record. Without Symfony's
	// index, it has the time of an arbitrary record of each unseen transport.
	LastRecords map[string]time.Time
}

// Names tells ReadTransports which transport names to expect and which to search for.
type Names struct {
	// Known names are excluded from Transports.Others.
	Known []string
	// Covered are the transports whose newest records are searched for.
	Covered []string
	// Unseen are the covered transports for which no record has been found yet. Without Symfony's
	// index, they are looked up through the unique key.
	Unseen []string
}

// otherNamesSQL follows distinctTransportsSQL. It selects Transports.All and Transports.Others.
const otherNamesSQL = `
	SELECT (SELECT count(*) < %d FROM found), (SELECT coalesce(array_agg(name ORDER BY name), '{}')
	FROM (SELECT DISTINCT left(name::text, %d) COLLATE "C" AS name FROM found
		WHERE name IS NOT NULL AND name::text <> ALL ($1::text[]) ORDER BY name LIMIT %d) AS others)`

// ReadTransports finds unknown transport names, and the newest record of each unknown or covered
// transport, without scanning the table. It uses Symfony's index or the unique key, and returns an empty
// result if the table has neither. It needs SELECT on the table.
func ReadTransports(
	ctx context.Context, on postgres.Beginner, contract dbschema.Contract, observed dbschema.Observed, names Names,
) (Transports, error) {
	reader := newOrderedReader(contract, observed)
	if _, hasKey := observed.UniqueKey(); !hasKey && !reader.hasTransportIndex {
		return Transports{}, nil
	}
	statement := reader.names.Replace(reader.distinctTransportsSQL()) + fmt.Sprintf(otherNamesSQL, maxSteps, maxNameLength, maxNames)
	var found Transports
	limits := postgres.Limits{StatementTimeout: transportsTimeout, LockTimeout: transportsTimeout / 2}
	err := withIndexScans(ctx, on, limits, func(tx pgx.Tx) error {
		// Pass an empty array instead of NULL, because "<> ALL (NULL)" is never true.
		if err := tx.QueryRow(ctx, statement, append([]string{}, names.Known...)).Scan(&found.All,
			&found.Others); err != nil {
			return err
		}
		var err error
		if found.NewestOfOthers, err = reader.newestOfOthers(ctx, tx, found); err != nil {
			return err
		}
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

// newestOfEach returns the newest record time for each transport in $1, through Symfony's index. It
// matches the transport with two bounds instead of an equality. Otherwise the planner could pick an
// additional index on the time and scan all of it for a transport without records.
//
// It skips renewed records, because their time was written by the operator and says nothing
// about worker activity. It recognizes these records by a nonzero xmax: renewal locks each row
// before the UPDATE, which leaves xmax set in the new row version until VACUUM freezes it. All
// records that one run renews get the same timestamp, so each step of newestOfEach skips all of them.
// If newestOfEach finds only renewed records, it returns the earliest time that it saw.
const newestOfEach = `SELECT name::text, at FROM unnest($1::text[]) AS name, LATERAL (
		WITH RECURSIVE steps (at, renewed, step) AS (
			(SELECT "handled_at", NOT xmax = 0, 1 FROM {table}
				WHERE "consumer" >= name AND "consumer" <= name AND "handled_at" > '-infinity' AND "handled_at" < 'infinity'
				ORDER BY "consumer" DESC, "handled_at" DESC LIMIT 1)
			UNION ALL
			SELECT older.*, step + 1 FROM steps, LATERAL (SELECT "handled_at", NOT xmax = 0 FROM {table}
				WHERE "consumer" = name AND "handled_at" > '-infinity' AND "handled_at" < steps.at
				ORDER BY "handled_at" DESC LIMIT 1) AS older
			WHERE renewed AND step < %d)
		SELECT min(at) AS at FROM steps) AS newest`

// anyOfEach finds an arbitrary record of a transport by the unique key, which only shows that the
// transport has records. A condition on the time would let PostgreSQL scan the time index instead.
const anyOfEach = `SELECT name::text, at FROM unnest($1::text[]) AS name, LATERAL (SELECT "handled_at" AS at FROM {table}
	WHERE "consumer" = name LIMIT 1) AS one`

// lastRecords returns the newest record time per transport, as far as the indexes allow.
func (o orderedReader) lastRecords(ctx context.Context, tx pgx.Tx, names Names) (map[string]time.Time, error) {
	last := map[string]time.Time{}
	if o.hasTransportIndex {
		return last, o.readTimes(ctx, tx, last, fmt.Sprintf(newestOfEach, maxSteps), names.Covered)
	}
	return last, o.readTimes(ctx, tx, last, anyOfEach, names.Unseen)
}

// newestOrRenewed is like newestOfEach, but includes renewed records.
const newestOrRenewed = `SELECT name::text, at FROM unnest($1::text[]) AS name, LATERAL (SELECT "handled_at" AS at FROM {table}
	WHERE "consumer" >= name AND "consumer" <= name ORDER BY "consumer" DESC, "handled_at" DESC LIMIT 1) AS newest`

// newestOfOthers returns Transports.NewestOfOthers.
func (o orderedReader) newestOfOthers(ctx context.Context, tx pgx.Tx, found Transports) (map[string]time.Time, error) {
	newest := map[string]time.Time{}
	// An incomplete list gets no times. Otherwise all listed transports could become idle and end the
	// warning, while an unlisted transport is active.
	isComplete := found.All && len(found.Others) < maxNames
	if !o.hasTransportIndex || !isComplete {
		return newest, nil
	}
	return newest, o.readTimes(ctx, tx, newest, newestOrRenewed, found.Others)
}

// readTimes runs statement for the named transports and stores the resulting times in into.
func (o orderedReader) readTimes(
	ctx context.Context, tx pgx.Tx, into map[string]time.Time, statement string, names []string,
) error {
	if len(names) == 0 {
		return nil
	}
	query := fmt.Sprintf("SELECT name, %s FROM (%s) AS found WHERE at BETWEEN %s AND %s",
		o.inZone("at"), statement, earliestTime, latestTime)
	rows, err := tx.Query(ctx, o.names.Replace(query), names)
	if err != nil {
		return err
	}
	type record struct {
		Transport string
		Handled   time.Time
	}
	records, err := pgx.CollectRows(rows, pgx.RowToStructByPos[record])
	for _, found := range records {
		into[found.Transport] = found.Handled
	}
	return err
}
