package pruner

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/leasetable"
)

// Limits of the report on uncovered transports.
const (
	maxSampled        = 100_000 // expired records read, oldest first
	maxUncoveredNames = 5
	maxNameLength     = 190 // characters, as in the API
)

// minTimestamp is a lower bound for the times of all records.
var minTimestamp = time.Date(-4712, 1, 1, 0, 0, 0, 0, time.UTC)

// Uncovered counts the expired records of a transport that is not in Options.Transports. They were
// kept because the transport's redelivery window is unknown.
type Uncovered struct {
	// Transport is the name in the table, truncated to 190 characters.
	Transport string `json:"transport"`
	// Records is the number of expired records.
	Records int64 `json:"records"`
	// AtLeast is true if counting stopped early, so that Records is a lower bound.
	AtLeast bool `json:"atLeast,omitempty"`
}

// withTransportsSQL defines the CTE "transports": the distinct transport names followed by a NULL,
// found with one index lookup per name. It reads the index backward to land on each transport's
// newest record, which avoids the dead entries that pruning leaves at the old end. Records
// without a transport are never deleted, and are not reported.
const withTransportsSQL = `WITH RECURSIVE transports AS (
		(SELECT "consumer" FROM {table} WHERE "consumer" IS NOT NULL ORDER BY "consumer" DESC LIMIT 1)
		UNION ALL
		SELECT (SELECT r."consumer" FROM {table} r WHERE r."consumer" < t."consumer" ORDER BY 1 DESC LIMIT 1)
		FROM transports t WHERE t."consumer" IS NOT NULL)`

// firstRecordsSQL returns the transport ("name") and the time ("at") of the first records in time order.
// Its operands are a transport condition, a time condition and the limit.
const firstRecordsSQL = withTransportsSQL + `
	SELECT t.name, head.at
	FROM (SELECT "consumer" AS name FROM transports WHERE %[1]s) t, LATERAL (
		SELECT "handled_at" AS at FROM {table} r
		WHERE r."consumer" = t.name AND %[2]s ORDER BY 1 LIMIT %[3]d) head
	ORDER BY 2 LIMIT %[3]d`

// summarize adds to the report what was deleted and what remains.
func (r *run) summarize(ctx context.Context) error {
	verb := "deleted"
	if r.options.DryRun {
		verb = "would delete"
	}
	r.report.note("%s %s older than %s from %s",
		verb, display.Count(r.report.RowsDeleted, "record"), r.cutoff.Format(time.RFC3339), r.table.name)
	if r.options.DryRun && r.report.Scan != nil {
		r.report.note("this count is an upper bound, because a dry run ignores renewal and holds")
	}

	from, err := r.countUncovered(ctx)
	if err != nil {
		return err
	}
	if !r.deletedAll() {
		from = minTimestamp
	}
	if r.report.OldestRemaining, err = r.oldestTime(ctx, from); err != nil {
		return fmt.Errorf("find the oldest remaining record of %s: %w", r.table.name, err)
	}
	return nil
}

// oldestTime returns the time of the oldest record at or after from, or nil if there is none.
// The lower bound avoids reading past deleted records.
func (r *run) oldestTime(ctx context.Context, from time.Time) (*time.Time, error) {
	sql := r.table.sql(fmt.Sprintf(firstRecordsSQL, leasetable.IsRecord, `"handled_at" >= $1 AND "handled_at" < 'infinity'`, 1))
	var at *time.Time
	err := r.session.read(ctx, &at, `SELECT min(at) FROM (`+sql+`) AS found`, r.table.value(from))
	if err != nil || at == nil {
		return nil, err
	}
	return new(at.UTC()), nil
}

// countUncoveredSQL groups a sample of the expired records by transport. Every row repeats the totals:
// records and oldest time.
const countUncoveredSQL = `WITH sample AS (%s)
	SELECT left(name::text, %d), count(*),
		(sum(count(*)) OVER ())::bigint, min(min(at)) OVER ()
	FROM sample
	GROUP BY name
	ORDER BY 2 DESC, 1 LIMIT %d`

// countUncovered counts the expired records of transports that the run does not cover. It returns
// the time column's value for the oldest of them, or the cutoff if there is none.
//
// The report's message omits them. Whether they deserve a warning depends on the spec, so package policy decides.
func (r *run) countUncovered(ctx context.Context) (oldest time.Time, err error) {
	oldest = r.cutoff
	transports := leasetable.IsRecord + ` AND "consumer"::text <> ALL ($2::text[])`
	sample := fmt.Sprintf(firstRecordsSQL, transports, `"handled_at" < $1 AND "handled_at" > '-infinity'`, maxSampled)
	var largest []Uncovered
	var records int64
	err = r.session.transaction(ctx, statement{
		sql:       r.table.sql(fmt.Sprintf(countUncoveredSQL, sample, maxNameLength, maxUncoveredNames)),
		arguments: []any{r.table.value(r.cutoff), r.table.covered},
		each: func(rows pgx.Rows) error {
			var u Uncovered
			scanErr := rows.Scan(&u.Transport, &u.Records, &records, &oldest)
			u.AtLeast = records == maxSampled
			largest = append(largest, u)
			return scanErr
		},
	})
	if err != nil {
		return oldest, fmt.Errorf("count the records of uncovered transports in %s: %w", r.table.name, err)
	}
	r.report.Uncovered = largest
	return oldest, nil
}

func expiredRecords(count int64, lowerBound bool) string {
	if lowerBound {
		return fmt.Sprintf("%d or more expired records", count)
	}
	return display.Count(count, "expired record")
}
