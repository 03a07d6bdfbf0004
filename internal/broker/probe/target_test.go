package probe

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestTarget_RedeliverTimeout(t *testing.T) {
	for name, test := range map[string]struct {
		transportType redelivery.Type
		url           string
		declared      time.Duration
		want          time.Duration
	}{
		"Symfony's default": {redelivery.Redis, "redis://host/orders", 0, time.Hour},
		"in the DSN": {
			redelivery.Redis, "redis://host/orders?redeliver_timeout=120", 0, 2 * time.Minute,
		},
		"declared shorter than the default": {
			redelivery.Redis, "redis://host/orders", 2 * time.Minute, 2 * time.Minute,
		},
		"declared longer than the default": {
			redelivery.Redis, "redis://host/orders", 2 * time.Hour, 2 * time.Hour,
		},
		"declared shorter than in the DSN": {
			redelivery.Redis, "redis://host/orders?redeliver_timeout=300", 2 * time.Minute, 5 * time.Minute,
		},
		"declared longer than in the DSN": {
			redelivery.Redis, "redis://host/orders?redeliver_timeout=60", 2 * time.Minute, 2 * time.Minute,
		},
		"declared without a DSN": {redelivery.Doctrine, "", 2 * time.Minute, 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			target := must.Get(NewTarget("orders", test.transportType, test.url, Place{})).Or(t)
			if test.declared > 0 {
				target.DeclareRedeliverTimeout(test.declared)
			}
			must.Equal(t, target.RedeliverTimeout, test.want, "RedeliverTimeout")
		})
	}
}

// A Doctrine worker waits for a NOTIFY, which a redelivery never sends.
func TestTarget_DeclaredDoctrineWait(t *testing.T) {
	for query, want := range map[string]queuestate.Declared{
		"":                             {},
		"?check_delayed_interval=5000": {redelivery.CheckDelayedInterval: time.Minute},
		"?get_notify_timeout=300000":   {redelivery.CheckDelayedInterval: 6 * time.Minute},
		"?check_delayed_interval=5000&get_notify_timeout=5000": {redelivery.CheckDelayedInterval: 10 * time.Second},
	} {
		target := must.Get(NewTarget("orders", redelivery.Doctrine, "doctrine://default"+query, Place{})).Or(t)
		must.Equal(t, target.Declared()[redelivery.CheckDelayedInterval], want[redelivery.CheckDelayedInterval], query)
		must.Equal(t, len(target.Declared()), len(want), query)
	}
}

// A timeout may be shared only between transports on the same broker.
func TestTarget_BrokerKey(t *testing.T) {
	for name, test := range map[string]struct {
		transportType redelivery.Type
		one, another  string
		shared        bool
	}{
		"two streams on one server": {
			redelivery.Redis, "redis://host/orders", "redis://:secret@host/billing", true,
		},
		"redis with and without TLS": {
			redelivery.Redis, "redis://host/orders", "redis://host/orders?ssl[verify_peer]=0", false,
		},
		"two masters behind the same sentinel": {
			redelivery.Redis, "redis://host:26379/a?sentinel=one", "redis://host:26379/a?sentinel=two", false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			var brokers []string
			for _, url := range []string{test.one, test.another} {
				target := must.Get(NewTarget("orders", test.transportType, url, Place{})).Or(t)
				brokers = append(brokers, target.brokerKey())
			}
			must.Equal(t, brokers[0] == brokers[1], test.shared, brokers, "shared")
		})
	}
}

// Part of an unescaped password could be parsed as the host, which appears in the status.
func TestNewTarget_RejectsAmbiguousURL(t *testing.T) {
	for transportType, urls := range map[redelivery.Type][]string{
		redelivery.AMQP: {"http://monitor:81723#hunter2@rabbit:15672", "amqp://app:hunter/2@rabbit",
			"amqps://app:hunter?2@rabbit"},
		redelivery.Redis: {"redis://app:hunter,2@redis:6379/s", "rediss://hunter/2@redis",
			"redis://redis?auth=a,hunter2", "redis://a:6379,redis://app:hunter#2@b:6379"},
	} {
		for _, url := range urls {
			_, err := NewTarget("orders", transportType, url, Place{})
			must.Fail(t, err, "in a user name, password or option write @ as %40")
			if strings.Contains(err.Error(), "hunter") {
				t.Errorf("%s: %s", url, err)
			}
		}
	}
	must.Get(NewTarget("orders", redelivery.Redis, "redis://a:6379,redis://app:hunter2@b:6379/orders", Place{})).Or(t)
	must.Get(NewTarget("orders", redelivery.AMQP, "amqp://app:hunter,2@rabbit/%2f/orders", Place{})).Or(t)
	must.Get(NewTarget("orders", redelivery.Doctrine, "doctrine://default?queue_name=orders@shop", Place{})).Or(t)
}

