//go:build integration && extended

package postgres_test

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/async"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// bufferedConn is a connection whose input is read through a buffer.
type bufferedConn struct {
	io.Reader
	io.Writer
}

// countingProxy forwards connections to a PostgreSQL address and counts the logins. It does not count
// cancel requests, which the driver sends in the background after a timeout.
func countingProxy(t *testing.T, address string) (string, *atomic.Int64) {
	t.Helper()
	const cancelRequestCode = 80877102
	logins := new(atomic.Int64)
	proxy := must.Get(hostile.Start(t.Context(), "127.0.0.1", func(ctx context.Context, client net.Conn) {
		input := bufio.NewReader(client)
		header, err := input.Peek(8) // the length and the code of the first message
		if err != nil {
			return
		}
		if binary.BigEndian.Uint32(header[4:]) != cancelRequestCode {
			logins.Add(1)
		}
		connect.Forward(ctx, bufferedConn{input, client}, address)
	})).Or(t)
	must.Cleanup(t, proxy.Stop)
	return proxy.Address(), logins
}

// The pooler accepts connections itself, so only a query shows that the server hangs.
func TestPools_DetectHangBehindPooler(t *testing.T) {
	t.Parallel()
	// The short timeout applies only while the server hangs, so no healthy login has to beat it.
	const shortTimeout, longTimeout = time.Second, 3 * time.Minute
	s := pgtest.Run(t, pgtest.Options{})
	pooler := pgbouncer.Run(t, s, pgbouncer.Options{Mode: pgbouncer.Transaction, PoolSize: 1})
	address, logins := countingProxy(t, pooler.Address())
	c := connect.Config(t, fmt.Sprintf("postgresql://postgres:%s@%s/postgres?sslmode=disable", s.Password(), address))
	clock := new(manualClock)
	p := newPools(t, postgres.PoolOptions{Clock: clock.now, Limits: postgres.Limits{ConnectTimeout: longTimeout}})
	before := mustGet(t, p, "a", c)
	loginsPerDial := logins.Swap(0) // PgBouncer refuses the startup parameters of the first login
	must.Succeed(t, s.Pause())
	t.Cleanup(func() { _ = s.Resume() })
	p.SetConnectTimeout(shortTimeout)

	// Each further login would make the caller wait for another timeout.
	_, err := before.Exec(t.Context(), "SELECT 1")
	assertTimeout(t, err, address)
	must.Equal(t, logins.Swap(0), 0, "logins of a query")

	_, err = p.Get(t.Context(), "a", c)
	assertTimeout(t, err, address)
	must.Equal(t, logins.Swap(0), 0, "logins of Get during backoff")
	must.Equal(t, p.Dials(), 0, "dials during backoff")

	fresh := newPools(t, postgres.PoolOptions{Clock: clock.now, Limits: postgres.Limits{ConnectTimeout: shortTimeout}})
	_, err = fresh.Get(t.Context(), "a", c)
	assertTimeout(t, err, address)
	if got := logins.Load(); got > loginsPerDial {
		t.Errorf("%d logins for Get of a new pool, want at most %d", got, loginsPerDial)
	}
	must.Equal(t, p.Len(), 0, "open pools")

	must.Succeed(t, s.Resume())
	p.SetConnectTimeout(longTimeout)
	wait.Until(t, "the server answers again", func() bool {
		clock.advance(time.Minute)
		pool, err := p.Get(t.Context(), "a", c)
		return err == nil && pool != before && pool.Ping(t.Context()) == nil
	})
	// The owner has moved to the new pool, so forgetting it closes that pool.
	p.Forget("a")
	must.Equal(t, p.Len(), 0, "open pools")
}

func TestGet_RecoversAfterBackoff(t *testing.T) {
	t.Parallel()
	s := pgtest.Run(t, pgtest.Options{})
	c := connect.Config(t, s.URL("postgres"))
	clock := new(manualClock)
	p := newPools(t, postgres.PoolOptions{Clock: clock.now, Limits: postgres.Limits{ConnectTimeout: 2 * time.Second}})
	must.Succeed(t, s.Pause())
	t.Cleanup(func() { _ = s.Resume() })
	_, err := p.Get(t.Context(), "a", c)
	if postgres.Classify(err).Reason != errclass.ReasonUnreachable {
		t.Fatalf("got %v", err)
	}
	notified := startWatch(t, p)
	must.Succeed(t, s.Resume())
	clock.advance(time.Minute)
	wait.Until(t, "a pool or a notification", func() bool {
		if _, err = p.Get(t.Context(), "a", c); err == nil {
			return true
		}
		select {
		case owner := <-notified:
			return owner == "a"
		default:
			return false
		}
	})
	must.Equal(t, p.RetryAfter(c), 0, "RetryAfter for a healthy server")
	mustGet(t, p, "a", c)
}

func TestAwait_WaitsForFirstDial(t *testing.T) {
	t.Parallel()
	s := pgtest.Run(t, pgtest.Options{})
	c := connect.Config(t, s.URL("postgres"))
	p := newPools(t, postgres.PoolOptions{Limits: postgres.Limits{ConnectTimeout: time.Minute}})
	must.Succeed(t, s.Pause())
	t.Cleanup(func() { _ = s.Resume() })
	startWatch(t, p)
	if _, err := p.Get(t.Context(), "a", c); !errors.Is(err, postgres.ErrConnecting) {
		t.Fatalf("while the server is paused: %v", err)
	}
	result := async.Run(t, func(ctx context.Context) error {
		_, err := p.Await(ctx, "a/transport", c)
		return err
	})
	select {
	case err := <-result:
		t.Fatalf("the server is paused, and the call returned %v", err)
	case <-time.After(time.Second):
	}
	must.Succeed(t, s.Resume())
	if err := <-result; err != nil {
		t.Errorf("after the server answers: %v", err)
	}
}

// A distant server rejects the login after Get has returned. The next Get must return that error
// instead of starting another dial.
func TestGet_CachesSlowFailure(t *testing.T) {
	t.Parallel()
	var logins atomic.Int64
	refuse := hostile.RefuseLate(time.Second)
	address := hostile.Run(t, map[string]hostile.Behavior{"far": func(ctx context.Context, c net.Conn) {
		logins.Add(1)
		refuse(ctx, c)
	}})["far"]
	clock := new(manualClock)
	p := newPools(t, postgres.PoolOptions{Clock: clock.now, Limits: postgres.Limits{ConnectTimeout: time.Minute}})
	notified := startWatch(t, p)
	config := connect.Config(t, "postgresql://u:p@"+address+"/d?sslmode=disable")
	if _, err := p.Get(t.Context(), "a", config); !errors.Is(err, postgres.ErrConnecting) {
		t.Fatalf("during the attempt: %v", err)
	}
	must.Equal(t, <-notified, "a", "notified")
	for range 2 {
		if _, err := p.Get(t.Context(), "a", config); postgres.Classify(err).Reason != errclass.ReasonAuthenticationFailed {
			t.Errorf("after the attempt: %v", err)
		}
	}
	must.Equal(t, p.RetryAfter(config), 15*time.Second, "RetryAfter after the dial")
	must.Equal(t, logins.Load(), 1, "logins")
	clock.advance(15 * time.Second)
	if _, err := p.Get(t.Context(), "a", config); postgres.Classify(err).Reason != errclass.ReasonAuthenticationFailed {
		t.Errorf("during the second attempt: %v", err)
	}
	wait.Until(t, "the end of the second attempt", func() bool { return p.RetryAfter(config) == 30*time.Second })
}
