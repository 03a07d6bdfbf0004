package pruner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/notices"
)

// errNoticesChanged says that a DELETE removed nothing and that there is a notice that the run has
// not heeded.
var errNoticesChanged = errors.New("a resource said how long it needs the proofs")

// heedNotices reads what other resources need, and whether the run's own needs more by now. If one needs the proofs for
// longer than the retention, the error is a *refusal. The statements that delete then accept the notices that were
// read and no other one.
func (r *run) heedNotices(ctx context.Context) error {
	var found []notices.Notice
	var clock time.Time
	err := r.retry(ctx, func() error {
		found = nil
		return r.session.transaction(ctx,
			statement{sql: `SELECT clock_timestamp()`, row: []any{&clock}},
			statement{sql: r.table.notices.Query(), each: func(rows pgx.Rows) error {
				n, err := notices.Scan(rows)
				found = append(found, n)
				return err
			}})
	})
	if err != nil {
		return fmt.Errorf("read the notices of other resources in %s: %w", r.table.name, err)
	}
	reader := notices.Reader{Retention: r.options.Retention, Transports: r.table.covered, For: r.options.Resource, ForAfter: r.options.OwnNoticesAfter}
	verdict := notices.Judge(found, reader, clock)
	if !verdict.Clear() {
		return r.refuseFor(verdict, reader)
	}
	r.deleter.knownLeases, r.removable = make([]string, 0, len(found)), verdict.Removable
	for _, n := range found {
		r.deleter.knownLeases = append(r.deleter.knownLeases, n.ID)
	}
	return nil
}

func (r *run) refuseFor(verdict notices.Verdict, reader notices.Reader) *refusal {
	reason := ReasonTooShortForOthers
	switch {
	case verdict.Unreadable > 0 || verdict.TooMany:
		reason = ReasonNoticeUnreadable
	case len(verdict.TooShort) == 0:
		reason = ReasonTooShort
	}
	why := r.table.notices.WhyNot(verdict, reader)
	if r.report.RowsDeleted > 0 {
		return refuse(reason, "%s. %d records were deleted before", why, r.report.RowsDeleted)
	}
	return refuse(reason, "%s", why)
}

// checkRefused is called after a DELETE that removed nothing: it may have been refused because of a
// notice that the run has not heeded. The error is then errNoticesChanged.
func (d *deleter) checkRefused(ctx context.Context) error {
	if d.dryRun {
		return nil
	}
	var changed bool
	if err := d.session.transaction(ctx, d.lookForNotices(&changed)); err != nil {
		return err
	}
	if changed {
		return errNoticesChanged
	}
	return d.session.checkUnchanged(ctx, d.table)
}

// lookForNotices asks whether there is a notice that the run has not heeded.
func (d *deleter) lookForNotices(found *bool) statement {
	where := predicate{condition: "true"}.and(d.table.notices.Another(), d.knownLeases)
	return statement{sql: d.table.sql("SELECT " + where.condition), arguments: where.arguments, row: []any{found}}
}

// removeNotices deletes the notices that say nothing any more and are older than the cutoff, as
// proofs are. They count as deleted records, because the statistics of the table count them too.
func (r *run) removeNotices(ctx context.Context) error {
	if len(r.removable) == 0 {
		return nil
	}
	var rows int64
	where := predicate{condition: `{time} < $1`, arguments: []any{r.table.value(r.cutoff.position)}}.and(r.table.notices.IsOneOf(), r.removable)
	err := r.retry(ctx, func() error { return r.session.transaction(ctx, r.deleter.delete(where, &rows)) })
	var early *stopped
	if errors.As(err, &early) {
		return nil // the next run removes them
	}
	if err != nil {
		return fmt.Errorf("remove expired notices from %s: %w", r.table.name, err)
	}
	r.report.RowsDeleted += rows
	r.progress(Progress{RowsDeleted: r.report.RowsDeleted, Fraction: 1})
	return nil
}
