//go:build integration && extended

package samedatabase_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/postgres/samedatabase"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestCompare_SameDatabaseByAnyRoute(t *testing.T) {
	t.Parallel()
	s := pgtest.Shared(t)
	direct := s.NewDatabase(t)
	pgtest.ExecuteAt(t, direct, symfony.InboxTable)
	name := pgtest.DatabaseOf(t, direct)
	bySession := pgbouncer.Run(t, s, pgbouncer.Options{Mode: pgbouncer.Session})
	byTransaction := pgbouncer.Run(t, s, pgbouncer.Options{Mode: pgbouncer.Transaction, PoolSize: 2})
	ways := map[string]string{
		"by its address":       direct,
		"by another host name": strings.Replace(direct, "127.0.0.1", "localhost", 1),
		"through the Unix socket": fmt.Sprintf("postgresql:///?host=%s&port=%d&user=%s&password=%s&dbname=%s",
			s.SocketDir(), s.Port(), pgtest.Superuser, s.Password(), name),
		"through PgBouncer in session mode":     bySession.URL(name),
		"through PgBouncer in transaction mode": byTransaction.URL(name),
	}
	for inboxWay, inbox := range ways {
		for handlerWay, handler := range ways {
			t.Run(inboxWay+" and "+handlerWay, func(t *testing.T) {
				wantReason(t, compare(t, inbox, handler), samedatabase.ReasonShared)
			})
		}
	}
}

func TestCompare_OtherDatabase(t *testing.T) {
	t.Parallel()
	s := pgtest.Shared(t)
	inbox, other := s.NewDatabase(t), s.NewDatabase(t)
	pgtest.ExecuteAt(t, inbox, symfony.InboxTable)
	pgtest.ExecuteAt(t, other, symfony.InboxTable)
	verdict := compare(t, inbox, other)
	wantReason(t, verdict, samedatabase.ReasonDatabaseMismatch, "is not the inbox")
	must.Contain(t, verdict.Message, pgtest.DatabaseOf(t, other))
	pooler := pgbouncer.Run(t, s, pgbouncer.Options{Mode: pgbouncer.Transaction})
	wantReason(t, compare(t, inbox, pooler.URL(pgtest.DatabaseOf(t, other))), samedatabase.ReasonDatabaseMismatch, "is not the inbox")
}

func TestCompare_ReplicaAndPromotedClone(t *testing.T) {
	t.Parallel()
	s := pgtest.Run(t, pgtest.Options{})
	inbox := s.URL("postgres")
	pgtest.ExecuteAt(t, inbox, symfony.InboxTable)
	replica := s.RunReplica(t, pgtest.Options{})
	wantReason(t, compare(t, inbox, replica.URL("postgres")), samedatabase.ReasonReadOnly, "replica")

	// The promoted replica is writable and has the same system identifier, names and OIDs.
	pgtest.ExecuteAt(t, replica.URL("postgres"), "SELECT pg_promote()")
	verdict := compare(t, inbox, replica.URL("postgres"))
	wantReason(t, verdict, samedatabase.ReasonDatabaseMismatch, "a copy")
	pooler := pgbouncer.Run(t, replica, pgbouncer.Options{Mode: pgbouncer.Transaction})
	wantReason(t, compare(t, inbox, pooler.URL("postgres")), samedatabase.ReasonDatabaseMismatch, "a copy")
}

func TestCompare_TimesOutOnExhaustedPooler(t *testing.T) {
	t.Parallel()
	s := pgtest.Shared(t)
	name := pgtest.DatabaseOf(t, s.NewDatabase(t))
	small := pgbouncer.Run(t, s, pgbouncer.Options{Mode: pgbouncer.Transaction, PoolSize: 1})
	inbox, handler := connect.Open(t, small.URL(name)), connect.Open(t, small.URL(name))
	started := time.Now()
	_, err := samedatabase.Compare(t.Context(), inbox, handler, "public", "messenger_inbox")
	must.Fail(t, err, "two server connections")
	if waited := time.Since(started); waited > time.Minute { // PgBouncer's own timeout is two minutes
		t.Errorf("it took %s", waited)
	}
}
