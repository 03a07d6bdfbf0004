package tablestats

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/internal/postgres"
)

// Limits on canary records.
const (
	// maxCanaries is the maximum number of canaries.
	maxCanaries = 24
	// minCanaryAge is the minimum age of a canary.
	minCanaryAge = time.Minute
	// maxKeyBytes limits the size of a key in the status.
	maxKeyBytes = 512
)

// targetAges returns the ages at which canaries are chosen, youngest first. protected is how long
// records must be kept. Half of the ages are evenly spaced, so that losing any twelfth of that period
// removes a canary. The other half are spaced geometrically, to detect smaller losses among recent
// records, whose messages are most likely to be redelivered.
func targetAges(protected time.Duration) []time.Duration {
	if protected <= minCanaryAge {
		return nil
	}
	const half = maxCanaries / 2
	ages := make([]time.Duration, 0, maxCanaries)
	ratio := float64(protected) / float64(minCanaryAge)
	for i := range half {
		ages = append(ages,
			time.Duration(float64(minCanaryAge)*math.Pow(ratio, float64(i)/half)),
			time.Duration((float64(i)+0.5)/half*float64(protected)))
	}
	slices.Sort(ages)
	return ages
}

// candidate is a record that may become a canary. slot is the index of its target age in the result
// of targetAges.
type candidate struct {
	lossdetect.Canary
	slot int
}

// choose picks one candidate per target age. It prefers the transport with the fewest canaries, so
// that low-traffic transports are covered too.
func choose(candidates []candidate, now time.Time, protected time.Duration) []lossdetect.Canary {
	taken := map[lossdetect.Key]lossdetect.Canary{}
	perTransport := map[string]int{}
	bySlot := map[int][]candidate{}
	for _, found := range candidates {
		if age := now.Sub(found.Handled); age >= minCanaryAge && age <= protected && storable(found.Key) {
			bySlot[found.slot] = append(bySlot[found.slot], found)
		}
	}
	for slot := range maxCanaries {
		free := slices.DeleteFunc(bySlot[slot], func(c candidate) bool { _, known := taken[c.Key]; return known })
		if len(free) == 0 {
			continue
		}
		best := slices.MinFunc(free,
			func(a, b candidate) int { return perTransport[a.Transport] - perTransport[b.Transport] })
		taken[best.Key] = best.Canary
		perTransport[best.Transport]++
	}
	return slices.SortedFunc(maps.Values(taken), func(a, b lossdetect.Canary) int {
		return cmp.Or(a.Handled.Compare(b.Handled), cmp.Compare(a.Transport, b.Transport), cmp.Compare(a.ID, b.ID))
	})
}

// CanaryQuery is the input of a canary check.
type CanaryQuery struct {
	// Earlier are the canaries that the previous check chose.
	Earlier []lossdetect.Canary
	// Oldest are the oldest records of the previous sample, one per transport.
	Oldest []lossdetect.Canary
	// Now is the database's time.
	Now time.Time
	// Protected is how long a record must be kept. If 0, no canaries are chosen.
	Protected time.Duration
	// Transports are the transports to choose canaries from.
	Transports []string
}

// neighbors is how many records are read at each target age, so that the candidates can come from
// several transports.
const neighbors = 128

// CheckCanaries looks up the previous canaries by key, so that it also finds renewed records, and
// chooses the next ones. It fails with SQLSTATE 42501 if row-level security could hide records.
func CheckCanaries(ctx context.Context, on postgres.Beginner, contract dbschema.Contract, observed dbschema.Observed,
	query CanaryQuery,
) (lossdetect.CanaryCheck, error) {
	o := newOrderedReader(contract, observed)
	if !o.hasTransportIndex {
		return lossdetect.CanaryCheck{}, nil
	}
	check := lossdetect.CanaryCheck{Known: true}
	err := withIndexScans(ctx, on, postgres.Limits{}, func(tx pgx.Tx) error {
		checked, err := o.lookUp(ctx, tx, slices.Concat(query.Oldest, query.Earlier))
		if err != nil {
			return err
		}
		for _, oldest := range checked[:len(query.Oldest)] {
			if !oldest.Present {
				check.OldestGone = append(check.OldestGone, oldest.Transport)
			}
		}
		check.Checked = checked[len(query.Oldest):]
		slices.SortStableFunc(check.Checked, func(a, b lossdetect.Checked) int { return a.Handled.Compare(b.Handled) })
		check.Next, err = o.nextCanaries(ctx, tx, query)
		return err
	})
	if err != nil {
		return lossdetect.CanaryCheck{}, fmt.Errorf("checking the canary records of %s.%s: %w", contract.Schema, contract.Table, err)
	}
	return check, nil
}

