package probe

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/boundary"
)

// mostNodes of a cluster are known at once. The client library keeps about 4 KiB for each, whether
// it ever connects there or not.
const mostNodes = 500

// fewNodes is a hook that refuses a map of the cluster that names more nodes, before the client library
// makes a client for each.
type fewNodes struct{}

// DialHook changes nothing.
func (fewNodes) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessPipelineHook changes nothing: the map is never asked for in a pipeline.
func (fewNodes) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// ProcessHook counts the nodes in the answer to CLUSTER SLOTS.
func (fewNodes) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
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
		if len(nodes) <= mostNodes {
			return nil
		}
		slots.SetErr(&boundary.ResponseError{Problem: fmt.Sprintf("the cluster names %d nodes, and the operator knows at most %d: check that the URL names the right server", len(nodes), mostNodes)})
		return slots.Err()
	}
}

// hostName is a name or an address without its port. It has no spaces, so none is a sentence.
var hostName = regexp.MustCompile(`^[A-Za-z0-9._:-]{1,253}$`)

// checkNode refuses what a server names as the address of another one and is none: a socket of this
// machine, or words for the readers of a status.
func checkNode(address string) error {
	host, port, err := net.SplitHostPort(address)
	_, notNumber := strconv.ParseUint(port, 10, 16)
	if err != nil || notNumber != nil || !hostName.MatchString(host) {
		return boundary.WrongProtocol("redis")
	}
	return nil
}
