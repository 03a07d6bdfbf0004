//go:build integration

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

	"github.com/messaginginbox/operator/internal/probe"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/brokers"
	"github.com/messaginginbox/operator/test/hostile"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/wait"
)

// keptAtMost is how much hostile servers may make the operator keep, in bytes, when it looks at as
// many at once as the observer does.
const (
	keptAtMost     = 16 << 20
	observedAtOnce = 16
)

// hostileTargets are one target for each hostile server, by what it does.
func hostileTargets(t *testing.T, elsewhere string) map[string]probe.Target {
	t.Helper()
	targets := map[string]probe.Target{}
	add := func(kind redelivery.Type, servers map[string]hostile.Behaviour, url func(address string) string, place probe.Place) {
		for name, address := range hostile.Run(t, servers) {
			targets[url("")+": "+name] = target(t, kind, url(address), place)
		}
	}
	add(redelivery.Redis, hostile.Redis(), func(a string) string { return "redis://:Xk29-fqLm-77@" + a + "/orders" }, probe.Place{})
	add(redelivery.Redis, hostile.RedisCluster(), func(a string) string { return "redis://" + a + "/orders?redis_cluster=true" }, probe.Place{})
	for _, servers := range []map[string]hostile.Behaviour{hostile.Redis(), hostile.Sentinels()} {
		add(redelivery.Redis, servers, func(a string) string { return "redis://" + a + "/orders?sentinel_master=main" }, probe.Place{})
	}
	add(redelivery.Redis, hostile.NeverTLS(hostile.AtOnce), func(a string) string { return "rediss://" + a + "/orders" }, probe.Place{})
	add(redelivery.Beanstalkd, hostile.Beanstalkd(), func(a string) string { return "beanstalkd://" + a }, probe.Place{})
	add(redelivery.AMQP, hostile.HTTP(elsewhere), func(a string) string { return "http://shop:Xk29-fqLm-77@" + a }, probe.Place{Queue: "orders"})
	add(redelivery.AMQP, hostile.NeverTLS(hostile.AtOnce), func(a string) string { return "https://shop:Xk29-fqLm-77@" + a }, probe.Place{Queue: "orders"})
	add(redelivery.SQS, hostile.HTTP(elsewhere), func(a string) string { return "sqs://key:Xk29-fqLm-77@" + a + "/orders?sslmode=disable" }, probe.Place{})
	return targets
}

// Each hostile server is left in time, with a reason that says whose server it is and none of its
// words; all together they take little memory, no redirection is followed, and a redis of others
// is looked at meanwhile.
func TestNoHostileServerHurtsAnybody(t *testing.T) {
	var redirected atomic.Int64
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { redirected.Add(1) }))
	t.Cleanup(elsewhere.Close)
	targets := hostileTargets(t, strings.TrimPrefix(elsewhere.URL, "http://"))
	server := brokers.RunRedis(t)
	do(t, brokers.Dial(t, server.URL()), "XGROUP CREATE orders symfony 0 MKSTREAM")
	healthy := target(t, redelivery.Redis, server.URL()+"/orders", probe.Place{})
	kept := hostile.Kept(func() {
		var looks sync.WaitGroup
		slots := make(chan struct{}, observedAtOnce)
		for name, there := range targets {
			looks.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				mustBeLeft(t, name, there)
			})
		}
		// The probe timeout is fixed, so allow for a busy machine stalling a single probe.
		timeouts := 0
		for range 20 {
			if _, err := probe.Probe(t.Context(), healthy); isLate(err) {
				timeouts++
			} else if err != nil {
				t.Errorf("the healthy Redis failed: %v", err)
			}
			time.Sleep(50 * time.Millisecond)
		}
		looks.Wait()
		if timeouts > 1 {
			t.Errorf("%d of 20 probes of the healthy Redis timed out", timeouts)
		}
	})
	t.Logf("%d servers, %d at once, made us keep %d KiB", len(targets), observedAtOnce, kept>>10)
	if kept > keptAtMost {
		t.Errorf("%d MiB were kept, more than %d", kept>>20, keptAtMost>>20)
	}
	if followed := redirected.Load(); followed > 0 {
		t.Errorf("%d redirections were followed", followed)
	}
}

