package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/messaginginbox/operator/test/faults/worker"
	"github.com/messaginginbox/operator/test/support/consumer"
)

// whilePruning calls prune repeatedly while it runs fault cycles. It stops after the number of cycles,
// or later if more still returns true.
func (a *application) whilePruning(
	ctx context.Context, pause time.Duration, prune func(context.Context) error, cycles int, more func() bool,
) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	done := make(chan error, 1)
	go func() {
		for {
			if err := prune(context.WithoutCancel(ctx)); err != nil {
				stop()
				done <- err
				return
			}
			select {
			case <-ctx.Done():
				done <- nil
				return
			case <-time.After(pause):
			}
		}
	}()
	var failure error
	for n := 0; failure == nil && (n < cycles || more()); n++ {
		failure = a.cycle(ctx)
	}
	stop()
	return errors.Join(<-done, failure)
}

func (a *application) withLostAcks(config *worker.Config) {
	config.FailFirst = true
	config.LoseAcks = 0.7
	config.Broker.RedeliverTimeout, config.Broker.ClaimInterval = loopRedeliverTimeout, loopClaimInterval
	config.Broker.Heartbeat = loopHeartbeat
	config.Broker.RetryDelay, config.Broker.MaxRetries = loopRetryDelay, loopMaxRetries
}

// cycle publishes orders that each fail once and commit on the retry. Most then lose their
// acknowledgement. Workers have unique names, so that Redis redelivers only after its timeout.
func (a *application) cycle(ctx context.Context) error {
	if err := a.publish(ctx, loopOrders, 1); err != nil {
		return err
	}
	// An order that is not committed by the deadline or during the drain is counted as lost.
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		committed, err := a.committed(ctx)
		if err != nil {
			return err
		}
		if committed {
			break
		}
		p, err := a.start(consumer.NewMessageID(), a.withLostAcks, nil)
		if err != nil {
			return err
		}
		if err := a.awaitCrashOrCommits(ctx, p, deadline); err != nil {
			return err
		}
	}
	// Handle early redeliveries now. The others wait until the end of the simulated downtime.
	p, err := a.start(consumer.NewMessageID(), a.withoutLostAcks, nil)
	if err != nil {
		return err
	}
	pause := time.Duration(a.random.Int64N(int64(loopRedeliverTimeout)))
	if err := errors.Join(sleep(ctx, pause), p.Stop()); err != nil {
		return err
	}
	if err := sleep(ctx, loopMaxDowntime-500*time.Millisecond); err != nil { // leave time for the backlog
		return err
	}
	return a.drain(ctx, a.withoutLostAcks)
}

// withoutLostAcks is like withLostAcks, but the worker acknowledges every message.
func (a *application) withoutLostAcks(config *worker.Config) {
	a.withLostAcks(config)
	config.LoseAcks = 0
	config.Broker.Consumer = consumer.NewMessageID()
}

func sleep(ctx context.Context, pause time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(pause):
		return nil
	}
}

// committed reports whether every order was handled at least once.
func (a *application) committed(ctx context.Context) (bool, error) {
	var missing bool
	err := a.db.QueryRow(ctx, `SELECT count(*) > 0 FROM unnest($1::text[]) published (order_number)
		WHERE NOT EXISTS (SELECT FROM shipments WHERE shipments.order_number = published.order_number)`, a.published).Scan(&missing)
	return !missing, err
}

// awaitCrashOrCommits waits until the worker has killed itself, all orders are committed, or the
// deadline has passed.
func (a *application) awaitCrashOrCommits(ctx context.Context, p *worker.Process, deadline time.Time) error {
	for {
		select {
		case <-p.Exited():
			_, err := p.Wait(ctx)
			return err
		case <-time.After(50 * time.Millisecond):
		}
		committed, err := a.committed(ctx)
		if err != nil || committed || time.Now().After(deadline) {
			return errors.Join(err, p.Stop())
		}
	}
}

// redeliveries returns the number of deduplicated redeliveries, and the longest time from a commit
// to such a redelivery.
func (a *application) redeliveries() (skipped int, latest time.Duration) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	commits := map[string]time.Time{}
	for _, event := range a.events {
		if event.Step == consumer.StepCommitted {
			commits[event.MessageID] = event.At
		}
	}
	for _, event := range a.events {
		if event.Outcome == consumer.Skipped {
			skipped++
			latest = max(latest, event.At.Sub(commits[event.MessageID]))
		}
	}
	return skipped, latest
}

// handledAgainWithin counts the messages that were handled again within window of an earlier handling.
func (a *application) handledAgainWithin(window time.Duration) (count int) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	// Record times by message ID, for the current attempt and for the last committed attempt.
	recorded, committed := map[string]time.Time{}, map[string]time.Time{}
	for _, event := range slices.SortedStableFunc(slices.Values(a.events), func(a, sum worker.Event) int { return a.At.Compare(sum.At) }) {
		switch event.Step {
		case consumer.StepRecorded:
			recorded[event.MessageID] = event.At
		case consumer.StepCommitted:
			now := recorded[event.MessageID]
			if before, handled := committed[event.MessageID]; handled && now.Sub(before) <= window {
				count++
			}
			committed[event.MessageID] = now
		}
	}
	return count
}
