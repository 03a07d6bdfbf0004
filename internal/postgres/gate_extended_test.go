//go:build integration && extended

package postgres_test

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// The pooler accepts each login itself, so only the first query shows that a database hangs.
func TestGate_IsolatesHangingDatabaseBehindPooler(t *testing.T) {
	t.Parallel()
	server := pgtest.Shared(t)
	pooler := pgbouncer.Run(t, server, pgbouncer.Options{Mode: pgbouncer.Transaction, PoolSize: 1})
	hanging := connect.Config(t, pooler.URL(pgtest.DatabaseOf(t, server.NewDatabase(t))))
	neighbor := connect.Config(t, pooler.URL(pgtest.DatabaseOf(t, server.NewDatabase(t))))
	// The transaction occupies the pooler's only server connection to that database.
	blocker := must.Get(connect.Limited(t, hanging, postgres.Limits{}).Begin(t.Context())).Or(t)

	clock := new(manualClock)
	g := postgres.NewGate(postgres.Limits{ConnectTimeout: 2 * time.Second}, clock.now)
	failure := openFailure(t, g, hanging)
	must.Equal(t, failure.Reason, errclass.ReasonUnreachable)
	must.Contain(t, failure.Message, hanging.String(), "no answer in time (the connection timeout is 2s)")
	must.Equal(t, g.RetryAfter(hanging), 15*time.Second, "backoff")
	must.Equal(t, g.RetryAfter(neighbor), 0, "backoff of the neighbor")

	must.Succeed(t, blocker.Rollback(t.Context()))
	wait.Until(t, "the database is reachable again", func() bool { // A busy machine can exceed the timeout.
		clock.elapsed += time.Minute
		pool, err := g.Open(t.Context(), hanging)
		if err == nil {
			pool.Close()
		}
		return err == nil
	})
}
