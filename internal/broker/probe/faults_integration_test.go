//go:build integration

package probe_test

import (
	"testing"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestProbe_QueueDeletedAndRecreated(t *testing.T) {
	t.Parallel()
	t.Run("Doctrine table", func(t *testing.T) {
		database := newDatabase(t)
		pgtest.ExecuteAt(t, database, messagesTable)
		target := doctrineTarget(t, "", database, probe.Place{})
		mustObserve(t, mustProbe(t, target), queuestate.Observation{})
		pgtest.ExecuteAt(t, database, "DROP TABLE messenger_messages")
		mustFail(t, target, probe.ReasonQueueNotFound, "messenger_messages")
		pgtest.ExecuteAt(t, database, messagesTable)
		mustObserve(t, mustProbe(t, target), queuestate.Observation{})
	})
	t.Run("Redis consumer group", func(t *testing.T) {
		server := brokers.RunRedis(t)
		client := brokers.Dial(t, server.URL())
		target := newTarget(t, redelivery.Redis, server.URL()+"/orders", probe.Place{})
		empty := queuestate.Observation{Settings: queuestate.Settings{PendingEntries: new(int64(0))}}
		redisDo(t, client, "XGROUP CREATE orders symfony 0 MKSTREAM")
		mustObserve(t, mustProbe(t, target), empty)
		redisDo(t, client, "XGROUP DESTROY orders symfony")
		mustFail(t, target, probe.ReasonQueueNotFound, "no group symfony")
		redisDo(t, client, "XGROUP CREATE orders symfony 0")
		mustObserve(t, mustProbe(t, target), empty)
	})
}
