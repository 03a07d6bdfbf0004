package lease

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

// scanAtNoon stores a scan, and returns the resulting state.
func scanAtNoon(s Set, scope string, sources ...string) redelivery.ScanState {
	p := redelivery.RenewalPolicy{Interval: time.Hour, Threshold: day / 2, Lag: 2 * day, Hold: day, ApplicationPeriod: week}
	return apply(s, s.AdvanceScan(own, scope, parseSources(sources), func(state redelivery.ScanState, now time.Time) redelivery.ScanState {
		return p.Advance(state, redelivery.Scan{Start: now, End: now})
	}, Completeness{})).ScanState(own, scope)
}

func scannedAgo(id string, age time.Duration, sources ...string) []row {
	return scanRows(id, "queues", sources, redelivery.ScanState{LastScan: noon.Add(-age), SafeCutoff: noon.Add(-age - 2*day)})
}

func TestAdvanceScan_RestartsHoldButKeepsDeadline(t *testing.T) {
	recent, overdue := scannedAgo(own, time.Hour, messages, stream), scannedAgo(own, 8*day, messages, stream)
	same := []string{stream, messages}
	for name, test := range map[string]struct {
		rows       []row
		scope      string
		sources    []string
		held, late bool
	}{
		"unchanged":                 {recent, "queues", same, false, false},
		"new scope":                 {recent, "more queues", same, true, false},
		"new source":                {recent, "queues", []string{messages, stream, "public.failed"}, true, false},
		"dropped source":            {recent, "queues", []string{messages}, true, false},
		"missing row":               {recent[1:], "queues", []string{stream}, true, false},
		"new scope after an outage": {overdue, "more queues", same, true, true},
		"recent dump":               {slices.Concat(recent, scannedAgo(own, day, same...)), "queues", same, true, false},
		"dump from a later clock":   {slices.Concat(scannedAgo(own, -day, same...), recent), "queues", same, true, false},
		"old dump, read first":      {slices.Concat(overdue, recent), "queues", same, true, true},
		"old dump, read last":       {slices.Concat(recent, overdue), "queues", same, true, true},
	} {
		state := scanAtNoon(setOf(0, test.rows...), test.scope, test.sources...)
		must.Equal(t, state.SafeCutoff.IsZero(), test.held, name)
		must.Equal(t, state.HoldUntil.Equal(noon.Add(day)), test.held, name)
		must.Equal(t, state.LastLate.Equal(noon), test.late, name)
		must.Equal(t, state.Restart, false, name)
	}
}

func TestScanState_MergesDuplicates(t *testing.T) {
	newer := fullState()
	set := setOf(0, slices.Concat(scanRows(own, "queues", []string{messages}, newer), scannedAgo(own, 5*day, messages))...)
	must.Equal(t, fmt.Sprint(set.ScanState(own, "queues")), fmt.Sprint(redelivery.ScanState{
		LastScan: noon.Add(-5 * day), LastUnreadable: newer.LastUnreadable, LastIgnored: newer.LastIgnored, Restart: true,
	}))
	must.Equal(t, set.Scanned(own, dsn.ParseSource(messages)), false, "before the repair")
	set = store(set, own, "queues", []string{messages, stream}, newer)
	must.Equal(t, set.Scanned(own, dsn.ParseSource(messages)) && set.Scanned(own, dsn.ParseSource(stream)), true, "after the repair")
	must.Equal(t, set.Scanned(own, dsn.ParseSource("public.failed")) || set.Scanned(other, dsn.ParseSource(messages)), false)
}

func TestAdvanceScan_ReusesSurplusRows(t *testing.T) {
	set := store(Set{Now: noon}, own, "queues", nil, fullState())
	for _, state := range []redelivery.ScanState{{LastScan: noon}, fullState()} {
		set = store(set, own, "queues", nil, state)
		must.Equal(t, len(slices.Compact(slices.Sorted(slices.Values(set.RowIDs)))), 3, "rows")
		must.Equal(t, fmt.Sprint(set.ScanState(own, "queues")), fmt.Sprint(state))
	}
}

