package cli

import (
	"reflect"
	"testing"

	"github.com/messaginginbox/operator/internal/jobconfig"
	"github.com/messaginginbox/operator/test/must"
)

func TestManagerNetwork_ParsesEveryFlag(t *testing.T) {
	got := must.Get(managerNetwork([]string{
		"manager", "--leader-elect", "--resync", "1m", "--allow-link-local", "--allowed-hosts=*.svc,db",
		"--denied-cidrs", "10.0.0.0/8", "--otlp-endpoint=http://collector:4318",
	})).Or(t)
	want := jobconfig.Network{
		AllowLinkLocal: true, AllowedHosts: []string{"*.svc", "db"},
		DeniedCIDRs: []string{"10.0.0.0/8"}, OTLPEndpoint: "http://collector:4318",
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
