package queuescan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/tlscert"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
)

// Part of an unescaped password could be parsed as the host, which appears in the status.
func TestNewTarget_RejectsAmbiguousURL(t *testing.T) {
	for _, url := range []string{
		"redis://app:hunter,2@redis:6379/s", "rediss://hunter/2@redis", "redis://redis?auth=a,hunter2",
		"redis://a:6379,redis://app:hunter#2@b:6379",
	} {
		_, err := NewRedisTarget("orders", url, Place{})
		must.Fail(t, err, "in a user name, password or option write @ as %40")
		must.Equal(t, strings.Contains(err.Error(), "hunter"), false, url)
	}
	must.Get(NewRedisTarget("orders", "redis://a:6379,redis://app:hunter2@b:6379/orders", Place{})).Or(t)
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
		must.Equal(t, must.Get(NewRedisTarget("failed", url, Place{})).Or(t).keyspace(), want)
	}
}

func TestTarget_VerifiesRedisServer(t *testing.T) {
	for url, want := range map[string]bool{
		"rediss://cache":                         true,
		"redis://cache":                          false,
		"rediss://cache?ssl[verify_peer]=0":      false,
		"rediss://cache?ssl[verify_peer_name]=0": false,
	} {
		must.Equal(t, must.Get(NewRedisTarget("failed", url, Place{})).Or(t).VerifiesRedisServer(), want, url)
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

// dialableRedisTarget is NewRedisTarget with an egress policy.
func dialableRedisTarget(name, url string, place Place) (Target, error) {
	target, err := NewRedisTarget(name, url, place)
	target.Dialer.Policy = connect.Policy()
	target.TLSNames = tlscert.QueueFields
	return target, err
}

// scanOutput returns all printable text about a Redis server that is down, or the error of NewRedisTarget.
func scanOutput(t *testing.T, url string) string {
	t.Helper()
	target, err := dialableRedisTarget("orders", url, Place{})
	if err != nil {
		return err.Error()
	}
	target.timeout = time.Minute
	_, err = Scan(t.Context(), []Target{target}, nil)
	stream, _ := target.streamKeys()
	return fmt.Sprintln(target, target.keyspace(), stream, err)
}

// The only permitted difference is the constant refusal of a password with an unescaped separator.
func TestScan_OutputIsIndependentOfPassword(t *testing.T) {
	refusal := scanOutput(t, "redis://a/b@host")
	forms := append(dsnForms("redis", "rediss", "valkey", "valkeys"),
		"redis:PASSWORD@127.0.0.1:1,redis://app:PASSWORD@127.0.0.1:2?sentinel=m")
	for _, form := range forms {
		want := scanOutput(t, strings.ReplaceAll(form, "PASSWORD", "hunter2"))
		for _, password := range []string{"6379", "a%2Fb", "a:b", "a@b", "/a/b", "a?b", "a#b", "a,b"} {
			got := scanOutput(t, strings.ReplaceAll(form, "PASSWORD", password))
			isRefused := got == refusal && strings.ContainsAny(password, "@/?#,")
			if !isRefused {
				must.Equal(t, got, want, form, password)
			}
		}
	}
}

func TestScan_OmitsLoginOfTruncatedURL(t *testing.T) {
	for url, want := range map[string]string{
		"redis:app:hunter2": "names no host",
		"redis://:hunter2":  "port is not a number",
	} {
		output := scanOutput(t, url)
		must.Contain(t, output, want)
		must.Equal(t, strings.Contains(output, "hunter2"), false, output)
	}
}

func TestScan_RefusesCloudMetadataAddress(t *testing.T) {
	for _, url := range []string{
		"redis://169.254.169.254:80/orders", "rediss://169.254.169.254:80/orders",
		"redis://[::ffff:169.254.169.254]:80/orders", "redis://[fd00:ec2::254]/orders",
		"redis://169.254.169.254:80/orders?sentinel=m", "redis://169.254.169.254:80/orders?redis_cluster=1",
	} {
		must.Contain(t, scanOutput(t, url), "--allow-link-local")
	}
}
