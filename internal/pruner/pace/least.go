package pace

import (
	"slices"
	"time"
)

// minWindow is how long a minimum stays valid. It expires so that a cost measured with a warm cache
// does not throttle the run forever.
const minWindow = 10 * time.Second

// windowedMin tracks the minimum over the current and the previous minWindow.
type windowedMin struct {
	since             time.Time
	current, previous float64 // 0 if unset
}

func (l *windowedMin) add(now time.Time, value float64) {
	if now.Sub(l.since) > minWindow {
		l.since, l.previous, l.current = now, l.current, value
	}
	l.current = min(l.current, value)
}

func (l *windowedMin) value() float64 {
	if l.previous > 0 {
		return min(l.current, l.previous)
	}
	return l.current
}

// recent is a ring buffer of the latest values.
type recent struct {
	values [16]float64
	count  int
}

func (r *recent) add(value float64) {
	r.values[r.count%len(r.values)] = value
	r.count++
}

// lowerQuartile returns the lower quartile of the recent values, which ignores outliers, or 0 if there are
// none.
func (r *recent) lowerQuartile() float64 {
	if r.count == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(r.values[:min(r.count, len(r.values))]))
	return sorted[len(sorted)/4]
}
