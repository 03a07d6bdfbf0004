//go:build integration && extended

package postgres_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

const (
	databases = 12
	// fullRotation is how many rounds of health checks cover all databases with three slots.
	fullRotation = databases / 3
)

// sharedServer hosts many databases, each with an owner of the same name.
type sharedServer struct {
	*pgtest.Server
	pools    *postgres.Pools
	notified *notifications
	configs  map[string]*postgres.Config // by owner
}

// threeSlots returns server settings that allow three slots.
func threeSlots() map[string]string { return map[string]string{"max_connections": "24"} }

// newSharedServer starts a server and uses each database once. Tests trigger health checks
// themselves.
func newSharedServer(t *testing.T, settings map[string]string, o postgres.PoolOptions) sharedServer {
	t.Helper()
	server := must.Get(pgtest.Start(t.Context(), pgtest.Options{Settings: settings})).Or(t)
	t.Cleanup(func() { _ = server.Stop() }) // it may have been stopped
	s := sharedServer{server, newPools(t, o), &notifications{}, map[string]*postgres.Config{}}
	go s.pools.Watch(t.Context(), time.Hour, s.notified.record)
	wait.Until(t, "Watch runs", s.pools.Watched)
	for n := range databases {
		owner := fmt.Sprintf("db%02d", n)
		must.Succeed(t, server.CreateDatabase(t.Context(), owner))
		s.configs[owner] = connect.Config(t, server.URL(owner))
		s.use(t, owner)
	}
	return s
}

// use accesses the database as a reconcile does.
func (s sharedServer) use(t *testing.T, owner string) {
	t.Helper()
	release := s.pools.TryAcquire(owner, s.configs[owner])
	defer release()
	wait.Until(t, owner+" connects", func() bool { // a busy machine can exceed a short connect timeout
		pool, err := s.pools.Await(t.Context(), owner, s.configs[owner])
		return err == nil && pool.Ping(t.Context()) == nil
	})
}

// freeSlots returns how many owners can hold a slot at once.
func (s sharedServer) freeSlots() int {
	var releases []func()
	for owner, config := range s.configs {
		if release := s.pools.TryAcquire(owner, config); release != nil {
			releases = append(releases, release)
		}
	}
	for _, release := range releases {
		release()
	}
	return len(releases)
}

func (s sharedServer) wasNotified(owners ...string) func() bool {
	return func() bool {
		notified := s.notified.sorted()
		return !slices.ContainsFunc(owners, func(owner string) bool { return !slices.Contains(notified, owner) })
	}
}

func TestPools_UseQuarterOfMaxConnections(t *testing.T) {
	t.Parallel()
	s := newSharedServer(t, threeSlots(), postgres.PoolOptions{})
	s.pools.CheckHealth(t.Context(), 1)
	observer := connect.Open(t, s.URL("postgres"))
	wait.Until(t, "connections are closed after use", func() bool {
		return pgtest.Value[int](t, observer,
			`SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()`) <= 6
	})
	must.Equal(t, s.freeSlots(), 3, "slots")
}

func TestPools_FollowChangedMaxConnections(t *testing.T) {
	t.Parallel()
	settings := map[string]string{"max_connections": "200"}
	s := newSharedServer(t, settings, postgres.PoolOptions{})
	must.Equal(t, s.freeSlots(), databases, "slots before the restart")
	settings["max_connections"] = "24"
	must.Succeed(t, s.Restart(t.Context()))
	for owner := range s.configs {
		s.use(t, owner)
	}
	must.Equal(t, s.freeSlots(), 3, "free slots")
}

func TestWatch_RotatesOnOversubscribedServer(t *testing.T) {
	t.Parallel()
	s := newSharedServer(t, threeSlots(), postgres.PoolOptions{})
	for _, lost := range []string{"db03", "db07", "db09"} {
		must.Succeed(t, s.Exec(t.Context(), "postgres", "DROP DATABASE "+lost+" WITH (FORCE)"))
		s.pools.CheckHealth(t.Context(), fullRotation)
		wait.Until(t, "the owner of "+lost+" is notified", s.wasNotified(lost))
	}
	must.EqualList(t, s.notified.sorted(), []string{"db03", "db07", "db09"}, "notified owners")
	s.pools.CheckHealth(t.Context(), fullRotation)
	must.EqualList(t, s.notified.sorted(), []string{"db03", "db07", "db09"}, "notified owners after more checks")
	must.Succeed(t, s.ShutDown())
	s.pools.CheckHealth(t.Context(), fullRotation)
	var all []string
	for owner := range s.configs {
		all = append(all, owner)
	}
	wait.Until(t, "all owners are notified of the shutdown", s.wasNotified(all...))
}

