//go:build integration

package postgres_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

func newPools(t *testing.T, o postgres.PoolOptions) *postgres.Pools {
	t.Helper()
	p := postgres.NewPools(o)
	t.Cleanup(p.Close)
	return p
}

func mustGet(t *testing.T, p *postgres.Pools, owner string, c *postgres.Config) *pgxpool.Pool {
	t.Helper()
	return must.Get(p.Get(t.Context(), owner, c)).Or(t)
}

func isClosed(t *testing.T, pool *pgxpool.Pool) bool {
	t.Helper()
	return pool.Ping(t.Context()) != nil
}

func TestGet_SharesPoolBetweenOwners(t *testing.T) {
	url := pgtest.Shared(t).NewDatabase(t)
	p := newPools(t, postgres.PoolOptions{})
	first, second := mustGet(t, p, "a", connect.Config(t, url)), mustGet(t, p, "b", connect.Config(t, url))
	if first != second || p.Len() != 1 {
		t.Errorf("%d pools", p.Len())
	}
	p.Forget("a")
	if p.Len() != 1 || isClosed(t, second) {
		t.Error("the pool was closed although it has an owner")
	}
	p.Forget("b")
	p.Forget("b")
	must.Equal(t, p.Len(), 0, "open pools without an owner")
	wait.Until(t, "the pool is closed", func() bool { return isClosed(t, first) })
}

func TestGet_AppliesLimits(t *testing.T) {
	pool := mustGet(t, newPools(t, postgres.PoolOptions{Limits: postgres.Limits{LockTimeout: 3 * time.Second}}), "a",
		connect.Config(t, pgtest.Shared(t).NewDatabase(t)))
	must.Equal(t, pool.Config().MaxConns, 2, "connections")
	must.Equal(t, currentSetting(t, pool, "lock_timeout"), "3s", "lock_timeout")
}

func TestGet_ReplacesPoolOnceNewPasswordWorks(t *testing.T) {
	url := pgtest.Shared(t).NewDatabase(t)
	role := pgtest.NewRole(t, url)
	p := newPools(t, postgres.PoolOptions{})
	before := mustGet(t, p, "a", connect.Config(t, role.URL))
	conn := must.Get(before.Acquire(t.Context())).Or(t)

	// The Secret has the new password, the database does not yet.
	rotated := connect.Config(t, pgtest.As(t, url, role.Name, "new"))
	pool, err := p.Get(t.Context(), "a", rotated)
	if f := postgres.Classify(err); pool != nil || f.Reason != errclass.ReasonAuthenticationFailed {
		t.Fatalf("got %v, %+v", pool, f)
	}
	if p.Len() != 1 || isClosed(t, before) {
		t.Error("the old pool was closed before the new pool connected")
	}

	pgtest.ExecuteAt(t, url, role.In("ALTER ROLE {role} PASSWORD 'new'"))
	after := mustGet(t, p, "a", rotated)
	if after == before || p.Len() != 1 {
		t.Errorf("the pool was not replaced: %d pools", p.Len())
	}
	if _, err := conn.Exec(t.Context(), "SELECT 1"); err != nil {
		t.Errorf("a query on the old pool failed: %v", err)
	}
	conn.Release()
	wait.Until(t, "the old pool is closed", func() bool { return isClosed(t, before) })
}

// An open session must not hide that Jobs and workers can no longer log in.
func TestPools_DetectChangedPassword(t *testing.T) {
	url := pgtest.Shared(t).NewDatabase(t)
	role := pgtest.NewRole(t, url)
	pool := mustGet(t, newPools(t, postgres.PoolOptions{IdleTimeout: 100 * time.Millisecond}), "a", connect.Config(t, role.URL))
	pgtest.ExecuteAt(t, url, role.In("ALTER ROLE {role} PASSWORD 'new'"))
	wait.Until(t, "the pool reports an authentication failure", func() bool {
		return postgres.Classify(pool.Ping(t.Context())).Reason == errclass.ReasonAuthenticationFailed
	})
}

