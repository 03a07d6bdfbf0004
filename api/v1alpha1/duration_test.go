package v1alpha1

import (
	"encoding/json"
	"strconv"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestCompactDuration_RoundTrips(t *testing.T) {
	for text, d := range map[string]time.Duration{
		"0s": 0, "1m30s": 90 * time.Second, "47h": 47 * time.Hour, "168h": 168 * time.Hour,
		"48h10m": 48*time.Hour + 10*time.Minute, "2562047h47m16.854775807s": 1<<63 - 1,
	} {
		content := must.Get(json.Marshal(CompactDuration{Duration: d})).Or(t)
		must.Equal(t, string(content), strconv.Quote(text))
		var decoded Duration
		must.Succeed(t, json.Unmarshal(content, &decoded))
		must.Equal(t, decoded.Duration.Duration, d)
		must.Equal(t, ApplicationPeriod(text).Duration(), d)
	}
}

func TestApplicationPeriod_PrintsDaysAsHours(t *testing.T) {
	for period, want := range map[ApplicationPeriod]string{"7d": "168h", "16d18h": "402h", "2d10m": "48h10m", "Never": "Never"} {
		must.Equal(t, period.Compact(), want)
	}
}

func TestParseDuration_RejectsMalformedDays(t *testing.T) {
	for _, text := range []string{"d", "1.5d", "-1d", "1d-1h", "1h1d", "1d1d", "1d1", "106752d", "99999999999d"} {
		_, err := ParseDuration(text)
		must.Fail(t, err, "is not a duration")
	}
}
