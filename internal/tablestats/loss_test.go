package tablestats

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/must"
)

// guardedLook is a look at a table whose proofs must stay for ten days, and whose retention is
// a fortnight.
func guardedLook(elapsed time.Duration, called []Checked, edit func(*Sample)) Sample {
	return at(elapsed, func(look *Sample) {
		window := 10 * day
		look.Protected, look.Window = 10*day, &window
		look.Check = CanaryCheck{Known: true, OldestGone: true, Checked: called, Next: []Canary{{Handled: look.Clock}}}
		if edit != nil {
			edit(look)
		}
	})
}

// records are of the ages that the records have at the start; a negative one is gone.
func records(ages ...time.Duration) []Checked {
	var called []Checked
	for _, age := range ages {
		called = append(called, Checked{Handled: start.Add(-age.Abs()), Present: age > 0})
	}
	return called
}

// ofTransports gives each record a transport.
func ofTransports(called []Checked, transports ...string) []Checked {
	for i := range called {
		called[i].Transport = transports[i]
	}
	return called
}

func TestWhichProofsAreGone(t *testing.T) {
	const hour = time.Hour
	server, other := start.Add(-99*day), start.Add(-time.Hour)
	on := func(server time.Time) func(*Sample) { return func(look *Sample) { look.ServerStart = &server } }
	for name, test := range map[string]struct {
		called []Checked
		edit   func(*Sample)
		// from and to are ages at the start; the look is an hour later. Both 0: nothing is gone.
		from, to time.Duration
	}{
		"all are there":                            {records(9*day, 5*day, day, hour), nil, 0, 0},
		"nobody was asked":                         {nil, nil, 0, 0},
		"all are gone":                             {records(-9*day, -5*day, -day, -hour), nil, 10*day - hour, -hour},
		"the young ones":                           {records(9*day, 5*day, -day, -hour), nil, 5 * day, -hour},
		"the old ones":                             {records(-9*day, -5*day, day, hour), nil, 10*day - hour, day},
		"some in the middle":                       {records(9*day, -5*day, -4*day, day, hour), nil, 9 * day, day},
		"the youngest, a few minutes old":          {records(9*day, -2*time.Minute), nil, 9 * day, -hour},
		"one of many transports, bounded by none":  {ofTransports(records(9*day, -5*day, day), "a", "b", "c"), nil, 10*day - hour, -hour},
		"here and there, bounded by none":          {records(9*day, -5*day, 4*day, -3*day, hour), nil, 10*day - hour, -hour},
		"those of two transports, bounded by time": {ofTransports(records(9*day, -5*day, -4*day, day), "a", "b", "c", "a"), nil, 9 * day, day},
		"one that is older than the window":        {records(-11*day, 5*day), nil, 0, 0},
		"one that gets as old before the look":     {records(-(10*day - 30*time.Minute), 5*day), nil, 0, 0},
		"within the slack of two clocks":           {records(-(10*day - hour - 4*time.Minute), 5*day), nil, 0, 0},
		"one before the cutoff of a run of its transport": {ofTransports(records(-9*day, 5*day), "orders", "orders"), func(look *Sample) {
			look.Cutoffs = []Cutoff{{Before: start.Add(-8 * day), Transports: []string{"mail", "orders"}}}
		}, 0, 0},
		"one before the cutoff of a run of other transports": {ofTransports(records(-9*day, 5*day), "orders", "orders"), func(look *Sample) {
			look.Cutoffs = []Cutoff{{Before: start.Add(-8 * day), Transports: []string{"mail"}}}
		}, 10*day - hour, 5 * day},
		"another resource's retention does not count":           {records(9*day, -5*day, day), func(look *Sample) { look.Retention = 2 * day }, 9 * day, day},
		"a window that is shorter now":                          {records(-9*day, 5*day), func(look *Sample) { look.Protected = 8 * day }, 0, 0},
		"while a Job is at work":                                {records(9*day, -5*day, day), func(look *Sample) { look.Quiet = false }, 9 * day, day},
		"a promoted replica that lacks the newest nine minutes": {records(9*day, -9*time.Minute), on(other), 0, 0},
		"a promoted replica that lacks eleven minutes":          {records(9*day, -11*time.Minute), on(other), 9 * day, -hour},
		"another table that has them all":                       {records(9*day, day), func(look *Sample) { look.Table = 9 }, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			if test.edit == nil {
				test.edit = on(server)
			}
			history := follow(guardedLook(0, nil, on(server)), guardedLook(hour, test.called, func(look *Sample) { look.ServerStart = &server; test.edit(look) }))
			if test.from == 0 && history.Lost != nil {
				t.Errorf("lost = %+v, want nothing", history.Lost)
			}
			if test.from != 0 {
				mustBeGone(t, history.Lost, test.from, test.to)
			}
		})
	}
}

