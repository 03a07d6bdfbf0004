package pruner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/postgres"
)

// Prune renews the records of waiting messages if o.Renewal is set, writes the run's lease row, and then
// deletes the expired records of the table, oldest first.
//
// It refuses to start unless the table is an inbox that the role can write. Unless o.RenewOnly is set, the
// retention must also cover the required window. After any other problem with the table, the privileges
// or the clock, it renews but refuses to delete. When ctx is canceled, the run stops after the current
// batch. If progress is not nil, it is called after every batch.
//
// Prune needs exclusive use of conn. It returns an error if and only if the result is Failed; the
// report then counts the records that were deleted before the failure.
func Prune(ctx context.Context, conn *pgx.Conn, o Options, progress func(Progress)) (Report, error) {
	r := newRun(conn, o, progress)
	err := r.prune(ctx)
	report, err := r.complete(ctx, err)
	if r.advice != "" {
		report.note("%s", r.advice)
	}
	return report, err
}

func newRun(conn *pgx.Conn, o Options, progress func(Progress)) *run {
	o.setDefaults()
	started := time.Now()
	r := &run{
		options: o, conn: conn, progress: progress, started: started, until: started.Add(o.MaxDuration),
		report: Report{DryRun: o.DryRun},
	}
	if r.progress == nil {
		r.progress = func(Progress) {}
	}
	return r
}

// run holds the state of one call to Prune.
type run struct {
	options  Options
	conn     *pgx.Conn
	progress func(Progress)
	started  time.Time
	until    time.Time // the time limit
	session  *session
	table    table
	cutoff   time.Time // records handled before it are deleted; zero if none may be
	deleter  *deleter
	recorded lease.Result // the row that the run has written
	leases   lease.Set    // the lease rows as last read
	replicas replicaMonitor
	advice   string // ends the report's message, because it can end with a statement to copy
	report   Report
}

// begin checks whether the run may start.
func (r *run) begin(ctx context.Context) (err error) {
	if refused := r.options.check(); refused != nil {
		return refused
	}
	if r.session, err = openSession(ctx, r.conn, r.options); err != nil {
		return err
	}
	return r.retry(ctx, func() (err error) {
		request, done := r.session.requestContext(ctx, r.session.preflightTimeout())
		defer done()
		r.table, err = preflight(request, r.conn, r.options)
		return err
	})
}

func (r *run) prune(ctx context.Context) (err error) {
	if err = r.begin(ctx); err != nil {
		return err
	}
	// Renew before taking the advisory lock, so that another run cannot prevent the renewal.
	if r.options.Renewal != nil {
		err = r.renew(ctx)
	} else {
		err = r.recordScan(ctx, lease.Scan{})
	}
	if err != nil {
		r.explainRejectedRow(err)
		return err
	}
	if r.options.RenewOnly {
		r.report.setResult(ResultDone, ReasonCompleted)
		return nil
	}
	if r.table.deletionRefusal != nil {
		return r.table.deletionRefusal
	}
	return r.delete(ctx)
}

// delete deletes the stale lease rows, and the records that are expired and that the lease rows do not keep.
func (r *run) delete(ctx context.Context) (err error) {
	r.deleter = &deleter{dryRun: r.options.DryRun, session: r.session, table: r.table}
	withheld, err := r.setCutoff(ctx)
	if err != nil {
		return err
	}
	if !r.options.DryRun { // A dry run must not keep a real run from deleting.
		unlock, lockErr := takeLock(ctx, r.session, r.table)
		if errors.Is(lockErr, errAlreadyRunning) {
			return cmp.Or(r.reportLockedOut(ctx), lockErr)
		}
		if lockErr != nil {
			return lockErr
		}
		defer func() { err = cmp.Or(err, unlock(ctx)) }()
	}
	if err = r.deleteStaleLeases(ctx); err != nil {
		return err
	}
	switch {
	case r.cutoff.IsZero() && withheld:
		return errHeld
	case r.cutoff.IsZero():
		r.report.setResult(ResultDone, ReasonCompleted)
		r.report.note("no record has expired")
		return nil
	}

	r.report.Cutoff = &r.cutoff
	var ranges *rangeDeleter
	err = r.retry(ctx, func() (err error) {
		ranges, err = newRangeDeleter(ctx, r.deleter, r.cutoff)
		return err
	})
	if err != nil {
		return err
	}
	if err = r.deleteExpired(ctx, ranges); err != nil {
		return err
	}
	return r.conclude(ctx)
}

// setCutoff sets the time before which records are deleted: now minus the retention, or the limit of the
// lease rows if that is earlier. It reports whether that limit withholds an expired record.
func (r *run) setCutoff(ctx context.Context) (withheld bool, err error) {
	now, err := readClock(ctx, r.session)
	if err != nil {
		return false, err
	}
	r.session.earliest = now
	if err = r.readLeases(ctx); err != nil {
		return false, err
	}
	expired := expiry(now, r.options.Retention)
	limit := r.limit()
	if !limit.Before.Before(expired) {
		r.cutoff = expired
		return false, nil
	}
	r.cutoff = limit.Before.UTC().Truncate(time.Second)
	return r.reportWithheld(ctx, limit, expired)
}

// wasInterrupted reports whether err is merely the effect of canceling ctx. Once deletion has begun,
// any other error from the server is a failure.
func (r *run) wasInterrupted(ctx context.Context, err error) bool {
	if ctx.Err() == nil || r.report.OutcomeUnknown {
		return false
	}
	deletionBegan := r.report.Cutoff != nil
	serverFailed := sqlState(err) != "" && sqlState(err) != queryCanceled
	return !deletionBegan || !serverFailed
}

// complete sets the result and duration of the report from the error that ended the run.
func (r *run) complete(ctx context.Context, err error) (Report, error) {
	report := &r.report
	report.DurationSeconds = time.Since(r.started).Seconds()
	var (
		refused *refusal
		early   *stopped
		unknown *unknownOutcome
	)
	report.OutcomeUnknown = errors.As(err, &unknown)
	switch {
	case err == nil:
		return *report, nil
	case errors.Is(err, errHeld):
		report.setResult(ResultDone, ReasonHeld)
		return *report, nil
	case errors.Is(err, errAlreadyRunning):
		report.setResult(ResultDone, ReasonAlreadyRunning)
		report.note("%v", err)
		return *report, nil
	case errors.As(err, &refused):
		report.setResult(ResultRefused, refused.reason)
		report.note("%s", refused.message)
		return *report, nil
	case errors.As(err, &early):
		r.stop(ctx, early.reason)
		return *report, nil
	case errors.Is(err, errClockMovedBack):
		report.setResult(ResultRefused, ReasonClockMovedBack)
		report.note("%v during the run. Check the database's clock", err)
		return *report, nil
	case r.wasInterrupted(ctx, err):
		r.stop(ctx, ReasonInterrupted)
		return *report, nil
	}
	report.Message = ""
	if ctx.Err() != nil && report.OutcomeUnknown {
		report.setResult(ResultFailed, ReasonInterrupted)
		report.note("the run was interrupted, and the database did not respond within a second. Check the database")
	} else {
		failure := postgres.Classify(err)
		report.setResult(ResultFailed, failure.Reason)
		report.note("%s", failure.Message)
	}
	report.note("deleted %s before the failure", display.Count(report.RowsDeleted, "record"))
	if report.OutcomeUnknown {
		report.note("it is not known whether the last batch was committed; it contained only expired records")
	}
	name := pgx.Identifier{r.options.Contract.Schema, r.options.Contract.Table}.Sanitize()
	return *report, fmt.Errorf("prune %s: %w", name, err)
}
