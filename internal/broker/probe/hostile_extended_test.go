//go:build integration && extended

package probe_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

// maxRetainedBytes limits the memory that hostile servers may pin at the observer's concurrency.
const (
	maxRetainedBytes = 16 << 20
	concurrentProbes = 16
)

// hostileTargets returns one target per hostile server, keyed by its behavior.
func hostileTargets(t *testing.T, redirectTarget string) map[string]probe.Target {
	t.Helper()
	targets := map[string]probe.Target{}
	add := func(kind redelivery.Type, servers map[string]hostile.Behavior, url func(address string) string,
		place probe.Place) {
		for name, address := range hostile.Run(t, servers) {
			targets[url("")+": "+name] = newTarget(t, kind, url(address), place)
		}
	}
	add(redelivery.Redis, hostile.Redis(), func(a string) string { return "redis://:Xk29-fqLm-77@" + a + "/orders" },
		probe.Place{})
	add(redelivery.Redis, hostile.RedisCluster(),
		func(a string) string { return "redis://" + a + "/orders?redis_cluster=true" }, probe.Place{})
	for _, servers := range []map[string]hostile.Behavior{hostile.Redis(), hostile.Sentinels()} {
		add(redelivery.Redis, servers, func(a string) string { return "redis://" + a + "/orders?sentinel_master=main" },
			probe.Place{})
	}
	add(redelivery.Redis, hostile.StalledTLS(hostile.NoPreamble),
		func(a string) string { return "rediss://" + a + "/orders" }, probe.Place{})
	add(redelivery.AMQP, hostile.HTTP(redirectTarget), func(a string) string { return "http://shop:Xk29-fqLm-77@" + a },
		probe.Place{Queue: "orders"})
	add(redelivery.AMQP, hostile.StalledTLS(hostile.NoPreamble),
		func(a string) string { return "https://shop:Xk29-fqLm-77@" + a }, probe.Place{Queue: "orders"})
	return targets
}

// Each probe of a hostile server must end in time, with a failure that identifies the server but does
// not quote it. Memory stays bounded, no redirect is followed, and a healthy Redis can still be
// probed.
func TestProbe_SurvivesHostileServers(t *testing.T) {
	var redirected atomic.Int64
	redirectTarget := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { redirected.Add(1) }))
	t.Cleanup(redirectTarget.Close)
	targets := hostileTargets(t, strings.TrimPrefix(redirectTarget.URL, "http://"))
	server := brokers.RunRedis(t)
	redisDo(t, brokers.Dial(t, server.URL()), "XGROUP CREATE orders symfony 0 MKSTREAM")
	healthy := newTarget(t, redelivery.Redis, server.URL()+"/orders", probe.Place{})
	healthy.Timeout = retryTimeout
	retained := hostile.PeakLiveHeap(func() {
		var probes sync.WaitGroup
		slots := make(chan struct{}, concurrentProbes)
		for name, target := range targets {
			probes.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				mustFailSafely(t, name, target)
			})
		}
		for range 20 {
			if _, err := probe.Probe(t.Context(), healthy); err != nil {
				t.Errorf("the healthy Redis failed: %v", err)
			}
			time.Sleep(50 * time.Millisecond)
		}
		probes.Wait()
	})
	t.Logf("%d servers, %d at once, retained %d KiB", len(targets), concurrentProbes, retained>>10)
	if retained > maxRetainedBytes {
		t.Errorf("retained %d MiB, want at most %d", retained>>20, maxRetainedBytes>>20)
	}
	if followed := redirected.Load(); followed > 0 {
		t.Errorf("followed %d redirects", followed)
	}
}

// Runs the maximum number of concurrent probes against servers that stay just within the limits.
func TestProbe_LimitsConcurrentLargeResponses(t *testing.T) {
	servers := map[string]hostile.Behavior{}
	for i := range concurrentProbes {
		servers[fmt.Sprint(i)] = hostile.Redis()["unfinished 2 MB string"]
	}
	addresses := hostile.Run(t, servers)
	retained := hostile.PeakLiveHeap(func() {
		var probes sync.WaitGroup
		for name, address := range addresses {
			target := newTarget(t, redelivery.Redis, "redis://"+address, probe.Place{})
			probes.Go(func() { mustFailSafely(t, name, target) })
		}
		probes.Wait()
	})
	t.Logf("%d servers at once retained %d KiB", len(addresses), retained>>10)
	if retained > maxRetainedBytes {
		t.Errorf("retained %d MiB, want at most %d", retained>>20, maxRetainedBytes>>20)
	}
}

func mustFailSafely(t *testing.T, name string, target probe.Target) {
	target.Timeout = time.Second
	started := time.Now()
	_, err := probe.Probe(t.Context(), target)
	if took := time.Since(started); took > retryTimeout { // generous, to allow for a busy machine
		t.Errorf("%s: the probe took %s", name, took)
	}
	var failure *queuestate.Failure
	if !errors.As(err, &failure) {
		t.Errorf("%s: got %v, want a Failure", name, err)
		return
	}
	t.Logf("%s: %s, %s", name, failure.Reason, failure.Message)
	must.Contain(t, failure.Message, target.Broker())
	if strings.Contains(failure.Message, "banner") || strings.Contains(failure.Message, "hunter") ||
		strings.Contains(failure.Message, "Xk29") {
		t.Errorf("%s: the message quotes the response or a password: %s", name, failure.Message)
	}
}

// Unresponsive brokers delay only the probes of their own namespace.
func TestObserver_IsolatesNamespaces(t *testing.T) {
	t.Parallel()
	const (
		brokerCount        = 40
		probesPerNamespace = concurrentProbes / 4
	)
	var requests atomic.Int64
	servers := map[string]hostile.Behavior{}
	for i := range brokerCount {
		servers[fmt.Sprint(i)] = func(ctx context.Context, connection net.Conn) {
			requests.Add(1)
			hostile.Unresponsive(ctx, connection)
		}
	}
	server := brokers.RunRedis(t)
	redisDo(t, brokers.Dial(t, server.URL()), "XGROUP CREATE orders symfony 0 MKSTREAM")
	observer := probe.NewObserver(time.Hour, time.Now, func(string) {})
	t.Cleanup(observer.Close) // runs after the brokers have closed their connections, which ends the probes
	// No probe times out, so the unresponsive brokers keep their slots until the test ends.
	targetsAt := func(url string) []probe.Target {
		target := newTarget(t, redelivery.Redis, url+"/orders", probe.Place{})
		target.Timeout = time.Hour
		return []probe.Target{target}
	}
	for name, address := range hostile.Run(t, servers) {
		observer.Results("hostile/"+name, targetsAt("redis://"+address))
	}
	wait.Until(t, "the other namespace uses all its slots", func() bool { return requests.Load() >= probesPerNamespace })

	healthy := targetsAt(server.URL())
	var result queuestate.Result
	wait.Until(t, "the healthy probe has ended", func() bool {
		result = observer.Results("shop/orders", healthy)[0]
		return !result.At.IsZero()
	})
	if result.Seen == nil {
		t.Errorf("no observation: %v", result.Failure)
	}
	must.Equal(t, requests.Load(), probesPerNamespace, "probes of the other namespace")
}