// A record that was protected by nothing may have gone before the window was raised.
func TestAWindowThatIsRaisedAccusesNobody(t *testing.T) {
	history := follow(guardedLook(0, nil, func(look *Sample) { look.Protected = 2 * day }), guardedLook(time.Hour, records(-(2*day-10*time.Minute), day), nil))
	if history.Lost != nil {
		t.Errorf("lost = %+v", history.Lost)
	}
}

// mustBeGone wants a loss that was found an hour after the start, with bounds as ages at
// the start.
func mustBeGone(t *testing.T, lost *Loss, wantFrom, wantTo time.Duration) {
	t.Helper()
	if lost == nil {
		t.Fatal("nothing was found")
	}
	if from, to := start.Sub(lost.From), start.Sub(lost.To); from != wantFrom || to != wantTo || lost.ID != "lost-20260504-130000" {
		t.Errorf("%s: gone between %s and %s before the start, want %s and %s", lost.ID, from, to, wantFrom, wantTo)
	}
}

func TestHowALossGoesOn(t *testing.T) {
	const hour = time.Hour
	gone := records(9*day, -5*day, day)
	first := guardedLook(hour, gone, nil)
	acknowledged := func(id string) func(*Sample) { return func(look *Sample) { look.Acknowledged = id } }
	for name, test := range map[string]struct {
		looks []Sample
		id    string // empty: no loss
		from  time.Duration
	}{
		"it stays":                                                  {[]Sample{first, guardedLook(2*hour, records(9*day, day), nil)}, "lost-20260504-130000", 9 * day},
		"it stays when it is acknowledged":                          {[]Sample{first, guardedLook(2*hour, records(9*day, day), acknowledged("lost-20260504-130000"))}, "lost-20260504-130000", 9 * day},
		"until none of its messages can come back":                  {[]Sample{first, guardedLook(9*day, records(day), nil)}, "", 0},
		"and not a second sooner":                                   {[]Sample{first, guardedLook(9*day-time.Second, records(day), nil)}, "lost-20260504-130000", 9 * day},
		"without a bound for ever":                                  {[]Sample{first, guardedLook(999*day, records(day), func(look *Sample) { look.Window = nil })}, "lost-20260504-130000", 9 * day},
		"the next one spans both while nobody dealt with the first": {[]Sample{first, guardedLook(2*hour, records(-hour), nil)}, "lost-20260504-140000", 10*day - 2*hour},
		"the next one is told alone after an acknowledgement": {
			[]Sample{first, guardedLook(2*hour, ofTransports(records(day, -hour), "a", "a"), acknowledged("lost-20260504-130000"))}, "lost-20260504-140000", day},
	} {
		t.Run(name, func(t *testing.T) {
			history := follow(append([]Sample{guardedLook(0, nil, nil)}, test.looks...)...)
			switch {
			case history.Lost == nil && test.id != "":
				t.Error("the loss is forgotten")
			case history.Lost != nil && (history.Lost.ID != test.id || start.Sub(history.Lost.From) != test.from):
				t.Errorf("lost = %+v (from %s before the start), want %q from %s", history.Lost, start.Sub(history.Lost.From), test.id, test.from)
			}
		})
	}
}

// What a loss explains is no purge on top.
func TestALossIsNoPurge(t *testing.T) {
	history := follow(guardedLook(0, nil, oldest(8*day)), guardedLook(time.Hour, records(-7*day, -day), nil), guardedLook(2*time.Hour, nil, nil))
	if history.Lost == nil || history.Vanished != nil {
		t.Errorf("lost = %+v, vanished = %+v", history.Lost, history.Vanished)
	}
	busy := follow(guardedLook(0, nil, oldest(8*day)), guardedLook(time.Hour, records(-7*day), func(look *Sample) { look.Quiet = false }), guardedLook(2*time.Hour, nil, nil))
	if busy.Lost == nil || busy.Vanished != nil {
		t.Errorf("found while a Job was at work: lost = %+v, vanished = %+v", busy.Lost, busy.Vanished)
	}
}

func TestATableThatIsGone(t *testing.T) {
	now := start.Add(time.Hour)
	newest := start.Add(-9 * day)
	begun := follow(guardedLook(0, nil, func(look *Sample) { oldest(12 * day)(look); look.Live = 5 }))
	for name, test := range map[string]struct {
		history *History
		newest  *time.Time
		at      time.Time
		want    bool
	}{
		"a proof within the window":    {begun, &newest, now, true},
		"all are older":                {begun, &newest, start.Add(2 * day), false},
		"of ages that nobody knows":    {begun, nil, now, true},
		"and by now all must be older": {begun, nil, start.Add(11 * day), false},
		"it was empty":                 {follow(guardedLook(0, nil, nil)), nil, now, false},
	} {
		must.Equal(t, test.history.Held(test.newest, test.at, 10*day), test.want, name, "held")
	}

	gone := begun.TableGone(now, 10*day)
	want := Loss{ID: "lost-20260504-130000", FoundAt: now, From: now.Add(-10 * day), To: now, Cause: CauseDropped}
	must.Equal(t, *gone.Lost, want, "lost")
	if again := gone.TableGone(now.Add(time.Hour), 10*day); again != gone {
		t.Errorf("the same table is gone twice: %+v", again.Lost)
	}
	if back := Advance(gone, guardedLook(2*time.Hour, records(5*day, day), nil)); back.Lost != nil {
		t.Errorf("the table is back with its records, and lost = %+v", back.Lost)
	}
	made := Advance(gone, guardedLook(2*time.Hour, records(-5*day, -day), func(look *Sample) { look.Table = 9 }))
	if made.Lost == nil || made.Lost.ID != want.ID || made.Lost.Cause != CauseReplaced {
		t.Errorf("the table was made again, and lost = %+v", made.Lost)
	}
	if later := Advance(made, guardedLook(3*time.Hour, records(time.Hour), func(look *Sample) { look.Table = 9 })); later.Lost == nil || later.Lost.ID != want.ID {
		t.Errorf("the new table's records are there, and lost = %+v", later.Lost)
	}
}

