package lossdetect

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// protectedSample returns a sample with a protected period of 10 days and a retention of 14 days.
func protectedSample(elapsed time.Duration, checked []Checked, edit func(*Sample)) Sample {
	return at(elapsed, func(sample *Sample) {
		sample.Protected = 10 * day
		sample.Check = CanaryCheck{Known: true, OldestGone: []string{"orders"}, Checked: checked, Next: []Canary{{Handled: sample.Clock}}}
		if edit != nil {
			edit(sample)
		}
	})
}

// records returns canary results with the given ages at start. A negative age marks a missing
// record.
func records(ages ...time.Duration) []Checked {
	var checked []Checked
	for _, age := range ages {
		checked = append(checked, Checked{Handled: start.Add(-age.Abs()), Present: age > 0, Transport: "orders"})
	}
	return checked
}

// ofTransports gives each record a transport.
func ofTransports(checked []Checked, transports ...string) []Checked {
	for i, transport := range transports[:len(checked)] {
		checked[i].Transport = transport
	}
	return checked
}

func TestAdvance_BoundsLoss(t *testing.T) {
	const hour = time.Hour
	server, other := start.Add(-99*day), start.Add(-time.Hour)
	on := func(server time.Time) func(*Sample) { return func(sample *Sample) { sample.ServerStart = &server } }
	for name, test := range map[string]struct {
		checked []Checked
		edit    func(*Sample)
		// from and to are ages at start, an hour before the sample. Zero means no loss.
		from, to time.Duration
	}{
		"all present":                       {records(9*day, 5*day, day, hour), nil, 0, 0},
		"no canaries":                       {nil, nil, 0, 0},
		"all missing":                       {records(-9*day, -5*day, -day, -hour), nil, 10*day - hour, -hour},
		"newest missing":                    {records(9*day, 5*day, -day, -hour), nil, 5 * day, -hour},
		"oldest missing":                    {records(-9*day, -5*day, day, hour), nil, 10*day - hour, day},
		"some in the middle":                {records(9*day, -5*day, -4*day, day, hour), nil, 9 * day, day},
		"the youngest, a few minutes old":   {records(9*day, -2*time.Minute), nil, 9 * day, -hour},
		"one transport missing, full range": {ofTransports(records(9*day, -5*day, day), "a", "b", "c"), nil, 10*day - hour, -hour},
		"scattered gaps, full range":        {records(9*day, -5*day, 4*day, -3*day, hour), nil, 10*day - hour, -hour},
		"two transports missing, bounded by time": {
			ofTransports(records(9*day, -5*day, -4*day, day), "a", "b", "c", "a"), nil, 9 * day, day,
		},
		"older than the window":               {records(-11*day, 5*day), nil, 0, 0},
		"leaves the window before the sample": {records(-(10*day - 30*time.Minute), 5*day), nil, 0, 0},
		"within the clock skew":               {records(-(10*day - hour - 4*time.Minute), 5*day), nil, 0, 0},
		"before the cutoff of a run of its transport": {ofTransports(records(-9*day, 5*day), "orders", "orders"), func(sample *Sample) {
			sample.Cutoff = Cutoff{Before: start.Add(-8 * day), Transports: []string{"mail", "orders"}}
		}, 0, 0},
		"before the cutoff of a run of other transports": {ofTransports(records(-9*day, 5*day), "orders", "orders"), func(sample *Sample) {
			sample.Cutoff = Cutoff{Before: start.Add(-8 * day), Transports: []string{"mail"}}
		}, 10*day - hour, 5 * day},
		"another resource's retention does not count": {
			records(9*day, -5*day, day), func(sample *Sample) { sample.Retention, sample.CanaryMaxAge = 2*day, 2*day }, 9 * day, day,
		},
		"a window that is shorter now": {
			records(-9*day, 5*day), func(sample *Sample) { sample.Protected = 8 * day }, 0, 0,
		},
		"while a Job is active": {
			records(9*day, -5*day, day), func(sample *Sample) { sample.PruningIdle = false }, 9 * day, day,
		},
		"a promoted replica that lacks the newest nine minutes": {records(9*day, -9*time.Minute), on(other), 0, 0},
		"a promoted replica that lacks eleven minutes":          {records(9*day, -11*time.Minute), on(other), 9 * day, -hour},
		"complete copy of the table":                            {records(9*day, day), func(sample *Sample) { sample.Table = 9 }, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			if test.edit == nil {
				test.edit = on(server)
			}
			history := follow(protectedSample(0, nil, on(server)),
				protectedSample(hour, test.checked, func(sample *Sample) { sample.ServerStart = &server; test.edit(sample) }))
			if test.from == 0 && history.Lost != nil {
				t.Errorf("lost = %+v, want nothing", history.Lost)
			}
			if test.from != 0 {
				assertLoss(t, history.Lost, test.from, test.to)
			}
		})
	}
}

