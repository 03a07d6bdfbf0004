package pruner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/postgres"
)

// Prune renews the records of waiting messages if o.Renewal is set, and then deletes the expired
// records of the table, oldest first.
//
// It refuses to start unless the retention covers the required window and the table is an inbox that
// the role can write. After any other problem with the table, the privileges or the clock, it renews
// but refuses to delete. When ctx is canceled, the run stops after the current batch. If progress is
// not nil, it is called after every batch.
//
// Prune needs exclusive use of conn. It returns an error if and only if the result is Failed; the
// report then counts the records that were deleted before the failure.
func Prune(ctx context.Context, conn *pgx.Conn, o Options, progress func(Progress)) (Report, error) {
	r := newRun(conn, o, progress)
	err := r.prune(ctx)
	return r.complete(ctx, err)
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
	options       Options
	conn          *pgx.Conn
	progress      func(Progress)
	started       time.Time
	until         time.Time // the time limit
	session       *session
	table         table
	cutoff        time.Time // records handled before it are expired
	deleter       *deleter
	expiredLeases []string // message ids of expired lease rows
	replicas      replicaMonitor
	report        Report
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
	if r.options.Renewal != nil {
		// Renew before taking the advisory lock, so that another resource's run on the same table cannot
		// prevent the renewal.
		if err = r.renew(ctx); err != nil {
			return err
		}
	}
	if r.options.RenewOnly {
		r.report.setResult(ResultDone, ReasonCompleted)
		return nil
	}
	if r.table.deletionRefusal != nil {
		return r.table.deletionRefusal
	}
	if !r.options.DryRun { // A trial must not keep a real run from deleting.
		unlock, lockErr := takeLock(ctx, r.session, r.table)
		if lockErr != nil {
			return lockErr
		}
		defer func() { err = cmp.Or(err, unlock(ctx)) }()
	}
	ranges, err := r.prepare(ctx)
	if err != nil {
		return err
	}
	if err = r.deleteExpired(ctx, ranges); err != nil {
		return err
	}
	return r.conclude(ctx)
}

// setCutoff sets the time before which records are deleted: now minus the retention, or the leases'
// safe cutoff if that is earlier.
func (r *run) setCutoff(ctx context.Context) error {
	now, err := readClock(ctx, r.session)
	if err != nil {
		return err
	}
	r.session.earliest = now
	safe, err := r.readLeases(ctx)
	if err != nil {
		return err
	}
	age := r.options.Retention
	if safe.set {
		if safe.at.IsZero() {
			return fmt.Errorf("%w %s", errHeld, safe.why)
		}
		if held := now.Sub(safe.at); held > age {
			age = held
			r.report.note("records from %s on are kept %s", safe.at.Format(time.RFC3339), safe.why)
		}
	}
	r.cutoff = expiry(now, age)
	return nil
}

// prepare determines the cutoff and where deletion begins.
func (r *run) prepare(ctx context.Context) (ranges *rangeDeleter, err error) {
	r.deleter = &deleter{dryRun: r.options.DryRun, session: r.session, table: r.table}
	if err = r.setCutoff(ctx); err != nil {
		return nil, err
	}
	r.report.Cutoff = &r.cutoff
	err = r.retry(ctx, func() (err error) {
		ranges, err = newRangeDeleter(ctx, r.deleter, r.cutoff)
		return err
	})
	return ranges, err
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
		report.note("%v", err)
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
