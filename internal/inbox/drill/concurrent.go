package drill

import (
	"context"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
)

const (
	// holdDuration is how long the first worker keeps its transaction open once it blocks the second.
	holdDuration = 50 * time.Millisecond
	// watchInterval is the polling interval for pg_blocking_pids.
	watchInterval = 2 * time.Millisecond
	// watchTimeout is the time within which the second INSERT must finish or block on the first.
	watchTimeout = 2 * time.Second
)

// firstCommits checks that the second worker gets a unique violation and can still commit. With a
// plain INSERT this holds at every isolation level.
func (t *target) firstCommits(ctx context.Context) (string, error) {
	second, err := t.compete(ctx, t.first.commit)
	if err != nil {
		return "", err
	}
	if !second.duplicate {
		return "", violated(ReasonDuplicateAccepted, "after the first committed, %s", second)
	}
	return "the second worker waited; " + second.String(), t.second.commit(ctx)
}

func (t *target) firstRollsBack(ctx context.Context) (string, error) {
	second, err := t.compete(ctx, t.first.rollback)
	if err != nil {
		return "", err
	}
	if !second.stored() {
		return "", violated(ReasonNotRolledBack, "after the first rolled back, %s", second)
	}
	if err := t.second.commit(ctx); err != nil {
		return "", err
	}
	return "the second worker waited; " + second.String(),
		t.expectCommitted(ctx, 1, ReasonRecordNotStored, "after the second committed", recordID)
}

// compete has both workers insert the same record and checks that the second blocks. It then calls
// end to finish the first transaction and returns the second worker's outcome.
func (t *target) compete(ctx context.Context, end func(context.Context) error) (outcome, error) {
	if err := t.first.record(ctx, recordID); err != nil {
		return outcome{}, err
	}
	if err := t.second.begin(ctx); err != nil {
		return outcome{}, err
	}
	ended := make(chan insertResult, 1)
	go func() {
		result, err := t.second.insert(ctx, recordID)
		ended <- insertResult{result, err}
	}()
	early, watchErr := t.watch(ctx, ended)
	if early != nil {
		if early.err != nil {
			return outcome{}, early.err
		}
		return outcome{}, violated(ReasonNoWait,
			"the second did not wait although the first's transaction was open: %s", early.outcome)
	}
	if watchErr == nil {
		time.Sleep(holdDuration)
		watchErr = end(ctx)
	}
	if watchErr != nil {
		_ = t.first.rollback(ctx) // unblocks the second worker's INSERT
	}
	second := <-ended // limited by its lock timeout and its statement timeout
	if watchErr != nil {
		return outcome{}, watchErr
	}
	return second.outcome, second.err
}

// insertResult is the result of the second worker's INSERT.
type insertResult struct {
	outcome outcome
	err     error
}

// watch waits until the first worker blocks the second. If the second INSERT finishes instead, watch
// returns its result.
func (t *target) watch(ctx context.Context, ended <-chan insertResult) (early *insertResult, err error) {
	ctx, cancel := t.run.roundTrip(ctx)
	defer cancel()
	var waitsFor []int32
	for started := time.Now(); time.Since(started) < watchTimeout; {
		if err := t.run.lockTx.QueryRow(ctx, `SELECT pg_blocking_pids($1::int)`, t.second.pid).Scan(&waitsFor); err != nil {
			return nil, err
		}
		if slices.Contains(waitsFor, t.first.pid) {
			return nil, nil
		}
		select {
		case result := <-ended:
			return &result, nil
		case <-time.After(watchInterval):
		}
	}
	if len(waitsFor) == 0 {
		return nil, abortf(ReasonNoAnswer,
			"the second worker's INSERT got no answer within %s although it waits for no lock: "+
				"check the load of the server", watchTimeout)
	}
	return nil, abortf(errclass.ReasonLockTimeout,
		"the second worker's INSERT waits for another session (pid %d) instead of the first worker's%s",
		waitsFor[0], t.run.lockHolder(ctx))
}