func TestTheCauseIsToldAsFarAsItIsKnown(t *testing.T) {
	server, other := start.Add(-99*day), start.Add(-time.Hour)
	for want, edit := range map[Cause]func(*Sample){
		CauseReplaced: func(look *Sample) { look.Table, look.Files = 9, 9 },
		CauseDeleted:  func(look *Sample) { look.Deleted = 100 },
		CauseEmptied:  func(look *Sample) { look.Files = 9 },
		CauseUnknown:  func(look *Sample) { look.ServerStart, look.Files = &other, 9 },
	} {
		history := follow(guardedLook(0, nil, func(look *Sample) { look.ServerStart = &server }),
			guardedLook(time.Hour, records(-day), func(look *Sample) { look.ServerStart = &server; edit(look) }))
		must.Equal(t, history.Lost.Cause, want, "cause")
	}
}

func TestALossIsSavedAtOnce(t *testing.T) {
	saved := follow(guardedLook(0, nil, nil))
	if next := Advance(saved, guardedLook(time.Minute, records(-day), nil)); !next.WorthSaving(saved) {
		t.Error("a loss waits for the hour")
	}
	none := *saved
	none.Canaries = nil
	if !saved.WorthSaving(&none) {
		t.Error("the first canaries wait for the hour")
	}
}

func TestDecodeCanaries_RestoresOnlyValidInput(t *testing.T) {
	saved := History{OldestKey: Key{"mail", "1"}, Canaries: []Canary{{Key{"orders", `"ü`}, start}}}
	tooMany := History{Canaries: make([]Canary, maxCanaries+1)}
	for name, test := range map[string]struct {
		encoded []byte
		want    History
	}{
		"valid":     {saved.EncodeCanaries(), saved},
		"empty":     {},
		"truncated": {encoded: saved.EncodeCanaries()[:50]},
		"too many":  {encoded: tooMany.EncodeCanaries()},
	} {
		var got History
		if got.DecodeCanaries(test.encoded); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

func TestTheWantedAgesReachFromAMinuteToTheWindow(t *testing.T) {
	ages := wantedAges(120 * time.Hour)
	if len(ages) != maxCanaries || ages[0] != minCanaryAge {
		t.Fatalf("%d ages from %s", len(ages), ages[0])
	}
	young, previous := 0, time.Duration(0)
	for _, age := range append(ages, 120*time.Hour) {
		if age-previous > 10*time.Hour+time.Second {
			t.Errorf("nothing between %s and %s", previous, age)
		}
		if age <= time.Hour {
			young++
		}
		previous = age
	}
	if young < 4 {
		t.Errorf("only %d within the last hour", young)
	}
	if none := wantedAges(0); none != nil {
		t.Errorf("ages of a window of 0: %v", none)
	}
}

func TestChoose_BalancesTransportsAndSkipsUnsuitableRecords(t *testing.T) {
	candidates := []candidate{
		{Canary: Canary{Key{"young", "1"}, start.Add(-time.Second)}},
		{Canary: Canary{Key{"old", "1"}, start.Add(-31 * day)}},
		{Canary: Canary{Key{"binary", "\xff"}, start.Add(-day)}},
		{Canary: Canary{Key{"long", strings.Repeat("a", maxKeyBytes)}, start.Add(-day)}},
	}
	for slot := range maxCanaries {
		for _, name := range []string{"busy", "quiet"} {
			handled := start.Add(-time.Duration(slot+2) * time.Hour)
			candidates = append(candidates, candidate{Canary{Key{name, handled.String()}, handled}, slot})
		}
	}
	perTransport := map[string]int{}
	for _, canary := range choose(candidates, start, 30*day) {
		perTransport[canary.Transport]++
	}
	if !reflect.DeepEqual(perTransport, map[string]int{"busy": maxCanaries / 2, "quiet": maxCanaries / 2}) {
		t.Errorf("canaries by transport: %v", perTransport)
	}
	same := Canary{Key{"orders", "1"}, start.Add(-day)}
	must.Equal(t, len(choose([]candidate{{same, 1}, {same, 2}}, start, 30*day)), 1, "canaries of one record")
}
