// Package brokers runs private instances of RabbitMQ, Redis, beanstalkd and SQS on loopback, at ports that
// were free. They end with the process that started them.
package brokers

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

const host = "127.0.0.1"

// Run starts a broker for one test and stops it at its end: brokers.Run(t, brokers.StartRabbitMQ).
func Run[B interface{ Stop() error }](t testing.TB, start func(context.Context) (B, error)) B {
	t.Helper()
	broker := must.Get(start(t.Context())).Or(t)
	must.End(t, broker.Stop)
	return broker
}

// RunRedis starts a redis with more of its command line for one test.
func RunRedis(t testing.TB, settings ...string) *Redis {
	t.Helper()
	return Run(t, func(ctx context.Context) (*Redis, error) { return StartRedis(ctx, settings...) })
}

// RunRedisTLS starts a redis that speaks only TLS for one test.
func RunRedisTLS(t testing.TB, certificate certificates.Certificate, settings ...string) *Redis {
	t.Helper()
	return Run(t, func(ctx context.Context) (*Redis, error) { return StartRedisTLS(ctx, certificate, settings...) })
}

// RunRedisSentinel starts two redis servers and their sentinel for one test.
func RunRedisSentinel(t testing.TB, options SentinelOptions) *RedisSentinel {
	t.Helper()
	return Run(t, func(ctx context.Context) (*RedisSentinel, error) { return StartRedisSentinel(ctx, options) })
}

// RunRedisCluster starts a redis cluster for one test; nil is no TLS.
func RunRedisCluster(t testing.TB, certificate *certificates.Certificate) *RedisCluster {
	t.Helper()
	return Run(t, func(ctx context.Context) (*RedisCluster, error) { return StartRedisCluster(ctx, certificate) })
}

// Dial is a client of the server at a redis URL, which is closed at the end of the test.
func Dial(t testing.TB, url string) *redis.Client {
	t.Helper()
	client := redis.NewClient(must.Get(redis.ParseURL(url)).Or(t))
	t.Cleanup(func() { _ = client.Close() }) // the test may have closed it
	return client
}

// Manage puts a body, in JSON, at a path below /api/ of the management API.
func (s *RabbitMQ) Manage(t testing.TB, path, body string) {
	t.Helper()
	wait.Until(t, "RabbitMQ is not too busy for a request", func() bool {
		request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodPut, s.ManagementURL()+"/api/"+path, strings.NewReader(body))).Or(t)
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return false
		}
		defer func() { _ = response.Body.Close() }() // only read
		text, _ := io.ReadAll(response.Body)
		if response.StatusCode >= http.StatusMultipleChoices && response.StatusCode < http.StatusInternalServerError {
			t.Fatalf("PUT %s: %s %s", path, response.Status, text)
		}
		return response.StatusCode < http.StatusMultipleChoices
	})
}
