package display

import (
	"math"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestDuration_OmitsZeroUnits(t *testing.T) {
	for want, duration := range map[string]time.Duration{
		"7d":                       168 * time.Hour,
		"1h1m":                     61 * time.Minute,
		"2m":                       2 * time.Minute,
		"1h0m2s":                   time.Hour + 2*time.Second,
		"30s":                      30 * time.Second,
		"0s":                       0,
		"7.7s":                     7700 * time.Millisecond,
		"1h30m":                    90 * time.Minute,
		"10m":                      10 * time.Minute,
		"2562047h47m16.854775807s": math.MaxInt64,
	} {
		must.Equal(t, Duration(duration), want, duration, "is formatted as")
	}
}
