//go:build integration && extended

package queuescan

import (
	"fmt"
	"net"
	"testing"

	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

// A stalled replica lacks recent messages, so their records would not be renewed.
func TestScan_RefusesPostgresReplica(t *testing.T) {
	primary := pgtest.Run(t, pgtest.Options{})
	pgtest.ExecuteAt(t, primary.URL("postgres"), symfony.MessagesTable)
	replica := primary.RunReplica(t, pgtest.Options{}).URL("postgres")
	wait.Until(t, "the replica has the table", func() bool {
		return pgtest.ValueAt[bool](t, replica, "SELECT to_regclass('messenger_messages') IS NOT NULL")
	})
	pgtest.ExecuteAt(t, replica, "SELECT pg_wal_replay_pause()")
	pgtest.ExecuteAt(t, primary.URL("postgres"), fmt.Sprintf(
		`INSERT INTO messenger_messages (headers, body, queue_name) VALUES ('%s', '', 'failed')`, fmt.Sprintf(headersFormat, "waits")))

	expectFailure(t, doctrineTarget(t, replica), "replica", "primary")
}

// A Redis replica keeps serving stale data after it loses its master.
func TestScan_RefusesRedisReplica(t *testing.T) {
	master, replica := brokers.RunRedis(t), brokers.RunRedis(t)
	host, port, err := net.SplitHostPort(master.Address())
	must.Succeed(t, err)
	must.Succeed(t, brokers.Dial(t, master.URL()).XGroupCreateMkStream(t.Context(), "failed", "symfony", "0").Err())
	must.Succeed(t, brokers.Dial(t, replica.URL()).Do(t.Context(), "REPLICAOF", host, port).Err())
	mustScan(t, redisTarget(t, master.URL(), nil))
	expectFailure(t, redisTarget(t, replica.URL(), nil), replica.Address(), "is a replica")
}

func TestScan_TimesOutOnUnresponsiveServer(t *testing.T) {
	address := hostile.Run(t, map[string]hostile.Behavior{"silent": hostile.Unresponsive})["silent"]
	expectTimeout(t, redisTarget(t, "redis://"+address, nil), address, "did not answer within 300ms")
	expectTimeout(t, doctrineTarget(t, "postgresql://app:secret@"+address+"/shop"), address, "300ms")

	certificate := newCertificate(t)
	paused := brokers.RunRedisTLS(t, *certificate)
	redisDo(t, paused, "CLIENT PAUSE 600000 ALL")
	expectTimeout(t, redisTarget(t, paused.URL(), certificate), paused.Address(), "did not answer within 300ms")
}

func TestScan_UsesOneConnectionAndClosesIt(t *testing.T) {
	database := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, database, symfony.MessagesTable)
	server := brokers.RunRedis(t)
	seedFailed(t, server.Client())
	toDatabase := connect.NewCounter(t, database)
	toRedis := connect.NewCounter(t, server.URL())

	mustScan(t, doctrineTarget(t, toDatabase.URL), redisTarget(t, toRedis.URL, nil))
	for name, counter := range map[string]*connect.Counter{"PostgreSQL": toDatabase, "Redis": toRedis} {
		must.Equal(t, counter.Peak(), 1, "peak of connections to", name)
		wait.Until(t, "no connection to "+name+" is left", func() bool { return counter.Open(t) == 0 })
	}
}