// A record may have been deleted legitimately before the window was raised.
func TestAdvance_RaisedWindowIsNoLoss(t *testing.T) {
	history := follow(protectedSample(0, nil, func(sample *Sample) { sample.Protected = 2 * day }),
		protectedSample(time.Hour, records(-(2*day-10*time.Minute), day), nil))
	if history.Lost != nil {
		t.Errorf("lost = %+v", history.Lost)
	}
}

func TestAdvance_CountsCanaryOfRemovedTransportOnlyIfTableWasEmptied(t *testing.T) {
	before := protectedSample(0, nil, nil)
	after := protectedSample(time.Hour, ofTransports(records(-day), "removed"), nil)
	must.Equal(t, follow(before, after).Lost, nil, "after a DELETE")
	after.Files = 9
	must.Equal(t, follow(before, after).Lost.Cause, CauseEmptied)
}

// assertLoss asserts a loss detected an hour after start. The bounds are ages at start.
func assertLoss(t *testing.T, lost *Loss, wantFrom, wantTo time.Duration) {
	t.Helper()
	if lost == nil {
		t.Fatal("nothing was found")
	}
	if from, to := start.Sub(lost.From), start.Sub(lost.To); from != wantFrom || to != wantTo || lost.ID != "lost-20260504-130000" {
		t.Errorf("%s: gone between %s and %s before the start, want %s and %s", lost.ID, from, to, wantFrom, wantTo)
	}
}

func TestAdvance_TracksOpenLoss(t *testing.T) {
	const hour = time.Hour
	gone := records(9*day, -5*day, day)
	first := protectedSample(hour, gone, nil)
	for name, test := range map[string]struct {
		samples []Sample
		id      string // empty: no loss
		from    time.Duration
	}{
		"stays open": {
			[]Sample{first, protectedSample(2*hour, records(9*day, day), nil)}, "lost-20260504-130000", 9 * day,
		},
		"merges with a later loss": {
			[]Sample{first, protectedSample(2*hour, records(-hour), nil)}, "lost-20260504-140000", 10*day - 2*hour,
		},
		"merges only the protected period": {
			[]Sample{first, protectedSample(5*day, records(-hour), nil)}, "lost-20260509-120000", 5 * day,
		},
	} {
		t.Run(name, func(t *testing.T) {
			history := follow(append([]Sample{protectedSample(0, nil, nil)}, test.samples...)...)
			switch {
			case history.Lost == nil && test.id != "":
				t.Error("the loss is forgotten")
			case history.Lost != nil && (history.Lost.ID != test.id || start.Sub(history.Lost.From) != test.from):
				t.Errorf("lost = %+v (from %s before the start), want %q from %s",
					history.Lost, start.Sub(history.Lost.From), test.id, test.from)
			}
		})
	}
}

func TestAdvance_DoesNotReportLossAsPurge(t *testing.T) {
	history := follow(protectedSample(0, nil, oldest(8*day)), protectedSample(time.Hour, records(-7*day, -day), nil),
		protectedSample(2*time.Hour, nil, nil))
	if history.Lost == nil || history.EarlyPurge != nil {
		t.Errorf("lost = %+v, vanished = %+v", history.Lost, history.EarlyPurge)
	}
	busy := follow(protectedSample(0, nil, oldest(8*day)),
		protectedSample(time.Hour, records(-7*day), func(sample *Sample) { sample.PruningIdle = false }), protectedSample(2*time.Hour, nil, nil))
	if busy.Lost == nil || busy.EarlyPurge != nil {
		t.Errorf("found while a Job was active: lost = %+v, vanished = %+v", busy.Lost, busy.EarlyPurge)
	}
}

