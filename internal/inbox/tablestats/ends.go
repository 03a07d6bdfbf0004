package tablestats

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/postgres"
)

const (
	// recentAge is the minimum age of a recent record. A younger one may not have reached a replica, and a
	// failover that loses it also loses its handler's changes.
	recentAge = 10 * time.Minute
	// maxIDBytes limits the size of an id as a JSON string. Three ids of each of 320 transports then take
	// about a sixth of the size that Kubernetes allows for an object.
	maxIDBytes = 256
)

// Record is an inbox record of a known transport. The zero Record stands for no record.
type Record struct {
	// ID is empty if the resource's status cannot hold the message id.
	ID        string
	HandledAt time.Time
}

// Followed names the records of a transport that an earlier call of ReadEnds chose.
type Followed struct {
	Transport              string
	Oldest, Needed, Recent Record
}

// Ends describes both ends of a transport's records, and the old end of those that are still needed.
type Ends struct {
	// HasOldest, HasNeeded and HasRecent report whether the Followed records were found. A record without
	// an ID is never found.
	HasOldest, HasNeeded, HasRecent bool
	// Oldest is the oldest record. Recent is the newest record that is at least ten minutes old, and Needed
	// is the oldest such record within the neededAge of ReadEnds.
	Oldest, Needed, Recent Record
}

// endsSQL looks up the followed records and chooses the next ones. It is one statement, so that no deletion
// can fall between the two.
//
// The lookup uses the key, which a renewal keeps. A recent record whose time has moved back counts as
// missing: it comes from a backup that predates its renewal. The choice matches the transport with two
// bounds, for the reason given at newestOfEach.
const endsSQL = `SELECT followed.transport,
		EXISTS (SELECT FROM {table}
			WHERE "consumer" = followed.transport AND "message_id" = nullif(followed.oldest_id, '')),
		EXISTS (SELECT FROM {table}
			WHERE "consumer" = followed.transport AND "message_id" = nullif(followed.needed_id, '')),
		coalesce((SELECT "handled_at" FROM {table}
			WHERE "consumer" = followed.transport AND "message_id" = nullif(followed.recent_id, '') LIMIT 1)
			>= %[1]s, false),
		coalesce(left(oldest.id, $8), ''), %[2]s,
		coalesce(left(needed.id, $8), ''), %[3]s,
		coalesce(left(recent.id, $8), ''), %[4]s
	FROM unnest($1::text[], $2::text[], $3::text[], $4::text[], $5::timestamptz[])
		AS followed (transport, oldest_id, needed_id, recent_id, recent_at)
	LEFT JOIN LATERAL (SELECT "message_id"::text AS id, "handled_at" AS at FROM {table}
		WHERE "consumer" >= followed.transport AND "consumer" <= followed.transport
			AND "handled_at" BETWEEN ` + earliestTime + ` AND ` + latestTime + `
		ORDER BY "consumer", "handled_at" LIMIT 1) AS oldest ON true
	LEFT JOIN LATERAL (SELECT "message_id"::text AS id, "handled_at" AS at FROM {table}
		WHERE "consumer" >= followed.transport AND "consumer" <= followed.transport AND "handled_at" >= %[5]s
		ORDER BY "consumer", "handled_at" LIMIT 1) AS needed ON needed.at <= %[6]s
	LEFT JOIN LATERAL (SELECT "message_id"::text AS id, "handled_at" AS at FROM {table}
		WHERE "consumer" >= followed.transport AND "consumer" <= followed.transport
			AND "handled_at" BETWEEN ` + earliestTime + ` AND %[6]s
		ORDER BY "consumer" DESC, "handled_at" DESC LIMIT 1) AS recent ON true`

// ReadEnds returns the Ends of each followed transport. now is the database's time, and neededAge the
// maximum age of Ends.Needed. It returns nil if the table lacks Symfony's index, and fails with SQLSTATE 42501
// if row-level security could hide records.
func ReadEnds(
	ctx context.Context, on postgres.Beginner, contract dbschema.Contract, observed dbschema.Observed,
	followed []Followed, now time.Time, neededAge time.Duration,
) (map[string]Ends, error) {
	reader := newOrderedReader(contract, observed)
	if !reader.hasTransportIndex {
		return nil, nil
	}
	var all map[string]Ends
	err := withIndexScans(ctx, on, postgres.Limits{}, func(tx pgx.Tx) (err error) {
		all, err = reader.ends(ctx, tx, followed, now, neededAge)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the followed records of %s.%s: %w", contract.Schema, contract.Table, err)
	}
	return all, nil
}

func (o orderedReader) ends(
	ctx context.Context, tx pgx.Tx, followed []Followed, now time.Time, neededAge time.Duration,
) (map[string]Ends, error) {
	var (
		transports, oldestIDs, neededIDs, recentIDs []string
		recentTimes                                 []time.Time
	)
	for _, f := range followed {
		transports = append(transports, f.Transport)
		oldestIDs = append(oldestIDs, f.Oldest.ID)
		neededIDs = append(neededIDs, f.Needed.ID)
		recentIDs = append(recentIDs, f.Recent.ID)
		recentTimes = append(recentTimes, f.Recent.HandledAt)
	}
	statement := fmt.Sprintf(endsSQL,
		o.inZone("followed.recent_at"), o.inZone("oldest.at"), o.inZone("needed.at"), o.inZone("recent.at"),
		o.inZone("$6::timestamptz"), o.inZone("$7::timestamptz"))
	const cutIDsAt = maxIDBytes + 1                        // An id that was cut is still too long to be stored.
	rows, err := tx.Query(ctx, o.names.Replace(statement), //nolint:rowserrcheck // ForEachRow checks it
		transports, oldestIDs, neededIDs, recentIDs, recentTimes, now.Add(-neededAge), now.Add(-recentAge), cutIDsAt)
	if err != nil {
		return nil, err
	}
	var (
		transport, oldestID, neededID, recentID string
		hasOldest, hasNeeded, hasRecent         bool
		oldestAt, neededAt, recentAt            *time.Time
	)
	all := map[string]Ends{}
	columns := []any{&transport, &hasOldest, &hasNeeded, &hasRecent, &oldestID, &oldestAt, &neededID, &neededAt, &recentID, &recentAt}
	_, err = pgx.ForEachRow(rows, columns, func() error {
		all[transport] = Ends{
			HasOldest: hasOldest, HasNeeded: hasNeeded, HasRecent: hasRecent,
			Oldest: newRecord(oldestID, oldestAt), Needed: newRecord(neededID, neededAt), Recent: newRecord(recentID, recentAt),
		}
		return nil
	})
	return all, err
}

func newRecord(id string, handledAt *time.Time) Record {
	switch {
	case handledAt == nil:
		return Record{}
	case !storable(id):
		return Record{HandledAt: *handledAt}
	default:
		return Record{ID: id, HandledAt: *handledAt}
	}
}

// storable reports whether the status can hold a message id unchanged. The API server alters invalid UTF-8,
// and kubectl cannot print some control characters as YAML.
func storable(id string) bool {
	unprintable := strings.ContainsFunc(id, func(r rune) bool { return !unicode.IsPrint(r) })
	encoded, _ := json.Marshal(id) // Every string can be encoded.
	return utf8.ValidString(id) && !unprintable && len(encoded) <= maxIDBytes
}
