package queuescan

import (
	"context"
	"fmt"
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

// The library uses CLUSTER SLOTS only if CLUSTER SHARDS fails, and then reports the first error.
func TestLimitNodes_RefusesTooManyNodesInSlots(t *testing.T) {
	var nodes []redis.ClusterNode
	for port := range maxClusterNodes + 1 {
		nodes = append(nodes, redis.ClusterNode{Addr: fmt.Sprintf("redis:%d", port)})
	}
	command := redis.NewClusterSlotsCmd(t.Context())
	process := limitNodes(func(context.Context, redis.Cmder) error { return nil })

	command.SetVal([]redis.ClusterSlot{{Nodes: nodes[1:]}, {Nodes: nodes[1:]}})
	must.Succeed(t, process(t.Context(), command))

	command.SetVal([]redis.ClusterSlot{{Nodes: nodes}})
	must.Fail(t, process(t.Context(), command), "reports 501 nodes")
	must.Fail(t, command.Err(), "reports 501 nodes")
}
