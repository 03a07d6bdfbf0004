//go:build integration && extended

package postgres_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// maxRetained limits the bytes retained for all hostile servers together.
const maxRetained = 16 << 20

// hostileTimeout is the time that a hostile server gets for a login or a response.
const hostileTimeout = 2 * time.Second

// hostileLimits returns the manager's limits with shorter timeouts.
func hostileLimits() postgres.Limits {
	limits := postgres.Short()
	limits.ConnectTimeout, limits.ResponseTimeout = hostileTimeout, hostileTimeout
	return limits
}

// Each hostile server must fail in time, with a message that names the server but does not quote it.
// Meanwhile memory stays bounded, and every query to a healthy database succeeds.
func TestPools_IsolateHostileServers(t *testing.T) {
	addresses := hostile.Run(t, hostile.Postgres())
	// Only the hostile URLs have a short connect timeout, so that a busy machine cannot fail the healthy
	// database. The response timeout applies to both.
	limits := postgres.Short()
	limits.ConnectTimeout, limits.ResponseTimeout = time.Minute, 5*time.Second
	p := newPools(t, postgres.PoolOptions{Limits: limits})
	healthy := connect.Config(t, pgtest.Shared(t).NewDatabase(t))
	must.Succeed(t, readFacts(t.Context(), p, "healthy", healthy))
	retained := hostile.PeakLiveHeap(func() {
		var group sync.WaitGroup
		for name, address := range addresses {
			mode := "disable"
			if strings.HasPrefix(name, "TLS") {
				mode = "require"
			}
			c := connect.Config(t, "postgresql://inbox:Xk29-fqLm-77@"+address+"/shop?connect_timeout=2&sslmode="+mode)
			timeout := hostileTimeout
			if strings.HasPrefix(name, "query") {
				timeout = limits.ResponseTimeout
			}
			group.Go(func() { mustFailCleanly(t, p, name, address, c, timeout) })
		}
		for range 20 {
			if err := readFacts(t.Context(), p, "healthy", healthy); err != nil {
				t.Errorf("the healthy database failed: %v", err)
			}
			time.Sleep(50 * time.Millisecond) // spreads the queries over the attack
		}
		group.Wait()
	})
	t.Logf("%d servers retained %d KiB", len(addresses), retained>>10)
	if retained > maxRetained {
		t.Errorf("retained %d MiB, want at most %d", retained>>20, maxRetained>>20)
	}
}

// waitedFor calls run and measures its duration by counting short sleeps. On a busy machine the sleeps
// overrun, so the result excludes the time in which the test process could not run.
func waitedFor(run func()) (waited time.Duration) {
	const tick = 20 * time.Millisecond
	done := make(chan struct{})
	go func() {
		defer close(done)
		run()
	}()
	for {
		select {
		case <-done:
			return waited
		case <-time.After(tick):
			waited += tick
		}
	}
}

func mustFailCleanly(t *testing.T, p *postgres.Pools, name, address string, c *postgres.Config, timeout time.Duration) {
	var err error
	waited := waitedFor(func() { err = readFacts(t.Context(), p, name, c) })
	if err == nil {
		t.Errorf("%s: got no error", name)
		return
	}
	if waited > 2*timeout {
		t.Errorf("%s: failed only after %s, with a timeout of %s", name, waited, timeout)
	}
	f := postgres.Classify(postgres.At(c, err))
	t.Logf("%s: %s, %s", name, f.Reason, f.Message)
	if !strings.HasPrefix(f.Message, address+"/shop as inbox: ") {
		t.Errorf("%s: the message does not name the server: %s", name, f.Message)
	}
	if strings.Contains(f.Message, "banner") || len(f.Message) > 600 {
		t.Errorf("%s: the message quotes the response: %s", name, f.Message)
	}
	if f.Reason == errclass.ReasonUnexpectedError {
		t.Errorf("%s: %s", name, f.Message)
	}
}

// There is one server per concurrent reconcile, and each sends the largest allowed message.
func TestPools_LimitConcurrentLargeResponses(t *testing.T) {
	servers := map[string]hostile.Behavior{}
	for i := range 32 {
		servers[fmt.Sprint(i)] = hostile.Postgres()["query: unfinished 1 MB row"]
	}
	p := newPools(t, postgres.PoolOptions{Limits: hostileLimits()})
	addresses := hostile.Run(t, servers)
	retained := hostile.PeakLiveHeap(func() {
		var group sync.WaitGroup
		for name, address := range addresses {
			c := connect.Config(t, "postgresql://inbox:Xk29-fqLm-77@"+address+"/shop?sslmode=disable")
			group.Go(func() { mustFailCleanly(t, p, name, address, c, hostileTimeout) })
		}
		group.Wait()
	})
	t.Logf("%d servers retained %d KiB", len(addresses), retained>>10)
	if retained > maxRetained {
		t.Errorf("retained %d MiB, want at most %d", retained>>20, maxRetained>>20)
	}
}

// An owner that got ErrConnecting must get a result after its notification. Otherwise its resource
// would never get a condition.
func TestGet_ReportsResultForHostileServers(t *testing.T) {
	t.Parallel()
	p := newPools(t, postgres.PoolOptions{Limits: hostileLimits(), Clock: new(manualClock).now})
	notified := startWatch(t, p)
	connecting := map[string]*postgres.Config{}
	for name, address := range hostile.Run(t, hostile.Postgres()) {
		c := connect.Config(t, "postgresql://inbox:Xk29-fqLm-77@"+address+"/shop")
		if _, err := p.Get(t.Context(), name, c); errors.Is(err, postgres.ErrConnecting) {
			connecting[name] = c
		}
	}
	for range connecting {
		name := <-notified
		if _, err := p.Get(t.Context(), name, connecting[name]); errors.Is(err, postgres.ErrConnecting) {
			t.Errorf("%s: got ErrConnecting again", name)
		}
	}
}
