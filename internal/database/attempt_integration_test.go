//go:build integration

package database_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/test/beside"
	"github.com/messaginginbox/operator/test/connect"
	"github.com/messaginginbox/operator/test/hostile"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
	"github.com/messaginginbox/operator/test/wait"
)

// watched has the pools watched, and returns the owners that are told.
func watched(t *testing.T, p *database.Pools) <-chan string {
	t.Helper()
	told := make(chan string, 10)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		p.Watch(ctx, time.Hour, func(owner string, _ bool) { told <- owner })
		close(ended)
	}()
	t.Cleanup(func() {
		stop()
		<-ended
	})
	wait.Until(t, "the watch", p.Watched)
	return told
}

func TestWhileWatchedASilentTargetIsNotWaitedFor(t *testing.T) {
	clock := new(manualClock)
	p := pools(t, database.PoolOptions{Clock: clock.now, Limits: database.Limits{ConnectTimeout: 2 * time.Second}})
	told := watched(t, p)
	address, connections := countingSilentHost(t)
	silent := connect.Config(t, "postgresql://u:p@"+address+"/d?sslmode=disable")
	if _, err := p.Get(t.Context(), "a", silent); !errors.Is(err, database.ErrConnecting) {
		t.Fatalf("during the attempt: %v", err)
	}
	if rest := p.RetryAfter(silent); rest <= 0 || rest > 10*time.Second {
		t.Errorf("during the attempt the wait is %s", rest)
	}
	must.Equal(t, <-told, "a", "told of the end")
	_, err := p.Get(t.Context(), "a", silent)
	wantNoAnswer(t, err, address)
	must.Equal(t, p.RetryAfter(silent), 15*time.Second, "after the attempt the wait")

	// Another attempt that ends like the one before is no news.
	clock.advance(15 * time.Second)
	before := connections.Load()
	_, err = p.Get(t.Context(), "a", silent)
	wantNoAnswer(t, err, address)
	wait.Until(t, "the end of the second attempt", func() bool { return p.RetryAfter(silent) == 30*time.Second })
	must.Equal(t, connections.Load()-before, 1, "connections in the second attempt")
	select {
	case owner := <-told:
		_, news := p.Get(t.Context(), "a", silent)
		t.Errorf("%q was told, but the answer is the same: %+v and %+v", owner, database.Classify(news), database.Classify(err))
	default:
	}
}

func TestWhileWatchedAServerThatIsBackIsTold(t *testing.T) {
	s := postgres.Run(t, postgres.Options{})
	c := connect.Config(t, s.URL("postgres"))
	clock := new(manualClock)
	p := pools(t, database.PoolOptions{Clock: clock.now, Limits: database.Limits{ConnectTimeout: 2 * time.Second}})
	must.Succeed(t, s.Pause())
	t.Cleanup(func() { _ = s.Resume() })
	_, err := p.Get(t.Context(), "a", c)
	if database.Classify(err).Reason != database.ReasonUnreachable {
		t.Fatalf("got %v", err)
	}
	told := watched(t, p)
	must.Succeed(t, s.Resume())
	clock.advance(time.Minute)
	wait.Until(t, "a pool, or news of it", func() bool {
		if _, err = p.Get(t.Context(), "a", c); err == nil {
			return true
		}
		select {
		case owner := <-told:
			return owner == "a"
		default:
			return false
		}
	})
	must.Equal(t, p.RetryAfter(c), 0, "the wait for a server that answers")
	get(t, p, "a", c)
}

func TestAwaitWaitsForAFirstConnectionAlsoWhileWatched(t *testing.T) {
	s := postgres.Run(t, postgres.Options{})
	c := connect.Config(t, s.URL("postgres"))
	p := pools(t, database.PoolOptions{Limits: database.Limits{ConnectTimeout: time.Minute}})
	must.Succeed(t, s.Pause())
	t.Cleanup(func() { _ = s.Resume() })
	watched(t, p)
	if _, err := p.Get(t.Context(), "a", c); !errors.Is(err, database.ErrConnecting) {
		t.Fatalf("while the server is paused: %v", err)
	}
	answer := beside.Run(t, func(ctx context.Context) error {
		_, err := p.Await(ctx, "a/transport", c)
		return err
	})
	select {
	case err := <-answer:
		t.Fatalf("the server is paused, and the call returned %v", err)
	case <-time.After(time.Second):
	}
	must.Succeed(t, s.Resume())
	if err := <-answer; err != nil {
		t.Errorf("after the server answers: %v", err)
	}
}

// A server far away refuses a login after more than Get waits. Its refusal is the answer of the
// next call, and no further attempt whose end would send everybody away again.
func TestWhileWatchedALateRefusalReachesWhoAskedBefore(t *testing.T) {
	var logins atomic.Int64
	refuse := hostile.RefuseLate(time.Second)
	address := hostile.Run(t, map[string]hostile.Behaviour{"far": func(ctx context.Context, c net.Conn) {
		logins.Add(1)
		refuse(ctx, c)
	}})["far"]
	clock := new(manualClock)
	p := pools(t, database.PoolOptions{Clock: clock.now, Limits: database.Limits{ConnectTimeout: time.Minute}})
	told := watched(t, p)
	far := connect.Config(t, "postgresql://u:p@"+address+"/d?sslmode=disable")
	if _, err := p.Get(t.Context(), "a", far); !errors.Is(err, database.ErrConnecting) {
		t.Fatalf("during the attempt: %v", err)
	}
	must.Equal(t, <-told, "a", "told of the end")
	for range 2 {
		if _, err := p.Get(t.Context(), "a", far); database.Classify(err).Reason != database.ReasonAuthenticationFailed {
			t.Errorf("after the attempt: %v", err)
		}
	}
	must.Equal(t, p.RetryAfter(far), 15*time.Second, "after the attempt the wait")
	must.Equal(t, logins.Load(), 1, "logins")
	clock.advance(15 * time.Second)
	if _, err := p.Get(t.Context(), "a", far); database.Classify(err).Reason != database.ReasonAuthenticationFailed {
		t.Errorf("during the second attempt: %v", err)
	}
	wait.Until(t, "the end of the second attempt", func() bool { return p.RetryAfter(far) == 30*time.Second })
}
