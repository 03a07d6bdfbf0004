//go:build integration

package postgres_test

import (
	"context"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// mustOpen opens a pool that is closed at the end of the test.
func mustOpen(t *testing.T, c *postgres.Config, limits postgres.Limits) *postgres.Pool {
	t.Helper()
	pool := must.Get(c.Open(t.Context(), limits)).Or(t)
	t.Cleanup(pool.Close)
	return pool
}

func TestOpen_ReconnectsWithLimitsAfterTimeout(t *testing.T) {
	t.Parallel()
	pool := mustOpen(t, connect.Config(t, pgtest.Shared(t).NewDatabase(t)), postgres.Limits{LockTimeout: 3 * time.Second})
	must.Equal(t, currentSetting(t, pool, "lock_timeout"), "3s", "lock_timeout")
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	must.Get(pool.Exec(ctx, "SELECT pg_sleep(60)")).Fails(t, "deadline exceeded")
	must.Equal(t, currentSetting(t, pool, "lock_timeout"), "3s", "lock_timeout after the timeout")
}

func TestPool_ClosesConnectionBeforeReturning(t *testing.T) {
	t.Parallel()
	config := connect.Config(t, pgtest.Shared(t).NewDatabase(t))
	pool := must.Get(config.Open(t.Context(), postgres.Limits{})).Or(t)
	conn := must.Get(pool.Acquire(t.Context())).Or(t)
	session := conn.Conn()
	conn.Release()
	pool.Close()
	must.Equal(t, session.IsClosed(), true, "closed")
}

func TestClassify_TerminatedSession(t *testing.T) {
	url := pgtest.Shared(t).NewDatabase(t)
	conn := connect.Open(t, url)
	admin := connect.Open(t, url)
	if _, err := admin.Exec(t.Context(), "SELECT pg_terminate_backend($1)",
		int32(conn.PgConn().PID())); err != nil { //nolint:gosec // a process id
		t.Fatal(err)
	}
	for range 2 { // first the server's FATAL error, then the closed connection
		_, err := conn.Exec(t.Context(), "SELECT 1")
		if f := postgres.Classify(err); f.Class != errclass.Transient || f.Reason != errclass.ReasonUnreachable {
			t.Errorf("got %+v", f)
		}
	}
}
