package pruner

import (
	"context"
	"fmt"
	"time"
)

// futureTolerance is how far the database's clock may be ahead of the client's.
const futureTolerance = 5 * time.Minute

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