func TestClassify_TerminatedSession(t *testing.T) {
	url := pgtest.Shared(t).NewDatabase(t)
	conn := connect.Open(t, url)
	admin := connect.Open(t, url)
	if _, err := admin.Exec(t.Context(), "SELECT pg_terminate_backend($1)",
		int32(conn.PgConn().PID())); err != nil { //nolint:gosec // a process id
		t.Fatal(err)
	}
	for range 2 { // first the server's FATAL error, then the closed connection
		_, err := conn.Exec(t.Context(), "SELECT 1")
		if f := postgres.Classify(err); f.Class != errclass.Transient || f.Reason != errclass.ReasonUnreachable {
			t.Errorf("got %+v", f)
		}
	}
}

func TestCloseIdle_ClosesUnusedPool(t *testing.T) {
	var now atomic.Int64
	p := newPools(t, postgres.PoolOptions{IdleTimeout: time.Minute, Clock: func() time.Time { return time.Unix(now.Load(), 0) }})
	c := connect.Config(t, pgtest.Shared(t).NewDatabase(t))
	pool := mustGet(t, p, "a", c)
	now.Store(60)
	p.CloseIdle()
	must.Equal(t, p.Len(), 1, "pools before the idle timeout")
	conn := must.Get(pool.Acquire(t.Context())).Or(t)
	now.Store(61)
	p.CloseIdle()
	must.Equal(t, p.Len(), 1, "pools while a connection is in use")
	conn.Release()
	wait.Until(t, "the pool is idle", func() bool { p.CloseIdle(); return p.Len() == 0 })
	if again := mustGet(t, p, "a", c); again == pool || isClosed(t, again) {
		t.Error("a closed pool was returned")
	}
}

func TestGet_IsolatesUnresponsiveHost(t *testing.T) {
	const timeout = 60 * time.Second
	p := newPools(t, postgres.PoolOptions{Limits: postgres.Limits{ConnectTimeout: timeout}})
	listener := listen(t)
	t.Cleanup(func() { _ = listener.Close() })
	unresponsive := connect.Config(t, "postgresql://u:p@"+listener.Addr().String()+"/d")
	cancelable, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := p.Get(cancelable, "slow", unresponsive)
		ended <- err
	}()
	conn := must.Get(listener.Accept()).Or(t) // the dial is now in progress
	t.Cleanup(func() { _ = conn.Close() })

	start := time.Now()
	mustGet(t, p, "fast", connect.Config(t, pgtest.Shared(t).NewDatabase(t)))
	cancel()
	if f := postgres.Classify(<-ended); f.Class != errclass.Transient {
		t.Errorf("got %+v", f)
	}
	if took := time.Since(start); took > timeout/2 {
		t.Errorf("the healthy and the canceled Get took %s", took)
	}
}

func TestGet_ConcurrentOwners(t *testing.T) {
	s := pgtest.Shared(t)
	targets := []*postgres.Config{connect.Config(t, s.NewDatabase(t)), connect.Config(t, s.NewDatabase(t)),
		connect.Config(t, s.NewDatabase(t))}
	p := newPools(t, postgres.PoolOptions{})
	var owners sync.WaitGroup
	for i := range 30 {
		owners.Go(func() {
			owner := fmt.Sprint(i % 10)
			c := targets[i%len(targets)]
			for range 5 {
				pool, err := p.Get(t.Context(), owner, c)
				if err != nil {
					t.Error(err)
					return
				}
				// Another goroutine may switch this owner's target and close the pool, which is a
				// transient error.
				if _, err := postgres.ReadFacts(t.Context(), pool); err != nil &&
					postgres.Classify(err).Class != errclass.Transient {
					t.Error(err)
				}
				p.CloseIdle()
			}
		})
	}
	owners.Wait()
	if p.Len() > len(targets) {
		t.Errorf("%d pools for %d targets", p.Len(), len(targets))
	}
	p.Close()
	if _, err := p.Get(t.Context(), "a", targets[0]); err == nil || p.Len() != 0 {
		t.Errorf("after Close: %v, %d pools", err, p.Len())
	}
}

func TestPools_ForgetClosesPoolsOfTransports(t *testing.T) {
	t.Parallel()
	p := newPools(t, postgres.PoolOptions{})
	deleted := mustGet(t, p, "shop/orders/failed", connect.Config(t, pgtest.Shared(t).NewDatabase(t)))
	other := mustGet(t, p, "shop/orders2", connect.Config(t, pgtest.Shared(t).NewDatabase(t)))
	p.Forget("shop/orders")
	wait.Until(t, "the transport's pool is closed", func() bool { return isClosed(t, deleted) })
	must.Succeed(t, other.Ping(t.Context()))
}
