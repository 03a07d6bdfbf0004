//go:build integration && extended

package queuescan

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestScan_FollowsSentinelFailover(t *testing.T) {
	for name, certificate := range map[string]*certificates.Certificate{"without TLS": nil, "with TLS": newCertificate(t)} {
		t.Run(name, func(t *testing.T) {
			sentinel := brokers.RunRedisSentinel(t, brokers.SentinelOptions{Certificate: certificate})
			master := must.Get(sentinel.Master(t.Context())).Or(t)
			client := master.Client()
			ids := seedFailed(t, client)
			scheme := "redis://"
			if certificate != nil {
				scheme = "rediss://"
			}
			target := redisTarget(t, scheme+sentinel.Address()+"?sentinel=mymaster", certificate)
			expectIDs(t, target, ids)
			if replicas, waitErr := client.Wait(t.Context(), 1, 0).Result(); replicas != 1 || waitErr != nil {
				t.Fatal(replicas, waitErr)
			}
			must.Succeed(t, sentinel.FailOver(t.Context()))
			expectIDs(t, target, ids)
		})
	}
}

func TestScan_ReadsRedisCluster(t *testing.T) {
	for name, certificate := range map[string]*certificates.Certificate{"without TLS": nil, "with TLS": newCertificate(t)} {
		t.Run(name, func(t *testing.T) {
			cluster := brokers.RunRedisCluster(t, certificate)
			var hosts []string
			for _, node := range cluster.Nodes() {
				hosts = append(hosts, node.URL())
			}
			stream := must.Get(cluster.Owner(t.Context(), "failed")).Or(t)
			delayed, err := cluster.Owner(t.Context(), "failed__queue")
			if err != nil || stream == delayed {
				t.Fatalf("both keys are on one node, %v", err)
			}
			ids := seedFailed(t, cluster.Client())
			target := redisTarget(t, strings.Join(hosts, ","), certificate)
			expectIDs(t, target, ids)
			must.Succeed(t, delayed.Kill())
			expectFailure(t, target, ReasonUnreachable, `transport "failed"`, "the connection was refused")
		})
	}
}

// A stalled replica lacks recent messages, so their records would not be renewed.
func TestScan_RefusesPostgresReplica(t *testing.T) {
	primary := pgtest.Run(t, pgtest.Options{})
	pgtest.ExecuteAt(t, primary.URL("postgres"), symfony.MessagesTable)
	replica := primary.RunReplica(t, pgtest.Options{}).URL("postgres")
	wait.Until(t, "the replica has the table", func() bool {
		return pgtest.ValueAt[bool](t, replica, "SELECT to_regclass('messenger_messages') IS NOT NULL")
	})
	pgtest.ExecuteAt(t, replica, "SELECT pg_wal_replay_pause()")
	pgtest.ExecuteAt(t, primary.URL("postgres"), fmt.Sprintf(
		`INSERT INTO messenger_messages (headers, body, queue_name) VALUES ('%s', '', 'failed')`, fmt.Sprintf(headersFormat, "waits")))

	target := doctrineTarget(t, replica)
	err := scanError(t, target)
	var failure *Failure
	if !errors.As(err, &failure) || failure.Reason != errclass.ReasonReadOnly {
		t.Errorf("%v, want the reason %s", err, errclass.ReasonReadOnly)
	}
	var seen queuestate.Observation
	must.Succeed(t, retryTimeouts(func() (err error) {
		seen, err = Probe(t.Context(), target)
		return err
	}))
	must.Contain(t, fmt.Sprint(seen.Gaps), "read-only replica", "point the URL at the primary")
}

// A Redis replica keeps serving stale data after it loses its master.
func TestScan_RefusesRedisReplica(t *testing.T) {
	master, replica := brokers.RunRedis(t), brokers.RunRedis(t)
	host, port, err := net.SplitHostPort(master.Address())
	must.Succeed(t, err)
	must.Succeed(t, brokers.Dial(t, master.URL()).XGroupCreateMkStream(t.Context(), "failed", "symfony", "0").Err())
	must.Succeed(t, brokers.Dial(t, replica.URL()).Do(t.Context(), "REPLICAOF", host, port).Err())
	for server, want := range map[*brokers.Redis]string{master: "", replica: errclass.ReasonReadOnly} {
		target := must.Get(NewTarget("failed", redelivery.Redis, server.URL()+"/failed", Place{})).Or(t)
		err := scanError(t, target)
		var failure *Failure
		if errors.As(err, &failure) != (want != "") || failure != nil && failure.Reason != want {
			t.Errorf("%v, want the reason %q", err, want)
		}
	}
	target := must.Get(NewTarget("failed", redelivery.Redis, replica.URL()+"/failed", Place{})).Or(t)
	wait.Until(t, "the probe reports the replica", func() bool {
		seen, err := Probe(t.Context(), target)
		return err == nil && strings.Contains(fmt.Sprint(seen.Gaps), "is a replica")
	})
}
