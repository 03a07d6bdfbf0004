//go:build integration && extended

package queuescan

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/dnstest"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
)

func currentMaster(t *testing.T, sentinel *brokers.RedisSentinel) *brokers.Redis {
	t.Helper()
	return must.Get(sentinel.Master(t.Context())).Or(t)
}

func TestScan_FindsMasterThroughSentinels(t *testing.T) {
	sentinel := brokers.RunRedisSentinel(t, brokers.SentinelOptions{})
	master := currentMaster(t, sentinel)
	ids := seedFailed(t, master.Client())
	at := sentinel.Address()
	const down = "127.0.0.1:1"
	silent := hostile.Run(t, map[string]hostile.Behavior{"silent": hostile.Unresponsive})["silent"]
	for name, dsn := range map[string]string{
		"sentinel option":           "redis://" + at + "?sentinel=mymaster",
		"redis_sentinel option":     "redis://" + at + "?redis_sentinel=mymaster",
		"sentinel_master option":    "redis://" + at + "?sentinel_master=mymaster",
		"host options":              "redis:?host[" + at + "]&sentinel=mymaster",
		"one sentinel down":         "redis:?host[" + down + "]&host[" + at + "]&sentinel=mymaster",
		"one sentinel unresponsive": "redis://" + silent + ",redis://" + at + "?sentinel=mymaster",
	} {
		t.Run(name, func(t *testing.T) { expectIDs(t, redisTarget(t, dsn, nil), ids) })
	}
	t.Run("unknown master name", func(t *testing.T) {
		expectFailure(t, redisTarget(t, "redis://:hunter2@"+at+"?sentinel=nobody", nil),
			at, "no master named nobody", "sentinel_master in the DSN")
	})
	t.Run("all sentinels down", func(t *testing.T) {
		expectFailure(t, redisTarget(t, "redis:?host["+down+"]&host[127.0.0.1:2]&sentinel=mymaster", nil),
			"127.0.0.1:1,127.0.0.1:2: the connection was refused")
	})
	t.Run("TLS on a plaintext port", func(t *testing.T) {
		expectTimeout(t, redisTarget(t, "rediss://"+at+"?sentinel=mymaster", nil), at, "did not answer")
	})
	t.Run("unresponsive master", func(t *testing.T) {
		host, port, _ := strings.Cut(silent, ":")
		must.Succeed(t, sentinel.Watch(t.Context(), "other", host, port))
		expectTimeout(t, redisTarget(t, "redis://"+at+"?sentinel=other", nil), at, "the master other", "did not answer")
	})
	t.Run("master outside the allowed hosts", func(t *testing.T) {
		const name = "sentinel.example.test"
		target := redisTarget(t, "redis://"+strings.Replace(at, "127.0.0.1", name, 1)+"?sentinel=mymaster", nil)
		target.Dialer.Policy = dnstest.InPod(t, egress.Policy{AllowedHosts: []string{name}}, map[string]string{name: "127.0.0.1"})
		expectFailure(t, target, "the master mymaster at "+master.Address(), "--allowed-hosts")
	})
}

func TestScan_FollowsSentinelFailover(t *testing.T) {
	certificate := newCertificate(t)
	sentinel := brokers.RunRedisSentinel(t, brokers.SentinelOptions{Certificate: certificate})
	client := currentMaster(t, sentinel).Client()
	ids := seedFailed(t, client)
	at := sentinel.Address()
	dsn := "rediss://" + at + "?sentinel=mymaster"
	target := redisTarget(t, dsn, certificate)
	expectIDs(t, target, ids)
	expectIDs(t, redisTarget(t, dsn+"&ssl[verify_peer]=0", nil), ids)
	expectFailure(t, redisTarget(t, dsn, nil), at, untrustedCA, caField)
	expectFailure(t, redisTarget(t, "redis://"+at+"?sentinel=mymaster", nil), at, "whether the port requires TLS")

	must.Equal(t, must.Get(client.Wait(t.Context(), 1, 0).Result()).Or(t), 1, "replicas that have caught up")
	must.Succeed(t, sentinel.FailOver(t.Context()))
	expectIDs(t, target, ids)

	last := currentMaster(t, sentinel)
	must.Succeed(t, last.Kill())
	expectFailure(t, target, at, "the master mymaster at "+last.Address(), "refused")
}

// withSentinelLogin returns a target with Sentinel credentials.
func withSentinelLogin(t *testing.T, dsn, username, password string) Target {
	t.Helper()
	target := redisTarget(t, dsn, nil)
	target.SentinelUsername = username
	target.SentinelPassword = password
	return target
}

func TestScan_LogsInToSentinels(t *testing.T) {
	sentinel := brokers.RunRedisSentinel(t, brokers.SentinelOptions{
		Password: "opensesame",
		Users: []string{
			"watcher on >lantern +auth +hello +sentinel|get-master-addr-by-name",
			"visitor on >lantern +auth +hello +ping",
		},
	})
	ids := seedFailed(t, currentMaster(t, sentinel).Client())
	dsn := "redis://" + sentinel.Address() + "?sentinel=mymaster"
	const refused = "the sentinels refuse the login: correct the DSN's auth option, or set the transport's sentinel-password"
	for name, test := range map[string]struct{ dsn, user, password, wantError string }{
		"password only":            {dsn, "", "opensesame", ""},
		"explicit default user":    {dsn, "default", "opensesame", ""},
		"ACL user":                 {dsn, "watcher", "lantern", ""},
		"no password":              {dsn, "", "", refused},
		"wrong password":           {dsn, "", "hunter2", refused},
		"wrong user":               {dsn, "nobody", "opensesame", refused},
		"user without permission":  {dsn, "visitor", "lantern", "+sentinel|get-master-addr-by-name"},
		"DSN password is not sent": {strings.Replace(dsn, "//", "//:opensesame@", 1), "", "", refused},
	} {
		t.Run(name, func(t *testing.T) {
			target := withSentinelLogin(t, test.dsn, test.user, test.password)
			if test.wantError == "" {
				expectIDs(t, target, ids)
			} else {
				expectFailure(t, target, sentinel.Address(), test.wantError)
			}
		})
	}
}

func TestScan_ReadsSentinelLoginFromDSN(t *testing.T) {
	var ids []string
	start := func(options brokers.SentinelOptions) (address string) {
		sentinel := brokers.RunRedisSentinel(t, options)
		master := currentMaster(t, sentinel)
		ids = seedFailed(t, master.Client())
		redisDo(t, master, "ACL SETUSER both on >lantern ~* +@all", "CONFIG SET requirepass data")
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
			expectIDs(t, withSentinelLogin(t, test.dsn+"&sentinel=mymaster", "", test.sentinelPassword), ids)
		})
	}
}
