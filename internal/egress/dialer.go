package egress

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"syscall"
)

// ndots mirrors the resolv.conf option of a pod: a name with at least this many dots is treated as
// fully qualified.
const ndots = 5

// ClusterSearch returns the search list of a pod's resolv.conf, which starts with
// <namespace>.svc.<cluster domain>. It returns nil if the file is not that of a pod.
func ClusterSearch(resolvConf string) []string {
	for line := range strings.Lines(resolvConf) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == "search" {
			if _, domain, _ := strings.Cut(fields[1], "."); strings.HasPrefix(domain, "svc.") {
				return fields[1:]
			}
		}
	}
	return nil
}

// Dialer resolves and dials hosts as a pod in Namespace would.
type Dialer struct {
	// Policy restricts the addresses. If nil, every connection is refused.
	Policy *Policy
	// Namespace is the namespace of the resource. If empty, it is that of this pod.
	Namespace string
}

// AllowsLocalFiles reports whether a URL may name sockets and files. Without a policy, it may not.
func (d Dialer) AllowsLocalFiles() bool { return d.Policy != nil && d.Policy.LocalFiles }

// Scope returns d.Namespace if any of the comma-separated host[:port] entries is a short name such as
// "db", and "" otherwise. A short name means a different server in each namespace, so state that is
// kept per server must include the scope in its key.
func (d Dialer) Scope(hosts string) string {
	for host := range strings.SplitSeq(hosts, ",") {
		if name, _, err := net.SplitHostPort(host); err == nil {
			host = name
		}
		if isShort(host) {
			return d.Namespace
		}
	}
	return ""
}

// isShort reports whether host has the form "service" or "pod.service", which cluster DNS resolves
// relative to a namespace.
func isShort(host string) bool { return !isAbsolute(host) && strings.Count(host, ".") <= 1 }

func isAbsolute(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil || host == "localhost" || strings.HasSuffix(host, ".")
}

// candidate is one of the DNS names that a host expands to with the search list.
type candidate struct {
	name string
	// aliases are the spellings of name that are compared with Policy.AllowedHosts. Comparing the
	// unexpanded host would let a tenant pass the check with a Service named like an allowed host.
	aliases []string
	// local is true for a name in the dialer's namespace.
	local bool
}

// candidates expands host with the search list. The names end in a dot, so that the resolver does
// not search this pod's namespace.
func (d Dialer) candidates(search []string, host string) []candidate {
	if len(search) == 0 || isAbsolute(host) {
		return []candidate{{name: host, aliases: []string{host}}}
	}
	ownNamespace, services, _ := strings.Cut(strings.TrimSuffix(search[0], "."), ".")
	aliases := func(name string) []string {
		if service, found := strings.CutSuffix(name, "."+services); found {
			return []string{name, service + ".svc"}
		}
		return []string{name}
	}
	var all []candidate
	if isShort(host) {
		name := host + "." + cmp.Or(d.Namespace, ownNamespace) + "." + services
		all = append(all, candidate{name: name + ".", aliases: aliases(name), local: true})
	}
	for _, domain := range search[1:] {
		domain = strings.TrimSuffix(domain, ".")
		if domain != "" && !strings.HasSuffix(domain, "."+services) && strings.Count(host, ".") < ndots {
			name := host + "." + domain
			all = append(all, candidate{name: name + ".", aliases: aliases(name)})
		}
	}
	return append(all, candidate{name: host + ".", aliases: aliases(host)})
}

// search calls try for each candidate of host until one resolves.
func (d Dialer) search(host string, try func(candidate) error) error {
	if d.Policy == nil {
		return &RefusedError{Host: host, why: hasNoPolicy}
	}
	failure := &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
	for _, c := range d.candidates(d.Policy.Search, host) {
		var dnsErr *net.DNSError
		if err := try(c); !errors.As(err, &dnsErr) {
			return err
		}
		if dnsErr.IsNotFound {
			continue
		}
		failure = dnsErr
		if c.local || dnsErr.IsTimeout {
			// The lookup failed, but the name may exist. Trying the next candidate could connect to a
			// different server.
			break
		}
	}
	return failure
}

// Dial connects if the policy allows it. It checks the address actually dialed, which defeats DNS
// rebinding.
func (d Dialer) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	if network == "unix" {
		if !d.AllowsLocalFiles() {
			return nil, &RefusedError{Host: address, why: isSocket}
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	err = d.search(host, func(c candidate) (dialErr error) {
		dialer := net.Dialer{Resolver: d.Policy.Resolver, Control: func(_, resolved string, _ syscall.RawConn) error {
			parsed, parseErr := netip.ParseAddrPort(resolved)
			if parseErr != nil {
				return parseErr
			}
			if why := d.Policy.refusal(c.aliases, parsed.Addr()); why != "" {
				return &RefusedError{Host: c.aliases[0], why: why}
			}
			return nil
		}}
		conn, dialErr = dialer.DialContext(ctx, network, net.JoinHostPort(c.name, port))
		return dialErr
	})
	return conn, err
}

// DialResolved connects to a socket, or to an address that Lookup has compared with AllowedHosts.
func (d Dialer) DialResolved(ctx context.Context, network, address string) (net.Conn, error) {
	if d.Policy != nil {
		anyHost := *d.Policy
		anyHost.AllowedHosts = nil
		d.Policy = &anyHost
	}
	return d.Dial(ctx, network, address)
}

// Lookup resolves a name to the addresses that the policy allows, for use with DialResolved.
func (d Dialer) Lookup(ctx context.Context, host string) (allowed []string, err error) {
	err = d.search(host, func(c candidate) error {
		found, failure := d.Policy.Resolver.LookupNetIP(ctx, "ip", c.name)
		for _, address := range found {
			if why := d.Policy.refusal(c.aliases, address); why != "" {
				failure = &RefusedError{Host: c.aliases[0], why: why}
				continue
			}
			allowed = append(allowed, address.Unmap().String())
		}
		if len(allowed) > 0 {
			return nil
		}
		return failure
	})
	return allowed, err
}
