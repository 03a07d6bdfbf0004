package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/faults/external"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/consumer"
)

const (
	pollInterval = 20 * time.Millisecond
	// drainedAfter is how long a queue must stay empty to count as drained. A broker needs time to
	// notice that a killed worker has disconnected.
	drainedAfter = time.Second
)

// Main runs the worker and exits if Start created this process. Otherwise it returns immediately.
// Call it first in main and TestMain.
func Main() {
	encoded, set := os.LookupEnv(configVariable)
	if !set {
		return
	}
	var config Config
	err := json.Unmarshal([]byte(encoded), &config)
	if err == nil {
		err = run(context.Background(), config)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "worker:", err)
		os.Exit(1) //revive:disable-line:deep-exit -- this is the main function of a worker
	}
	os.Exit(0) //revive:disable-line:deep-exit -- this is the main function of a worker
}

// run consumes until standard input is closed, which also happens when the parent dies.
func run(ctx context.Context, config Config) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	s := &session{config: config, random: rand.New(rand.NewPCG(config.Seed, 0))} // #nosec G404 -- not a secret
	defer s.close(context.WithoutCancel(ctx))
	if err := s.open(ctx); ctx.Err() != nil {
		return nil // stopped while connecting
	} else if err != nil {
		return err
	}
	emit(Event{Ready: true})
	return s.consume(ctx)
}

// session holds a worker's connections and state.
type session struct {
	config  Config
	random  *rand.Rand
	worker  *consumer.Worker
	current string // ID of the most recent message
}

func (s *session) open(ctx context.Context) error {
	target, err := connect.Parse(s.config.DatabaseURL)
	if err != nil {
		return err
	}
	s.worker = &consumer.Worker{
		Transport: s.config.Transport, Handle: s.config.handle,
		MaxRetries: s.config.Broker.MaxRetries, RetryDelay: s.config.Broker.RetryDelay,
		Trace: s.trace,
		Failed: func(message consumer.Message, err error) {
			emit(Event{Failure: err.Error(), MessageID: message.ID})
		},
	}
	s.worker.Database, err = target.Connect(ctx, postgres.Limits{
		ApplicationName: "worker", LockTimeout: time.Minute, StatementTimeout: time.Minute,
	})
	if err != nil {
		return err
	}
	if s.worker.Broker, err = s.config.Broker.Open(ctx, s.config.Queue); err != nil {
		return err
	}
	if s.config.FailureQueue != "" {
		s.worker.Failure, err = s.config.Broker.Open(ctx, s.config.FailureQueue)
	}
	return err
}

// close closes all open connections.
func (s *session) close(ctx context.Context) {
	if s.worker == nil {
		return
	}
	for _, broker := range []consumer.Broker{s.worker.Broker, s.worker.Failure} {
		if broker != nil {
			_ = broker.Close(ctx)
		}
	}
	if s.worker.Database != nil {
		_ = s.worker.Database.Close(ctx)
	}
}

// trace reports a step, then injects the configured crash or delay.
func (s *session) trace(step consumer.Step, delivery consumer.Delivery) {
	s.current = delivery.ID
	emit(Event{Step: step, MessageID: delivery.ID})
	if step == consumer.StepCommitted && s.random.Float64() < s.config.LoseAcks {
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {} // until the signal arrives
	}
	if s.config.StepDelay > 0 {
		time.Sleep(time.Duration(s.random.Int64N(int64(s.config.StepDelay))))
	}
}

// handle ships the order and injects the configured handler faults.
func (c Config) handle(ctx context.Context, tx pgx.Tx, message consumer.Message) error {
	if c.Buffer {
		return consumer.ErrBuffered
	}
	if c.ChargeURL != "" {
		key := ""
		if c.IdempotencyKey {
			key = message.ID
		}
		if err := external.Charge(ctx, c.ChargeURL, message.Body, key, c.ChargeTimeout); err != nil {
			return err
		}
	}
	if err := consumer.Ship(ctx, tx, message); err != nil {
		return err
	}
	if message.Retries == 0 {
		if c.Hold {
			if _, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock($1::bigint)`, HoldLock); err != nil {
				return err
			}
		}
		if c.FailFirst {
			return errors.New("injected failure of the first attempt")
		}
	}
	return nil
}

// consume handles messages until ctx is canceled. It always finishes the current delivery.
func (s *session) consume(ctx context.Context) error {
	lastSeen := time.Now()
	for ctx.Err() == nil {
		outcome, err := s.worker.HandleNext(context.WithoutCancel(ctx))
		if err != nil {
			return err
		}
		if outcome != consumer.Idle {
			emit(Event{Outcome: outcome, MessageID: s.current})
			lastSeen = time.Now()
			continue
		}
		if s.config.UntilDrained {
			waiting, err := s.worker.Broker.Waiting(context.WithoutCancel(ctx))
			if err != nil {
				return err
			}
			if waiting > 0 {
				lastSeen = time.Now()
			} else if time.Since(lastSeen) > drainedAfter {
				return nil
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(pollInterval):
		}
	}
	return nil
}

// emit writes an event. Errors are ignored: if the parent has died, the worker is about to stop.
func emit(event Event) {
	event.At = time.Now()
	_ = json.NewEncoder(os.Stdout).Encode(event)
}
