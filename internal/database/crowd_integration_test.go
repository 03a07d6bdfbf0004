//go:build integration

package database_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/test/connect"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/pgbouncer"
	"github.com/messaginginbox/operator/test/postgres"
	"github.com/messaginginbox/operator/test/wait"
)

const (
	databases = 12
	// fullRotation is how many rounds of health checks cover all databases with three slots.
	fullRotation = databases / 3
)

// crowdedServer has more databases than a quarter of its connections allows, each with an owner of the same name.
type crowdedServer struct {
	*postgres.Server
	pools *database.Pools
	heard *told
	of    map[string]*database.Config // by owner
}

// small has room for three pools.
func small() map[string]string { return map[string]string{"max_connections": "24"} }

// newCrowdedServer starts one, whose owners have all used their databases once, and a watch that tries these
// all the time.
func newCrowdedServer(t *testing.T, settings map[string]string, o database.PoolOptions) crowdedServer {
	t.Helper()
	server := must.Get(postgres.Start(t.Context(), postgres.Options{Settings: settings})).Or(t)
	t.Cleanup(func() { _ = server.Stop() }) // it may have been stopped
	s := crowdedServer{server, pools(t, o), &told{}, map[string]*database.Config{}}
	go s.pools.Watch(t.Context(), time.Hour, s.heard.tell)
	wait.Until(t, "Watch runs", s.pools.Watched)
	for n := range databases {
		owner := fmt.Sprintf("db%02d", n)
		must.Succeed(t, server.CreateDatabase(t.Context(), owner))
		s.of[owner] = connect.Config(t, server.URL(owner))
		s.use(t, owner)
	}
	return s
}

// use does what a look at a resource does.
func (s crowdedServer) use(t *testing.T, owner string) {
	t.Helper()
	end := s.pools.TryAcquire(owner, s.of[owner])
	defer end()
	wait.Until(t, owner+" connects", func() bool { // a busy machine can exceed a short connect timeout
		pool, err := s.pools.Await(t.Context(), owner, s.of[owner])
		return err == nil && pool.Ping(t.Context()) == nil
	})
}

// turns is how many owners could use the server at the same time.
func (s crowdedServer) turns() int {
	var ends []func()
	for owner, config := range s.of {
		if end := s.pools.TryAcquire(owner, config); end != nil {
			ends = append(ends, end)
		}
	}
	for _, end := range ends {
		end()
	}
	return len(ends)
}

func (s crowdedServer) hasHeard(owners ...string) func() bool {
	return func() bool {
		heard := s.heard.sorted()
		return !slices.ContainsFunc(owners, func(owner string) bool { return !slices.Contains(heard, owner) })
	}
}

func TestMostConnectionsOfAServerAreLeftToOthers(t *testing.T) {
	s := newCrowdedServer(t, small(), database.PoolOptions{})
	s.pools.CheckHealth(t.Context(), 1)
	observer := connect.Open(t, s.URL("postgres"))
	wait.Until(t, "connections are closed after use", func() bool {
		return postgres.Value[int](t, observer, `SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()`) <= 6
	})
	must.Equal(t, s.turns(), 3, "owners that use the server at once: a quarter of its connections, two for each")
}

func TestAServerComesBackWithOtherMaxConnections(t *testing.T) {
	settings := map[string]string{"max_connections": "200"}
	s := newCrowdedServer(t, settings, database.PoolOptions{})
	must.Equal(t, s.turns(), databases, "owners at once while there is room for all")
	settings["max_connections"] = "24"
	must.Succeed(t, s.Restart(t.Context()))
	for owner := range s.of {
		s.use(t, owner)
	}
	must.Equal(t, s.turns(), 3, "owners at once")
}

func TestOutagesOfACrowdedServer(t *testing.T) {
	s := newCrowdedServer(t, small(), database.PoolOptions{})
	for _, lost := range []string{"db03", "db07", "db09"} {
		must.Succeed(t, s.Exec(t.Context(), "postgres", "DROP DATABASE "+lost+" WITH (FORCE)"))
		s.pools.CheckHealth(t.Context(), fullRotation)
		wait.Until(t, "the owner of "+lost+" is told that it is gone", s.hasHeard(lost))
	}
	must.EqualList(t, s.heard.sorted(), []string{"db03", "db07", "db09"}, "told: nobody else's database is gone")
	s.pools.CheckHealth(t.Context(), fullRotation)
	must.EqualList(t, s.heard.sorted(), []string{"db03", "db07", "db09"}, "told: nobody hears of it again")
	must.Succeed(t, s.ShutDown())
	s.pools.CheckHealth(t.Context(), fullRotation)
	var all []string
	for owner := range s.of {
		all = append(all, owner)
	}
	wait.Until(t, "all are told that the server has ended", s.hasHeard(all...))
}

// The operator keeps no connection there, so the applications can take all of them.
func TestAFullServerIsNoLostDatabase(t *testing.T) {
	s := newCrowdedServer(t, small(), database.PoolOptions{})
	s.pools.CheckHealth(t.Context(), 1) // closes idle connections
	application := connect.Config(t, s.URL("postgres"))
	wait.Until(t, "the application has all connections", func() bool {
		for {
			connection, err := application.Connect(t.Context(), database.Limits{})
			if err != nil {
				break
			}
			t.Cleanup(func() { _ = connection.Close(context.Background()) })
		}
		time.Sleep(100 * time.Millisecond)
		_, err := application.Connect(t.Context(), database.Limits{})
		return err != nil
	})
	s.pools.CheckHealth(t.Context(), fullRotation)
	must.EqualList(t, s.heard.sorted(), nil, "told")
}