// recordsByKey returns the time of each existing record with a transport of $1 and its id in $2.
const recordsByKey = `SELECT wanted.transport, wanted.id, CASE WHEN isfinite(found.at) THEN %s END
	FROM unnest($1::text[], $2::text[]) AS wanted (transport, id), LATERAL (
		SELECT "handled_at" AS at FROM {table}
		WHERE "consumer" = wanted.transport AND "message_id" = wanted.id LIMIT 1) AS found`

// lookUp returns one result per canary, in the same order.
func (o orderedReader) lookUp(ctx context.Context, tx pgx.Tx, canaries []lossdetect.Canary) ([]lossdetect.Checked, error) {
	var transports, ids []string
	for _, canary := range canaries {
		transports = append(transports, canary.Transport)
		ids = append(ids, canary.ID)
	}
	statement := fmt.Sprintf(recordsByKey, o.inZone("found.at"))
	rows, err := tx.Query(ctx, o.names.Replace(statement), transports, ids) //nolint:rowserrcheck // ForEachRow checks it
	if err != nil {
		return nil, err
	}
	var (
		key   lossdetect.Key
		at    pgtype.Timestamptz
		found = map[lossdetect.Key]time.Time{}
	)
	_, err = pgx.ForEachRow(rows, []any{&key.Transport, &key.ID, &at}, func() error {
		found[key] = at.Time
		return nil
	})
	checked := make([]lossdetect.Checked, 0, len(canaries))
	for _, canary := range canaries {
		handled, present := found[canary.Key]
		if handled.IsZero() {
			handled = canary.Handled
		}
		checked = append(checked, lossdetect.Checked{Handled: handled, Present: present, Transport: canary.Transport})
	}
	return checked, err
}

// canaryCandidates returns, for each instant of $1 (Unix seconds), the newest record of each
// transport of $2 among the $3 records before that instant.
const canaryCandidates = `SELECT DISTINCT ON (slot, transport) slot::int - 1, transport, id, %s
	FROM unnest($1::bigint[]) WITH ORDINALITY AS wanted (instant, slot), LATERAL (
		SELECT "handled_at" AS at, "consumer"::text AS transport, "message_id"::text AS id FROM %s AS records
		WHERE "handled_at" <= %s ORDER BY records."handled_at" DESC LIMIT $3::bigint) AS near
	WHERE transport = ANY ($2::text[]) AND isfinite(near.at) AND id IS NOT NULL
	ORDER BY slot, transport, near.at DESC, id`

func (o orderedReader) nextCanaries(ctx context.Context, tx pgx.Tx, query CanaryQuery) ([]lossdetect.Canary, error) {
	ages := targetAges(query.Protected)
	if len(ages) == 0 || len(query.Transports) == 0 {
		return nil, nil
	}
	instants := make([]int64, 0, len(ages))
	for _, age := range ages {
		instants = append(instants, query.Now.Add(-age).Unix())
	}
	args := arguments{instants, query.Transports, neighbors}
	statement := fmt.Sprintf(canaryCandidates,
		o.inZone("near.at"), o.records(&args, query.Transports), o.inZone("to_timestamp(wanted.instant)"))
	rows, err := tx.Query(ctx, o.names.Replace(statement), args...)
	if err != nil {
		return nil, err
	}
	candidates, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (c candidate, err error) {
		err = row.Scan(&c.slot, &c.Transport, &c.ID, &c.Handled)
		return c, err
	})
	return choose(candidates, query.Now, query.Protected), err
}

// storable reports whether the status can hold the key unchanged.
func storable(k lossdetect.Key) bool {
	return k.ID != "" && len(k.Transport)+len(k.ID) <= maxKeyBytes && utf8.ValidString(k.Transport+" "+k.ID)
}