func TestTarget_BrokerKeySeparatesNamespaces(t *testing.T) {
	for url, shared := range map[string]bool{
		"redis://redis": false, "redis:?host[redis-0.redis:6379]": false, "redis://redis.shared.svc": true,
	} {
		one := must.Get(NewTarget("orders", redelivery.Redis, url, Place{})).Or(t)
		other := one
		one.Dialer.Namespace, other.Dialer.Namespace = "shop", "other"
		must.Equal(t, one.brokerKey() == other.brokerKey(), shared, url)
	}
}

func TestTarget_Keyspace(t *testing.T) {
	for url, want := range map[string]string{
		"redis://mq:6379/failed":                                    "redis://mq:6379",
		"redis://mq/failed?port=6380":                               "redis://mq:6380",
		"redis://[::1]/failed?port=6380":                            "redis://[::1]:6380",
		"redis://mq:6379/failed?port=6380":                          "redis://mq:6379",
		"redis://a,redis://b/failed?port=6380":                      "redis://a,b",
		"redis:hunter2@/redis.sock":                                 "redis:///redis.sock",
		"redis://mq:6379/failed?dbindex=0":                          "redis://mq:6379",
		"redis://app:hunter2@mq:6379/failed?dbindex=01&auth=secret": "redis://mq:6379?dbindex=1",
		"redis://mq:26379/failed?sentinel_master=shop":              "redis://mq:26379?sentinel_master=shop",
		"redis://mq:26379/failed?sentinel=shop&dbindex=2":           "redis://mq:26379?dbindex=2&sentinel_master=shop",
	} {
		must.Equal(t, must.Get(NewTarget("failed", redelivery.Redis, url, Place{})).Or(t).Keyspace(), want)
	}
}

// dsnForms combines each scheme with each way to write an address and to place a PASSWORD.
func dsnForms(schemes ...string) []string {
	var forms []string
	for _, scheme := range schemes {
		for _, address := range []string{
			"127.0.0.1:1/orders?", "127.0.0.1?port=1&", "/missing/redis.sock?", "127.0.0.1:1?sentinel=m&",
			"?host[127.0.0.1:1]&sentinel=m&",
		} {
			for _, start := range []string{scheme + ":", scheme + "://"} {
				for _, login := range []string{"PASSWORD@", ":PASSWORD@", "app:PASSWORD@"} {
					forms = append(forms, start+login+address)
				}
				for _, option := range []string{"auth", "auth[]=app&auth[]", "auth[pass]", "password"} {
					forms = append(forms, start+address+option+"=PASSWORD")
				}
			}
		}
	}
	return forms
}

// probeOutput returns all printable text about a broker that is down, or the error of NewTarget.
func probeOutput(t *testing.T, transportType redelivery.Type, url string) string {
	t.Helper()
	target, err := NewTarget("orders", transportType, url, Place{})
	if err != nil {
		return err.Error()
	}
	target.managementPort = "1"
	target.Timeout = time.Minute
	_, err = Probe(t.Context(), target)
	stream, _, group := target.StreamKeys()
	return fmt.Sprintln(target, target.Keyspace(), stream, group, err)
}

// The only permitted difference is the constant refusal of a password with an unescaped separator.
func TestProbe_OutputIsIndependentOfPassword(t *testing.T) {
	refusal := probeOutput(t, redelivery.Redis, "redis://a/b@host")
	for transportType, forms := range map[redelivery.Type][]string{
		redelivery.AMQP: dsnForms("amqp", "amqps", "http", "https"),
		redelivery.Redis: append(dsnForms("redis", "rediss", "valkey", "valkeys"),
			"redis:PASSWORD@127.0.0.1:1,redis://app:PASSWORD@127.0.0.1:2?sentinel=m"),
	} {
		for _, form := range forms {
			want := probeOutput(t, transportType, strings.ReplaceAll(form, "PASSWORD", "hunter2"))
			for _, password := range []string{"6379", "a%2Fb", "a:b", "a@b", "/a/b", "a?b", "a#b", "a,b"} {
				got := probeOutput(t, transportType, strings.ReplaceAll(form, "PASSWORD", password))
				isRefused := got == refusal && strings.ContainsAny(password, "@/?#,")
				if !isRefused {
					must.Equal(t, got, want, form, password)
				}
			}
		}
	}
}

func TestProbe_OmitsRedisLoginWithoutAddress(t *testing.T) {
	output := probeOutput(t, redelivery.Redis, "redis:app:hunter2")
	must.Contain(t, output, "names no host")
	must.Equal(t, strings.Contains(output, "hunter2"), false, output)
}

func TestProbe_RefusesURLThatEndsInsidePassword(t *testing.T) {
	for url, transportType := range map[string]redelivery.Type{
		"amqp://app:hunter2": redelivery.AMQP, "https://app:hunter2": redelivery.AMQP, "redis://:hunter2": redelivery.Redis,
	} {
		output := probeOutput(t, transportType, url)
		must.Contain(t, output, "port is not a number")
		must.Equal(t, strings.Contains(output, "hunter2"), false, output)
	}
}
