package pruner

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// SQLSTATE codes that a run handles.
const (
	serializationFailure = "40001"
	deadlockDetected     = "40P01"
	lockNotAvailable     = "55P03"
	queryCanceled        = "57014"
	featureNotSupported  = "0A000" // also raised when a prepared statement's result type changes
)

const (
	// maxSmallestAttempts is how often a batch of size 1 is attempted.
	maxSmallestAttempts = 3
	// maxFailures is the number of consecutive failed batches that ends a run. skipLocked skips twice
	// as many records each time, so this is enough to get past a million locked records.
	maxFailures = 60
	minBackoff  = 20 * time.Millisecond
	maxBackoff  = 250 * time.Millisecond
)

// waitingForLock is the value of Progress.Waiting during a lock wait.
const waitingForLock = "a lock held by another session"

// sqlState returns the SQLSTATE of a PostgreSQL error, or "" for any other error.
func sqlState(err error) string {
	var pgErr *pgconn.PgError
	if errors.As(err, &pgErr) {
		return pgErr.Code
	}
	return ""
}

// isContention reports whether another session caused the error, so that a retry can succeed.
func isContention(err error) bool {
	code := sqlState(err)
	return code == lockNotAvailable || code == serializationFailure || code == deadlockDetected
}

// retry repeats attempt while it fails from contention. If the run must stop first, the error is a
// *stopped.
func (r *run) retry(ctx context.Context, attempt func() error) error {
	for {
		err := attempt()
		if !isContention(err) {
			return err
		}
		reason := r.stopReason(ctx)
		if reason == ReasonTimeLimit {
			return &stopped{reason: ReasonLockTimeout}
		}
		if reason != "" {
			return &stopped{reason: reason}
		}
		r.progress(Progress{RowsDeleted: r.report.RowsDeleted, Waiting: waitingForLock})
		r.sleep(ctx, maxBackoff)
	}
}

// retryState tracks the failures since the last successful batch.
type retryState struct {
	failures         int
	smallestAttempts int // failures at batch size 1
	skipSize         int // number of records to skip next
	backoff          time.Duration
	locked           bool // the last failure was a lock timeout
}

func newRetryState() retryState { return retryState{skipSize: 1, backoff: minBackoff} }

// handleBatchError prepares the next attempt after a failed batch: it shrinks the batch, and skips
// records that stay locked. It returns a stop reason or an error if the run cannot continue.
func (r *run) handleBatchError(
	ctx context.Context, ranges *rangeDeleter, p *pacer, retries *retryState, cause error,
) (reason string, err error) {
	code := sqlState(cause)
	switch {
	case errors.Is(cause, errLeasesChanged):
		return "", r.recheckLeases(ctx)
	case code == featureNotSupported:
		return "", cmp.Or(r.session.checkUnchanged(ctx, r.table), cause)
	case !isContention(cause) && code != queryCanceled:
		return "", cause
	}

	r.report.Retries++
	retries.failures++
	retries.locked = code == lockNotAvailable
	retries.backoff = min(retries.backoff*2, maxBackoff)
	if p.size == 1 {
		retries.smallestAttempts++
	}
	p.failed()

	exhausted := retries.failures > maxFailures
	stuck := retries.smallestAttempts >= maxSmallestAttempts
	switch {
	case (exhausted || stuck) && !retries.locked:
		return "", cause
	case exhausted:
		return ReasonLockTimeout, nil
	case stuck:
		if err = r.skipLocked(ctx, ranges, retries); err != nil {
			return "", err
		}
	}
	r.progress(Progress{RowsDeleted: r.report.RowsDeleted, Waiting: waitingForLock})
	r.sleep(ctx, retries.backoff)
	return "", nil
}

// skipLocked skips locked records, twice as many on each consecutive call. While the whole table
// is locked, the run keeps its position instead.
func (r *run) skipLocked(ctx context.Context, ranges *rangeDeleter, retries *retryState) error {
	err := r.deleter.probeTableLocks(ctx)
	if err == nil {
		err = ranges.skip(ctx, retries.skipSize)
	}
	if sqlState(err) == lockNotAvailable {
		retries.failures = 0
		return nil
	}
	retries.skipSize = min(retries.skipSize*2, 1<<30)
	return err
}
