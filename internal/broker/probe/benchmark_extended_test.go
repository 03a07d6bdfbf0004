//go:build integration && extended

package probe_test

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

const million = 1_000_000

// BenchmarkProbeMillion probes a million messages on each transport type, and fails if a probe takes
// one second or 20 MB. Seeding takes several minutes.
func BenchmarkProbeMillion(b *testing.B) {
	for _, test := range []struct {
		name  string
		seed  func(b *testing.B) probe.Target
		count func(queuestate.Observation) int64
	}{
		{"doctrine, index of Symfony 8", seedTable(symfony8Index, "VACUUM ANALYZE messenger_messages"), pending},
		{"doctrine, index of Symfony 8, never vacuumed", seedTable(symfony8Index, ""), pending},
		{"doctrine, indexes of older versions", seedTable(legacyIndexes, "VACUUM ANALYZE messenger_messages"),
			pending},
		{"doctrine, indexes of older versions, never vacuumed", seedTable(legacyIndexes, ""), pending},
		{"redis, waiting", func(b *testing.B) probe.Target { return seedStream(b, 0) }, pending},
		{"redis, unknown lag", seedStreamWithoutLag, pending},
		{"redis, pending", func(b *testing.B) probe.Target { return seedStream(b, million) }, inFlight},
		{"amqp", seedAMQPQueue, pending},
	} {
		b.Run(test.name, func(b *testing.B) {
			target := test.seed(b)
			want := int64(million)
			if target.Type == redelivery.Doctrine {
				want = 100_000 // the probe counts at most this many rows
			}
			b.ReportAllocs()
			var slowest time.Duration
			for b.Loop() {
				started := time.Now()
				seen := probeWithinLimits(b, target)
				slowest = max(slowest, time.Since(started))
				if got := test.count(seen); got != want {
					b.Fatalf("got %s, want %d", formatObservation(seen), want)
				}
			}
			b.ReportMetric(slowest.Seconds()*1000, "slowest-ms")
		})
	}
}

func pending(seen queuestate.Observation) int64 { return seen.Pending }

const (
	tableWithoutIndexes = `CREATE TABLE messenger_messages (id bigserial PRIMARY KEY, body text NOT NULL, headers text NOT NULL,
		queue_name varchar(190) NOT NULL, created_at timestamp(0) NOT NULL, available_at timestamp(0) NOT NULL, delivered_at timestamp(0))
		WITH (autovacuum_enabled = false);`
	symfony8Index = `CREATE INDEX ON messenger_messages (queue_name, available_at, delivered_at, id)`
	legacyIndexes = `CREATE INDEX ON messenger_messages (queue_name); CREATE INDEX ON messenger_messages (available_at);
		CREATE INDEX ON messenger_messages (delivered_at)`
)

func seedTable(indexes, maintenance string) func(*testing.B) probe.Target {
	return func(b *testing.B) probe.Target {
		url := pgtest.Shared(b).NewDatabase(b)
		pgtest.ExecuteAt(b, url, tableWithoutIndexes+indexes)
		pgtest.ExecuteAt(b, url, `INSERT INTO messenger_messages (body, headers, queue_name, created_at, available_at)
			SELECT repeat('x', 300), '{"type":"App\\Message\\Order"}', 'default', at, at
			FROM (SELECT timestamp '2024-01-01' + n * interval '1 s' AS at FROM generate_series(1, 1000000) n) messages`)
		if maintenance != "" {
			pgtest.ExecuteAt(b, url, maintenance)
		}
		return doctrineTarget(b, "", url, probe.Place{})
	}
}

func seedStream(b *testing.B, delivered int) probe.Target {
	server := brokers.RunRedis(b)
	client := brokers.Dial(b, server.URL())
	fillStream(b, client, million)
	deliver(b, client, "symfony", delivered, false)
	return newTarget(b, redelivery.Redis, server.URL()+"/orders", probe.Place{})
}

// seedStreamWithoutLag deletes an undelivered entry, so that Redis cannot compute the lag.
func seedStreamWithoutLag(b *testing.B) probe.Target {
	server := brokers.RunRedis(b)
	client := brokers.Dial(b, server.URL())
	fillStream(b, client, million+1)
	newest := must.Get(client.XRevRangeN(b.Context(), "orders", "+", "-", 10).Result()).Or(b)
	redisDo(b, client, "XDEL orders "+newest[9].ID)
	return newTarget(b, redelivery.Redis, server.URL()+"/orders", probe.Place{})
}

func seedAMQPQueue(b *testing.B) probe.Target {
	return fillQueue(b, brokers.Run(b, brokers.StartRabbitMQ), "orders", million)
}
