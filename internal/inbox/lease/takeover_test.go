package lease

import (
	"slices"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestAdvanceScan_ReportsNoLateScanIfAnotherLeaseScannedInTime(t *testing.T) {
	p := redelivery.RenewalPolicy{Interval: time.Hour, Threshold: day / 2, Lag: 2 * day, Hold: day, ApplicationPeriod: week}
	advance := func(state redelivery.ScanState, now time.Time) redelivery.ScanState {
		return p.Advance(state, redelivery.Scan{Start: now, End: now})
	}
	lateAgo := func(age time.Duration) []row {
		return scanRows(other, "queues", []string{messages}, redelivery.ScanState{LastScan: noon, LastLate: noon.Add(-age)})
	}
	table := []string{messages}
	for name, test := range map[string]struct {
		sources            []string
		theirs             []row
		deployed, reported bool
	}{
		"scanned in time":      {sources: table, theirs: scannedAgo(other, 3*day, messages)},
		"late before our scan": {sources: table, theirs: lateAgo(11 * day)},
		"no other lease":       {sources: table, reported: true},
		"stopped too":          {sources: table, theirs: scannedAgo(other, 6*day, messages), reported: true},
		"late too":             {sources: table, theirs: lateAgo(time.Hour), reported: true},
		"another table":        {sources: table, theirs: scannedAgo(other, 0, "public.failed"), reported: true},
		"a stream":             {sources: []string{messages, stream}, theirs: scannedAgo(other, 0, messages, stream), reported: true},
		"deployed resource":    {sources: table, theirs: scannedAgo(other, 0, messages), deployed: true, reported: true},
	} {
		scanAfter := func(theirs []row) redelivery.ScanState {
			set := setOf(0, slices.Concat(scannedAgo(own, 10*day, test.sources...), theirs)...)
			set = apply(set, set.Publish(Claim{ID: own, Scope: "queues", Standalone: !test.deployed}))
			set = apply(set, set.AdvanceScan(own, "queues", parseSources(test.sources), advance, Completeness{Policy: p}))
			return set.ScanState(own, "queues")
		}
		state := scanAfter(test.theirs)
		must.Equal(t, state.LastMissed().Equal(noon), test.reported, name)

		alone := scanAfter(nil)
		must.Equal(t, state.SafeCutoff, alone.SafeCutoff, name, "cutoff")
		must.Equal(t, state.HoldUntil, alone.HoldUntil, name, "hold")
		must.Equal(t, p.Deadline(state, week), p.Deadline(alone, week), name, "deadline")
	}
}
