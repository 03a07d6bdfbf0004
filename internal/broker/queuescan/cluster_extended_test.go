//go:build integration && extended

package queuescan

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
)

func runCluster(t *testing.T, certificate *certificates.Certificate) (cluster *brokers.RedisCluster, addresses []string) {
	t.Helper()
	cluster = brokers.RunRedisCluster(t, certificate)
	for _, node := range cluster.Nodes() {
		addresses = append(addresses, node.Address())
	}
	return cluster, addresses
}

func TestScan_ReadsRedisCluster(t *testing.T) {
	cluster, addresses := runCluster(t, nil)
	ids := seedFailed(t, cluster.Client())
	stream := must.Get(cluster.Owner(t.Context(), "failed")).Or(t)
	delayed := must.Get(cluster.Owner(t.Context(), "failed__queue")).Or(t)
	if stream == delayed {
		t.Fatal("both keys are on one node")
	}
	for _, node := range cluster.Nodes() {
		redisDo(t, node,
			"ACL SETUSER shards on >hunter2 "+readCommands+" +cluster|shards",
			"ACL SETUSER slots on >hunter2 "+readCommands+" +cluster|slots",
			"ACL SETUSER blind on >hunter2 "+readCommands)
	}
	list := func(login string) string { return "redis://" + login + strings.Join(addresses, ",redis://") }
	for name, dsn := range map[string]string{
		"all nodes":                      list(""),
		"user with only CLUSTER SHARDS":  list("shards:hunter2@"),
		"user with only CLUSTER SLOTS":   list("slots:hunter2@"),
		"host options":                   "redis:?host[" + strings.Join(addresses, "]&host[") + "]",
		"single host option":             "redis:?host[" + delayed.Address() + "]",
		"single node with redis_cluster": delayed.URL() + "?redis_cluster=1",
		"one dead seed node":             "redis://127.0.0.1:1," + stream.Address(),
	} {
		t.Run(name, func(t *testing.T) { expectIDs(t, redisTarget(t, dsn, nil), ids) })
	}
	target := redisTarget(t, list(""), nil)
	t.Run("only one node", func(t *testing.T) {
		expectFailure(t, redisTarget(t, delayed.URL(), nil), "list several hosts")
	})
	t.Run("missing stream", func(t *testing.T) {
		missing := target
		missing.Place.Queue = "nothing"
		expectFailure(t, missing, "stream nothing", "does not exist")
	})
	t.Run("cluster commands denied", func(t *testing.T) {
		expectFailure(t, redisTarget(t, list("blind:hunter2@"), nil), "+cluster|shards")
	})
	refused := "redis://" + strings.Join(addresses, ",") + ": the connection was refused"
	t.Run("one node down", func(t *testing.T) {
		must.Succeed(t, delayed.Kill())
		for range 10 { // The message must be stable.
			expectFailure(t, target, refused)
		}
	})
	t.Run("all nodes down", func(t *testing.T) {
		for _, node := range cluster.Nodes() {
			must.Succeed(t, node.Kill())
		}
		for range 10 {
			expectFailure(t, target, refused)
		}
	})
}

func TestScan_ReadsRedisClusterOverTLS(t *testing.T) {
	certificate := newCertificate(t)
	cluster, addresses := runCluster(t, certificate)
	ids := seedFailed(t, cluster.Client())
	dsn := "rediss://" + strings.Join(addresses, ",rediss://")
	expectIDs(t, redisTarget(t, dsn, certificate), ids)
	expectFailure(t, redisTarget(t, dsn, nil), strings.Join(addresses, ","), untrustedCA, caField)

	for _, node := range cluster.Nodes() {
		redisDo(t, node, "CLUSTER DELSLOTS 0")
	}
	expectFailure(t, redisTarget(t, dsn, certificate), "slots have no node", "redis-cli cluster info")
}

func TestScan_RefusesClusterWithTooManyShards(t *testing.T) {
	seed := hostile.Run(t, hostile.RedisCluster())["501 shards"]
	expectFailure(t, redisTarget(t, "redis://"+seed+"?redis_cluster=1", nil), "reports 501 nodes, but at most 500")
}

func TestScan_RefusesClusterNodeOutsideAllowedHosts(t *testing.T) {
	seed := hostile.Run(t, hostile.RedisCluster())["node at 127.0.0.2"]
	target := redisTarget(t, "redis://"+seed+"?redis_cluster=1", nil)
	target.Dialer.Policy = &egress.Policy{AllowedHosts: []string{"127.0.0.1"}}
	expectFailure(t, target, "the host 127.0.0.2 is not in the manager's --allowed-hosts")
}