// An oversubscribed server has no idle operator connections, so applications can take them all.
func TestWatch_IgnoresTooManyConnections(t *testing.T) {
	t.Parallel()
	s := newSharedServer(t, threeSlots(), postgres.PoolOptions{})
	s.pools.CheckHealth(t.Context(), 1) // closes idle connections
	application := connect.Config(t, s.URL("postgres"))
	wait.Until(t, "the application has all connections", func() bool {
		for {
			conn, err := application.Connect(t.Context(), postgres.Limits{})
			if err != nil {
				break
			}
			t.Cleanup(func() { _ = conn.Close(context.Background()) })
		}
		time.Sleep(100 * time.Millisecond)
		_, err := application.Connect(t.Context(), postgres.Limits{})
		return err != nil
	})
	s.pools.CheckHealth(t.Context(), fullRotation)
	must.EqualList(t, s.notified.sorted(), nil, "notified owners")
}

// Without a backoff, each reconcile would hold a slot for the whole connect timeout.
func TestPools_BackOffAfterReconnectTimeout(t *testing.T) {
	t.Parallel()
	s := newSharedServer(t, threeSlots(), postgres.PoolOptions{Limits: postgres.Limits{ConnectTimeout: time.Second}})
	must.Succeed(t, s.Pause())
	wait.Until(t, "the target is in backoff", func() bool {
		if pool, err := s.pools.Get(t.Context(), "db05", s.configs["db05"]); err == nil {
			_ = pool.Ping(t.Context())
		}
		return s.pools.RetryAfter(s.configs["db05"]) > 0
	})
}

// hangTimeout ends the wait for a hung server. A healthy login must fit into it on a busy machine.
const hangTimeout = 5 * time.Second

// A single connection hangs when a firewall drops its state.
func TestPools_IsolateHungConnection(t *testing.T) {
	t.Parallel()
	s := newSharedServer(t, threeSlots(), postgres.PoolOptions{Limits: postgres.Limits{ConnectTimeout: hangTimeout}})
	release := s.pools.TryAcquire("db05", s.configs["db05"])
	defer release()
	healthy := must.Get(s.pools.Await(t.Context(), "db05", s.configs["db05"])).Or(t)
	var stopped []int
	defer func() {
		for _, process := range stopped {
			_ = syscall.Kill(process, syscall.SIGCONT) // it may have ended
		}
	}()
	wait.Until(t, "db03 is in backoff", func() bool {
		pool, err := s.pools.Get(t.Context(), "db03", s.configs["db03"])
		if err != nil {
			return s.pools.RetryAfter(s.configs["db03"]) > 0
		}
		conn, err := pool.Acquire(t.Context())
		if err == nil {
			process := pgtest.Value[int](t, conn, "SELECT pg_backend_pid()")
			must.Succeed(t, syscall.Kill(process, syscall.SIGSTOP))
			stopped = append(stopped, process)
			conn.Release()
			_ = pool.Ping(t.Context()) // times out
		}
		return s.pools.RetryAfter(s.configs["db03"]) > 0
	})
	must.Succeed(t, healthy.Ping(t.Context()))
}

// The pooler accepts the login, and the first query hangs.
func TestPools_BackOffAfterFirstQueryTimeout(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{})
	pooler := pgbouncer.Run(t, server, pgbouncer.Options{Mode: pgbouncer.Transaction})
	p := newPools(t, postgres.PoolOptions{Limits: postgres.Limits{ConnectTimeout: hangTimeout}})
	config := connect.Config(t, pooler.URL("postgres"))
	mustGet(t, p, "one", config).Reset() // as on an oversubscribed server
	must.Succeed(t, server.Pause())
	t.Cleanup(func() { _ = server.Resume() })
	wait.Until(t, "the target is in backoff", func() bool {
		if pool, err := p.Get(t.Context(), "one", config); err == nil {
			_ = pool.Ping(t.Context())
		}
		return p.RetryAfter(config) > 0
	})
}

func TestPools_LeakNoState(t *testing.T) {
	t.Parallel()
	s := newSharedServer(t, threeSlots(), postgres.PoolOptions{IdleTimeout: time.Second})
	var owners sync.WaitGroup
	owners.Go(func() { s.pools.CheckHealth(t.Context(), fullRotation) })
	for n := range databases {
		owners.Go(func() {
			for round := range 100 {
				owner := fmt.Sprintf("db%02d", (n+round)%databases)
				if release := s.pools.TryAcquire(owner, s.configs[owner]); release != nil {
					if pool, err := s.pools.Get(t.Context(), owner, s.configs[owner]); err == nil {
						_ = pool.Ping(t.Context())
					}
					release()
				}
				if round%7 == 0 {
					s.pools.Forget(owner)
				}
			}
		})
	}
	owners.Wait()
	for owner := range s.configs {
		s.pools.Forget(owner)
	}
	wait.Until(t, "all state is freed", func() bool {
		s.pools.CloseIdle() // also pools whose owners left before they were ready
		return s.pools.StateSize() == 0
	})
}
