package display

import (
	"fmt"
	"strings"
	"time"
)

// Duration formats a duration without trailing zero units: 168h instead of 168h0m0s.
func Duration(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// WithDays formats d as in a manifest. From two days on, it adds the days and whole hours:
// "402h (16d 18h)".
func WithDays(d time.Duration) string {
	days := int64(d/time.Hour) / 24
	hours := int64(d/time.Hour) % 24
	switch {
	case days < 2:
		return Duration(d)
	case hours == 0:
		return fmt.Sprintf("%s (%dd)", Duration(d), days)
	default:
		return fmt.Sprintf("%s (%dd %dh)", Duration(d), days, hours)
	}
}
