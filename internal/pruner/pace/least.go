package pace

import (
	"slices"
	"time"
)

// memory is how long the least value counts, at least: a cost that was true for a warm cache
// must not slow down a run forever.
const memory = 10 * time.Second

// least is the smallest value of the last one to two times memory.
type least struct {
	since           time.Time
	present, former float64 // 0: none
}

func (l *least) add(now time.Time, value float64) {
	if now.Sub(l.since) > memory {
		l.since, l.former, l.present = now, l.present, value
	}
	l.present = min(l.present, value)
}

func (l *least) value() float64 {
	if l.former > 0 {
		return min(l.present, l.former)
	}
	return l.present
}

// recent has the latest values.
type recent struct {
	values [16]float64
	count  int
}

func (r *recent) add(value float64) {
	r.values[r.count%len(r.values)] = value
	r.count++
}

// low returns the lower quartile of the recent values, which ignores outliers, or 0 if there are
// none.
func (r *recent) low() float64 {
	if r.count == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(r.values[:min(r.count, len(r.values))]))
	return sorted[len(sorted)/4]
}
