package pruner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
)

// errHeld ends a run, successfully, because the lease rows permit no further deletion.
var errHeld = errors.New("deletion is on hold")

// lastingAfter is how long after its expiry a remaining record causes Report.LastingHold.
const lastingAfter = 7 * 24 * time.Hour

// minTimestamp is a lower bound for the times of all records.
var minTimestamp = time.Date(-4712, 1, 1, 0, 0, 0, 0, time.UTC)

// reportWithheld says why expired records remain, if the limit keeps any. It reports whether it does.
func (r *run) reportWithheld(ctx context.Context, limit lease.Limit, expired time.Time) (bool, error) {
	from := r.cutoff
	if limit.Before.IsZero() {
		from = minTimestamp
	}
	oldest, err := r.oldestCovered(ctx, from)
	if err != nil || oldest == nil || !oldest.Before(expired) {
		return false, err
	}
	r.explainLimit(limit)
	r.report.LastingHold = expired.Sub(*oldest) > lastingAfter && !r.awaitsMark(limit)
	return true, nil
}

// awaitsMark reports whether regular runs will advance the limit. That is not known of a run that starts its
// marks again, because the next one may do so too.
func (r *run) awaitsMark(limit lease.Limit) bool { return limit.KeptBy == nil && r.recorded.Continued }

// explainLimit adds to the report why expired records remain, and until when.
func (r *run) explainLimit(limit lease.Limit) {
	rule := r.options.rule()
	nextAdvance := r.recorded.Row.NextAdvance(rule)
	switch keeper := limit.KeptBy; {
	case keeper != nil && keeper.Keep <= rule.Keep():
		r.report.note("records are kept for the %s that this manifest requires", display.Duration(keeper.Keep))
	case keeper != nil:
		r.report.note("until %s, records are kept for the %s that an earlier or another manifest of this table requires",
			instant(keeper.Expires()), display.Duration(keeper.Keep))
		r.advice = fmt.Sprintf("If that manifest no longer runs, and none of its messages can be redelivered that late, "+
			"run: DELETE FROM %s WHERE consumer = '%s' AND message_id LIKE '%s';",
			r.table.name, reserved.Lease, lease.KeepPattern(keeper.Keep))
	case nextAdvance.IsZero():
		r.report.note("deletion is on hold until a scan of the queues is complete")
	default:
		// Round up, and add a second because a scan's start is truncated.
		r.report.HoldUntil = nextAdvance.UTC().Add(2 * time.Second).Truncate(time.Second)
		r.report.note("some expired records are on hold until a run after %s, because a message that no scan has seen may need them",
			instant(r.report.HoldUntil))
		if !r.recorded.Continued {
			r.report.note("this wait starts with the first scan, and again after a restore, an unreadable message, " +
				"or a change of the window or of the queue tables")
		}
	}
}

// reportLockedOut reports a lasting hold if another run has the lock, and has left records that this run
// could have deleted a week ago.
func (r *run) reportLockedOut(ctx context.Context) error {
	if r.cutoff.IsZero() {
		return nil
	}
	oldest, err := r.oldestCovered(ctx, minTimestamp)
	if err == nil && oldest != nil && r.cutoff.Sub(*oldest) > lastingAfter {
		r.report.LastingHold = true
		r.advice = "records that expired over 7 days ago remain. If this persists, find that run's advisory lock in pg_locks"
	}
	return err
}

// oldestCoveredSQL returns the time of the oldest record at or after $1, among the transports in $2.
const oldestCoveredSQL = `SELECT min(at) FROM (` + withTransportsSQL + `
	SELECT t.name, head.at
	FROM (SELECT "consumer" AS name FROM transports WHERE "consumer"::text = ANY ($2::text[])) t, LATERAL (
		SELECT "handled_at" AS at FROM {table} r
		WHERE r."consumer" = t.name AND "handled_at" >= $1 AND "handled_at" < 'infinity' ORDER BY 1 LIMIT 1) head
	ORDER BY 2 LIMIT 1) AS found`

// oldestCovered returns the time of the oldest record of a covered transport at or after from, or nil.
func (r *run) oldestCovered(ctx context.Context, from time.Time) (oldest *time.Time, err error) {
	sql := r.table.sql(oldestCoveredSQL)
	err = r.retry(ctx, func() error { return r.session.read(ctx, &oldest, sql, r.table.value(from), r.table.covered) })
	if err != nil {
		return nil, fmt.Errorf("find the oldest record of %s: %w", r.table.name, err)
	}
	return oldest, nil
}

func instant(t time.Time) string { return t.UTC().Format(time.RFC3339) }
