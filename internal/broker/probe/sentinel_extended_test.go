//go:build integration && extended

package probe_test

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

func currentMaster(t testing.TB, sentinel *brokers.RedisSentinel) *brokers.Redis {
	t.Helper()
	return must.Get(sentinel.Master(t.Context())).Or(t)
}

func TestRedis_Sentinel(t *testing.T) {
	t.Parallel()
	sentinel := brokers.RunRedisSentinel(t, brokers.SentinelOptions{})
	client := currentMaster(t, sentinel).Client()
	seedOrders(t, client)
	// Sentinels are queried concurrently, so a dead sentinel causes no delay.
	const down, unresponsiveHost = "127.0.0.1:1", "192.0.2.1:26379"
	at := sentinel.Address()
	dsns := map[string]string{
		"sentinel option":           "redis://" + at + "/orders/workers?sentinel=mymaster",
		"redis_sentinel option":     "redis://" + at + "/orders/workers?redis_sentinel=mymaster",
		"sentinel_master option":    "redis://" + at + "/orders/workers?sentinel_master=mymaster",
		"host options":              "redis:?host[" + at + "]&sentinel=mymaster&stream=orders&group=workers",
		"one sentinel down":         "redis:?host[" + down + "]&host[" + at + "]&sentinel=mymaster&stream=orders&group=workers",
		"one sentinel unresponsive": "redis:?host[" + unresponsiveHost + "]&host[" + at + "]&sentinel=mymaster&stream=orders&group=workers",
	}
	for name, dsn := range dsns {
		t.Run(name, func(t *testing.T) {
			mustObserve(t, mustProbe(t, newTarget(t, redelivery.Redis, dsn, probe.Place{})), seededObservation(1))
		})
	}
	t.Run("unknown master name", func(t *testing.T) {
		mustFail(t, newTarget(t, redelivery.Redis, "redis://:hunter2@"+at+"?sentinel=nobody", probe.Place{}),
			probe.ReasonQueueNotFound, at, "no master named nobody", "sentinel_master in the DSN")
	})
	t.Run("all sentinels down", func(t *testing.T) {
		mustFail(t, newTarget(t, redelivery.Redis, "redis:?host["+down+"]&host[127.0.0.1:2]&sentinel=mymaster",
			probe.Place{}), probe.ReasonUnreachable, "127.0.0.1:1,127.0.0.1:2")
	})
	t.Run("TLS on a plaintext port", func(t *testing.T) {
		mustFail(t, newTarget(t, redelivery.Redis, "rediss://"+at+"?sentinel=mymaster", probe.Place{}),
			probe.ReasonNoAnswer, at)
	})

	if replicas, err := client.Wait(t.Context(), 1, 0).Result(); replicas != 1 || err != nil {
		t.Fatal(replicas, err) // the replica must have caught up
	}
	target := newTarget(t, redelivery.Redis, dsns["sentinel option"], probe.Place{})
	must.Succeed(t, sentinel.FailOver(t.Context()))
	t.Run("new master after a failover", func(t *testing.T) { mustObserve(t, mustProbe(t, target), seededObservation(1)) })
	t.Run("dead master without replica", func(t *testing.T) {
		last := currentMaster(t, sentinel)
		kill(t, last)
		mustFail(t, target, probe.ReasonUnreachable, at, "the master mymaster at "+last.Address(), "refused")
	})
}

func TestObserver_TracksSentinelMastersSeparately(t *testing.T) {
	t.Parallel()
	sentinel := brokers.RunRedisSentinel(t, brokers.SentinelOptions{})
	seedOrders(t, currentMaster(t, sentinel).Client())
	unresponsiveAddress, connections := unresponsiveBroker(t)
	ip, port, err := net.SplitHostPort(unresponsiveAddress)
	must.Succeed(t, err)
	must.Succeed(t, sentinel.Watch(t.Context(), "other", ip, port))
	changes := make(chan string, 10)
	observer := probe.NewObserver(time.Hour, time.Now, func(owner string) { changes <- owner })
	t.Cleanup(observer.Close)
	at := func(name string) []probe.Target {
		return []probe.Target{withShortTimeout(newTarget(t, redelivery.Redis,
			"redis://"+sentinel.Address()+"/orders/workers?sentinel="+name, probe.Place{}))}
	}
	for _, owner := range []string{"one", "two", "three"} {
		observer.Results(owner, at("other"))
	}
	wait.Until(t, "the unresponsive master is being probed", func() bool { return connections.Load() > 0 })
	observer.Results("alive", at("mymaster"))
	for left := 4; left > 0; left-- {
		if <-changes == "alive" && resultTimedOut(observer.Results("alive", at("mymaster"))[0]) {
			restartProbes(observer, "alive", at("mymaster"))
			left++
		}
	}
	result := observer.Results("alive", at("mymaster"))[0]
	if result.Failure != nil {
		t.Fatal(result.Failure)
	}
	mustObserve(t, *result.Seen, seededObservation(1))
	if dead := observer.Results("three", at("other"))[0]; dead.Failure == nil ||
		dead.Failure.Reason != probe.ReasonNoAnswer || !strings.Contains(dead.Failure.Message, "the master other") {
		t.Errorf("the unresponsive master: %v", dead.Failure)
	}
}

