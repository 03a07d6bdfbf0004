package consumer

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
)

// pollInterval is how long an idle worker sleeps, like Symfony's --sleep option.
const pollInterval = 200 * time.Millisecond

// Shop is a sample application that ships one order per message. It creates the tables
// messenger_messages and shipments, and leaves the inbox table to the operator.
type Shop struct {
	// DatabaseURL is used by both the handlers and the queue.
	DatabaseURL string
	// Queue is the queue name, and also the transport name in the inbox.
	Queue string
	// RedeliverTimeout is the time after which an unacknowledged order is redelivered, in whole seconds.
	RedeliverTimeout time.Duration
}

// Stats holds the row counts of a Shop's tables.
type Stats struct {
	Shipments
	// Records is the number of inbox records of the shop's transport.
	Records int64
	// Waiting is the number of queued orders, including those whose acknowledgement was lost.
	Waiting int64
}

// Publish sends count orders with unique numbers.
func (s Shop) Publish(ctx context.Context, count int) error {
	return s.withConnection(ctx, func(broker *Doctrine, _ *pgx.Conn) error {
		for range count {
			id := NewMessageID()
			if err := broker.Publish(ctx, Message{ID: id, Body: "order-" + id}, 0); err != nil {
				return err
			}
		}
		return nil
	})
}

// Work handles orders until the queue is empty, and counts the outcomes.
func (s Shop) Work(ctx context.Context) (map[Outcome]int, error) { return s.work(ctx, false) }

// WorkAndCrash is like Work, but the worker crashes between its first commit and the acknowledgement.
func (s Shop) WorkAndCrash(ctx context.Context) (map[Outcome]int, error) { return s.work(ctx, true) }

func (s Shop) work(ctx context.Context, crash bool) (map[Outcome]int, error) {
	done, crashed := map[Outcome]int{}, false
	err := s.withConnection(ctx, func(broker *Doctrine, connection *pgx.Conn) error {
		worker := &Worker{
			Transport: s.Queue, Broker: broker, Database: connection,
			Handle: Ship, MaxRetries: 3, RetryDelay: time.Second,
			Trace: func(step Step, _ Delivery) {
				if crash && step == StepCommitted {
					_ = connection.Close(ctx) // simulate the process exiting
					crashed = true
				}
			},
		}
		return drain(ctx, worker, done, &crashed)
	})
	return done, err
}

// drain handles orders until the queue is empty or the worker crashes, and counts the outcomes in done.
func drain(ctx context.Context, worker *Worker, done map[Outcome]int, crashed *bool) error {
	for {
		outcome, err := worker.HandleNext(ctx)
		switch {
		case *crashed:
			done[Handled]++
			return nil
		case err != nil:
			return err
		case outcome != Idle:
			done[outcome]++
			continue
		}
		if waiting, err := worker.Broker.Waiting(ctx); err != nil || waiting == 0 {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollInterval):
		}
	}
}

// CollectGarbage runs Symfony's garbage collection without handling a message.
func (s Shop) CollectGarbage(ctx context.Context) error {
	return s.withConnection(ctx, func(_ *Doctrine, connection *pgx.Conn) error {
		return pgx.BeginFunc(ctx, connection, func(tx pgx.Tx) error { return collectGarbage(ctx, tx, s.Queue, defaultRetention) })
	})
}

// Stats counts shipments, inbox records and queued orders.
func (s Shop) Stats(ctx context.Context) (stats Stats, err error) {
	err = s.withConnection(ctx, func(broker *Doctrine, connection *pgx.Conn) error {
		if stats.Shipments, err = countShipments(ctx, connection); err != nil {
			return err
		}
		if stats.Waiting, err = broker.Waiting(ctx); err != nil {
			return err
		}
		return connection.QueryRow(ctx, "SELECT count(*) FROM messenger_inbox WHERE consumer = $1", s.Queue).Scan(&stats.Records)
	})
	return stats, err
}

// withConnection connects, creates the shop's tables, calls work and disconnects.
func (s Shop) withConnection(ctx context.Context, work func(*Doctrine, *pgx.Conn) error) error {
	target, err := connect.Parse(s.DatabaseURL)
	if err != nil {
		return err
	}
	connection, err := target.Connect(ctx, postgres.Limits{
		ApplicationName: "shop", LockTimeout: time.Minute, StatementTimeout: time.Minute,
	})
	if err != nil {
		return err
	}
	defer func() { _ = connection.Close(context.WithoutCancel(ctx)) }()
	broker := NewDoctrine(connection, s.Queue, s.RedeliverTimeout)
	if err := errors.Join(broker.Setup(ctx), SetupShipments(ctx, connection)); err != nil {
		return err
	}
	return work(broker, connection)
}
