package drill

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/database"
)

const (
	// holdOn is how long the first worker keeps its transaction open after the second waits for
	// it.
	holdOn = 50 * time.Millisecond
	// watchInterval is the time between two looks at who waits.
	watchInterval = 2 * time.Millisecond
	// watchLimit is how long the second worker's INSERT may neither wait for the first nor end.
	watchLimit = 2 * time.Second
)

// firstCommits checks that the second worker gets a unique violation and can still commit. With a
// plain INSERT this holds at every isolation level.
func (d *drilled) firstCommits(ctx context.Context) (string, error) {
	second, err := d.compete(ctx, d.first.commit)
	if err != nil {
		return "", err
	}
	if !second.duplicate {
		return "", violated(ReasonDuplicateAccepted, "after the first committed, %s", second)
	}
	return fmt.Sprintf("it waited %.3f s; %s", second.seconds, second), d.second.commit(ctx)
}

func (d *drilled) firstRollsBack(ctx context.Context) (string, error) {
	second, err := d.compete(ctx, d.first.rollback)
	if err != nil {
		return "", err
	}
	if !second.stored() {
		return "", violated(ReasonNotRolledBack, "after the first rolled back, %s", second)
	}
	if err := d.second.commit(ctx); err != nil {
		return "", err
	}
	return fmt.Sprintf("it waited %.3f s; %s", second.seconds, second), d.mustSee(ctx, 1, ReasonProofNotStored, "after the second committed", proofID)
}

// compete lets the second worker insert the record that the first has inserted but not yet
// committed, checks that it waits, ends the first, and returns the outcome of the second.
func (d *drilled) compete(ctx context.Context, end func(context.Context) error) (outcome, error) {
	if err := d.first.record(ctx, proofID); err != nil {
		return outcome{}, err
	}
	if err := d.second.begin(ctx); err != nil {
		return outcome{}, err
	}
	ended := make(chan competitor, 1)
	go func() {
		result, err := d.second.insert(ctx, proofID)
		ended <- competitor{result, err}
	}()
	early, watchErr := d.watch(ctx, ended)
	if early != nil {
		if early.err != nil {
			return outcome{}, early.err
		}
		return outcome{}, violated(ReasonNoWait, "the second did not wait although the first's transaction was open: %s", early.outcome)
	}
	if watchErr == nil {
		time.Sleep(holdOn)
		watchErr = end(ctx)
	}
	if watchErr != nil {
		_ = d.first.rollback(ctx) // releases the second, if the session still exists
	}
	second := <-ended // limited by its lock timeout and its statement timeout
	if watchErr != nil {
		return outcome{}, watchErr
	}
	if second.err == nil {
		d.run.report.LockWaitSeconds = max(d.run.report.LockWaitSeconds, second.outcome.seconds)
	}
	return second.outcome, second.err
}

// competitor is how the second worker's INSERT ended.
type competitor struct {
	outcome outcome
	err     error
}

// watch returns when the second worker waits for the first. If it did not wait, early is its
// answer.
func (d *drilled) watch(ctx context.Context, ended <-chan competitor) (early *competitor, err error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	var waitsFor []int32
	for started := time.Now(); time.Since(started) < watchLimit; {
		if err := d.run.guard.QueryRow(ctx, `SELECT pg_blocking_pids($1::int)`, d.second.pid).Scan(&waitsFor); err != nil {
			return nil, err
		}
		if slices.Contains(waitsFor, d.first.pid) {
			return nil, nil
		}
		select {
		case result := <-ended:
			return &result, nil
		case <-time.After(watchInterval):
		}
	}
	if len(waitsFor) == 0 {
		return nil, hinder(ReasonNoAnswer, "the second worker's INSERT got no answer within %s although it waits for no lock: check the load of the server", watchLimit)
	}
	return nil, hinder(database.ReasonLockTimeout, "the second worker's INSERT waits for another session (pid %d) instead of the first worker's%s", waitsFor[0], d.run.lockHolder(ctx))
}
