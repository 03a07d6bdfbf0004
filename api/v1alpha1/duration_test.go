package v1alpha1

import (
	"encoding/json"
	"strconv"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestCompactDuration_RoundTrips(t *testing.T) {
	const day = 24 * time.Hour
	for text, d := range map[string]time.Duration{
		"0s": 0, "1m30s": 90 * time.Second, "47h": 47 * time.Hour, "57h": 57 * time.Hour,
		"71h59m59s": 3*day - time.Second, "3d": 3 * day, "365d": 365 * day, "364d18h": 365*day - 6*time.Hour,
		"7d10m": 7*day + 10*time.Minute, "7d1h0m7.7s": 7*day + time.Hour + 7700*time.Millisecond,
		"7d0.5s": 7*day + time.Second/2, "7d0.000000001s": 7*day + 1, "99999d": 99999 * day, "2400000h": 100000 * day,
		"48h10m": 48*time.Hour + 10*time.Minute, "2562047h47m16.854775807s": 1<<63 - 1,
	} {
		content := must.Get(json.Marshal(CompactDuration{Duration: d})).Or(t)
		must.Equal(t, string(content), strconv.Quote(text))
		var decoded Duration
		must.Succeed(t, json.Unmarshal(content, &decoded))
		must.Equal(t, decoded.Duration.Duration, d)
	}
}

func TestParseDuration_RejectsMalformedDays(t *testing.T) {
	for _, text := range []string{"d", "1.5d", "-1d", "1d-1h", "1h1d", "1d1d", "1d1", "106752d", "99999999999d"} {
		_, err := ParseDuration(text)
		must.Fail(t, err, "is not a duration")
	}
}
