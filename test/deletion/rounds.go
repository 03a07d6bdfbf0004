package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/pgtest"
)

// turn is what one way did in one round.
type turn struct {
	alone    float64   // records deleted in a second, with nobody else at work
	beside   float64   // the same beside the inserts
	idle     latencies // of the inserts just before, alone
	inserted latencies // of the inserts during the work
}

// results has the turns of each way.
type results struct {
	ways   []way
	turns  map[string][]turn
	server string
}

func compare(ctx context.Context, chosen []way, records, rounds int, limit time.Duration) (found results, err error) {
	server, err := startServer(ctx)
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, server.Stop()) }()
	from := templates{server: server, records: records}
	if err = from.make(ctx, chosen); err != nil {
		return found, err
	}
	found = results{ways: chosen, turns: map[string][]turn{}}
	if found.server, err = versionOf(ctx, server); err != nil {
		return found, err
	}
	for round := range rounds {
		for n := range found.ways {
			next := found.ways[(n+round)%len(found.ways)]
			one, err := measure(ctx, from, next, limit)
			if err != nil {
				return found, fmt.Errorf("%s: %w", next.name, err)
			}
			found.turns[next.name] = append(found.turns[next.name], one)
			_, _ = fmt.Fprintf(os.Stderr, "round %d: %s: %.0f/s alone, %.0f/s beside inserts with a p99 of %.1f ms (idle %.1f ms)\n",
				round+1, next.name, one.alone, one.beside, one.inserted.quantile(0.99), one.idle.quantile(0.99))
		}
	}
	return found, nil
}

func measure(ctx context.Context, from templates, w way, limit time.Duration) (one turn, err error) {
	url, err := from.copyOf(ctx, w.template)
	if err != nil {
		return one, err
	}
	work := func() (time.Duration, error) {
		started := time.Now()
		failure := w.work(ctx, url, limit)
		return time.Since(started), failure
	}
	if one.alone, err = rate(ctx, url, work); err != nil {
		return one, err
	}
	if url, err = from.copyOf(ctx, w.template); err != nil {
		return one, err
	}
	if one.idle, err = beside(ctx, url, func() error { return sleep(ctx, limit) }); err != nil {
		return one, err
	}
	one.beside, err = rate(ctx, url, func() (took time.Duration, err error) {
		one.inserted, err = beside(ctx, url, func() (err error) {
			took, err = work()
			return err
		})
		return took, err
	})
	return one, err
}

// rate is how many records a way deletes in a second. They are counted before and after: to count takes the
// processors from the other clients.
func rate(ctx context.Context, url string, work func() (time.Duration, error)) (float64, error) {
	before, err := count(ctx, url)
	if err != nil {
		return 0, err
	}
	took, err := work()
	if err != nil {
		return 0, err
	}
	after, err := count(ctx, url)
	return float64(before-after) / took.Seconds(), err
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func versionOf(ctx context.Context, server *pgtest.Server) (version string, err error) {
	err = connected(ctx, server.URL("postgres"), func(conn *pgx.Conn) error {
		return conn.QueryRow(ctx, "SHOW server_version").Scan(&version)
	})
	return version, err
}
