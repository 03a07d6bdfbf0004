package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/messaginginbox/operator/test/faults/external"
	"github.com/messaginginbox/operator/test/faults/worker"
	"github.com/messaginginbox/operator/test/support/consumer"
)

// patience bounds every wait for something that must happen. It is far more than anything takes on a quiet machine.
const patience = 2 * time.Minute

// loseAcknowledgement kills the worker between commit and acknowledgement.
func loseAcknowledgement(ctx context.Context, a *application) (check, error) {
	if err := a.publish(ctx, 1, 1); err != nil {
		return check{}, err
	}
	p, err := a.start("worker", func(config *worker.Config) { config.LoseAcks = 1 }, nil)
	if err != nil {
		return check{}, err
	}
	killed, err := p.Wait(ctx)
	if err != nil {
		return check{}, err
	}
	before, err := a.balance(ctx)
	if err != nil {
		return check{}, err
	}
	if err = a.drain(ctx, nil); err != nil {
		return check{}, err
	}
	after, err := a.balance(ctx)
	skipped := a.outcomes(consumer.Skipped)
	return verdict("commit done, acknowledgement lost",
		"the work is committed when the worker dies; the message comes back once, its proof is found, no second effect",
		killed && before.exact() && after.exact() && skipped == 1,
		"killed by SIGKILL: %t, then %d effect; redeliveries skipped: %d; at the end %s", killed, before.effects, skipped, after), err
}

// failBeforeCommit makes the handler fail after its work.
func failBeforeCommit(ctx context.Context, a *application) (check, error) {
	if err := a.publish(ctx, 1, 1); err != nil {
		return check{}, err
	}
	rejected := make(chan struct{}, 1)
	p, err := a.start("worker", func(config *worker.Config) {
		config.FailFirst = true
		config.Broker.RetryDelay = 2 * time.Second // time to stop it
	}, func(event worker.Event) {
		if event.Outcome == consumer.Retried {
			rejected <- struct{}{}
		}
	})
	if err != nil {
		return check{}, err
	}
	if err = await(ctx, rejected, "the first attempt to fail"); err != nil {
		return check{}, errors.Join(err, p.Stop())
	}
	if err = p.Stop(); err != nil {
		return check{}, err
	}
	between, err := a.balance(ctx)
	if err != nil {
		return check{}, err
	}
	if err = a.drain(ctx, func(config *worker.Config) { config.Broker.RetryDelay = 2 * time.Second }); err != nil {
		return check{}, err
	}
	after, err := a.balance(ctx)
	return verdict("exception before commit",
		"effect and proof of the failed attempt are gone; the retry leaves one of each",
		a.failures() == 1 && between.effects == 0 && between.proofs == 0 && after.exact(),
		"%d attempt failed after its work, then %d effects and %d proofs; after the retry %s", a.failures(), between.effects, between.proofs, after), err
}

// loseBatch kills a worker whose batch handler has buffered a message.
func loseBatch(ctx context.Context, a *application) (check, error) {
	if err := a.publish(ctx, 1, 1); err != nil {
		return check{}, err
	}
	buffered := make(chan struct{})
	signal := sync.OnceFunc(func() { close(buffered) })
	p, err := a.start("worker", func(config *worker.Config) { config.Buffer = true }, func(event worker.Event) {
		if event.Outcome == consumer.Buffered {
			signal()
		}
	})
	if err != nil {
		return check{}, err
	}
	if err = await(ctx, buffered, "the message to be buffered"); err != nil {
		return check{}, errors.Join(err, p.Stop())
	}
	if _, err = p.Kill(); err != nil {
		return check{}, err
	}
	if err = a.drain(ctx, nil); err != nil {
		return check{}, err
	}
	after, err := a.balance(ctx)
	return verdict("worker killed before a batch is flushed",
		"the buffered message leaves no record, so its redelivery has one effect", after.exact(), "%s", after), err
}