func TestAdvance_ReportsLossOfOldestCanariesAsPurge(t *testing.T) {
	quiet := func(sample *Sample) { oldest(12 * day)(sample); sample.Check.OldestGone = nil }
	orders := func(ages ...time.Duration) []Checked {
		return ofTransports(records(ages...), "orders", "orders", "orders")
	}
	purged := func(checked []Checked, edit func(*Sample)) *History {
		return follow(protectedSample(0, nil, quiet), protectedSample(time.Hour, checked, edit))
	}
	history := purged(orders(-9*day, -8*day, day), quiet)
	must.Equal(t, *history.EarlyPurge, EarlyPurge{Age: 8*day + time.Hour, Transport: "orders", ByCanaries: true, SeenAt: start.Add(time.Hour)})
	must.Equal(t, Advance(history, protectedSample(10*day/2, orders(day), quiet)).EarlyPurge != nil, true, "not outlived")
	must.Equal(t, Advance(history, protectedSample(3*day, orders(8*day), quiet)).EarlyPurge, nil, "outlived")
	must.Equal(t, Advance(history, protectedSample(3*day, nil, func(s *Sample) { s.Protected = 2 * day })).EarlyPurge, nil, "expired")

	for name, checked := range map[string][]Checked{
		"the newest": orders(9*day, -day), "some between": orders(9*day, -2*day, day), "not required": orders(-11*day, day),
		"a whole transport": ofTransports(records(-9*day, day), "orders", "mail"),
	} {
		must.Equal(t, purged(checked, quiet).EarlyPurge, nil, name)
	}
	must.Equal(t, purged(orders(-9*day, day), func(s *Sample) { s.Files = 9 }).EarlyPurge, nil, "truncated and reloaded")
}

func TestAdvance_DoesNotReportResetAsPurge(t *testing.T) {
	for name, test := range map[string]struct {
		edit  func(*Sample)
		purge bool
	}{
		"younger records remain": {oldest(11 * day), true},
		"no record remains":      {func(sample *Sample) { sample.Oldest = nil }, false},
		"only new records":       {oldest(time.Minute), false},
		"truncated and reloaded": {func(sample *Sample) { oldest(11 * day)(sample); sample.Files = 9 }, false},
	} {
		history := follow(protectedSample(0, nil, oldest(12*day)), protectedSample(time.Hour, nil, test.edit))
		must.Equal(t, history.EarlyPurge != nil, test.purge, name)
	}
}

func TestHistory_TracksDroppedTable(t *testing.T) {
	now := start.Add(time.Hour)
	begun := follow(protectedSample(0, nil, func(sample *Sample) { oldest(12 * day)(sample); sample.Live = 5 }))
	gone := begun.AfterDrop(now, 10*day)
	want := Loss{ID: "lost-20260504-130000", FoundAt: now, From: now.Add(-10 * day), To: now, Cause: CauseDropped}
	must.Equal(t, *gone.Lost, want, "lost")
	if again := gone.AfterDrop(now.Add(time.Hour), 10*day); again != gone {
		t.Errorf("the same table is gone twice: %+v", again.Lost)
	}
	if back := Advance(gone, protectedSample(2*time.Hour, records(5*day, day), nil)); back.Lost != nil {
		t.Errorf("the table is back with its records, and lost = %+v", back.Lost)
	}
	recreated := Advance(gone, protectedSample(2*time.Hour, records(-5*day, -day), func(sample *Sample) { sample.Table = 9 }))
	if recreated.Lost == nil || recreated.Lost.ID != want.ID || recreated.Lost.Cause != CauseReplaced {
		t.Errorf("the table was recreated, and lost = %+v", recreated.Lost)
	}
	if later := Advance(recreated, protectedSample(3*time.Hour, records(time.Hour),
		func(sample *Sample) { sample.Table = 9 })); later.Lost == nil || later.Lost.ID != want.ID {
		t.Errorf("the new table's records are there, and lost = %+v", later.Lost)
	}
}

