//go:build integration

package postgres_test

import (
	"slices"
	"sync"
	"testing"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// notifications records the owners that Watch notifies.
type notifications struct {
	mutex  sync.Mutex
	owners []string
}

func (l *notifications) record(owner string, _ bool) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.owners = append(l.owners, owner)
}

func (l *notifications) sorted() []string {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return slices.Sorted(slices.Values(l.owners))
}

// idle_session_timeout closes pooled connections. That must not fail the next reconcile.
func TestPools_ReplaceClosedIdleConnection(t *testing.T) {
	t.Parallel()
	url := pgtest.Shared(t).NewDatabase(t)
	admin := connect.Open(t, url)
	role := pgtest.NewRole(t, url, "ALTER ROLE {role} SET idle_session_timeout = '1s'")
	config := connect.Config(t, role.URL)
	p := newPools(t, postgres.PoolOptions{})
	for round := range 3 {
		pool, err := p.Get(t.Context(), "owner", config)
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if err := pool.QueryRow(t.Context(), "SELECT 1").Scan(new(int)); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		wait.Until(t, "the server closes the connection", func() bool {
			return pgtest.Value[bool](t, admin,
				"SELECT NOT EXISTS (SELECT FROM pg_stat_activity WHERE usename = $1)", role.Name)
		})
		if pool.Stat().IdleConns() == 0 {
			t.Fatalf("round %d: the pool has no idle connection to test", round)
		}
	}
}
