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
	// scans returns the rows of a lease that has scanned the sources so many days ago.
	scans := func(id string, sources []string, daysAgo ...time.Duration) []row {
		var set Set
		for _, days := range daysAgo {
			set.Now = noon.Add(-days * day)
			set = apply(set, set.AdvanceScan(id, "queues", parseSources(sources), advance, Completeness{}))
		}
		return set.rows
	}
	table := []string{messages}
	withStream := []string{messages, stream}
	for name, test := range map[string]struct {
		sources            []string
		theirs             []row
		deployed, reported bool
	}{
		// Our last scan was ten days ago, and a scan is due within about five days.
		"scanned in time":      {sources: table, theirs: scans(other, table, 6, 5, 4, 3)},
		"late before our scan": {sources: table, theirs: scans(other, table, 20, 11, 9, 7, 5, 3, 1)},
		"renamed meanwhile":    {sources: table, theirs: slices.Concat(scans(third, table, 3, 1), scans(other, table, 7))},
		"no other lease":       {sources: table, reported: true},
		"began too late":       {sources: table, theirs: scans(other, table, 2, 1), reported: true},
		"stopped too":          {sources: table, theirs: scans(other, table, 9, 6), reported: true},
		"late too":             {sources: table, theirs: scans(other, table, 9, 1), reported: true},
		"another table":        {sources: table, theirs: scans(other, []string{"public.failed"}, 6, 5, 4, 3), reported: true},
		"a stream":             {sources: withStream, theirs: scans(other, withStream, 6, 5, 4, 3), reported: true},
		"deployed resource":    {sources: table, theirs: scans(other, table, 6, 5, 4, 3), deployed: true, reported: true},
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

func TestLastRenewal_IsThatOfSourceScannedLongestAgo(t *testing.T) {
	set := setOf(0, slices.Concat(scannedAgo(other, time.Hour, messages), scannedAgo(third, 2*day, "public.failed"))...)
	sources := parseSources([]string{messages, "public.failed"})
	must.Equal(t, set.LastRenewal(own, sources), noon.Add(-2*day))
	slices.Reverse(sources)
	must.Equal(t, set.LastRenewal(own, sources), noon.Add(-2*day), "in the other order")
}

func TestAdvanceScan_DatesEachTableFromItsOwnFirstScan(t *testing.T) {
	set := setOf(0, scannedAgo(own, day, messages)...)
	set = store(set, own, "queues", []string{messages, "public.failed"}, redelivery.ScanState{LastScan: noon})
	first := map[string]time.Time{}
	for _, r := range set.rowsOf(own, kindSource) {
		first[r.table] = r.first
	}
	must.Equal(t, first[messages], noon.Add(-day))
	must.Equal(t, first["public.failed"], noon)
}
