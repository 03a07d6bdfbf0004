//go:build integration

package probe_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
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
