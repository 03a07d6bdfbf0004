package pruner

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/display"
)

const (
	// maxLeft is where the count of leftover records stops.
	maxLeft = 10_000
	// maxDeletedForRecount limits countLeftovers, which looks for expired records that survived deletion.
	// If the run deleted more records than this, the count is skipped, unless the table has a trigger that
	// can cancel deletions. The count reads past the deleted records, in about a quarter of the deletion's time.
	maxDeletedForRecount = 100_000
)

// deleteTriggersSQL names up to five triggers of the table and its partitions that can cancel the
// deletion of a record. In tgtype, 1 is FOR EACH ROW, 2 is BEFORE and 8 is DELETE.
const deleteTriggersSQL = `SELECT coalesce(array_agg(name), '{}') FROM (
	SELECT DISTINCT quote_ident(tgname) || ' on ' || tgrelid::regclass AS name
	FROM pg_catalog.pg_trigger
	WHERE (tgrelid = $1::bigint::oid OR tgrelid IN (SELECT relid FROM pg_partition_tree($1::bigint::oid::regclass)))
		AND tgtype & 11 = 11 AND NOT tgisinternal AND tgenabled IN ('O', 'A')
	ORDER BY name LIMIT 5) AS found`

// conclude verifies a completed deletion and reports how many records were deleted.
func (r *run) conclude(ctx context.Context) error {
	if r.report.Result == ResultDone {
		// Check that the table was not altered or replaced during the run. Each DELETE checks this too,
		// but a dry run executes none.
		if err := r.session.checkUnchanged(ctx, r.table); err != nil && !isContention(err) {
			return err
		}
	}
	if r.report.Result == ResultDone && !r.options.DryRun {
		if err := r.checkLeftovers(ctx); err != nil {
			return err
		}
	}
	r.noteDeleted()
	return nil
}

func (r *run) noteDeleted() {
	verb := "deleted"
	if r.options.DryRun {
		verb = "would delete"
	}
	r.report.note("%s %s older than %s from %s",
		verb, display.Count(r.report.RowsDeleted, "record"), r.cutoff.Format(time.RFC3339), r.table.name)
	if r.options.DryRun && r.report.Scan != nil {
		r.report.note("this count is an upper bound, because a dry run ignores renewal and holds")
	}
}

// checkLeftovers changes the result if expired records survived a complete deletion. A trigger can keep
// a record silently, and another session can write one into a range that was already deleted.
func (r *run) checkLeftovers(ctx context.Context) error {
	var triggers []string
	err := r.retry(ctx, func() error { return r.session.read(ctx, &triggers, deleteTriggersSQL, int64(r.table.oid)) })
	if err != nil {
		return fmt.Errorf("read the triggers of %s: %w", r.table.name, err)
	}
	if len(triggers) == 0 && r.report.RowsDeleted > maxDeletedForRecount {
		return nil
	}
	left, err := r.countLeftovers(ctx)
	var early *stopped
	switch {
	case errors.As(err, &early) && len(triggers) == 0:
		return nil
	case err != nil || left == 0:
		return err
	}
	r.report.Left = left
	count := expiredRecords(left, left == maxLeft)
	if len(triggers) > 0 {
		r.report.setResult(ResultRefused, ReasonDeleteSwallowed)
		r.report.note("could not delete %s from %s because a BEFORE DELETE trigger returned NULL. "+
			"Make the trigger return OLD for expired records: %s", count, r.table.name, strings.Join(triggers, ", "))
		return nil
	}
	r.report.setResult(ResultIncomplete, ReasonRecordsLeft)
	r.report.note("the next run deletes %s written to %s during this run", count, r.table.name)
	return nil
}

// countLeftovers repeats the deletion as a dry run, and counts up to maxLeft records.
func (r *run) countLeftovers(ctx context.Context) (left int64, err error) {
	var ranges *rangeDeleter
	err = r.retry(ctx, func() (err error) {
		ranges, err = newRangeDeleter(ctx, &deleter{session: r.session, table: r.table, dryRun: true}, r.cutoff)
		return err
	})
	for size := r.options.BatchSize; err == nil && !ranges.finished() && left < maxLeft; {
		if reason := r.stopReason(ctx); reason != "" {
			return left, &stopped{reason: reason}
		}
		err = r.retry(ctx, func() error {
			rows, stepErr := ranges.step(ctx, size)
			left += rows
			return stepErr
		})
		if sqlState(err) == queryCanceled && size > 1 {
			size = max(size/8, 1)
			err = nil
		}
	}
	if err != nil {
		return 0, fmt.Errorf("count the remaining expired records in %s: %w", r.table.name, err)
	}
	return min(left, maxLeft), nil
}

func expiredRecords(count int64, lowerBound bool) string {
	if lowerBound {
		return fmt.Sprintf("%d or more expired records", count)
	}
	return display.Count(count, "expired record")
}
