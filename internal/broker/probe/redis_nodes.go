package probe

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/egress"
)

// maxClusterNodes limits the cluster size. The client library keeps about 4 KiB per node, even
// without connecting to it.
const maxClusterNodes = 500

// nodeLimitHook enforces maxClusterNodes before the library creates a client for each node.
type nodeLimitHook struct{}

// DialHook implements redis.Hook.
func (nodeLimitHook) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessPipelineHook implements redis.Hook. CLUSTER SLOTS is never pipelined.
func (nodeLimitHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// ProcessHook counts the nodes in a CLUSTER SLOTS reply.
func (nodeLimitHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, command redis.Cmder) error {
		err := next(ctx, command)
		slots, isMap := command.(*redis.ClusterSlotsCmd)
		if err != nil || !isMap {
			return err
		}
		nodes := map[string]bool{}
		for _, slot := range slots.Val() {
			for _, node := range slot.Nodes {
				nodes[node.Addr] = true
			}
		}
		if len(nodes) <= maxClusterNodes {
			return nil
		}
		slots.SetErr(&egress.ResponseError{Problem: fmt.Sprintf("the cluster reports %d nodes, "+
			"but the operator supports at most %d: check that the URL names the right server",
			len(nodes), maxClusterNodes)})
		return slots.Err()
	}
}

// hostName matches a host name or IP address without a port.
var hostName = regexp.MustCompile(`^[A-Za-z0-9._:-]{1,253}$`)

// checkNode requires a server-supplied address to be host:port. This keeps a hostile server from
// directing the client to a local socket or injecting text into the status.
func checkNode(address string) error {
	host, port, err := net.SplitHostPort(address)
	_, notNumber := strconv.ParseUint(port, 10, 16)
	if err != nil || notNumber != nil || !hostName.MatchString(host) {
		return egress.WrongProtocol("redis")
	}
	return nil
}
