package pruner

import (
	"context"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/postgres"
)

// span is a half-open range of times.
type span struct {
	from, to time.Time
}

// spans tracks the position of a rangeDeleter.
type spans struct {
	pending []span // the current range comes first
	skipped []span // ranges with locked records
}

// finished reports whether every range has been deleted or skipped.
func (s *spans) finished() bool { return len(s.pending) == 0 }

// advance moves the start of the current range, or removes the range if last is true.
func (s *spans) advance(to time.Time, last bool) {
	if last {
		s.pending = s.pending[1:]
		return
	}
	s.pending[0].from = to
}

// skipTo is like advance, but records the range in between as skipped.
func (s *spans) skipTo(to time.Time, last bool) {
	s.skipped = append(s.skipped, span{from: s.pending[0].from, to: to})
	s.advance(to, last)
}

// requeueSkipped makes the skipped ranges pending again, and reports whether there are any.
func (s *spans) requeueSkipped() bool {
	s.pending = slices.Concat(s.pending, s.skipped)
	s.skipped = nil
	return len(s.pending) > 0
}

// deletePasses is the number of passes over the table. Later passes retry only the skipped ranges.
const deletePasses = 2

// deleteExpired deletes batches until no expired record is left or the run must stop, and sets the result.
func (r *run) deleteExpired(ctx context.Context, ranges *rangeDeleter) error {
	pacing := newPacer(r.options.BatchSize)
	retries := newRetryState()
	for range deletePasses {
		for !ranges.finished() {
			reason, err := r.runBatch(ctx, ranges, pacing, &retries)
			if err != nil {
				return err
			}
			if reason != "" {
				r.stop(ctx, reason)
				return nil
			}
		}
		if !ranges.requeueSkipped() {
			r.report.setResult(ResultDone, ReasonCompleted)
			return nil
		}
	}
	r.stop(ctx, ReasonRecordsLocked)
	return nil
}

// runBatch deletes one batch and pauses. It returns the reason to stop, if any.
func (r *run) runBatch(
	ctx context.Context, ranges *rangeDeleter, p *pacer, retries *retryState,
) (reason string, err error) {
	if reason, err = r.awaitReplicas(ctx); reason != "" || err != nil {
		return reason, err
	}
	switch reason = r.stopReason(ctx); {
	case reason == ReasonTimeLimit && retries.locked:
		return ReasonLockTimeout, nil
	case reason != "":
		return reason, nil
	}
	started := time.Now()
	rows, err := ranges.step(ctx, p.size)
	if err != nil {
		return r.handleBatchError(ctx, ranges, p, retries, err)
	}
	pause := p.succeeded(time.Now(), time.Since(started), r.session.writes.take() > 0)
	*retries = newRetryState()
	r.report.RowsDeleted += rows
	r.report.Batches++
	r.progress(Progress{RowsDeleted: r.report.RowsDeleted})
	if !ranges.finished() {
		r.sleep(ctx, pause)
	}
	return "", nil
}

// stopped is the error that ends a run early, possibly with expired records left.
type stopped struct {
	reason string
}

// Error returns the reason.
func (s *stopped) Error() string { return s.reason }

// stopReason returns the reason why the run must stop now, or "" if it may continue.
func (r *run) stopReason(ctx context.Context) string {
	switch {
	case ctx.Err() != nil:
		return ReasonInterrupted
	case !time.Now().Before(r.until):
		return ReasonTimeLimit
	}
	return ""
}

// stop records in the report that the run ended early.
func (r *run) stop(ctx context.Context, reason string) {
	r.report.setResult(ResultIncomplete, reason)
	r.report.note("%s; the next run continues", map[string]string{
		ReasonTimeLimit:     "the time limit of " + display.Duration(r.options.MaxDuration) + " was reached",
		ReasonInterrupted:   "the run was interrupted",
		ReasonRecordsLocked: "some expired records were locked by other sessions",
		ReasonLockTimeout:   "the run timed out waiting for a lock on the table or its records",
		ReasonTableChanged:  "the table was altered or replaced during the run",
		ReasonReplicaLag: "a replica or an inactive slot in pg_replication_slots lagged by more than " +
			r.options.MaxReplicaLag.String() + " until the time limit",
	}[reason])
	switch reason {
	case ReasonTimeLimit:
		r.report.note("if this persists, raise spec.pruning.maxDuration")
	case ReasonReplicaLag:
		r.report.note("if this persists, repair the replica or drop the unused slot")
	case ReasonLockTimeout, ReasonRecordsLocked:
		r.noteLocks(ctx)
		r.report.note("if this persists, end the transaction that holds the lock")
	}
}

// noteLocks reports the sessions that have locked the table or a partition. It is best effort.
func (r *run) noteLocks(ctx context.Context) {
	if r.conn.IsClosed() || ctx.Err() != nil {
		return
	}
	ctx, done := r.session.requestContext(ctx, r.session.statementTimeout)
	defer done()
	if holders, err := postgres.LockHolders(ctx, r.conn, r.table.oid); err == nil && holders != "" {
		r.report.note("Locked by %s", holders)
	}
}
