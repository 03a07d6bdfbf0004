package lease

import (
	"slices"
	"time"
)

const (
	hour = time.Hour
	day  = 24 * hour
)

var (
	// withBroker has a spacing of 48 hours.
	withBroker = Rule{Required: 60 * hour, Threshold: 12 * hour, MaxPause: 108 * hour}
	inOneTable = Rule{Required: 60 * hour, Threshold: 12 * hour, SnapshotSpacing: 2 * hour}
	refused    = Rule{Threshold: 12 * hour, MaxPause: 108 * hour}

	complete    = Scan{Sources: []string{"failed"}}
	tolerated   = Scan{Sources: []string{"failed"}, Tolerated: true}
	unreadable  = Scan{Sources: []string{"failed"}, Unreadable: true}
	unread      = Scan{UnreadSources: []string{"failed"}}
	twoTables   = Scan{Sources: []string{"failed", "other"}}
	otherQueues = Scan{Sources: []string{"other"}}

	never time.Time
)

// at returns a fixed time plus the hours.
func at(hours time.Duration) time.Time {
	return time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC).Add(hours * hour)
}

// table is an inbox table in memory.
type table struct {
	Set
	last Result
}

// run records a scan that takes no time at each of the hours, and returns the last result.
func (tb *table) run(rule Rule, scan Scan, hours ...time.Duration) Result {
	for _, h := range hours {
		scan.Start = at(h)
		tb.record(rule, scan, at(h))
	}
	return tb.last
}

func (tb *table) record(rule Rule, scan Scan, end time.Time) {
	tb.Now = end
	tb.last = tb.Apply(rule, scan)
	for _, write := range tb.Writes(tb.last.Row) {
		tb.Rows = slices.DeleteFunc(tb.Rows, func(r Row) bool { return r.ID == write.Replaces })
		tb.Rows = append(tb.Rows, Decode(write.ID, end))
	}
}

// limit returns the time before which the last run may delete.
func (tb *table) limit() time.Time { return tb.Limit(tb.last.Row.Key).Before }

// duplicate adds a second row with the key of the first, as a restore does.
func (tb *table) duplicate() {
	tb.Rows = append(tb.Rows, Decode(tb.Rows[0].NewID(), tb.Rows[0].Written))
}