// As many looks as there are at once, each at a server that sends as much as one may.
func TestManyAnswersWithinTheLimitsAreReadFewAtATime(t *testing.T) {
	servers := map[string]hostile.Behaviour{}
	for i := range observedAtOnce {
		servers[fmt.Sprint(i)] = hostile.Beanstalkd()["a body of 2 MB without its end"]
	}
	addresses := hostile.Run(t, servers)
	kept := hostile.Kept(func() {
		var looks sync.WaitGroup
		for name, address := range addresses {
			there := target(t, redelivery.Beanstalkd, "beanstalkd://"+address, probe.Place{})
			looks.Go(func() { mustBeLeft(t, name, there) })
		}
		looks.Wait()
	})
	t.Logf("%d servers at once made us keep %d KiB", len(addresses), kept>>10)
	if kept > keptAtMost {
		t.Errorf("%d MiB were kept, more than %d", kept>>20, keptAtMost>>20)
	}
}

func mustBeLeft(t *testing.T, name string, there probe.Target) {
	started := time.Now()
	_, err := probe.Probe(t.Context(), there)
	if took := time.Since(started); took > patience { // a server that drips could hold a look for ever, a busy machine for some seconds
		t.Errorf("%s: left after %s", name, took)
	}
	var failure *probe.Failure
	if !errors.As(err, &failure) {
		t.Errorf("%s: taken for a broker: %v", name, err)
		return
	}
	t.Logf("%s: %s, %s", name, failure.Reason, failure.Message)
	must.Say(t, failure.Message, there.Broker())
	if strings.Contains(failure.Message, "banner") || strings.Contains(failure.Message, "hunter") || strings.Contains(failure.Message, "Xk29") {
		t.Errorf("%s: the message repeats the server, or a secret: %s", name, failure.Message)
	}
}

// A team whose brokers are all silent holds up its own looks, and not those of another team.
func TestTheSilentBrokersOfOneTeamDelayNobodyElse(t *testing.T) {
	t.Parallel()
	const silent = 40
	var asked atomic.Int64
	servers := map[string]hostile.Behaviour{}
	for i := range silent {
		servers[fmt.Sprint(i)] = func(ctx context.Context, connection net.Conn) {
			asked.Add(1)
			hostile.Strangers()["silence"](ctx, connection)
		}
	}
	var theirs []probe.Target
	for _, address := range hostile.Run(t, servers) {
		theirs = append(theirs, target(t, redelivery.Redis, "redis://"+address+"/orders", probe.Place{}))
	}
	server := brokers.RunRedis(t)
	do(t, brokers.Dial(t, server.URL()), "XGROUP CREATE orders symfony 0 MKSTREAM")
	ended := make(chan string, 2)
	observer := probe.NewObserver(time.Hour, time.Now, func(owner string) { ended <- owner })
	t.Cleanup(observer.Close)
	observer.Results("hostile/orders", theirs)
	observer.Results("hostile/others", theirs[:silent/2])
	time.Sleep(100 * time.Millisecond) // by now all of theirs wait or look
	ours := []probe.Target{target(t, redelivery.Redis, server.URL()+"/orders", probe.Place{})}
	observer.Results("shop/orders", ours)
	must.Equal(t, <-ended, "shop/orders", "the look that ended first")
	// Had ours waited for a place of theirs, these would have been asked already.
	if theirLooks := asked.Load(); theirLooks >= observedAtOnce {
		t.Errorf("ours ended when %d of theirs had begun", theirLooks)
	}
	for isTooLate(observer.Results("shop/orders", ours)[0]) {
		lookAgain(observer, "shop/orders", ours)
		wait.Until(t, "ours were looked at again", func() bool { return <-ended == "shop/orders" })
	}
	if seen := observer.Results("shop/orders", ours)[0]; seen.Seen == nil {
		t.Errorf("not seen: %v", seen.Failure)
	}
}
