//go:build integration

package postgres_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// manualClock is a fake clock.
type manualClock struct{ nanoseconds atomic.Int64 }

func (c *manualClock) now() time.Time           { return time.Unix(1_700_000_000, c.nanoseconds.Load()) }
func (c *manualClock) advance(by time.Duration) { c.nanoseconds.Add(int64(by)) }

// countingHost accepts connections, counts them and never answers.
func countingHost(t *testing.T) (string, *atomic.Int64) {
	t.Helper()
	listener := listen(t)
	connections := new(atomic.Int64)
	accepted := make(chan net.Conn, 100)
	go func() {
		defer close(accepted)
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			connections.Add(1)
			accepted <- conn
		}
	}()
	t.Cleanup(func() {
		_ = listener.Close()
		for conn := range accepted {
			_ = conn.Close()
		}
	})
	return listener.Addr().String(), connections
}

func assertTimeout(t *testing.T, err error, address string) {
	t.Helper()
	f := postgres.Classify(err)
	if f.Class != errclass.Transient || f.Reason != errclass.ReasonUnreachable ||
		!strings.HasPrefix(f.Message, address) || !strings.Contains(f.Message, ": no answer in time (the connection timeout is ") {
		t.Errorf("got %s, %s: %s", f.Class, f.Reason, f.Message)
	}
}

func TestGet_BacksOffExponentially(t *testing.T) {
	t.Parallel()
	clock := new(manualClock)
	p := newPools(t, postgres.PoolOptions{Clock: clock.now, Limits: postgres.Limits{ConnectTimeout: 200 * time.Millisecond}})
	address := unresponsiveHost(t)
	// backoffAfterGet returns the remaining backoff once Get and any dial that it started have ended.
	backoffAfterGet := func(password string) time.Duration {
		t.Helper()
		config := connect.Config(t, "postgresql://u:"+password+"@"+address+"/d?sslmode=disable")
		_, err := p.Get(t.Context(), "a", config)
		assertTimeout(t, err, address)
		wait.Until(t, "the dial has ended", func() bool { return p.Dials() == 0 })
		return p.RetryAfter(config)
	}
	for _, backoff := range []time.Duration{15 * time.Second, 30 * time.Second, time.Minute, time.Minute} {
		must.Equal(t, backoffAfterGet("hunter22"), backoff, "backoff after a dial")
		clock.advance(backoff - time.Nanosecond)
		must.Equal(t, backoffAfterGet("hunter22"), time.Nanosecond, "rest of the backoff, which a dial would restart")
		clock.advance(time.Nanosecond)
	}
	must.Equal(t, backoffAfterGet("hunter22"), time.Minute, "backoff after the last dial")
	must.Equal(t, backoffAfterGet("hunter23"), 15*time.Second, "backoff with another password")
}

func TestGet_WaitsBrieflyForRedial(t *testing.T) {
	t.Parallel()
	clock := new(manualClock)
	p := newPools(t, postgres.PoolOptions{Clock: clock.now, Limits: postgres.Limits{ConnectTimeout: 200 * time.Millisecond}})
	address := unresponsiveHost(t)
	unresponsive := connect.Config(t, "postgresql://u:p@"+address+"/d?sslmode=disable")
	_, err := p.Get(t.Context(), "a", unresponsive)
	assertTimeout(t, err, address)

	clock.advance(15 * time.Second)
	p.SetConnectTimeout(3 * time.Minute)
	_, err = p.Get(t.Context(), "a", unresponsive)
	assertTimeout(t, err, address)
	must.Equal(t, p.Dials(), 1, "dials in progress after Get")
}

func TestGet_DoesNotCacheFastFailure(t *testing.T) {
	t.Parallel()
	url := pgtest.Shared(t).NewDatabase(t)
	role := pgtest.NewRole(t, url)
	p := newPools(t, postgres.PoolOptions{Clock: new(manualClock).now})
	c := connect.Config(t, pgtest.As(t, url, role.Name, "p"))
	if _, err := p.Get(t.Context(), "a", c); postgres.Classify(err).Reason != errclass.ReasonAuthenticationFailed {
		t.Errorf("got %v", err)
	}
	pgtest.ExecuteAt(t, url, role.In("ALTER ROLE {role} PASSWORD 'p'"))
	mustGet(t, p, "a", c)
}

// startWatch runs Watch without health checks and returns the notified owners.
func startWatch(t *testing.T, p *postgres.Pools) <-chan string {
	t.Helper()
	notified := make(chan string, 10)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		p.Watch(ctx, time.Hour, func(owner string, _ bool) { notified <- owner })
		close(ended)
	}()
	t.Cleanup(func() {
		stop()
		<-ended
	})
	wait.Until(t, "Watch runs", p.Watched)
	return notified
}

func TestGet_DoesNotBlockOnUnresponsiveTarget(t *testing.T) {
	t.Parallel()
	clock := new(manualClock)
	p := newPools(t, postgres.PoolOptions{Clock: clock.now, Limits: postgres.Limits{ConnectTimeout: 2 * time.Second}})
	notified := startWatch(t, p)
	address, connections := countingHost(t)
	unresponsive := connect.Config(t, "postgresql://u:p@"+address+"/d?sslmode=disable")
	if _, err := p.Get(t.Context(), "a", unresponsive); !errors.Is(err, postgres.ErrConnecting) {
		t.Fatalf("during the attempt: %v", err)
	}
	if rest := p.RetryAfter(unresponsive); rest <= 0 || rest > 10*time.Second {
		t.Errorf("RetryAfter during the dial = %s", rest)
	}
	must.Equal(t, <-notified, "a", "notified")
	_, err := p.Get(t.Context(), "a", unresponsive)
	assertTimeout(t, err, address)
	must.Equal(t, p.RetryAfter(unresponsive), 15*time.Second, "RetryAfter after the dial")

	// A redial that fails in the same way causes no notification.
	clock.advance(15 * time.Second)
	before := connections.Load()
	_, err = p.Get(t.Context(), "a", unresponsive)
	assertTimeout(t, err, address)
	wait.Until(t, "the end of the second attempt", func() bool { return p.RetryAfter(unresponsive) == 30*time.Second })
	must.Equal(t, connections.Load()-before, 1, "connections in the second attempt")
	select {
	case owner := <-notified:
		_, again := p.Get(t.Context(), "a", unresponsive)
		t.Errorf("%q was notified of an unchanged error: %+v and %+v", owner, postgres.Classify(again),
			postgres.Classify(err))
	default:
	}
}
