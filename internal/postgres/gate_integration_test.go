//go:build integration

package postgres_test

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// manualClock is a fake clock.
type manualClock struct{ elapsed time.Duration }

func (c *manualClock) now() time.Time { return time.Unix(1_700_000_000, 0).Add(c.elapsed) }

// openFailure expects Open to fail, and classifies the error.
func openFailure(t *testing.T, g *postgres.Gate, c *postgres.Config) errclass.Failure {
	t.Helper()
	pool, err := g.Open(t.Context(), c)
	if err == nil {
		pool.Close()
		t.Fatalf("connected to %s", c)
	}
	return postgres.Classify(err)
}

func TestGate_RemembersFailedDialForServer(t *testing.T) {
	t.Parallel()
	clock := new(manualClock)
	g := postgres.NewGate(postgres.Limits{}, clock.now)
	address := closedPort(t)
	openFailure(t, g, connect.Config(t, "postgresql://alice:p@"+address+"/payroll"))

	clock.elapsed = 10 * time.Second
	neighbor := connect.Config(t, "postgresql://bob:p@"+address+"/shop")
	failure := openFailure(t, g, neighbor)
	must.Equal(t, g.RetryAfter(neighbor), 5*time.Second, "rest of the first resource's backoff")
	must.Equal(t, failure.Reason, errclass.ReasonUnreachable)
	must.Contain(t, failure.Message, address+"/shop as bob: ", "connection refused")
	must.Equal(t, strings.Contains(failure.Message, "payroll"), false, "names the other tenant's database")
}

func TestGate_RemembersFailedLoginForURL(t *testing.T) {
	t.Parallel()
	var logins atomic.Int64
	hangUp := func(context.Context, net.Conn) { logins.Add(1) }
	address := hostile.Run(t, map[string]hostile.Behavior{"proxy": hangUp})["proxy"]
	clock := new(manualClock)
	g := postgres.NewGate(postgres.Limits{}, clock.now)
	loginsOf := func(credentials, database string) int64 {
		t.Helper()
		c := connect.Config(t, "postgresql://"+credentials+"@"+address+"/"+database+"?sslmode=disable")
		must.Equal(t, openFailure(t, g, c).Reason, errclass.ReasonUnreachable)
		return logins.Swap(0)
	}
	must.Equal(t, loginsOf("u:p", "shop"), 1, "at first")
	must.Equal(t, loginsOf("u:p", "shop"), 0, "during the backoff")
	must.Equal(t, loginsOf("u:p", "other"), 1, "to another database")
	must.Equal(t, loginsOf("u:changed", "shop"), 1, "with another password")
	clock.elapsed = 15 * time.Second
	must.Equal(t, loginsOf("u:p", "shop"), 1, "after the backoff")
}

func TestGate_RetriesRejectedPasswordAtOnce(t *testing.T) {
	t.Parallel()
	url := pgtest.Shared(t).NewDatabase(t)
	role := pgtest.NewRole(t, url)
	g := postgres.NewGate(postgres.Limits{}, new(manualClock).now)
	c := connect.Config(t, pgtest.As(t, url, role.Name, "p"))
	must.Equal(t, openFailure(t, g, c).Reason, errclass.ReasonAuthenticationFailed)
	pgtest.ExecuteAt(t, url, role.In("ALTER ROLE {role} PASSWORD 'p'"))
	for range 3 { // more than the database has slots
		must.Get(g.Open(t.Context(), c)).Or(t).Close()
	}
}
