//go:build integration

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
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// resultTimedOut reports whether the probe timed out, which can happen on a busy machine.
func resultTimedOut(result queuestate.Result) bool {
	return result.Failure != nil && isTimeout(result.Failure)
}

// restartProbes discards the owner's results, so that the observer probes its targets again.
func restartProbes(observer *probe.Observer, owner string, targets []probe.Target) {
	observer.Forget(owner)
	observer.Results(owner, targets)
}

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

func TestObserver_NotifiesOnlyOnChange(t *testing.T) {
	server := brokers.RunRedis(t)
	client := brokers.Dial(t, server.URL())
	redisDo(t, client, "XGROUP CREATE orders symfony 0 MKSTREAM")
	var count atomic.Int64
	observer := probe.NewObserver(50*time.Millisecond, time.Now, func(string) { count.Add(1) })
	t.Cleanup(observer.Close)
	targets := []probe.Target{newTarget(t, redelivery.Redis, server.URL()+"/orders", probe.Place{})}
	targets[0].Timeout = retryTimeout // a timeout would count as a change
	wantNotifications := func(want int64, what string) {
		t.Helper()
		wait.Until(t, what, func() bool { return count.Load() >= want })
		time.Sleep(250 * time.Millisecond) // spans several probes
		must.Equal(t, count.Load(), want, what)
	}
	observer.Results("one", targets)
	wantNotifications(1, "notifications for an idle queue")
	redisDo(t, client, "XADD orders * message x")
	wantNotifications(2, "notifications after a new message")
	wait.Until(t, "the message is seen", func() bool { return observer.Results("one", targets)[0].Seen.Pending == 1 })
	// After a DEL, a probe in progress could succeed and see an empty stream.
	redisDo(t, client, "SET orders x")
	wait.Until(t, "the probe fails on the replaced stream", func() bool {
		result := observer.Results("one", targets)[0]
		return result.Failure != nil && result.Failure.Reason == probe.ReasonQueueNotFound
	})
	if result := observer.Results("one", targets)[0]; result.Seen == nil ||
		result.Seen.Pending != 1 {
		t.Errorf("after replacing the stream: seen %v; want the last observation kept",
			result.Seen)
	}
	moved := []probe.Target{newTarget(t, redelivery.Redis, server.URL()+"/elsewhere", probe.Place{})}
	if fresh := observer.Results("one", moved)[0]; fresh.Seen != nil || fresh.Failure != nil {
		t.Errorf("the result survived a target change: %+v", fresh)
	}
}

func TestObserver_DiscardsResultsWhenCAChanges(t *testing.T) {
	t.Parallel()
	ca, otherCA := certificates.New(t), certificates.New(t)
	server := brokers.RunRedisTLS(t, must.Get(ca.Issue("127.0.0.1")).Or(t))
	seedOrders(t, server.Client())
	changes := make(chan string, 10)
	observer := probe.NewObserver(time.Hour, time.Now, func(owner string) { changes <- owner })
	t.Cleanup(observer.Close)
	target := newTarget(t, redelivery.Redis, server.URL()+"/orders/workers", probe.Place{})
	for _, step := range []struct {
		ca     []byte
		failed bool
	}{{nil, true}, {otherCA.PEM, true}, {ca.PEM, false}, {otherCA.PEM, true}} {
		targets := []probe.Target{withCA(target, step.ca)}
		if fresh := observer.Results("one", targets)[0]; !fresh.At.IsZero() {
			t.Fatalf("the result survived a CA change: %+v", fresh)
		}
		<-changes
		result := observer.Results("one", targets)[0]
		for ; resultTimedOut(result); result = observer.Results("one", targets)[0] {
			restartProbes(observer, "one", targets)
			<-changes
		}
		if failed := result.Failure != nil; failed != step.failed {
			t.Errorf("got failure %v, want failure: %t", result.Failure, step.failed)
		}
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