func TestEvaluate_IgnoresOnlyCutoffOfSupersededLease(t *testing.T) {
	const stale = 25*time.Hour + time.Second
	retentions := map[string]time.Duration{own: day, other: week}
	claim := func(id, scope string) []row { return []row{retentionRow(id, "orders", retentions[id], scope)} }
	lease := func(id string, sources ...string) []row {
		return slices.Concat(claim(id, "queues"), scannedAgo(id, week, sources...))
	}
	ours := lease(own, messages, "public.failed", stream)
	onlyTables := lease(own, messages, "public.failed")
	unreadable := func(id, scope string) []row {
		state := redelivery.ScanState{LastScan: noon.Add(-week), LastUnreadable: noon.Add(-week)}
		return slices.Concat(claim(id, scope), scanRows(id, scope, []string{messages}, state))
	}
	withoutStream := func(rows []row) []row { // as after the removal of an unparsable row
		return slices.DeleteFunc(rows, func(r row) bool { return r.elsewhere != "" })
	}
	changedTo := func(scope, source string) []row {
		return slices.Concat(claim(other, scope), scanRows(other, "old queues", []string{source}, redelivery.ScanState{LastScan: noon.Add(-week)}))
	}
	for name, test := range map[string]struct {
		theirs, ours []row
		ignored      bool
	}{
		"same table":              {lease(other, messages), ours, true},
		"restored twice":          {slices.Concat(lease(other, messages), lease(other, "public.failed")), ours, true},
		"unreadable, same tables": {unreadable(other, "queues"), onlyTables, true},
		"unreadable, same scope":  {unreadable(other, "queues"), ours, false}, // Its stream is on another server.
		"unreadable, more queues": {unreadable(other, "more queues"), ours, false},
		"another table":           {lease(other, messages, "public.outbox"), ours, false},
		"another table in a dump": {slices.Concat(lease(other, messages), lease(other, "public.outbox")), ours, false},
		"same stream":             {lease(other, messages, stream), ours, false},
		"its stream was removed":  {withoutStream(lease(other, messages, stream)), ours, false},
		"no source":               {lease(other), ours, false},
		"we have not scanned":     {lease(other, messages), ours[:1], false},
		"we no longer scan":       {lease(other, messages), slices.Concat(claim(own, ""), ours[1:]), false},

		"never scanned, same tables":        {claim(other, "queues"), onlyTables, true},
		"never scanned, other queues":       {claim(other, "more queues"), onlyTables, false},
		"never scanned, scope has a stream": {claim(other, "queues"), ours, false},
		"never scanned, we missed a queue":  {claim(other, "queues"), unreadable(own, "queues"), false},
		"never scanned, neither have we":    {claim(other, "queues"), claim(own, "queues"), false},
		"never scanned, we read nothing":    {claim(other, "queues"), lease(own), false},
		"never scanned, ours is restored":   {claim(other, "queues"), slices.Concat(onlyTables, lease(own, messages)), false},

		"changed since its scan":          {changedTo("more queues", messages), onlyTables, false},
		"changed to our tables":           {changedTo("queues", messages), onlyTables, true},
		"changed from a table we lack":    {changedTo("queues", "public.outbox"), onlyTables, false},
		"changed to a scope with streams": {changedTo("queues", messages), ours, false},
	} {
		// A suspended resource keeps refreshing its claim, and a deleted one does not.
		for _, written := range []time.Duration{0, stale - time.Second, stale} {
			set := Set{Now: noon, rows: slices.Concat(setOf(written, test.theirs...).rows, setOf(0, test.ours...).rows)}
			d := Deletion{ID: own, Transports: []string{"orders"}, Retention: week}
			must.Equal(t, set.Evaluate(d).HeldBy == "", test.ignored, name, written)
			must.Equal(t, set.Abandoned(d) != nil, !test.ignored && written == stale, name, written)
			d.Retention = day
			must.Equal(t, set.Evaluate(d).Blocking.ID, other, name)
		}
	}
}

func TestEvaluate_HonorsCutoffFor25HoursAfterScan(t *testing.T) {
	for age, heldBy := range map[time.Duration]string{25 * time.Hour: other, 25*time.Hour + time.Second: ""} {
		claims := []row{retentionRow(own, "orders", day, "queues"), retentionRow(other, "orders", day, "queues")}
		set := setOf(0, slices.Concat(claims, scannedAgo(own, 0, messages), scannedAgo(other, age, messages))...)
		must.Equal(t, set.Evaluate(Deletion{ID: own, Retention: week}).HeldBy, heldBy, age)
	}
}

func TestScanState_IgnoresDuplicateWithoutScanTime(t *testing.T) {
	unbounded := scanRows(own, "queues", nil, redelivery.ScanState{})
	set := setOf(0, slices.Concat(scannedAgo(own, day, messages), unbounded)...)
	must.Equal(t, set.ScanState(own, "queues").LastScan, noon.Add(-day))
}

func TestLastScan_IsLatestScanOfSourceInAnyLease(t *testing.T) {
	set := setOf(0, slices.Concat(
		scannedAgo(own, week, messages), scannedAgo(other, day, messages), scannedAgo(third, time.Hour, stream))...)
	must.Equal(t, set.LastScan(dsn.Source{Name: messages}), noon.Add(-day))
	must.Equal(t, set.LastScan(dsn.Source{Name: "public.failed"}), time.Time{})
}

func TestLastScans_ListsUnexpiredLeasesWithQueues(t *testing.T) {
	set := store(Set{Now: noon}, own, "queues", []string{messages}, fullState())
	set = apply(set, set.Publish(Claim{ID: other, Transports: []string{"orders"}, Retention: week, Scope: "queues"}))
	set = apply(set, set.Publish(Claim{ID: "00000000ff", Transports: []string{"orders"}, Retention: week}))
	scans := set.LastScans()
	must.Equal(t, len(scans), 2, scans)
	must.Equal(t, scans[own], noon)
	must.Equal(t, scans[other], time.Time{})

	set.Now = noon.Add(scanLifetime + gracePeriod)
	must.Equal(t, len(set.LastScans()), 0, "expired leases")
}
