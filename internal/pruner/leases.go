package pruner

import (
	"context"
	"errors"
	"fmt"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/leasetable"
	"github.com/messaginginbox/operator/internal/postgres"
)

// errLeasesChanged reports that a DELETE was blocked by a lease row that the run has not read.
var errLeasesChanged = errors.New("a lease row changed during the run")

// rule returns the run's rule. A run with nothing to scan stores only its required retention, which protects
// the messages of this manifest if a later one requires less.
func (o *Options) rule() lease.Rule {
	if o.Renewal == nil {
		return lease.Rule{Required: o.Required}
	}
	return o.Renewal.Rule
}

// recordScan writes the run's lease row, and sets r.recorded. A dry run writes nothing.
func (r *run) recordScan(ctx context.Context, scan lease.Scan) error {
	if r.options.DryRun {
		return nil
	}
	if err := r.session.checkUnchanged(ctx, r.table); err != nil {
		return err
	}
	// The write counter does not see the following write. Without a reset, the pacer would attribute that
	// write to another session, and slow the deletion down.
	r.session.writes = writeCounter{}
	return r.retry(ctx, func() (err error) {
		request, done := r.session.requestContext(ctx, r.session.timeFor(preflightStatements))
		defer done()
		r.recorded, err = r.table.leases.Record(request, r.conn, r.options.rule(), scan)
		return err
	})
}

// explainRejectedRow reports why the table forbids deletion, if err says that it rejected the lease row.
// The same defect, such as an extra column, is the likely cause of both.
func (r *run) explainRejectedRow(err error) {
	rejected := postgres.Classify(err).Reason == errclass.ReasonSchemaMismatch
	refused, found := errors.AsType[*refusal](r.table.deletionRefusal)
	if rejected && found {
		r.advice = refused.message
	}
}

// readLeases reads the lease rows. It passes their ids to the deleter, whose DELETE removes nothing once
// a row is added or written.
func (r *run) readLeases(ctx context.Context) error {
	err := r.retry(ctx, func() (err error) {
		request, done := r.session.requestContext(ctx, r.session.timeFor(2))
		defer done()
		r.leases, err = r.table.leases.Read(request, r.conn)
		return err
	})
	r.deleter.knownLeases = r.leases.IDs()
	return err
}

// limit returns what the lease rows permit the run to delete.
func (r *run) limit() lease.Limit {
	switch {
	case r.options.DryRun: // It sets no marks, and so would never find anything to delete.
		return r.leases.LimitByKeep()
	case r.report.Scan != nil && r.report.Scan.Problem != "":
		return lease.Limit{}
	default:
		return r.leases.Limit(r.recorded.Row.Key)
	}
}

// recheckLeases ends the run if the lease rows no longer permit its cutoff.
func (r *run) recheckLeases(ctx context.Context) error {
	if err := r.readLeases(ctx); err != nil {
		return err
	}
	if limit := r.limit(); limit.Before.Before(r.cutoff) {
		r.explainLimit(limit)
		return errHeld
	}
	return nil
}

// checkBlocked finds out whether a DELETE that removed nothing was blocked by its preconditions.
func (d *deleter) checkBlocked(ctx context.Context) error {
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
	sql := d.table.sql("SELECT " + fmt.Sprintf(leasetable.Changed, 1))
	return statement{sql: sql, arguments: []any{d.knownLeases}, row: []any{changed}}
}

// deleteStaleLeases deletes the lease rows that no longer matter. The report omits them, because they are
// no records.
func (r *run) deleteStaleLeases(ctx context.Context) error {
	stale := r.leases.StaleIDs()
	wroteRow := r.report.Scan == nil || !r.report.Scan.StartedAt.IsZero()
	if len(stale) == 0 || r.options.DryRun || !wroteRow {
		return nil
	}
	var where predicate
	where.condition = where.bind(leasetable.OneOf, stale)
	var rows int64
	err := r.retry(ctx, func() error { return r.session.transaction(ctx, r.deleter.delete(where, &rows)) })
	if err != nil {
		return fmt.Errorf("delete stale lease rows from %s: %w", r.table.name, err)
	}
	return nil
}
