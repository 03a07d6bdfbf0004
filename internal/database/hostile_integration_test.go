//go:build integration

package database_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/test/connect"
	"github.com/messaginginbox/operator/test/hostile"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
)

// atOnce is how much all hostile servers together may make the operator keep, in bytes.
const atOnce = 16 << 20

// hostileLimits are the manager's, with less patience.
func hostileLimits() database.Limits {
	limits := database.Short()
	limits.ConnectTimeout, limits.ResponseTimeout = 2*time.Second, 2*time.Second
	return limits
}

// assess is what the manager does with a database first.
func assess(ctx context.Context, pools *database.Pools, owner string, c *database.Config) error {
	pool, err := pools.Get(ctx, owner, c)
	if err != nil {
		return err
	}
	_, err = database.ReadFacts(ctx, pool)
	return err
}

// Each hostile server is left in time, with a reason that says whose server it is and none of its
// words; all together they take little memory, and the database of others answers meanwhile.
func TestNoHostileServerHurtsAnybody(t *testing.T) {
	addresses := hostile.Run(t, hostile.Postgres())
	// Only the hostile URLs have a short timeout, so that a busy machine cannot fail the healthy database.
	limits := database.Short()
	limits.ConnectTimeout = time.Minute
	p := pools(t, database.PoolOptions{Limits: limits})
	healthy := connect.Config(t, postgres.Shared(t).NewDatabase(t))
	must.Succeed(t, assess(t.Context(), p, "healthy", healthy))
	kept := hostile.Kept(func() {
		var looks sync.WaitGroup
		for name, address := range addresses {
			mode := "disable"
			if strings.HasPrefix(name, "TLS") {
				mode = "require"
			}
			c := connect.Config(t, "postgresql://inbox:Xk29-fqLm-77@"+address+"/shop?connect_timeout=2&sslmode="+mode)
			looks.Go(func() { mustBeLeft(t, p, name, address, c) })
		}
		for range 20 {
			if err := assess(t.Context(), p, "healthy", healthy); err != nil {
				t.Errorf("the healthy database failed: %v", err)
			}
			time.Sleep(50 * time.Millisecond) // spreads the queries over the attack
		}
		looks.Wait()
	})
	t.Logf("%d servers at once made us keep %d KiB", len(addresses), kept>>10)
	if kept > atOnce {
		t.Errorf("%d MiB were kept, more than %d", kept>>20, atOnce>>20)
	}
}

func mustBeLeft(t *testing.T, p *database.Pools, name, address string, c *database.Config) {
	started := time.Now()
	err := assess(t.Context(), p, name, c)
	if err == nil {
		t.Errorf("%s: taken for a database", name)
		return
	}
	// Connecting and asking have two seconds each. A server that drips could hold who waits for it for ever, a busy machine for some seconds.
	if took := time.Since(started); took > time.Minute {
		t.Errorf("%s: left after %s", name, took)
	}
	f := database.Classify(database.At(c, err))
	t.Logf("%s: %s, %s", name, f.Reason, f.Message)
	if !strings.HasPrefix(f.Message, address+"/shop as inbox: ") {
		t.Errorf("%s: the message does not name the server: %s", name, f.Message)
	}
	if strings.Contains(f.Message, "banner") || len(f.Message) > 600 {
		t.Errorf("%s: the message repeats the server: %s", name, f.Message)
	}
	if f.Reason == database.ReasonUnexpectedError {
		t.Errorf("%s: %s", name, f.Message)
	}
}

// As many servers as there are reconciles, each of which sends as much as one server may: together they
// take no more memory than all others.
func TestManyAnswersWithinTheLimitsAreReadFewAtATime(t *testing.T) {
	servers := map[string]hostile.Behaviour{}
	for i := range 32 {
		servers[fmt.Sprint(i)] = hostile.Postgres()["query: a row of nearly 1 MB without its end"]
	}
	p := pools(t, database.PoolOptions{Limits: hostileLimits()})
	addresses := hostile.Run(t, servers)
	kept := hostile.Kept(func() {
		var looks sync.WaitGroup
		for name, address := range addresses {
			c := connect.Config(t, "postgresql://inbox:Xk29-fqLm-77@"+address+"/shop?sslmode=disable")
			looks.Go(func() { mustBeLeft(t, p, name, address, c) })
		}
		looks.Wait()
	})
	t.Logf("%d servers at once made us keep %d KiB", len(addresses), kept>>10)
	if kept > atOnce {
		t.Errorf("%d MiB were kept, more than %d", kept>>20, atOnce>>20)
	}
}

// Who is sent away because a hostile server takes its time gets the answer when it comes back, and
// is not sent away again: else its resource would never have a condition.
func TestNoHostileServerIsConnectedToForEver(t *testing.T) {
	p := pools(t, database.PoolOptions{Limits: hostileLimits(), Clock: new(manualClock).now})
	told := watched(t, p)
	sentAway := map[string]*database.Config{}
	for name, address := range hostile.Run(t, hostile.Postgres()) {
		c := connect.Config(t, "postgresql://inbox:Xk29-fqLm-77@"+address+"/shop")
		if _, err := p.Get(t.Context(), name, c); errors.Is(err, database.ErrConnecting) {
			sentAway[name] = c
		}
	}
	for range sentAway {
		name := <-told
		if _, err := p.Get(t.Context(), name, sentAway[name]); errors.Is(err, database.ErrConnecting) {
			t.Errorf("%s: sent away again", name)
		}
	}
}

func TestASearchPathThatHidesPostgreSQLIsRefused(t *testing.T) {
	url := postgres.Shared(t).NewDatabase(t)
	p := pools(t, database.PoolOptions{})
	for path, refused := range map[string]bool{
		"public": false, "pg_catalog,public": false, "shop,public": false, "public,pg_catalog": true,
	} {
		err := assess(t.Context(), p, path, connect.Config(t, withOption(t, url, "options", "-csearch_path="+path)))
		if f := database.Classify(err); (f.Reason == database.ReasonUnsafeSearchPath) != refused {
			t.Errorf("search_path %s: %s %s", path, f.Reason, f.Message)
		}
	}
}
