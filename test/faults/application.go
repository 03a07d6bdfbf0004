package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/faults/brokers"
	"github.com/messaginginbox/operator/test/faults/worker"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/consumer"
)

const (
	transport    = "orders"
	failureQueue = "_failed"
)

// application is the system under test: a database with an inbox table created by dbschema, and one
// queue on one broker.
type application struct {
	kind   brokers.Kind
	url    string // database URL
	db     *pgx.Conn
	broker consumer.Broker // used for publishing
	config worker.Config   // base configuration for workers
	random *rand.Rand

	mutex     sync.Mutex
	events    []worker.Event // from all workers
	published []string       // order numbers
}

// newApplication creates the database, its tables and the queue.
func newApplication(ctx context.Context, e *environment, kind brokers.Kind, seed uint64) (*application, error) {
	name := fmt.Sprintf("application_%d", e.started.Add(1))
	if err := e.postgres.CreateDatabase(ctx, name); err != nil {
		return nil, err
	}
	a := &application{kind: kind, url: e.postgres.URL(name), random: rand.New(rand.NewPCG(seed, 1))} // #nosec G404 -- not a secret
	a.config = worker.Config{
		Broker: e.address(kind, a.url), Queue: name, FailureQueue: name + failureQueue,
		DatabaseURL: a.url, Transport: transport, ChargeTimeout: 5 * time.Second,
	}
	a.config.Broker.Consumer = "publisher"
	var err error
	if a.db, err = a.connect(ctx, "faults"); err != nil {
		return nil, err
	}
	if err := a.setUp(ctx); err != nil {
		return nil, errors.Join(err, a.db.Close(ctx))
	}
	return a, nil
}

func (a *application) connect(ctx context.Context, name string) (*pgx.Conn, error) {
	target, err := connect.Parse(a.url)
	if err != nil {
		return nil, err
	}
	return target.Connect(ctx, postgres.Limits{ApplicationName: name, StatementTimeout: time.Minute})
}

func (a *application) setUp(ctx context.Context) error {
	observed, err := dbschema.Inspect(ctx, a.db, consumer.DefaultInbox)
	if err != nil {
		return err
	}
	plan := dbschema.Compare(consumer.DefaultInbox, observed).Plan
	if _, err = dbschema.Apply(ctx, a.db, consumer.DefaultInbox, plan.Digest(), dbschema.ApplyOptions{}); err != nil {
		return err
	}
	if err = consumer.SetupShipments(ctx, a.db); err != nil {
		return err
	}
	if err = consumer.NewDoctrine(a.db, a.config.Queue, 0).Setup(ctx); err != nil {
		return err
	}
	a.broker, err = a.config.Broker.Open(ctx, a.config.Queue)
	return err
}

func (a *application) close(ctx context.Context) error {
	return errors.Join(a.broker.Close(ctx), a.db.Close(ctx))
}

// publish sends new orders. Each order is sent copies times with the same message ID.
func (a *application) publish(ctx context.Context, orders, copies int) error {
	for range orders {
		message := consumer.Message{ID: consumer.NewMessageID(), Body: fmt.Sprintf("order-%d", len(a.published)+1)}
		for range copies {
			if err := a.broker.Publish(ctx, message, 0); err != nil {
				return err
			}
		}
		a.published = append(a.published, message.Body)
	}
	return nil
}

// start starts a worker. name is its Redis consumer name: a worker that reuses a name immediately
// receives that name's unacknowledged messages.
func (a *application) start(name string, configure func(*worker.Config), observe func(worker.Event)) (*worker.Process, error) {
	config := a.config
	config.Broker.Consumer = name
	config.Seed = a.random.Uint64()
	if configure != nil {
		configure(&config)
	}
	return worker.Start(config, func(event worker.Event) {
		a.mutex.Lock()
		a.events = append(a.events, event)
		a.mutex.Unlock()
		if observe != nil {
			observe(event)
		}
	})
}

// drain empties the queue and then the failure queue, with workers that do not crash.
func (a *application) drain(ctx context.Context, configure func(*worker.Config)) error {
	for _, queue := range []string{a.config.Queue, a.config.FailureQueue} {
		p, err := a.start("drain", func(config *worker.Config) {
			if configure != nil {
				configure(config)
			}
			config.LoseAcks, config.StepDelay, config.UntilDrained = 0, 0, true
			config.Queue, config.FailureQueue = queue, ""
			config.Broker.MaxRetries = 10
		}, nil)
		if err != nil {
			return err
		}
		if _, err := p.Wait(ctx); err != nil {
			return fmt.Errorf("drain %s: %w", queue, err)
		}
	}
	return nil
}

// count returns the number of events that satisfy condition.
func (a *application) count(condition func(worker.Event) bool) int {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	n := 0
	for _, event := range a.events {
		if condition(event) {
			n++
		}
	}
	return n
}

func (a *application) outcomes(outcome consumer.Outcome) int {
	return a.count(func(event worker.Event) bool { return event.Outcome == outcome })
}

func (a *application) failures() int {
	return a.count(func(event worker.Event) bool { return event.Failure != "" })
}

// totals compares the published orders with their effects and inbox records.
type totals struct {
	orders, effects, duplicated, lost, records int
}

// exactlyOnce reports whether each order has exactly one effect and one record.
func (sum totals) exactlyOnce() bool {
	return sum.duplicated == 0 && sum.lost == 0 && sum.effects == sum.orders && sum.records == sum.orders
}

func (sum totals) String() string {
	return fmt.Sprintf("%d orders, %d effects (%d duplicated, %d lost), %d records", sum.orders, sum.effects,
		sum.duplicated, sum.lost, sum.records)
}

// totals counts the rows in the shipments and inbox tables.
func (a *application) totals(ctx context.Context) (totals, error) {
	sum := totals{orders: len(a.published)}
	err := a.db.QueryRow(ctx, `SELECT coalesce(sum(n), 0)::bigint, count(*) FILTER (WHERE n > 1), count(*) FILTER (WHERE n = 0),
			(SELECT count(*) FROM messenger_inbox WHERE consumer <> 'messaginginbox.lease')
		FROM (SELECT count(shipments.id) AS n FROM unnest($1::text[]) published (order_number)
			LEFT JOIN shipments USING (order_number) GROUP BY order_number) orders`, a.published).
		Scan(&sum.effects, &sum.duplicated, &sum.lost, &sum.records)
	if err != nil {
		return sum, fmt.Errorf("count effects and records: %w", err)
	}
	return sum, nil
}
