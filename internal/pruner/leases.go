package pruner

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// errLeasesChanged reports that a DELETE was blocked by a lease that the run has not evaluated.
var errLeasesChanged = errors.New("a lease changed during the run")

// errHeld ends a run, successfully, because a safe cutoff permits no further deletion.
var errHeld = errors.New("deletion is on hold")

// safeCutoff is the time before which no lease needs any record, by its retention or its scans.
// why completes the sentence "records are kept ..." in the report.
type safeCutoff struct {
	at  time.Time // zero if any record may be needed
	why string
	set bool // false if no lease has a safe cutoff
}

// readLeases evaluates the retention leases and returns their earliest safe cutoff. It passes the
// ids of the lease rows to the deleter, whose DELETE removes nothing once a lease is added or
// changed. The error is a *refusal if a lease is unbounded or cannot be parsed.
func (r *run) readLeases(ctx context.Context) (safe safeCutoff, err error) {
	var set lease.Set
	err = r.retry(ctx, func() (err error) {
		request, done := r.session.requestContext(ctx, r.session.timeFor(2))
		defer done()
		set, err = r.table.leases.Read(request, r.conn)
		return err
	})
	if err != nil {
		return safe, err
	}
	deletion := lease.Deletion{ID: r.options.Lease, Transports: r.table.covered, Retention: r.options.Retention}
	verdict := set.Evaluate(deletion)
	if l := verdict.Blocking; l != nil && l.Retention != lease.Unbounded {
		safe = safeCutoff{set.Now.Add(-l.Retention), "because lease " + l.ID + " requires them", true}
	}
	if why := verdict.Refusal(deletion); why != "" {
		reason := ReasonLeaseUnbounded
		if verdict.Unreadable {
			reason = ReasonLeaseUnreadable
		} else if verdict.Blocking.ID == deletion.ID {
			reason = ReasonTooShort
		}
		return safe, refuse(reason, "%s", strings.TrimSuffix(why, "."))
	}
	r.deleter.knownLeases = set.RowIDs
	r.expiredLeases = verdict.Expired

	if verdict.HeldBy != "" && (!safe.set || verdict.SafeCutoff.Before(safe.at)) {
		safe = safeCutoff{verdict.SafeCutoff, "until the MessagingInbox with lease " + verdict.HeldBy + " catches up on its scans", true}
	}
	// A dry run ignores the safe cutoff of its own lease. It never advances that cutoff, and so might
	// otherwise never find anything to delete.
	if renewal := r.options.Renewal; renewal != nil && !r.options.DryRun {
		if own := set.ScanState(r.options.Lease, renewal.Scope); !safe.set || !own.SafeCutoff.After(safe.at) {
			safe = safeCutoff{own.SafeCutoff, "until a scan of the queues is complete", true}
			if r.report.Scan.Problem == "" {
				safe.why = keptUntil(own)
			}
		}
	}
	return safe, nil
}

// keptUntil says for how long the safe cutoff of a complete scan keeps records.
func keptUntil(state redelivery.ScanState) string {
	if !state.HoldUntil.After(state.LastScan) { // A gap between scans can prolong a hold.
		return "until later scans show that no message needs them"
	}
	return "until a run after " + state.HoldUntil.Format(time.RFC3339)
}

// recheckLeases ends the run if the leases no longer permit its cutoff.
func (r *run) recheckLeases(ctx context.Context) error {
	safe, err := r.readLeases(ctx)
	if err == nil && safe.set && safe.at.Before(r.cutoff) {
		return fmt.Errorf("%w %s", errHeld, safe.why)
	}
	return err
}

// checkRefused finds out whether a DELETE that removed nothing was blocked by its preconditions.
func (d *deleter) checkRefused(ctx context.Context) error {
	if d.dryRun {
		return nil
	}
	var changed bool
	if err := d.session.transaction(ctx, d.leasesChanged(&changed)); err != nil {
		return err
	}
	if changed {
		return errLeasesChanged
	}
	return d.session.checkUnchanged(ctx, d.table)
}

func (d *deleter) leasesChanged(changed *bool) statement {
	sql := d.table.sql("SELECT " + fmt.Sprintf(d.table.leases.Changed(), 1))
	return statement{sql: sql, arguments: []any{d.knownLeases}, row: []any{changed}}
}

// deleteExpiredLeases deletes the expired lease rows that are older than the cutoff. They count as
// deleted records, because the table's statistics count them too.
func (r *run) deleteExpiredLeases(ctx context.Context) error {
	if len(r.expiredLeases) == 0 {
		return nil
	}
	var rows int64
	where := predicate{condition: `"handled_at" < $1`, arguments: []any{r.table.value(r.cutoff)}}.
		and(r.table.leases.OneOf(), r.expiredLeases)
	err := r.retry(ctx, func() error { return r.session.transaction(ctx, r.deleter.delete(where, &rows)) })
	var early *stopped
	if errors.As(err, &early) {
		return nil // the next run deletes them
	}
	if err != nil {
		return fmt.Errorf("delete expired leases from %s: %w", r.table.name, err)
	}
	r.report.RowsDeleted += rows
	r.progress(Progress{RowsDeleted: r.report.RowsDeleted})
	return nil
}
