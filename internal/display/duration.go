package display

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	day = 24 * time.Hour
	// minDays is the shortest duration that is written in days.
	minDays = 3
	// MaxDays is the largest number of days that the API's patterns accept.
	MaxDays = 99999
)

// Duration formats d as the status does, and as a manifest accepts it: 57h, 365d or 364d18h.
func Duration(d time.Duration) string {
	days := int64(d / day)
	rest := d % day
	switch {
	case days < minDays || days > MaxDays:
		return withoutZeroUnits(d)
	case rest == 0:
		return fmt.Sprintf("%dd", days)
	case rest < time.Second: // Only h, m and s may follow days.
		return fmt.Sprintf("%dd%ss", days, strconv.FormatFloat(rest.Seconds(), 'f', -1, 64))
	default:
		return fmt.Sprintf("%dd%s", days, withoutZeroUnits(rest))
	}
}

// withoutZeroUnits returns 36h instead of 36h0m0s.
func withoutZeroUnits(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
