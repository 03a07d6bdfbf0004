package operator

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// Flag names that appear in error messages.
const (
	allowedHostsFlag = "allowed-hosts"
	deniedCIDRsFlag  = "denied-cidrs"
)

// networkFlags configure the egress policy. Jobs inherit them from the manager.
type networkFlags struct {
	runconfig.Network
}

func (n *networkFlags) add(flags *pflag.FlagSet) {
	flags.BoolVar(&n.AllowLinkLocal, "allow-link-local", false,
		"allow connections to link-local and cloud metadata addresses")
	flags.StringSliceVar(&n.AllowedHosts, allowedHostsFlag, nil,
		"hosts that URLs may name: full names, wildcards such as *.shop.svc, addresses and networks (default: any)")
	flags.StringSliceVar(&n.DeniedCIDRs, deniedCIDRsFlag, nil,
		"networks to deny after name resolution, such as 10.0.0.0/8")
}

// policy validates the flags and returns the egress policy of this pod.
func (n *networkFlags) policy() (*egress.Policy, error) {
	// LocalFiles stays false: URLs come from Secrets and must not name files of the pod.
	policy := &egress.Policy{AllowLinkLocal: n.AllowLinkLocal, AllowedHosts: n.AllowedHosts}
	for _, network := range n.DeniedCIDRs {
		prefix, err := netip.ParsePrefix(network)
		if err != nil {
			return nil, fmt.Errorf("--%s: %q is not a network such as 10.0.0.0/8", deniedCIDRsFlag, network)
		}
		policy.Denied = append(policy.Denied, prefix.Masked())
	}
	for _, host := range n.AllowedHosts {
		if strings.ContainsAny(host, " \t") || strings.Contains(strings.TrimPrefix(host, "*."), "*") {
			return nil, fmt.Errorf("--%s: %q is not a name, *.name, address or network", allowedHostsFlag, host)
		}
	}
	resolvConf, err := os.ReadFile("/etc/resolv.conf")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the DNS search list: %w", err)
	}
	policy.Search = egress.ClusterSearch(string(resolvConf))
	return policy, nil
}
