package postgres

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestConnectTimeout_FollowsLongerURLOnlyOutsideManager(t *testing.T) {
	const second = time.Second
	for name, test := range map[string]struct {
		target            string
		limits            Limits
		perAddress, whole time.Duration
	}{
		"default":            {"h/d", Limits{}, 5 * second, 25 * second},
		"zero":               {"h/d?connect_timeout=0", Limits{}, 5 * second, 25 * second},
		"shorter":            {"h/d?connect_timeout=2", Limits{}, 2 * second, 10 * second},
		"longer":             {"h/d?connect_timeout=30", Limits{}, 30 * second, 150 * second},
		"over a minute":      {"h/d?connect_timeout=3600", Limits{}, time.Minute, 5 * time.Minute},
		"two hosts":          {"a,b/d", Limits{}, 5 * second, 30 * second},
		"manager":            {"h/d", Short(), 5 * second, 5 * second},
		"manager, shorter":   {"h/d?connect_timeout=2", Short(), 2 * second, 2 * second},
		"manager, longer":    {"h/d?connect_timeout=30", Short(), 5 * second, 5 * second},
		"manager, two hosts": {"a,b/d?connect_timeout=30", Short(), 5 * second, 10 * second},
	} {
		t.Run(name, func(t *testing.T) {
			c := must.Get(Parse("postgresql://u@" + test.target)).Or(t)
			must.Equal(t, c.connConfig(test.limits, false).ConnectTimeout, test.perAddress, "timeout of an address")
			must.Equal(t, c.dialTimeout(test.limits), test.whole, "timeout of the attempt")
		})
	}
}
