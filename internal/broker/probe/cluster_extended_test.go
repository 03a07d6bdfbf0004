//go:build integration && extended

package probe_test

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
)

func runCluster(t testing.TB, certificate *certificates.Certificate) (cluster *brokers.RedisCluster, addresses []string) {
	t.Helper()
	cluster = brokers.RunRedisCluster(t, certificate)
	for _, node := range cluster.Nodes() {
		addresses = append(addresses, node.Address())
	}
	return cluster, addresses
}

func nodeForKey(t testing.TB, cluster *brokers.RedisCluster, key string) *brokers.Redis {
	t.Helper()
	return must.Get(cluster.Owner(t.Context(), key)).Or(t)
}

func TestRedis_Cluster(t *testing.T) {
	t.Parallel()
	cluster, addresses := runCluster(t, nil)
	seedOrders(t, cluster.Client())
	stream, delayed := nodeForKey(t, cluster, "orders"), nodeForKey(t, cluster, "orders__queue")
	if stream == delayed {
		t.Fatal("both keys are on one node")
	}
	for _, node := range cluster.Nodes() {
		redisDoAt(t, node,
			"ACL SETUSER prober on >hunter2prober ~* +xinfo|groups +xlen +xpending +xrange +zcount +zrevrange "+
				"+cluster|slots")
		redisDoAt(t, node, "ACL SETUSER blind on >hunter2blind ~* +xinfo|groups +xlen +xpending +xrange +zcount +zrevrange")
	}
	list := func(login string) string {
		return "redis://" + login + strings.Join(addresses, ",redis://") + "/orders/workers"
	}
	for name, dsn := range map[string]string{
		"all nodes":               list(""),
		"all nodes with ACL user": list("prober:hunter2prober@"),
		"host options": "redis:?host[" + strings.Join(addresses,
			"]&host[") + "]&stream=orders&group=workers",
		"single host option":             "redis:?host[" + delayed.Address() + "]&stream=orders&group=workers",
		"single node with redis_cluster": "redis://" + delayed.Address() + "/orders/workers?redis_cluster=1",
		"one dead seed node":             "redis://127.0.0.1:1," + stream.Address() + "/orders/workers",
	} {
		t.Run(name, func(t *testing.T) {
			mustObserve(t, mustProbe(t, newTarget(t, redelivery.Redis, dsn, probe.Place{})), seededObservation(1))
		})
	}
	t.Run("only one node", func(t *testing.T) {
		mustFail(t, newTarget(t, redelivery.Redis, "redis://"+delayed.Address()+"/orders/workers", probe.Place{}),
			probe.ReasonInvalidURL, "list several hosts")
	})
	t.Run("missing stream", func(t *testing.T) {
		mustFail(t, newTarget(t, redelivery.Redis, list(""), probe.Place{Queue: "nothing"}), probe.ReasonQueueNotFound,
			"no stream nothing")
	})
	t.Run("CLUSTER SLOTS denied", func(t *testing.T) {
		mustFail(t, newTarget(t, redelivery.Redis, list("blind:hunter2blind@"), probe.Place{}),
			probe.ReasonPermissionDenied, "+cluster|slots")
	})
	target := newTarget(t, redelivery.Redis, list(""), probe.Place{})
	t.Run("slots without a node", func(t *testing.T) {
		for _, node := range cluster.Nodes() {
			redisDoAt(t, node, "CLUSTER DELSLOTS 0")
		}
		mustFail(t, target, probe.ReasonUnreachable, "slots have no node", "redis-cli cluster info")
		redisDoAt(t, cluster.Nodes()[0], "CLUSTER ADDSLOTS 0")
	})
	t.Run("one node down", func(t *testing.T) {
		kill(t, delayed)
		want := "redis://" + strings.Join(addresses, ",") + ": the connection was refused"
		for range 10 { // the message must be stable
			mustFail(t, target, probe.ReasonUnreachable, want)
		}
	})
	t.Run("all nodes down", func(t *testing.T) {
		kill(t, cluster.Nodes()...)
		want := "redis://" + strings.Join(addresses, ",") + ": the connection was refused"
		for range 10 { // the message must be stable
			mustFail(t, target, probe.ReasonUnreachable, want)
		}
	})
}

func kill(t testing.TB, nodes ...*brokers.Redis) {
	t.Helper()
	for _, node := range nodes {
		must.Succeed(t, node.Kill())
	}
}

func TestRedis_ClusterWithTLS(t *testing.T) {
	t.Parallel()
	ca := certificates.New(t)
	certificate := must.Get(ca.Issue("127.0.0.1")).Or(t)
	cluster, addresses := runCluster(t, &certificate)
	seedOrders(t, cluster.Client())
	target := newTarget(t, redelivery.Redis, "rediss://"+strings.Join(addresses, ",rediss://")+"/orders/workers", probe.Place{})
	mustObserve(t, mustProbe(t, withCA(target, ca.PEM)), seededObservation(1))
	mustFail(t, target, probe.ReasonTLSFailed, strings.Join(addresses, ","), untrustedCA, caField)
}