func TestRedis_SentinelWithTLS(t *testing.T) {
	t.Parallel()
	ca := certificates.New(t)
	certificate := must.Get(ca.Issue("127.0.0.1")).Or(t)
	sentinel := brokers.RunRedisSentinel(t, brokers.SentinelOptions{Certificate: &certificate})
	seedOrders(t, currentMaster(t, sentinel).Client())
	dsn := "rediss://" + sentinel.Address() + "/orders/workers?sentinel=mymaster"
	target := newTarget(t, redelivery.Redis, dsn, probe.Place{})
	mustObserve(t, mustProbe(t, withCA(target, ca.PEM)), seededObservation(1))
	mustFail(t, target, probe.ReasonTLSFailed, sentinel.Address(), untrustedCA, caField)
	unverified := newTarget(t, redelivery.Redis, dsn+"&ssl[verify_peer]=0", probe.Place{})
	mustObserve(t, mustProbe(t, unverified), seededObservation(1))
	mustFail(t, newTarget(t, redelivery.Redis, "redis://"+sentinel.Address()+"?sentinel=mymaster", probe.Place{}),
		probe.ReasonUnreachable, sentinel.Address())
}

// withLogin returns a target with Sentinel credentials.
func withLogin(t testing.TB, dsn, username, password string) probe.Target {
	t.Helper()
	target := newTarget(t, redelivery.Redis, dsn, probe.Place{})
	target.SentinelUsername, target.SentinelPassword = username, password
	return target
}

func TestRedis_SentinelLogin(t *testing.T) {
	t.Parallel()
	sentinel := brokers.RunRedisSentinel(t, brokers.SentinelOptions{
		Password: "opensesame",
		Users: []string{
			"watcher on >lantern +auth +hello +sentinel|get-master-addr-by-name",
			"visitor on >lantern +auth +hello +ping",
		},
	})
	seedOrders(t, currentMaster(t, sentinel).Client())
	dsn := "redis://" + sentinel.Address() + "/orders/workers?sentinel=mymaster"
	for name, login := range map[string][2]string{
		"password only":         {"", "opensesame"},
		"explicit default user": {"default", "opensesame"},
		"ACL user":              {"watcher", "lantern"},
	} {
		t.Run(name, func(t *testing.T) {
			mustObserve(t, mustProbe(t, withLogin(t, dsn, login[0], login[1])), seededObservation(1))
		})
	}
	for name, refused := range map[string]struct {
		target   probe.Target
		reason   string
		wantText []string
	}{
		"no password": {
			newTarget(t, redelivery.Redis, dsn, probe.Place{}), probe.ReasonAuthenticationFailed,
			[]string{"refuse the login", "sentinel-password"},
		},
		"wrong password": {
			withLogin(t, dsn, "", "hunter2"), probe.ReasonAuthenticationFailed,
			[]string{"refuse the login", "sentinel-password"},
		},
		"wrong user": {
			withLogin(t, dsn, "nobody", "opensesame"), probe.ReasonAuthenticationFailed,
			[]string{"refuse the login"},
		},
		"user without permission": {
			withLogin(t, dsn, "visitor", "lantern"), probe.ReasonPermissionDenied,
			[]string{"+sentinel|get-master-addr-by-name"},
		},
		"DSN password is not sent": {
			newTarget(t, redelivery.Redis, strings.Replace(dsn, "//", "//:opensesame@", 1), probe.Place{}),
			probe.ReasonAuthenticationFailed, []string{"refuse the login"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			mustFail(t, refused.target, refused.reason, append(refused.wantText, sentinel.Address())...)
		})
	}
}

func TestRedis_SentinelLoginFromDSN(t *testing.T) {
	t.Parallel()
	start := func(options brokers.SentinelOptions) (address string) {
		sentinel := brokers.RunRedisSentinel(t, options)
		master := currentMaster(t, sentinel).Client()
		seedOrders(t, master)
		redisDo(t, master, "ACL SETUSER both on >lantern ~* +@all")
		redisDo(t, master, "CONFIG SET requirepass data")
		return sentinel.Address()
	}
	open := start(brokers.SentinelOptions{})
	locked := start(brokers.SentinelOptions{Password: "opensesame", Users: []string{"both on >lantern +@all"}})
	for name, test := range map[string]struct{ dsn, sentinelPassword string }{
		"login for master, auth for sentinels": {"redis://:data@" + locked + "?auth=opensesame", ""},
		"auth for both":                        {"redis://" + locked + "?auth[]=both&auth[]=lantern", ""},
		"auth with open sentinels":             {"redis://" + open + "?auth=data", ""},
		"login without slashes":                {"redis:data@?host[" + open + "]", ""},
		"port option":                          {"redis://data@" + strings.Replace(open, ":", "?port=", 1), ""},
		"sentinel-password overrides auth":     {"redis://" + locked + "?auth=data", "opensesame"},
	} {
		t.Run(name, func(t *testing.T) {
			target := withLogin(t, test.dsn+"&sentinel=mymaster&stream=orders&group=workers", "", test.sentinelPassword)
			mustObserve(t, mustProbe(t, target), seededObservation(1))
		})
	}
}
