package pruner

import (
	"errors"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestExpiry_TruncatesToSeconds(t *testing.T) {
	cases := []struct{ now, want string }{
		{"2026-07-08T10:00:00Z", "2026-07-01T10:00:00Z"},
		{"2026-07-08T10:00:00.999999Z", "2026-07-01T10:00:00Z"},
		{"2026-07-08T12:00:01.5+02:00", "2026-07-01T10:00:01Z"},
	}
	for _, c := range cases {
		now := must.Get(time.Parse(time.RFC3339Nano, c.now)).Or(t)
		if got := expiry(now, 7*24*time.Hour).Format(time.RFC3339Nano); got != c.want {
			t.Errorf("expiry at %s = %s, want %s", c.now, got, c.want)
		}
	}
}

// A writer may round or truncate to seconds. Neither may make a record expire early.
func TestExpiry_ToleratesWriterRounding(t *testing.T) {
	now := time.Date(2026, 7, 8, 10, 0, 0, 0, time.UTC)
	const retention = time.Hour
	for fraction := time.Duration(0); fraction < time.Second; fraction += 10 * time.Millisecond {
		cutoff := expiry(now.Add(fraction), retention)
		youngest := now.Add(fraction - retention) // just inside
		for _, stored := range []time.Time{youngest, youngest.Round(time.Second), youngest.Truncate(time.Second)} {
			if stored.Before(cutoff) {
				t.Errorf("handled at %s, stored as %s, expired before %s", youngest, stored, cutoff)
			}
		}
	}
}

func TestCheckClock_RefusesDatabaseFarAhead(t *testing.T) {
	own := time.Date(2026, 7, 8, 10, 0, 0, 0, time.UTC)
	for ahead, refused := range map[time.Duration]bool{
		-240 * time.Hour: false, 0: false, 5 * time.Minute: false, 5*time.Minute + time.Second: true, 240 * time.Hour: true,
	} {
		err := checkClock(own.Add(ahead), own)
		var why *refusal
		if errors.As(err, &why) != refused || (refused && why.reason != ReasonClockSkew) {
			t.Errorf("a database that is %s ahead: %v, want refused = %t", ahead, err, refused)
		}
	}
}
