package pruner

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/writerclock"
)

// futureTolerance is how far the database's clock may be ahead of the client's.
const futureTolerance = 5 * time.Minute

// cutoff separates the expired records from the others.
type cutoff struct {
	// instant is the cutoff itself: records handled before it are expired.
	instant time.Time
	// position is the instant as a value of the column: records with a smaller value are expired.
	position time.Time
}

// expiry returns the instant before which records are expired. It truncates to whole seconds, so
// that a timestamp(0) value cannot expire early, however its writer rounded it.
func expiry(now time.Time, retention time.Duration) time.Time {
	return now.Add(-retention).UTC().Truncate(time.Second)
}

// checkClock refuses to prune while the database's clock is far ahead of the client's, because
// records could expire early. A clock that is behind only keeps them longer.
func checkClock(database, client time.Time) error {
	if ahead := database.Sub(client); ahead > futureTolerance {
		return refuse(ReasonClockSkew,
			"the database's clock shows %s, which is %s ahead of this machine's. Correct the clock that is wrong",
			database.UTC().Format(time.RFC3339), ahead.Round(time.Second))
	}
	return nil
}

// readClock returns the database's time. It fails if that time is far ahead of the local clock.
func readClock(ctx context.Context, db *session) (now time.Time, err error) {
	if err = db.read(ctx, &now, `SELECT clock_timestamp()`); err != nil {
		return now, fmt.Errorf("read the database's clock: %w", err)
	}
	return now, checkClock(now, time.Now())
}

// newCutoff returns the cutoff for records that are older than age.
func newCutoff(ctx context.Context, db *session, t table, now time.Time, age time.Duration) (cutoff, error) {
	c := cutoff{instant: expiry(now, age)}
	c.position = c.instant
	if !t.zoneless {
		return c, nil
	}
	wallTime, err := earliestWallTime(ctx, db, c.instant, t.timeZone)
	if err != nil {
		return cutoff{}, fmt.Errorf("convert the cutoff %s to time zone %s: %w",
			c.instant.Format(time.RFC3339), t.timeZone, err)
	}
	c.position = wallTime
	return c, nil
}

const earliestWallTimeSQL = `
	SELECT least($1::timestamptz AT TIME ZONE $3::text, min(later AT TIME ZONE $3::text))
	FROM generate_series($2::timestamptz, $2::timestamptz + interval '24 hours', interval '1 minute') later`

// earliestWallTime returns the earliest time that clocks in the zone show at or after the instant, as
// a time.Time whose location is UTC. This is usually the instant's own local time. But when daylight
// saving time ends, clocks go back, and newer records get earlier timestamps, which must not count as
// expired. Checking each minute of the next 24 hours is enough, because UTC offsets change on whole
// minutes and by less than a day.
func earliestWallTime(ctx context.Context, db *session, instant time.Time, timeZone string) (time.Time, error) {
	var wallTime time.Time
	err := db.read(ctx, &wallTime, earliestWallTimeSQL,
		pgtype.Timestamptz{Time: instant, Valid: true},
		pgtype.Timestamptz{Time: instant.Truncate(time.Minute).Add(time.Minute), Valid: true}, timeZone)
	return wallTime, err
}

// instantOf converts a value of the column to the instant that it stands for.
func instantOf(ctx context.Context, db *session, t table, position time.Time) (time.Time, error) {
	if !t.zoneless {
		return position.UTC(), nil
	}
	var instant time.Time
	err := db.read(ctx, &instant, `SELECT $1::timestamp AT TIME ZONE $2::text`, t.value(position), t.timeZone)
	return instant.UTC(), err
}

// timeKind returns the type of the time column in the form of Options.ZoneMarginType.
func (t table) timeKind() string {
	if t.zoneless {
		return dbschema.TimeWithoutZone
	}
	return dbschema.TimeWithZone
}

// zoneMargin returns how much longer than the retention records are kept, and the reason.
func (o Options) zoneMargin(t table) (margin time.Duration, why string) {
	switch {
	case o.ZoneMargin != nil && o.ZoneMarginType != "" && o.ZoneMarginType != t.timeKind():
		return max(*o.ZoneMargin, writerclock.WidestDifference),
			"because the column is a " + t.timeKind() + " now, but was verified as a " + o.ZoneMarginType
	case o.ZoneMargin != nil:
		return *o.ZoneMargin, "to allow for time zone differences"
	default:
		return writerclock.WidestDifference, "because their time zone has not been verified"
	}
}

// pruneAfter returns the age at which records expire if they are required for retention.
func (o Options) pruneAfter(t table, retention time.Duration) time.Duration {
	columns := writerclock.Columns{Transport: o.Contract.Transport, MessageID: o.Contract.MessageID, HandledAt: o.Contract.HandledAt}
	if t.zoneless {
		columns.Zone = o.Contract.TimeZone
	}
	zoneMargin, _ := o.zoneMargin(t)
	return columns.PruneAfter(retention, o.DefaultPeriod, zoneMargin)
}
