package queuescan

import (
	"context"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestNewRedis_RecoversFromPanic(t *testing.T) {
	for _, url := range []string{"redis://127.0.0.1:1", "redis://127.0.0.1:1?redis_cluster=1"} {
		target := must.Get(NewRedisTarget("failed", url, Place{})).Or(t)
		client := must.Get(newRedis(target)).Or(t)
		must.Cleanup(t, client.Close)
		client.AddHook(commandHook(func(redis.ProcessHook) redis.ProcessHook {
			return func(context.Context, redis.Cmder) error { panic("malformed reply") }
		}))
		err := client.XRange(t.Context(), "failed", "-", "+").Err()
		must.Fail(t, explain(target, err), "redis://127.0.0.1:1: the response is invalid")
	}
}
