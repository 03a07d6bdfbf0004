//go:build integration && extended

package pruner

import (
	"context"
	"testing"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// The test is serial, because the replica copies every database of the shared server.
func TestPrune_RefusesReadOnlyServer(t *testing.T) {
	i := newInbox(t)
	t.Run("a replica", func(t *testing.T) {
		replica := pgtest.Shared(t).RunReplica(t, pgtest.Options{})
		conn := i.connect(replica.URL(i.conn.Config().Database))
		r := must.Get(Prune(context.Background(), conn, i.options(), nil)).Or(t)
		i.expect(r, ResultRefused, errclass.ReasonReadOnly, 0)
		must.Contain(t, r.Message, "replica")
	})
	t.Run("a role that is read-only by default", func(*testing.T) {
		i.url = i.as("GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}",
			"ALTER ROLE {role} SET default_transaction_read_only = on").URL
		i.expect(i.prune(i.options()), ResultRefused, errclass.ReasonReadOnly, 0)
	})
}
