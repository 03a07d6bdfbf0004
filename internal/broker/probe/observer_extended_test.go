//go:build integration && extended

package probe_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	rabbitmq "github.com/rabbitmq/amqp091-go"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// unresponsiveBroker accepts connections and never responds. It tracks the peak connection count.
func unresponsiveBroker(t testing.TB) (address string, peak *atomic.Int64) {
	t.Helper()
	open, highest := &atomic.Int64{}, &atomic.Int64{}
	servers := hostile.Run(t, map[string]hostile.Behavior{"silent": func(ctx context.Context, connection net.Conn) {
		open.Add(1)
		defer open.Add(-1)
		// The previous client's disconnect may be noticed slightly late.
		wait.Within(time.Second, time.Millisecond, func() bool { return open.Load() == 1 })
		highest.Store(max(highest.Load(), open.Load()))
		hostile.Unresponsive(ctx, connection)
	}})
	return servers["silent"], highest
}

func TestObserver_DeadBrokerDoesNotDelayOthers(t *testing.T) {
	server := brokers.RunRedis(t)
	redisDo(t, brokers.Dial(t, server.URL()), "XGROUP CREATE messages symfony 0 MKSTREAM")
	dead, peak := unresponsiveBroker(t)
	changes := make(chan string, 100)
	observer := probe.NewObserver(time.Hour, time.Now, func(owner string) { changes <- owner })
	t.Cleanup(observer.Close)
	for n := range 20 {
		observer.Results(fmt.Sprintf("dead %d", n),
			[]probe.Target{newTarget(t, redelivery.Redis, "redis://"+dead, probe.Place{})})
	}
	alive := []probe.Target{newTarget(t, redelivery.Redis, server.URL(), probe.Place{})}
	if results := observer.Results("alive", alive); results[0].Seen != nil || !results[0].At.IsZero() {
		t.Errorf("got results before the first probe: %+v", results)
	}
	must.Equal(t, <-changes, "alive", "the first notification")
	if results := observer.Results("alive", alive); results[0].Seen == nil {
		t.Errorf("results %+v", results)
	}
	if owner := <-changes; owner == "alive" {
		t.Error("got a notification without a change")
	}
	must.Equal(t, peak.Load(), 1, "connections to one broker at once")
}

// Each resource has one transport on a shared unresponsive broker and one on a healthy broker.
func TestObserver_SharesTimeoutOfUnresponsiveBroker(t *testing.T) {
	server := brokers.RunRedis(t)
	redisDo(t, brokers.Dial(t, server.URL()), "XGROUP CREATE messages symfony 0 MKSTREAM")
	dead, _ := unresponsiveBroker(t)
	const resources = 50
	changes := make(chan string, resources)
	observer := probe.NewObserver(time.Hour, time.Now, func(owner string) { changes <- owner })
	t.Cleanup(observer.Close)
	targets := []probe.Target{
		withShortTimeout(newTarget(t, redelivery.Redis, "redis://"+dead, probe.Place{})),
		newTarget(t, redelivery.Redis, server.URL(), probe.Place{}),
	}
	started := time.Now()
	for n := range resources {
		observer.Results(fmt.Sprint(n), targets)
	}
	for left := resources; left > 0; left-- {
		owner := <-changes
		results := observer.Results(owner, targets)
		if resultTimedOut(results[1]) {
			restartProbes(observer, owner, targets)
			left++
			continue
		}
		if results[0].Failure == nil || results[0].Failure.Reason != probe.ReasonNoAnswer || results[1].Seen == nil {
			t.Errorf("results %+v", results)
		}
	}
	if took, each := time.Since(started), resources*shortTimeout; took > each/2 {
		t.Errorf("all probes took %s; sequential timeouts would take %s", took, each)
	}
}

// BenchmarkProbe probes 100 resources with three transports each, of one type or mixed. It reports
// the share of one core needed to do so every 60 seconds. That covers this process's user and system
// CPU time, including background work of the clients, but not the brokers.
func BenchmarkProbe(b *testing.B) {
	server := startServers(b)
	kinds := map[string][]probe.Target{"mixed": server.transports()}
	for name, target := range server.targets {
		kinds[name] = []probe.Target{target, target, target}
	}
	for name, transports := range kinds {
		b.Run(name, func(b *testing.B) {
			ended := make(chan string, 100)
			observer := probe.NewObserver(time.Hour, time.Now, func(owner string) { ended <- owner })
			defer observer.Close()
			for _, target := range transports {
				mustProbe(b, target)
			}
			before := cpuTime(b)
			for b.Loop() {
				for n := range 100 {
					owner := fmt.Sprintf("shop/inbox-%d", n)
					observer.Forget(owner)
					observer.Results(owner, transports)
				}
				for range 100 {
					<-ended
				}
			}
			used := (cpuTime(b) - before) / time.Duration(b.N)
			b.ReportMetric(used.Seconds()*1000, "cpu-ms/round")
			b.ReportMetric(used.Seconds()/60*100, "%-of-a-core")
		})
	}
}

// servers holds one seeded server of each type.
type servers struct {
	database string
	redis    *brokers.Redis
	rabbitmq *brokers.RabbitMQ
	queue    string // in RabbitMQ
	targets  map[string]probe.Target
}

// transports returns the targets of one resource.
func (s *servers) transports() []probe.Target {
	return []probe.Target{s.targets["doctrine"], s.targets["redis"], s.targets["amqp"]}
}

func startServers(t testing.TB) *servers {
	t.Helper()
	s := &servers{database: newDatabase(t), redis: brokers.RunRedis(t), rabbitmq: brokers.SharedRabbitMQ(t)}
	pgtest.ExecuteAt(t, s.database, messagesTable)
	pgtest.ExecuteAt(t, s.database, `INSERT INTO messenger_messages (body, headers, queue_name, created_at, available_at)
		SELECT 'x', '{}', 'default', '2024-01-01', '2024-01-01' FROM generate_series(1, 1000)`)
	client := brokers.Dial(t, s.redis.URL())
	fillStream(t, client, 1000)
	deliver(t, client, "symfony", 100, false)
	must.Succeed(t, client.Close())
	channel := openChannel(t, s.rabbitmq.URL())
	published := time.Now().UTC().Truncate(time.Second)
	s.queue = "orders-" + rand.Text() // Tests and benchmarks share the node.
	publish(t, channel, s.queue, nil, rabbitmq.Publishing{Timestamp: published})
	s.targets = map[string]probe.Target{
		"redis":    newTarget(t, redelivery.Redis, s.redis.URL()+"/orders", probe.Place{}),
		"doctrine": doctrineTarget(t, "doctrine://default", s.database, probe.Place{}),
		"amqp":     newTarget(t, redelivery.AMQP, s.rabbitmq.ManagementURL(), probe.Place{Queue: s.queue}),
	}
	awaitObservation(t, s.targets["amqp"], queuestate.Observation{Pending: 1, Oldest: new(published)})
	return s
}

func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var usage syscall.Rusage
	must.Succeed(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
