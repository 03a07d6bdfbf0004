//go:build integration

package postgres_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestTryAcquire_AllowsTwoOwnersPerDatabase(t *testing.T) {
	t.Parallel()
	config := connect.Config(t, pgtest.Shared(t).NewDatabase(t))
	p := newPools(t, postgres.PoolOptions{})
	releaseA, releaseB := p.TryAcquire("a", config), p.TryAcquire("b", config)
	for _, owner := range []string{"c", "d", "e", "f"} {
		must.Equal(t, p.TryAcquire(owner, config) == nil, true, owner+" waits")
	}
	releaseA()
	releaseB()
	freeSlots := 0
	for _, owner := range []string{"f", "c", "d", "e"} { // f retries before it is notified
		if p.TryAcquire(owner, config) != nil {
			freeSlots++
		}
	}
	must.Equal(t, freeSlots, 2, "free slots")
}

func TestTryAcquire_NotifiesOnlyQueuedOwners(t *testing.T) {
	t.Parallel()
	config := connect.Config(t, pgtest.Shared(t).NewDatabase(t))
	p := newPools(t, postgres.PoolOptions{Clock: new(manualClock).now})
	watchCtx, stop := context.WithCancel(t.Context())
	defer stop()
	notified := &notifications{}
	go p.Watch(watchCtx, time.Hour, notified.record)
	wait.Until(t, "Watch runs", func() bool { return p.Watched() })
	assertQueued := func(owner string) {
		t.Helper()
		must.Equal(t, p.TryAcquire(owner, config) == nil, true, owner+" waits")
	}
	wantNotified := func(owners ...string) {
		t.Helper()
		wait.Until(t, fmt.Sprintf("%v are notified", owners), func() bool { return slices.Equal(notified.sorted(), owners) })
	}
	releaseA, releaseB := p.TryAcquire("a", config), p.TryAcquire("b", config)
	assertQueued("deleted")
	assertQueued("c")
	assertQueued("d")
	p.Forget("deleted")
	releaseA()
	wantNotified("c")
	assertQueued("d") // d retries on its own, just before c
	releaseC := p.TryAcquire("c", config)
	releaseB()
	wantNotified("c", "d")
	releaseC()
}

// A starting manager requests all databases of a server at once.
func TestPools_LimitDialsUnlessServerHangs(t *testing.T) {
	t.Parallel()
	const targets, maxDials = 40, 8
	clock := new(manualClock)
	p := newPools(t, postgres.PoolOptions{Clock: clock.now, Limits: postgres.Limits{ConnectTimeout: time.Minute}})
	address, connections := countingHost(t)
	for n := range targets {
		target := connect.Config(t, fmt.Sprintf("postgresql://u:p@%s/d%d?sslmode=disable", address, n))
		go func() { _, _ = p.Get(t.Context(), target.Database(), target) }()
	}
	connected := func(count int64) func() bool { return func() bool { return connections.Load() >= count } }
	if !wait.Within(time.Minute, 10*time.Millisecond, connected(maxDials)) {
		t.Fatalf("%d connections, want %d", connections.Load(), maxDials)
	}
	time.Sleep(500 * time.Millisecond) // gives an excess dial time to appear
	must.Equal(t, connections.Load(), maxDials, "connections while the server may still answer")

	clock.advance(2 * time.Second)
	if !wait.Within(time.Minute, 10*time.Millisecond, connected(targets)) {
		t.Errorf("%d connections to an unresponsive server, want %d", connections.Load(), targets)
	}
}

// After an outage, all databases of a server are redialed at once.
func TestPools_LimitRedials(t *testing.T) {
	t.Parallel()
	const targets, timeout = 16, time.Second
	clock := new(manualClock)
	p := newPools(t, postgres.PoolOptions{Clock: clock.now, Limits: postgres.Limits{ConnectTimeout: timeout}})
	address, connections := countingHost(t)
	var callers sync.WaitGroup
	getAll := func() {
		for n := range targets {
			target := connect.Config(t, fmt.Sprintf("postgresql://u:p@%s/d%d?sslmode=disable", address, n))
			callers.Go(func() { _, _ = p.Get(t.Context(), target.Database(), target) })
		}
	}
	getAll()
	callers.Wait()
	clock.advance(time.Minute)
	first := connections.Load()
	start := time.Now()
	getAll()
	wait.Until(t, "all targets are redialed", func() bool {
		dials := connections.Load() - first
		if dials > 8 && time.Since(start) < timeout {
			t.Fatalf("%d dials before the first timeout, want at most 8", dials)
		}
		return dials >= targets
	})
	callers.Wait()
}
