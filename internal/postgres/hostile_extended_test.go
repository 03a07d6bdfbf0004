//go:build integration && extended

package postgres_test

import (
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
func TestOpen_IsolatesHostileServers(t *testing.T) {
	addresses := hostile.Run(t, hostile.Postgres())
	// Only the hostile URLs have a short connect timeout, so that a busy machine cannot fail the healthy
	// database. The response timeout applies to both.
	limits := postgres.Short()
	limits.ConnectTimeout, limits.ResponseTimeout = time.Minute, 5*time.Second
	healthy := connect.Config(t, pgtest.Shared(t).NewDatabase(t))
	must.Succeed(t, readFacts(t.Context(), healthy, limits))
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
			group.Go(func() { mustFailCleanly(t, name, address, c, limits, timeout) })
		}
		for range 20 {
			if err := readFacts(t.Context(), healthy, limits); err != nil {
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

func mustFailCleanly(t *testing.T, name, address string, c *postgres.Config, limits postgres.Limits, timeout time.Duration) {
	var err error
	waited := waitedFor(func() { err = readFacts(t.Context(), c, limits) })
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
func TestOpen_LimitsConcurrentLargeResponses(t *testing.T) {
	servers := map[string]hostile.Behavior{}
	for i := range 32 {
		servers[fmt.Sprint(i)] = hostile.Postgres()["query: unfinished 1 MB row"]
	}
	addresses := hostile.Run(t, servers)
	retained := hostile.PeakLiveHeap(func() {
		var group sync.WaitGroup
		for name, address := range addresses {
			c := connect.Config(t, "postgresql://inbox:Xk29-fqLm-77@"+address+"/shop?sslmode=disable")
			group.Go(func() { mustFailCleanly(t, name, address, c, hostileLimits(), hostileTimeout) })
		}
		group.Wait()
	})
	t.Logf("%d servers retained %d KiB", len(addresses), retained>>10)
	if retained > maxRetained {
		t.Errorf("retained %d MiB, want at most %d", retained>>20, maxRetained>>20)
	}
}
