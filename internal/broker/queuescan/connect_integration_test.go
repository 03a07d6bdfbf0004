//go:build integration

package queuescan

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/tlscert"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

func newCertificate(t *testing.T) *certificates.Certificate {
	t.Helper()
	certificate := must.Get(certificates.New(t).Issue("127.0.0.1")).Or(t)
	return &certificate
}

// seedFailed adds 500 entries, the first of which is delivered, and 300 delayed messages:
// more than a page each.
func seedFailed(t *testing.T, client redis.UniversalClient) (ids []string) {
	t.Helper()
	t.Cleanup(func() { _ = client.Close() })
	ctx := t.Context()
	for n := range 800 {
		id := "order-" + time.Duration(n).String()
		ids = append(ids, id)
		message := `{"body":"{}","headers":{"message_id":"` + id + `"}}`
		var err error
		if n < 500 {
			err = client.XAdd(ctx, &redis.XAddArgs{Stream: "failed", Values: []any{"message", message}}).Err()
		} else {
			err = client.ZAdd(ctx, "failed__queue",
				redis.Z{Score: float64(time.Now().Add(time.Hour).UnixMilli() + int64(n)), Member: message}).Err()
		}
		must.Succeed(t, err)
	}
	err := errors.Join(client.XGroupCreate(ctx, "failed", "symfony", "0").Err(),
		client.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "symfony", Consumer: "one", Streams: []string{"failed", ">"}, Count: 1}).Err())
	must.Succeed(t, err)
	slices.Sort(ids)
	return ids
}

func expectIDs(t *testing.T, target probe.Target, want []string) {
	t.Helper()
	messages := mustScan(t, target)
	if !slices.Equal(messages.IDs, want) || messages.Unreadable != 0 {
		t.Errorf("%d ids of %d, %d unreadable", len(messages.IDs), len(want), messages.Unreadable)
	}
}

func redisTarget(t *testing.T, dsn string, certificate *certificates.Certificate) probe.Target {
	t.Helper()
	target, err := probe.NewTarget("failed", redelivery.Redis, dsn, probe.Place{Queue: "failed"})
	if err == nil && certificate != nil {
		target.CA = tlscert.ParseCABundle(certificate.CA)
	}
	must.Succeed(t, err)
	return target
}

// expectFailure checks the error of a scan, which must not contain the test password.
func expectFailure(t *testing.T, target probe.Target, reason string, words ...string) {
	t.Helper()
	err := scanError(t, target)
	var failure *queuestate.Failure
	if !errors.As(err, &failure) || failure.Reason != reason {
		t.Fatalf("error %v, want reason %s", err, reason)
	}
	must.Contain(t, err.Error(), words...)
	must.Equal(t, strings.Contains(err.Error(), "hunter2"), false, "password in the error")
}

func TestScan_ReadsStreamOverTLS(t *testing.T) {
	certificate := newCertificate(t)
	server := brokers.RunRedisTLS(t, *certificate)
	ids := seedFailed(t, server.Client())
	expectIDs(t, redisTarget(t, server.URL(), certificate), ids)
	expectFailure(t, redisTarget(t, server.URL(), nil), probe.ReasonTLSFailed, `transport "failed"`, "untrusted CA", "observe.caSecretRef")
}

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
			expectFailure(t, target, probe.ReasonUnreachable, `transport "failed"`, "the connection was refused")
		})
	}
}

func TestScan_ReadsOtherDatabaseOverTLS(t *testing.T) {
	server := pgtest.Run(t, pgtest.Options{TLS: true, HBA: []string{"hostnossl all all all reject"}})
	url := server.NewDatabase(t)
	pgtest.ExecuteAt(t, url, symfony.MessagesTable, `INSERT INTO messenger_messages (headers, body, queue_name)
		VALUES ('{"message_id":"a"}', '', 'failed'), ('{"message_id":"b"}', '', 'other')`)
	pools := postgres.NewPools(postgres.PoolOptions{MaxConns: 1})
	t.Cleanup(pools.Close)
	bare, _, _ := strings.Cut(url, "?")
	target := func(url string) probe.Target {
		return must.Get(probe.NewDoctrineTarget("failed", "", probe.Place{}, connect.Config(t, url), pools, "test")).Or(t)
	}
	expectFailure(t, target(bare+"?sslmode=verify-full"), probe.ReasonTLSFailed, `transport "failed"`, "untrusted CA")
	expectIDs(t, target(url), []string{"a", "b"})
}

func TestScan_NamesMissingRedisPermission(t *testing.T) {
	_, client := newStream(t)
	must.Succeed(t, client.XAdd(t.Context(), &redis.XAddArgs{Stream: "failed", Values: []any{"message_id", "a"}}).Err())
	for name, test := range map[string]struct {
		rules            string
		password, reason string
		wantText         string
	}{
		"wrong password": {
			"~* +@all", "hunter2-wrong", probe.ReasonAuthenticationFailed, "refused the user or the password",
		},
		"denied command": {
			"~* +@all -zrevrange", "hunter2", probe.ReasonPermissionDenied,
			"grant it with ACL SETUSER (+zrevrange)",
		},
		"denied key": {
			"~failed +@all", "hunter2", probe.ReasonPermissionDenied, "ACL SETUSER (~failed ~failed__queue)",
		},
	} {
		t.Run(name, func(t *testing.T) {
			arguments := []any{"ACL", "SETUSER", "reader", "reset", "on", ">hunter2"}
			for rule := range strings.FieldsSeq(test.rules) {
				arguments = append(arguments, rule)
			}
			must.Succeed(t, client.Do(t.Context(), arguments...).Err())
			url := "redis://reader:" + test.password + "@" + client.Options().Addr + "/failed"
			expectFailure(t, redisTarget(t, url, nil), test.reason, test.wantText)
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
	var failure *queuestate.Failure
	if !errors.As(err, &failure) || failure.Reason != errclass.ReasonReadOnly {
		t.Errorf("%v, want the reason %s", err, errclass.ReasonReadOnly)
	}
	var seen queuestate.Observation
	must.Succeed(t, retryTimeouts(func() (err error) {
		seen, err = probe.Probe(t.Context(), target)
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
		target := must.Get(probe.NewTarget("failed", redelivery.Redis, server.URL()+"/failed", probe.Place{})).Or(t)
		err := scanError(t, target)
		var failure *queuestate.Failure
		if errors.As(err, &failure) != (want != "") || failure != nil && failure.Reason != want {
			t.Errorf("%v, want the reason %q", err, want)
		}
	}
	target := must.Get(probe.NewTarget("failed", redelivery.Redis, replica.URL()+"/failed", probe.Place{})).Or(t)
	wait.Until(t, "the probe reports the replica", func() bool {
		seen, err := probe.Probe(t.Context(), target)
		return err == nil && strings.Contains(fmt.Sprint(seen.Gaps), "is a replica")
	})
}
