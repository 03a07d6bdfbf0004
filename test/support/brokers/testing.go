// Package brokers runs private instances of RabbitMQ and Redis on free loopback ports. They exit
// with the process that started them.
package brokers

import (
	"context"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
)

const host = "127.0.0.1"

// Run starts a broker for the duration of the test: brokers.Run(t, brokers.StartRabbitMQ).
func Run[B interface{ Stop() error }](t testing.TB, start func(context.Context) (B, error)) B {
	t.Helper()
	broker := must.Get(start(t.Context())).Or(t)
	must.Cleanup(t, broker.Stop)
	return broker
}

// RunRedis starts a Redis server for the duration of the test. settings are extra arguments.
func RunRedis(t testing.TB, settings ...string) *Redis {
	t.Helper()
	return Run(t, func(ctx context.Context) (*Redis, error) { return StartRedis(ctx, settings...) })
}

// RunRedisTLS is like RunRedis, but the server requires TLS. It does not request client certificates.
func RunRedisTLS(t testing.TB, certificate certificates.Certificate, settings ...string) *Redis {
	t.Helper()
	return Run(t, func(ctx context.Context) (*Redis, error) { return startRedis(ctx, &certificate, settings) })
}

// RunRedisSentinel starts two Redis servers and a sentinel for the duration of the test.
func RunRedisSentinel(t testing.TB, options SentinelOptions) *RedisSentinel {
	t.Helper()
	return Run(t, func(ctx context.Context) (*RedisSentinel, error) { return StartRedisSentinel(ctx, options) })
}

// RunRedisCluster starts a Redis cluster for the duration of the test. A nil certificate disables TLS.
func RunRedisCluster(t testing.TB, certificate *certificates.Certificate) *RedisCluster {
	t.Helper()
	return Run(t, func(ctx context.Context) (*RedisCluster, error) { return StartRedisCluster(ctx, certificate) })
}

// Dial returns a client for a Redis URL and closes it at the end of the test.
func Dial(t testing.TB, url string) *redis.Client {
	t.Helper()
	client := redis.NewClient(must.Get(redis.ParseURL(url)).Or(t))
	t.Cleanup(func() { _ = client.Close() }) // the test may have closed it
	return client
}
