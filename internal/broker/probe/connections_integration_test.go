//go:build integration

package probe_test

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// 100 resources with three transports each share one database and one broker of each type.
// Connections are counted on the server side.
func TestObserver_HundredResourcesShareConnections(t *testing.T) {
	server := startServers(t)
	const owners, rounds = 100, 2
	ended := make(chan string, owners)
	observer := probe.NewObserver(time.Hour, time.Now, func(owner string) { ended <- owner })
	t.Cleanup(observer.Close)
	connections := server.connections(t)
	sampler := sampleConnections(t, connections)
	for range rounds {
		for n := range owners {
			owner := fmt.Sprintf("shop/inbox-%d", n)
			observer.Forget(owner)
			observer.Results(owner, server.transports())
		}
		for left := owners; left > 0; {
			if checkObserved(t, observer, <-ended, server) {
				left--
			}
		}
	}
	highest := sampler.stop()
	t.Logf("peak connections: %v", highest)
	for name, allowed := range map[string]int{"doctrine": 2, "redis": 1, "amqp": 1} {
		if highest[name] < 1 || highest[name] > allowed {
			t.Errorf("peak of %d connections to %s, want 1 to %d", highest[name], name, allowed)
		}
	}
	delete(connections, "doctrine") // a pool keeps its connections
	for name, count := range connections {
		wait.Until(t, "no connection of "+name+" is left after the probes", func() bool { return count() == 0 })
	}
}

// checkObserved requires an observation of each of the owner's transports. If a probe timed out, it
// restarts the probes and returns false.
func checkObserved(t testing.TB, observer *probe.Observer, owner string, server *servers) bool {
	t.Helper()
	targets := server.transports()
	for _, result := range observer.Results(owner, targets) {
		if resultTimedOut(result) {
			restartProbes(observer, owner, targets)
			return false
		}
		if result.Failure != nil || result.Seen == nil {
			t.Fatalf("%s has no observation: %v", owner, result.Failure)
		}
	}
	return true
}

// connections returns a function per server that counts its connections, excluding the test's own.
func (s *servers) connections(t testing.TB) map[string]func() int {
	t.Helper()
	database := pgtest.Connect(t, s.database)
	return map[string]func() int{
		"doctrine": func() (count int) {
			rows, _ := database.Query(context.Background(), `SELECT client_port FROM pg_stat_activity
				WHERE datname = current_database() AND pid <> pg_backend_pid()
					AND backend_type = 'client backend' AND application_name LIKE 'messaging-inbox%'`)
			ports, err := pgx.CollectRows(rows, pgx.RowTo[int])
			if err != nil {
				t.Error(err)
			}
			for _, port := range ports {
				count += min(1, connect.Count(t, port)) // 0 if the client has already closed the session
			}
			return count
		},
		"redis": func() int { return connect.Count(t, portOf(t, s.redis.URL())) },
		"amqp":  func() int { return connect.Count(t, portOf(t, s.rabbitmq.ManagementURL())) },
	}
}

func atoi(t testing.TB, text string) int {
	number, err := strconv.Atoi(text)
	if err != nil {
		t.Error(err)
	}
	return number
}

func portOf(t testing.TB, address string) int {
	parsed, err := url.Parse(address)
	if err != nil {
		t.Error(err)
	}
	return atoi(t, parsed.Port())
}

// connectionSampler samples the servers until it is stopped.
type connectionSampler struct {
	done    chan struct{}
	ended   sync.Once
	running sync.WaitGroup
	mutex   sync.Mutex
	highest map[string]int
}

func sampleConnections(t testing.TB, connections map[string]func() int) *connectionSampler {
	w := &connectionSampler{done: make(chan struct{}), highest: map[string]int{}}
	t.Cleanup(func() { w.stop() }) // runs before the sampling connections are closed
	for name, count := range connections {
		w.running.Go(func() {
			for {
				select {
				case <-w.done:
					return
				case <-time.After(time.Millisecond):
				}
				now := count()
				w.mutex.Lock()
				w.highest[name] = max(w.highest[name], now)
				w.mutex.Unlock()
			}
		})
	}
	return w
}

func (w *connectionSampler) stop() map[string]int {
	w.ended.Do(func() { close(w.done) })
	w.running.Wait()
	return maps.Clone(w.highest)
}
