package egress_test

import (
	"fmt"
	"net"
	"net/netip"
	"testing"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/test/support/dnstest"
	"github.com/messaginginbox/operator/test/support/must"
)

var records = map[string]string{
	"orders-rw.shop.svc.cluster.local":    "127.0.0.1",
	"orders-rw.other.svc.cluster.local":   "127.0.0.2",
	"pod-0.pg.shop.svc.cluster.local":     "127.0.0.3",
	"orders-rw.manager.svc.cluster.local": "127.0.0.4",
	"db.test":                             "127.0.0.5",
	"db.test.evil.svc.cluster.local":      "127.0.0.1",
	"db.test.broken.svc.cluster.local":    "SERVFAIL",
	"db.test.node.test":                   "SERVFAIL",
	"legacy.node.test":                    "127.0.0.6",
	"metadata.shop.svc.cluster.local":     "169.254.169.254",
}

func TestLookup_ResolvesAsPodInNamespace(t *testing.T) {
	t.Parallel()
	policy := dnstest.InPod(t, egress.Policy{}, records)
	for _, test := range []struct{ namespace, host, want string }{
		{"shop", "orders-rw", "[127.0.0.1]"},
		{"other", "orders-rw", "[127.0.0.2]"},
		{"shop", "orders-rw.other", "[127.0.0.2]"},
		{"shop", "orders-rw.other.svc", "[127.0.0.2]"},
		{"shop", "orders-rw.other.svc.cluster.local", "[127.0.0.2]"},
		{"shop", "pod-0.pg", "[127.0.0.3]"},
		{"other", "pod-0.pg.shop", "[127.0.0.3]"},
		{"", "orders-rw", "[127.0.0.4]"},
		{"shop", "db.test", "[127.0.0.5]"},
		{"evil", "db.test.", "[127.0.0.5]"},
		{"shop", "legacy", "[127.0.0.6]"},
		{"empty", "orders-rw", "no such host"}, // although the manager's namespace has it
		{"broken", "db.test", "server misbehaving"},
		{"shop", "metadata", "link-local"},
	} {
		t.Run(test.namespace+"/"+test.host, func(t *testing.T) {
			dialer := egress.Dialer{Policy: policy, Namespace: test.namespace}
			must.Contain(t, fmt.Sprint(dialer.Lookup(t.Context(), test.host)), test.want)
		})
	}
}

func TestDialer_AppliesPolicyToResolvedName(t *testing.T) {
	t.Parallel()
	listener := must.Get(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")).Or(t)
	must.Cleanup(t, listener.Close)
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	allow := func(host string) egress.Policy { return egress.Policy{AllowedHosts: []string{host}} }
	denyLoopback := egress.Policy{Denied: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}
	for name, test := range map[string]struct {
		policy                egress.Policy
		namespace, host, want string
	}{
		"allowed namespace":      {allow("*.shop.svc"), "shop", "orders-rw", "<nil>"},
		"allowed full name":      {allow("orders-rw.shop.svc.cluster.local"), "other", "orders-rw.shop", "<nil>"},
		"other namespace":        {allow("*.shop.svc"), "other", "orders-rw", "--allowed-hosts"},
		"shadowed allowed name":  {allow("db.test"), "evil", "db.test", "--allowed-hosts"},
		"name in denied network": {denyLoopback, "shop", "orders-rw", "--denied-cidrs"},
	} {
		t.Run(name, func(t *testing.T) {
			dialer := egress.Dialer{Policy: dnstest.InPod(t, test.policy, records), Namespace: test.namespace}
			_, err := dialer.Lookup(t.Context(), test.host)
			must.Contain(t, fmt.Sprint(err), test.want)
			conn, err := dialer.Dial(t.Context(), "tcp", net.JoinHostPort(test.host, port))
			must.Contain(t, fmt.Sprint(err), test.want)
			if err == nil {
				must.Succeed(t, conn.Close())
			}
		})
	}
	dialer := egress.Dialer{Policy: &denyLoopback}
	must.Get(dialer.DialResolved(t.Context(), "tcp", listener.Addr().String())).Fails(t, "--denied-cidrs")
}

func TestDial_RefusesUnixSocket(t *testing.T) {
	for localFiles, want := range map[bool]string{false: "use a TCP host", true: "no such file"} {
		dialer := egress.Dialer{Policy: &egress.Policy{LocalFiles: localFiles}}
		must.Get(dialer.Dial(t.Context(), "unix", "/run/missing.sock")).Fails(t, want)
	}
}

func TestDialer_RefusesEverythingWithoutPolicy(t *testing.T) {
	var dialer egress.Dialer
	must.Get(dialer.Lookup(t.Context(), "127.0.0.1")).Fails(t, "without an egress policy")
	must.Get(dialer.Dial(t.Context(), "tcp", "127.0.0.1:1")).Fails(t, "without an egress policy")
	must.Get(dialer.DialResolved(t.Context(), "tcp", "127.0.0.1:1")).Fails(t, "without an egress policy")
	must.Get(dialer.Dial(t.Context(), "unix", "/run/missing.sock")).Fails(t, "use a TCP host")
}

func TestScope_DependsOnShortNames(t *testing.T) {
	for hosts, want := range map[string]string{
		"postgres": "shop", "pod-0.pg:5432": "shop", "db.example.com,replica": "shop",
		"pg.shared.svc": "", "db.test.": "", "10.0.0.1:6379": "", "::1": "", "localhost": "",
	} {
		must.Equal(t, egress.Dialer{Namespace: "shop"}.Scope(hosts), want, hosts)
	}
}

func TestClusterSearch_IsEmptyOutsideCluster(t *testing.T) {
	must.EqualList(t, egress.ClusterSearch("nameserver 192.0.2.1\nsearch corp.example example\n"), nil)
}