// meet lets two workers handle two messages with one id at once. The first holds its
// transaction open until the second waits for it, and then commits or fails.
func meet(ctx context.Context, a *application, firstFails bool) (check, error) {
	if err := a.publish(ctx, 1, 2); err != nil {
		return check{}, err
	}
	if _, err := a.db.Exec(ctx, `SELECT pg_advisory_lock($1::bigint)`, worker.HoldLock); err != nil {
		return check{}, err
	}
	holding := make(chan struct{}, 1)
	first, err := a.start("first", func(config *worker.Config) { config.Hold, config.FailFirst = true, firstFails },
		func(event worker.Event) {
			if event.Step == consumer.StepRecorded {
				select {
				case holding <- struct{}{}:
				default: // its retry records again
				}
			}
		})
	if err != nil {
		return check{}, err
	}
	if err = await(ctx, holding, "the first worker to write its proof"); err != nil {
		return check{}, errors.Join(err, a.letGo(ctx), first.Stop())
	}
	steps := make(chan worker.Event, 100)
	second, err := a.start("second", nil, func(event worker.Event) { steps <- event })
	if err != nil {
		return check{}, errors.Join(err, a.letGo(ctx), first.Stop())
	}
	blocked, wait, outcome, err := a.watchSecond(ctx, steps)
	if err = errors.Join(err, a.letGo(ctx), first.Stop(), second.Stop(), a.drain(ctx, nil)); err != nil {
		return check{}, err
	}
	after, err := a.balance(ctx)
	name, expected, possible := "two consumers with one id, the first commits", "the second waits for the first, is then refused; one effect", outcome == consumer.Skipped
	if firstFails {
		// On a busy machine the retry of the first can be faster than the second, which PostgreSQL has yet to wake.
		name, expected, possible = "two consumers with one id, the first rolls back", "the second waits for the first, then one of them does the work; one effect",
			a.failures() > 0 && (outcome == consumer.Handled || outcome == consumer.Skipped)
	}
	return verdict(name, expected, blocked && wait > 0 && possible && after.exact(),
		"PostgreSQL showed the second waiting for a lock: %t, for %d ms; its outcome: %s; at the end %s", blocked, wait.Milliseconds(), outcome, after), err
}

// letGo ends the hold of a transaction, if there is one.
func (a *application) letGo(ctx context.Context) error {
	_, err := a.db.Exec(context.WithoutCancel(ctx), `SELECT pg_advisory_unlock_all()`)
	return err
}

// watchSecond follows the second worker through its one delivery, and lets the first go as soon as the second waits for it: whether
// PostgreSQL showed it waiting for a lock, how long it took from receiving the message to having the proof, the outcome.
func (a *application) watchSecond(ctx context.Context, steps <-chan worker.Event) (blocked bool, wait time.Duration, outcome consumer.Outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var received time.Time
	for {
		select {
		case event := <-steps:
			switch {
			case event.Step == consumer.StepReceived:
				received = event.At
			case event.Step == consumer.StepRecorded:
				wait = event.At.Sub(received)
			case event.Outcome == consumer.Retried && wait == 0: // what RabbitMQ redelivered is only sent again
			case event.Outcome != "":
				return blocked, wait, event.Outcome, nil
			}
		case <-time.After(20 * time.Millisecond):
			var waiting bool
			if err := a.db.QueryRow(ctx, `SELECT count(*) > 0 FROM pg_stat_activity WHERE datname = current_database()
				AND application_name = 'worker' AND wait_event_type = 'Lock' AND wait_event <> 'advisory'`).Scan(&waiting); err != nil {
				return blocked, wait, "", fmt.Errorf("look for waiting sessions: %w", err)
			}
			if waiting && !blocked {
				blocked = true
				if err := a.letGo(ctx); err != nil {
					return blocked, wait, "", err
				}
			}
		case <-ctx.Done():
			return blocked, wait, "", fmt.Errorf("the second worker did not finish: %w", ctx.Err())
		}
	}
}

// charge calls a service that accepts the charge and does not answer in time.
func charge(ctx context.Context, a *application, idempotencyKey bool) (result check, err error) {
	payments, err := external.StartPayments(ctx)
	if err != nil {
		return check{}, err
	}
	defer func() { err = errors.Join(err, payments.Close()) }()
	if err = a.publish(ctx, 1, 1); err != nil {
		return check{}, err
	}
	err = a.drain(ctx, func(config *worker.Config) {
		config.ChargeURL, config.IdempotencyKey = payments.URL(), idempotencyKey
	})
	if err != nil {
		return check{}, err
	}
	after, err := a.balance(ctx)
	charges := payments.Charges()[a.published[0]]
	name, expected, expectedCharges := "external call accepted, time-out before commit",
		"two charges: what is outside of the transaction the inbox cannot undo; one effect in the database", 2
	if idempotencyKey {
		name, expected, expectedCharges = name+", with an idempotency key", "one charge, one effect in the database", 1
	}
	return verdict(name, expected, charges == expectedCharges && a.failures() == 1 && after.exact(),
		"%d attempt timed out, %d charges; %s", a.failures(), charges, after), err
}

// await waits for a signal with patience.
func await(ctx context.Context, signal <-chan struct{}, what string) error {
	select {
	case <-signal:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(patience):
		return fmt.Errorf("waited %s in vain for %s", patience, what)
	}
}
