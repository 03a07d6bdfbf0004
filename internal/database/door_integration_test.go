//go:build integration

package database_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/test/connect"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/wait"
)

// A manager that starts asks for the databases of a whole server at once.
func TestFewPoolsConnectToOneServerAtATimeUnlessItIsSilent(t *testing.T) {
	const targets, atOnce = 40, 8
	clock := new(manualClock)
	p := pools(t, database.PoolOptions{Clock: clock.now, Limits: database.Limits{ConnectTimeout: time.Minute}})
	address, connections := countingSilentHost(t)
	for n := range targets {
		target := connect.Config(t, fmt.Sprintf("postgresql://u:p@%s/d%d?sslmode=disable", address, n))
		go func() { _, _ = p.Get(t.Context(), target.Database(), target) }()
	}
	connected := func(count int64) func() bool { return func() bool { return connections.Load() >= count } }
	if !wait.Within(time.Minute, 10*time.Millisecond, connected(atOnce)) {
		t.Fatalf("%d connections, want %d", connections.Load(), atOnce)
	}
	time.Sleep(500 * time.Millisecond) // room for a wrong one
	must.Equal(t, connections.Load(), atOnce, "connections while the server may still answer")

	clock.advance(2 * time.Second)
	if !wait.Within(time.Minute, 10*time.Millisecond, connected(targets)) {
		t.Errorf("%d connections to a server that answers nobody, want %d: they wait for the dead", connections.Load(), targets)
	}
}

// After an outage, the databases of a whole server are tried again at the same time.
func TestFewPoolsComeBackToAServerAtATime(t *testing.T) {
	const targets, timeout = 16, time.Second
	clock := new(manualClock)
	p := pools(t, database.PoolOptions{Clock: clock.now, Limits: database.Limits{ConnectTimeout: timeout}})
	address, connections := countingSilentHost(t)
	var callers sync.WaitGroup
	ask := func() {
		for n := range targets {
			target := connect.Config(t, fmt.Sprintf("postgresql://u:p@%s/d%d?sslmode=disable", address, n))
			callers.Go(func() { _, _ = p.Get(t.Context(), target.Database(), target) })
		}
	}
	ask()
	callers.Wait()
	clock.advance(time.Minute)
	first := connections.Load()
	start := time.Now()
	ask()
	wait.Until(t, "all targets are redialed", func() bool {
		dials := connections.Load() - first
		if dials > 8 && time.Since(start) < timeout {
			t.Fatalf("%d dials before the first timeout, want at most 8", dials)
		}
		return dials >= targets
	})
	callers.Wait()
}