// Each look would wait for the time limit of a new connection, and hold the turn of another owner.
func TestTheSilenceOfACrowdedServerIsRemembered(t *testing.T) {
	s := newCrowdedServer(t, small(), database.PoolOptions{Limits: database.Limits{ConnectTimeout: time.Second}})
	must.Succeed(t, s.Pause())
	wait.Until(t, "it is left alone", func() bool {
		if pool, err := s.pools.Get(t.Context(), "db05", s.of["db05"]); err == nil {
			_ = pool.Ping(t.Context())
		}
		return s.pools.RetryAfter(s.of["db05"]) > 0
	})
}

// As when a firewall has forgotten one of them.
func TestAConnectionThatHangsSaysNothingOfOtherDatabases(t *testing.T) {
	s := newCrowdedServer(t, small(), database.PoolOptions{Limits: database.Limits{ConnectTimeout: time.Second}})
	end := s.pools.TryAcquire("db05", s.of["db05"])
	defer end()
	look := must.Get(s.pools.Await(t.Context(), "db05", s.of["db05"])).Or(t)
	var stopped []int
	defer func() {
		for _, process := range stopped {
			_ = syscall.Kill(process, syscall.SIGCONT) // it may have ended
		}
	}()
	wait.Until(t, "db03 is left alone", func() bool {
		pool, err := s.pools.Get(t.Context(), "db03", s.of["db03"])
		if err != nil {
			return s.pools.RetryAfter(s.of["db03"]) > 0
		}
		connection, err := pool.Acquire(t.Context())
		if err == nil {
			process := postgres.Value[int](t, connection, "SELECT pg_backend_pid()")
			must.Succeed(t, syscall.Kill(process, syscall.SIGSTOP))
			stopped = append(stopped, process)
			connection.Release()
			_ = pool.Ping(t.Context()) // by another connection when the watch has closed this one: then once more
		}
		return s.pools.RetryAfter(s.of["db03"]) > 0
	})
	must.Succeed(t, look.Ping(t.Context()))
}

// The login succeeds there, and the first query gets no answer.
func TestTheSilenceOfAServerBehindAPoolerIsRemembered(t *testing.T) {
	server := postgres.Run(t, postgres.Options{})
	pooler := pgbouncer.Run(t, server, pgbouncer.Options{Mode: pgbouncer.Transaction})
	p := pools(t, database.PoolOptions{Limits: database.Limits{ConnectTimeout: time.Second}})
	config := connect.Config(t, pooler.URL("postgres"))
	get(t, p, "one", config).Reset() // as on a crowded server
	must.Succeed(t, server.Pause())
	t.Cleanup(func() { _ = server.Resume() })
	wait.Until(t, "it is left alone", func() bool {
		if pool, err := p.Get(t.Context(), "one", config); err == nil {
			_ = pool.Ping(t.Context())
		}
		return p.RetryAfter(config) > 0
	})
}

func TestNoMoreThanTwoOwnersUseADatabaseAtOnce(t *testing.T) {
	config := connect.Config(t, postgres.Shared(t).NewDatabase(t))
	p := pools(t, database.PoolOptions{})
	endA, endB := p.TryAcquire("a", config), p.TryAcquire("b", config)
	for _, owner := range []string{"c", "d", "e", "f"} {
		must.Equal(t, p.TryAcquire(owner, config) == nil, true, owner+" waits")
	}
	endA()
	endB()
	turns := 0
	for _, owner := range []string{"f", "c", "d", "e"} { // f asks before it is called
		if p.TryAcquire(owner, config) != nil {
			turns++
		}
	}
	must.Equal(t, turns, 2, "owners at once")
}

// Everything at once: nothing may hang, and nothing may be left.
func TestOwnersThatComeAndGo(t *testing.T) {
	s := newCrowdedServer(t, small(), database.PoolOptions{IdleTimeout: time.Second})
	var owners sync.WaitGroup
	owners.Go(func() { s.pools.CheckHealth(t.Context(), fullRotation) })
	for n := range databases {
		owners.Go(func() {
			for round := range 100 {
				owner := fmt.Sprintf("db%02d", (n+round)%databases)
				if end := s.pools.TryAcquire(owner, s.of[owner]); end != nil {
					if pool, err := s.pools.Get(t.Context(), owner, s.of[owner]); err == nil {
						_ = pool.Ping(t.Context())
					}
					end()
				}
				if round%7 == 0 {
					s.pools.Forget(owner)
				}
			}
		})
	}
	owners.Wait()
	for owner := range s.of {
		s.pools.Forget(owner)
	}
	wait.Until(t, "nothing is left", func() bool {
		s.pools.CloseIdle() // also pools whose owners left before they were ready
		return s.pools.StateSize() == 0
	})
}

func TestOnlyOwnersThatWaitAreCalled(t *testing.T) {
	config := connect.Config(t, postgres.Shared(t).NewDatabase(t))
	p := pools(t, database.PoolOptions{})
	watching, stop := context.WithCancel(t.Context())
	defer stop()
	heard := &told{}
	go p.Watch(watching, time.Hour, heard.tell)
	wait.Until(t, "the watch runs", func() bool { return p.Watched() })
	waits := func(owner string) {
		t.Helper()
		must.Equal(t, p.TryAcquire(owner, config) == nil, true, owner+" waits")
	}
	hears := func(owners ...string) {
		t.Helper()
		wait.Until(t, fmt.Sprintf("%v are told", owners), func() bool { return slices.Equal(heard.sorted(), owners) })
	}
	endA, endB := p.TryAcquire("a", config), p.TryAcquire("b", config)
	waits("deleted")
	waits("c")
	waits("d")
	p.Forget("deleted")
	endA()
	hears("c")
	endD := p.TryAcquire("d", config) // it asks by itself, a moment before c
	waits("c")
	endB()
	hears("c", "c")
	endD()
}
