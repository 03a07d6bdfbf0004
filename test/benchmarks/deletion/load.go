package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	workers           = 4
	messagesPerSecond = 500
	// warmUp is how long the workers run before their latency is recorded.
	warmUp = time.Second
)

const insertSQL = `INSERT INTO messenger_inbox (consumer, message_id, handled_at) VALUES ('orders', $1, $2)`

// underLoad measures how pruning and a steady stream of inserts affect each other.
func (b *benchmark) underLoad(ctx context.Context) error {
	bare, err := b.measureRate(ctx, 1, bareDelete)
	if err != nil {
		return err
	}
	var idleP99, p50, p99, rates samples
	for range b.rounds {
		idle, pruning, perSecond, roundErr := b.loadRound(ctx)
		if roundErr != nil {
			return roundErr
		}
		idleP99 = append(idleP99, idle.quantile(0.99))
		p50 = append(p50, pruning.quantile(0.5)/idle.quantile(0.5))
		p99 = append(p99, pruning.quantile(0.99)/idle.quantile(0.99))
		rates = append(rates, perSecond/bare.perSecond)
	}
	printHeader(fmt.Sprintf("Pruning during %d inserts/s", messagesPerSecond),
		"Idle insert p99, ms", "p50 relative to idle", "p99 relative to idle", "Rate relative to a bare DELETE")
	fmt.Printf("| %s | %s | %s | %s |\n", idleP99, p50, p99, rates)
	return nil
}

func (b *benchmark) loadRound(ctx context.Context) (idle, pruning samples, perSecond float64, err error) {
	conn, err := b.freshTable(ctx, 1)
	if err != nil {
		return nil, nil, 0, err
	}
	defer disconnect(ctx, conn)
	insert := func(worker *pgx.Conn, id string) error {
		_, insertErr := worker.Exec(ctx, insertSQL, id, ago(0))
		return insertErr
	}
	if idle, err = b.latencyDuring(ctx, insert, func() error { return sleep(ctx, b.duration) }); err != nil {
		return nil, nil, 0, err
	}
	pruning, err = b.latencyDuring(ctx, insert, func() error {
		started := time.Now()
		rows, pruneErr := prune(ctx, conn, pruneOptions(1, b.duration))
		perSecond = float64(rows) / time.Since(started).Seconds()
		return pruneErr
	})
	return idle, pruning, perSecond, err
}

// handler processes one message on a worker's connection.
type handler func(worker *pgx.Conn, id string) error

// latencyDuring returns the latencies, in milliseconds, of the messages that arrive while work runs.
// Messages arrive at a fixed rate in one queue, and the wait for a free worker counts.
func (b *benchmark) latencyDuring(ctx context.Context, handle handler, work func() error) (samples, error) {
	var (
		group     sync.WaitGroup
		recording atomic.Bool
		latencies [workers]samples
		errs      [workers]error
	)
	running, stop := context.WithCancel(ctx)
	defer stop()
	queue := arrivals(running)
	for n := range workers {
		group.Go(func() { latencies[n], errs[n] = b.consume(ctx, queue, handle, &recording) })
	}
	err := sleep(ctx, warmUp)
	if err == nil {
		recording.Store(true)
		err = work()
	}
	stop()
	group.Wait()

	var all samples
	for n := range workers {
		all, err = append(all, latencies[n]...), errors.Join(err, errs[n])
	}
	if err == nil && len(all) == 0 {
		err = errors.New("no message arrived during the measurement; raise -records")
	}
	return all, err
}

// arrivals delivers the arrival times of messages until ctx ends.
func arrivals(ctx context.Context) <-chan time.Time {
	queue := make(chan time.Time)
	go func() {
		defer close(queue)
		for due := time.Now(); sleep(ctx, time.Until(due)) == nil; due = due.Add(time.Second / messagesPerSecond) {
			select {
			case queue <- due:
			case <-ctx.Done():
			}
		}
	}()
	return queue
}

func (b *benchmark) consume(ctx context.Context, queue <-chan time.Time, handle handler, recording *atomic.Bool) (samples, error) {
	conn, err := pgx.Connect(ctx, b.server.URL(measured))
	if err != nil {
		return nil, err
	}
	defer disconnect(ctx, conn)
	var latencies samples
	for arrived := range queue {
		if err = handle(conn, fmt.Sprint(arrived.UnixNano())); err != nil {
			return nil, err
		}
		if recording.Load() {
			latencies = append(latencies, 1000*time.Since(arrived).Seconds())
		}
	}
	return latencies, nil
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}