func TestAdvance_InfersLossCause(t *testing.T) {
	server, other := start.Add(-99*day), start.Add(-time.Hour)
	for want, edit := range map[Cause]func(*Sample){
		CauseReplaced: func(sample *Sample) { sample.Table, sample.Files = 9, 9 },
		CauseDeleted:  func(*Sample) {},
		CauseEmptied:  func(sample *Sample) { sample.Files = 9 },
		CauseUnknown:  func(sample *Sample) { sample.ServerStart, sample.Files = &other, 9 },
	} {
		history := follow(protectedSample(0, nil, func(sample *Sample) { sample.ServerStart = &server }),
			protectedSample(time.Hour, records(-day), func(sample *Sample) { sample.ServerStart = &server; edit(sample) }))
		must.Equal(t, history.Lost.Cause, want, "cause")
	}
}

func TestNeedsSaving_NewLossOrFirstCanaries(t *testing.T) {
	saved := follow(protectedSample(0, nil, nil))
	if next := Advance(saved, protectedSample(time.Minute, records(-day), nil)); !next.NeedsSaving(saved) {
		t.Error("a loss is not saved immediately")
	}
	none := *saved
	none.Canaries = nil
	if !saved.NeedsSaving(&none) {
		t.Error("the first canaries are not saved immediately")
	}
}

// If pods cannot start, each Job is replaced as soon as it fails, and no sample is quiet.
func TestAdvance_ReplacesCanariesWhileJobsStayActive(t *testing.T) {
	busy := protectedSample(day, nil, func(sample *Sample) { sample.PruningIdle = false })
	history := follow(protectedSample(0, nil, nil), busy)
	must.Equal(t, history.Canaries[0], busy.Check.Next[0])
	must.Equal(t, history.Last.Clock, start, "the counters must not advance")
}

// After a pause of 11 days, the canary has left the protected period, but not the retention.
func TestAdvance_DetectsEmptiedTableAfterLongPause(t *testing.T) {
	for name, test := range map[string]struct {
		edit func(*Sample)
		lost bool
	}{
		"deleted":   {nil, false},
		"truncated": {func(sample *Sample) { sample.Files = 9 }, true},
		"replaced":  {func(sample *Sample) { sample.Table = 9 }, true},
	} {
		history := follow(protectedSample(0, nil, nil), protectedSample(11*day, records(-day), test.edit))
		must.Equal(t, history.Lost != nil, test.lost, name)
	}
}

func TestAdvance_EndsPurgeOnlyWithOldCanaryOfSameTransport(t *testing.T) {
	history := follow(protectedSample(0, nil, nil))
	history.EarlyPurge = &EarlyPurge{Age: day, Transport: "orders", ByCanaries: true, SeenAt: start}
	for name, test := range map[string]struct {
		checked []Checked
		ended   bool
	}{
		"the same transport": {ofTransports(records(2*day), "orders"), true},
		"another transport":  {ofTransports(records(2*day), "mail"), false},
		"a missing canary":   {ofTransports(records(-2*day), "orders"), false},
	} {
		next := Advance(history, protectedSample(time.Hour, test.checked, nil))
		must.Equal(t, next.EarlyPurge == nil, test.ended, name)
	}
}

func TestAdvance_ReportsPurgeOnlyFromComparableSamples(t *testing.T) {
	for name, test := range map[string]struct {
		before, after func(*Sample)
		purge         bool
	}{
		"comparable":            {oldest(12 * day), oldest(11 * day), true},
		"no earlier record":     {nil, oldest(11 * day), false},
		"the ages are unknown":  {oldest(12 * day), func(sample *Sample) { oldest(11 * day)(sample); sample.Known = false }, false},
		"the table is replaced": {oldest(12 * day), func(sample *Sample) { oldest(11 * day)(sample); sample.Table = 9 }, false},
	} {
		history := follow(at(0, test.before), at(time.Hour, test.after))
		must.Equal(t, history.EarlyPurge != nil, test.purge, name)
	}
}
