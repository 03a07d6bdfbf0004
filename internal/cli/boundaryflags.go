package cli

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	"github.com/spf13/pflag"

	"github.com/messaginginbox/operator/internal/boundary"
	"github.com/messaginginbox/operator/internal/jobconfig"
	"github.com/messaginginbox/operator/internal/tracing"
	"github.com/messaginginbox/operator/internal/version"
)

// Flags that errors name.
const (
	allowedHostsFlag = "allowed-hosts"
	deniedCIDRsFlag  = "denied-cidrs"
	collectorFlag    = "otlp-endpoint"
)

// boundaryFlags say to which servers the process connects.
type boundaryFlags struct {
	jobconfig.Network
}

func (b *boundaryFlags) add(flags *pflag.FlagSet) {
	flags.BoolVar(&b.AllowLinkLocal, "allow-link-local", false, "connect also to link-local addresses and to those of a cloud's metadata")
	flags.StringSliceVar(&b.AllowedHosts, allowedHostsFlag, nil, "the only hosts that URLs may name: names, *.names, addresses and networks (default: any)")
	flags.StringSliceVar(&b.DeniedCIDRs, deniedCIDRsFlag, nil, "networks to which no connection is made, such as 10.0.0.0/8, whatever name leads there")
	flags.StringVar(&b.OTLPEndpoint, collectorFlag, "", "send traces to this collector of OpenTelemetry, which speaks OTLP over HTTP, such as http://collector.observability.svc:4318 (default: no traces)")
}

// trace starts the traces, if they were asked for.
func (b *boundaryFlags) trace(ctx context.Context, lost func(error)) error {
	if err := tracing.Start(ctx, b.OTLPEndpoint, version.Of().Version, lost); err != nil {
		return fmt.Errorf("--%s: %w", collectorFlag, err)
	}
	return nil
}

// use makes the flags count for every connection of the process.
func (b *boundaryFlags) use() error {
	// LocalFiles stays false: URLs come from Secrets and must not name files of the pod.
	policy := boundary.Policy{AllowLinkLocal: b.AllowLinkLocal, AllowedHosts: b.AllowedHosts}
	for _, network := range b.DeniedCIDRs {
		prefix, err := netip.ParsePrefix(network)
		if err != nil {
			return fmt.Errorf("--%s: %q is not a network such as 10.0.0.0/8", deniedCIDRsFlag, network)
		}
		policy.Denied = append(policy.Denied, prefix.Masked())
	}
	for _, host := range b.AllowedHosts {
		if strings.ContainsAny(host, " \t") || strings.Contains(strings.TrimPrefix(host, "*."), "*") {
			return fmt.Errorf("--%s: %q is no name, no *.name, no address and no network", allowedHostsFlag, host)
		}
	}
	boundary.Use(policy)
	return nil
}

// managerNetwork extracts the settings that Jobs inherit from the arguments of a manager.
func managerNetwork(arguments []string) (jobconfig.Network, error) {
	var flags boundaryFlags
	set := pflag.NewFlagSet("inbox", pflag.ContinueOnError)
	set.ParseErrorsAllowlist.UnknownFlags = true
	flags.add(set)
	if err := set.Parse(arguments); err != nil {
		return jobconfig.Network{}, fmt.Errorf("parsing the manager's arguments: %w", err)
	}
	return flags.Network, nil
}
