// Package egress connects to the servers that resources name, which may be hostile. It provides
// name resolution per namespace, the egress policy, and the response limits that clients share.
package egress

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// Policy restricts the addresses that a Dialer connects to on behalf of a resource. The zero
// value refuses link-local and cloud metadata addresses, local files and Unix sockets.
type Policy struct {
	// AllowLinkLocal allows link-local and cloud metadata addresses.
	AllowLinkLocal bool
	// AllowedHosts lists host names, wildcards such as "*.shop.svc", IP addresses and CIDRs. If
	// empty, all hosts are allowed.
	AllowedHosts []string
	// Denied networks are refused even if the host is allowed.
	Denied []netip.Prefix
	// LocalFiles allows Unix sockets, and certificate and key paths in URLs.
	LocalFiles bool
	// Search is the DNS search list of this pod; see ClusterSearch. If empty, the process is not in
	// a cluster and names are resolved as written.
	Search []string
	// Resolver answers DNS queries. If nil, the system's resolver is used.
	Resolver *net.Resolver
}

// UnreachableAdvice returns the next step for an error about an unreachable host, which must not include
// a port. Outside the operator's pods, where Search is empty, it returns general unchanged. Inside them,
// it names sidecars or network policies, which can explain why the same URL works for the application.
func (d Dialer) UnreachableAdvice(host, general string) string {
	address, err := netip.ParseAddr(host)
	isLoopback := err == nil && address.IsLoopback()
	switch {
	case d.Policy == nil, len(d.Policy.Search) == 0:
		return general
	case isLoopback, host == "localhost":
		return "the operator connects from its own pods, which lack the application's sidecars: " +
			"use the host name of a Service, or run inbox prune in a CronJob that has the sidecar"
	default:
		return general + ". The operator connects from its own pods, so network policies must admit them"
	}
}

// RefusedError means that the policy forbids an address.
type RefusedError struct {
	// Host is the name or address that was checked.
	Host string
	why  string
}

func (e *RefusedError) Error() string { return fmt.Sprintf("the host %s %s", e.Host, e.why) }

// Explanations for a RefusedError.
const (
	isLinkLocal  = "is a link-local or cloud metadata address: correct the host, or start the manager with --allow-link-local"
	isDenied     = "is in the manager's --denied-cidrs: correct the host, or ask the operator's administrator"
	isNotAllowed = "is not in the manager's --allowed-hosts: correct the host, or ask the operator's administrator"
	isSocket     = "is a socket of the operator's own Pod: use a TCP host"
	hasNoPolicy  = "was dialed without an egress policy: report this as a bug"
)

// metadata lists the credential endpoints of AWS, Google, Azure, Alibaba and Oracle that are not
// link-local.
var metadata = []netip.Prefix{
	netip.MustParsePrefix("fd00:ec2::/32"), netip.MustParsePrefix("fd20:ce::254/128"),
	netip.MustParsePrefix("168.63.129.16/32"),
	netip.MustParsePrefix("100.100.100.200/32"), netip.MustParsePrefix("192.0.0.192/32"),
}

// nat64, sixToFour and embedding are IPv6 networks whose addresses contain an IPv4 address.
var (
	nat64     = netip.MustParsePrefix("64:ff9b::/96")
	sixToFour = netip.MustParsePrefix("2002::/16")
	embedding = netip.MustParsePrefix("::/96") // IPv4-compatible
)

// withEmbeddedIPv4 returns the address, followed by the IPv4 address that it embeds, if any.
func withEmbeddedIPv4(address netip.Addr) []netip.Addr {
	address = address.Unmap().WithZone("")
	if address.Is4() {
		return []netip.Addr{address}
	}
	bytes := address.As16()
	switch {
	case nat64.Contains(address), embedding.Contains(address):
		return []netip.Addr{address, netip.AddrFrom4([4]byte(bytes[12:16]))}
	case sixToFour.Contains(address):
		return []netip.Addr{address, netip.AddrFrom4([4]byte(bytes[2:6]))}
	}
	return []netip.Addr{address}
}

// refusal returns why the policy forbids the address of a host with these names, or "".
func (p Policy) refusal(names []string, address netip.Addr) string {
	allowed := len(p.AllowedHosts) == 0 || slices.ContainsFunc(names, p.allowsName)
	for _, form := range withEmbeddedIPv4(address) {
		linkLocal := form.IsLinkLocalUnicast() || form.IsLinkLocalMulticast()
		if !p.AllowLinkLocal && (linkLocal || within(metadata, form)) {
			return isLinkLocal
		}
		if within(p.Denied, form) {
			return isDenied
		}
		allowed = allowed || p.allowsAddress(form)
	}
	if !allowed {
		return isNotAllowed
	}
	return ""
}

func within(networks []netip.Prefix, address netip.Addr) bool {
	for _, network := range networks {
		if network.Contains(address) {
			return true
		}
	}
	return false
}

func (p Policy) allowsName(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	for _, allowed := range p.AllowedHosts {
		allowed = strings.ToLower(strings.TrimSuffix(allowed, "."))
		parent, isWildcard := strings.CutPrefix(allowed, "*.")
		matchesWildcard := isWildcard && strings.HasSuffix(host, "."+parent)
		if host == allowed || matchesWildcard {
			return true
		}
	}
	return false
}

func (p Policy) allowsAddress(address netip.Addr) bool {
	for _, allowed := range p.AllowedHosts {
		if network, err := netip.ParsePrefix(allowed); err == nil && network.Contains(address) {
			return true
		}
		if single, err := netip.ParseAddr(allowed); err == nil && single.Unmap() == address {
			return true
		}
	}
	return false
}
