//go:build integration && extended

package probe_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// Each broker accepts the connection and never responds.
func TestProbe_TimesOutOnUnresponsiveBroker(t *testing.T) {
	address := hostile.Run(t, map[string]hostile.Behavior{"slow": hostile.Unresponsive})["slow"]
	for name, slow := range map[string]probe.Target{
		"redis":    newTarget(t, redelivery.Redis, "redis://"+address, probe.Place{}),
		"amqp":     newTarget(t, redelivery.AMQP, "http://"+address, probe.Place{Queue: "orders"}),
		"doctrine": doctrineTarget(t, "", "postgresql://app:secret@"+address+"/shop", probe.Place{}),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mustFail(t, slow, probe.ReasonNoAnswer, shortTimeout.String(), address)
		})
	}
}

// A healthy broker starts to take ten seconds per response. Without a timeout the probe would
// succeed.
func TestProbe_TimesOutWhenBrokerSlowsDown(t *testing.T) {
	t.Run("redis", func(t *testing.T) {
		t.Parallel()
		server := brokers.RunRedis(t)
		client := brokers.Dial(t, server.URL())
		redisDo(t, client, "XGROUP CREATE orders symfony 0 MKSTREAM")
		target := newTarget(t, redelivery.Redis, server.URL()+"/orders", probe.Place{})
		mustProbe(t, target)
		redisDo(t, client, "CLIENT PAUSE 10000 ALL")
		mustFail(t, target, probe.ReasonNoAnswer)
	})
	t.Run("PostgreSQL", func(t *testing.T) {
		t.Parallel()
		server := pgtest.Run(t, pgtest.Options{})
		pgtest.ExecuteAt(t, server.URL("postgres"), messagesTable)
		target := doctrineTarget(t, "", server.URL("postgres"), probe.Place{})
		mustProbe(t, target)
		must.Succeed(t, server.Pause())
		mustFail(t, target, probe.ReasonNoAnswer)
	})
	t.Run("locked table", func(t *testing.T) {
		t.Parallel()
		database := newDatabase(t)
		pgtest.ExecuteAt(t, database, messagesTable)
		target := doctrineTarget(t, "", database, probe.Place{})
		connection := must.Get(pgx.Connect(t.Context(), database)).Or(t)
		t.Cleanup(func() { _ = connection.Close(context.Background()) })
		must.Get(connection.Exec(t.Context(), "BEGIN; LOCK TABLE messenger_messages IN ACCESS EXCLUSIVE MODE")).Or(t)
		mustFail(t, target, "LockTimeout")
	})
}
