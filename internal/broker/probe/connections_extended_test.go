//go:build integration && extended

package probe_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/wait"
)

// 100 resources with three transports each share one database and one broker of each type.
// Connections are counted where they are accepted.
func TestObserver_HundredResourcesShareConnections(t *testing.T) {
	server := startServers(t)
	counters := map[string]*connect.Counter{
		"doctrine": connect.NewCounter(t, server.database),
		"redis":    connect.NewCounter(t, server.redis.URL()),
		"amqp":     connect.NewCounter(t, server.rabbitmq.ManagementURL()),
	}
	targets := []probe.Target{
		doctrineTarget(t, "doctrine://default", counters["doctrine"].URL, probe.Place{}),
		newTarget(t, redelivery.Redis, counters["redis"].URL+"/orders", probe.Place{}),
		newTarget(t, redelivery.AMQP, counters["amqp"].URL, probe.Place{Queue: server.queue}),
	}
	const owners, rounds = 100, 2
	ended := make(chan string, owners)
	observer := probe.NewObserver(time.Hour, time.Now, func(owner string) { ended <- owner })
	t.Cleanup(observer.Close)
	for range rounds {
		for n := range owners {
			owner := fmt.Sprintf("shop/inbox-%d", n)
			observer.Forget(owner)
			observer.Results(owner, targets)
		}
		for left := owners; left > 0; {
			if checkObserved(t, observer, <-ended, targets) {
				left--
			}
		}
	}
	for name, allowed := range map[string]int{"doctrine": 2, "redis": 1, "amqp": 1} {
		if peak := counters[name].Peak(); peak < 1 || peak > allowed {
			t.Errorf("peak of %d connections to %s, want 1 to %d", peak, name, allowed)
		}
	}
	for name, counter := range counters {
		wait.Until(t, "no connection of "+name+" is left after the probes", func() bool { return counter.Open(t) == 0 })
	}
}

// checkObserved requires an observation of each of the owner's transports. If a probe timed out, it
// restarts the probes and returns false.
func checkObserved(t testing.TB, observer *probe.Observer, owner string, targets []probe.Target) bool {
	t.Helper()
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
