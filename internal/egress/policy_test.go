package egress

import (
	"errors"
	"net"
	"net/netip"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestPolicy_RefusesAddresses(t *testing.T) {
	private := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("fd00:1::/32")}
	tests := []struct {
		name    string
		policy  Policy
		host    string
		address string
		why     string
	}{
		{"an ordinary address", Policy{}, "db", "10.1.2.3", ""},
		{"the loopback address", Policy{}, "localhost", "127.0.0.1", ""},
		{"the metadata of a cloud", Policy{}, "db", "169.254.169.254", isLinkLocal},
		{"the credentials of a container", Policy{}, "db", "169.254.170.2", isLinkLocal},
		{"the metadata, mapped into IPv6", Policy{}, "db", "::ffff:169.254.169.254", isLinkLocal},
		{"the metadata, compatible with IPv4", Policy{}, "db", "::169.254.169.254", isLinkLocal},
		{"the metadata through NAT64", Policy{}, "db", "64:ff9b::a9fe:a9fe", isLinkLocal},
		{"the metadata through 6to4", Policy{}, "db", "2002:a9fe:a9fe::1", isLinkLocal},
		{"a link-local IPv6 address", Policy{}, "db", "fe80::1%eth0", isLinkLocal},
		{"the metadata of AWS over IPv6", Policy{}, "db", "fd00:ec2::254", isLinkLocal},
		{"the metadata of Azure", Policy{}, "db", "168.63.129.16", isLinkLocal},
		{"the metadata, allowed", Policy{AllowLinkLocal: true}, "db", "169.254.169.254", ""},
		{"the metadata, as allowed host", Policy{AllowedHosts: []string{"169.254.0.0/16"}}, "db", "169.254.169.254",
			isLinkLocal},
		{"a denied network", Policy{Denied: private}, "db", "10.1.2.3", isDenied},
		{"a denied network, mapped", Policy{Denied: private}, "db", "::ffff:10.1.2.3", isDenied},
		{"a denied network of IPv6", Policy{Denied: private}, "db", "fd00:1::5", isDenied},
		{"beside a denied network", Policy{Denied: private}, "db", "11.1.2.3", ""},
		{"an allowed name", Policy{AllowedHosts: []string{"db.shop.svc"}}, "DB.shop.svc.", "10.1.2.3", ""},
		{"a name below an allowed one", Policy{AllowedHosts: []string{"*.shop.svc"}}, "db.shop.svc", "10.1.2.3", ""},
		{"a name that only ends like an allowed one", Policy{AllowedHosts: []string{"*.shop.svc"}}, "evilshop.svc",
			"10.1.2.3", isNotAllowed},
		{"another name", Policy{AllowedHosts: []string{"db.shop.svc"}}, "db.other.svc", "10.1.2.3", isNotAllowed},
		{"an address of an allowed network", Policy{AllowedHosts: []string{"10.1.0.0/16"}}, "db", "10.1.2.3", ""},
		{"an allowed address", Policy{AllowedHosts: []string{"10.1.2.3"}}, "db", "::ffff:10.1.2.3", ""},
		{"an allowed name in a denied network", Policy{AllowedHosts: []string{"db"}, Denied: private}, "db",
			"10.1.2.3", isDenied},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			must.Equal(t, test.policy.refusal(test.host, netip.MustParseAddr(test.address)), test.why)
		})
	}
}

// Checking the dialed address defeats DNS rebinding.
func TestPolicy_ChecksResolvedAddress(t *testing.T) {
	listener := must.Get(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")).Or(t)
	defer func() { _ = listener.Close() }()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	loopback := Policy{Denied: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}}
	address := listener.Addr().String()
	_, byName := loopback.Dial(t.Context(), "tcp", net.JoinHostPort("localhost", port))
	_, byAddress := loopback.DialResolved(t.Context(), "tcp", address)
	_, byLookup := loopback.Lookup(t.Context(), "localhost")
	for name, failure := range map[string]error{"by name": byName, "by address": byAddress, "by lookup": byLookup} {
		if refused := (*RefusedError)(nil); !errors.As(failure, &refused) {
			t.Errorf("%s: not refused: %v", name, failure)
		}
	}
	connection := must.Get(Policy{}.Dial(t.Context(), "tcp", net.JoinHostPort("localhost", port))).Or(t)
	_ = connection.Close()
}

func TestPolicy_RefusesUnixSocket(t *testing.T) {
	_, err := Policy{}.Dial(t.Context(), "unix", "/run/secret.sock")
	must.Fail(t, err, "a socket of the operator's own Pod")
	_, err = Policy{LocalFiles: true}.Dial(t.Context(), "unix", "/run/secret.sock")
	if refused := (*RefusedError)(nil); err == nil || errors.As(err, &refused) {
		t.Error("LocalFiles should allow sockets:", err)
	}
}
