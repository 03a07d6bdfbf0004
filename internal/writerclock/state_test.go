package writerclock

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

var start = time.Date(2026, 12, 9, 12, 0, 0, 0, time.UTC)

const (
	minute  = time.Minute
	hour    = time.Hour
	handler = minute // maxHandlerTime
	kept    = 7 * 24 * time.Hour
)

// world is a table with its writers, and a manager that looks at it every five minutes.
type world struct {
	now      time.Time
	inserted []time.Time // since the last sample
	last     Sample
	state    *State
}

// zoned is a column without time zone that is read in a zone.
var zoned = Subject{Table: "t", Zone: "Europe/Rome"}

func newWorld(subject Subject) *world {
	w := &world{now: start, state: Begin(nil, subject, start, kept)}
	w.last = w.look()
	return w
}

// write is a record that appears now and is dated so much later than now.
func (w *world) write(deviation time.Duration) {
	w.inserted = append(w.inserted, w.now.Add(deviation).Round(time.Second))
}

// traffic is a record a minute for so long, while the manager looks every five.
func (w *world) traffic(d time.Duration, deviations ...time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); {
		for range 5 {
			w.now = w.now.Add(minute)
			for _, deviation := range deviations {
				w.write(deviation)
			}
		}
		w.advance()
	}
}

func (w *world) look() Sample {
	look := Sample{Start: w.now, End: w.now.Add(10 * time.Millisecond), Times: w.inserted}
	w.inserted = nil
	return look
}

func (w *world) advance() {
	w.now = w.now.Add(time.Second)
	look := w.look()
	w.state = w.state.Advance(w.last, look, handler, kept)
	w.last = look
}

func TestWhatTheLooksTell(t *testing.T) {
	for name, test := range map[string]struct {
		happens func(w *world)
		want    Verdict
		offset  time.Duration // of a contradiction
		margin  time.Duration
	}{
		"nothing":                                           {func(*world) {}, Unverified, 0, 26 * hour},
		"a quiet table, looked at for a day":                {func(w *world) { w.write(0); w.last = w.look(); w.traffic(24 * hour) }, Unverified, 0, 26 * hour},
		"records that are dated when they appear":           {func(w *world) { w.traffic(hour, 0) }, Verified, 0, 0},
		"three messages a day":                              {func(w *world) { rarely(w, 3, 0) }, Verified, 0, 0},
		"two messages a day":                                {func(w *world) { rarely(w, 2, 0) }, Unverified, 0, 26 * hour},
		"records of handlers that take a minute":            {func(w *world) { w.traffic(hour, -minute) }, Verified, 0, 0},
		"an application's clock that is two minutes behind": {func(w *world) { w.traffic(hour, -2*minute) }, Verified, 0, 0},
		"written in UTC, read as Rome in winter":            {func(w *world) { w.traffic(hour, -hour) }, Contradicted, -hour, 26 * hour},
		"written in UTC, read as Tokyo":                     {func(w *world) { w.traffic(hour, -9*hour) }, Contradicted, -9 * hour, 26 * hour},
		"written in Rome, read as UTC":                      {func(w *world) { w.traffic(hour, hour) }, Contradicted, hour, 26 * hour},
		"the closest two zones":                             {func(w *world) { w.traffic(hour, -15*minute) }, Contradicted, -15 * minute, 26 * hour},
		"the farthest two zones":                            {func(w *world) { w.traffic(hour, -26*hour) }, Contradicted, -26 * hour, 26 * hour},
		"a wrong zone, three messages a day":                {func(w *world) { rarely(w, 3, -hour) }, Contradicted, -hour, 26 * hour},
		"two writers, one of them wrong":                    {func(w *world) { w.traffic(hour, 0, -hour) }, Contradicted, -hour, 26 * hour},
		"a wrong writer that is rare beside right ones":     {nowAndThen, Contradicted, -hour, 26 * hour},
		"a clock that is twenty minutes behind":             {func(w *world) { w.traffic(hour, -20*minute) }, Contradicted, -19 * minute, 26 * hour},
		"one record by hand, in another zone":               {func(w *world) { w.traffic(hour, 0); w.write(-hour); w.traffic(10*minute, 0) }, Verified, 0, 0},
		"one record by hand before anything is verified":    {func(w *world) { w.write(-hour); w.traffic(2*hour, 0) }, Verified, 0, 0},
		"one record by hand that is right, beside wrong":    {func(w *world) { w.write(0); w.traffic(10*minute, -hour) }, Unverified, 0, 26 * hour},
		"a record by hand in the year 2100":                 {func(w *world) { w.write(70 * 365 * 24 * hour); w.last = w.look(); w.traffic(hour, 0) }, Verified, 0, 0},
		"old records that a migration brings at once":       {func(w *world) { backfill(w, 500); w.traffic(2*hour, 0) }, Verified, 0, 0},
		"old records that come for an hour beside new ones": {func(w *world) { w.traffic(hour, 0); w.traffic(hour, 0, -300*hour, -47*hour, -7*minute-hour) }, Verified, 0, 0},
		"a zone that is put right in the application":       {func(w *world) { w.traffic(hour, -hour); w.traffic(2*hour, 0) }, Verified, 0, 26 * hour},
		"the same, once the wrong records have expired":     {func(w *world) { w.traffic(hour, -hour); w.traffic(2*hour, 0); w.now = w.now.Add(kept + 27*hour) }, Verified, 0, 0},
		"a clock that is put right after being days behind": {func(w *world) { w.traffic(hour, -72*hour); w.traffic(2*hour, 0) }, Verified, 0, 73 * hour},
		"a verified writer that changes its zone":           {func(w *world) { w.traffic(hour, 0); w.traffic(hour, -hour) }, Contradicted, -hour, 26 * hour},
		"looks while the zone's clock is put back":          {func(w *world) { w.traffic(hour, 0); turning(w, hour) }, Verified, 0, 0},
		"the same before anything is verified":              {func(w *world) { turning(w, 0) }, Unverified, 0, 26 * hour},
		"a database's clock that is set back between looks": {func(w *world) { w.now = w.now.Add(-3 * hour); w.write(0); w.advance() }, Unverified, 0, 26 * hour},
		"heavy traffic with hundreds of records per sample": {func(w *world) { w.traffic(hour, slices.Repeat([]time.Duration{0}, 50)...) }, Verified, 0, 0},
		"the same in a wrong zone":                          {func(w *world) { w.traffic(hour, slices.Repeat([]time.Duration{-hour}, 50)...) }, Contradicted, -hour, 26 * hour},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(zoned)
			test.happens(w)
			if w.state.Verdict != test.want {
				t.Fatalf("%+v, want %s", *w.state, test.want)
			}
			if offset, _ := w.state.Deviation.Offset(); test.want == Contradicted && offset != test.offset {
				t.Errorf("the deviation is %s, from %+v, want %s", offset, w.state.Deviation, test.offset)
			}
			if margin := w.state.Margin(w.now); margin != test.margin {
				t.Errorf("records are kept %s longer, want %s (%+v)", margin, test.margin, *w.state)
			}
		})
	}
}

// rarely writes so many messages within a day.
func rarely(w *world, messages int, deviation time.Duration) {
	for i := range 24 * 12 {
		w.now = w.now.Add(5 * minute)
		if i%(24*12/messages) == 0 {
			w.write(deviation)
		}
		w.advance()
	}
}

// nowAndThen has a right record in each look, and a wrong one in each fourth.
func nowAndThen(w *world) {
	for i := range 24 {
		w.now = w.now.Add(5 * minute)
		w.write(0)
		if i%4 == 3 {
			w.write(-hour)
		}
		w.advance()
	}
}

// backfill brings records of the last days, all at once.
func backfill(w *world, count int) {
	for i := range count {
		w.write(-time.Duration(i) * 17 * minute)
	}
	w.advance()
}

// turning is traffic in the days around a change of the zone's clock.
func turning(w *world, deviation time.Duration) {
	for range 24 {
		w.now = w.now.Add(5 * minute)
		w.write(deviation)
		look := w.look()
		look.Turning = true
		w.state, w.last = w.state.Advance(w.last, look, handler, kept), look
	}
}

func TestEvidenceIsOfOneTableAndOneMapping(t *testing.T) {
	w := newWorld(zoned)
	w.traffic(hour, 0)
	for name, test := range map[string]struct {
		subject Subject
		margin  time.Duration
		held    bool
	}{
		"another table":    {Subject{Table: "other", Zone: zoned.Zone}, 26 * hour, false},
		"both are others":  {Subject{Table: "other", Zone: "UTC"}, 26 * hour, true}, // records may have been copied
		"another zone":     {Subject{Table: zoned.Table, Zone: "UTC"}, 26 * hour, true},
		"with a time zone": {Subject{Table: zoned.Table}, 26 * hour, true}, // for what was written before
	} {
		t.Run(name, func(t *testing.T) {
			next := Begin(w.state, test.subject, w.now, kept)
			if next.Verdict != Unverified || next.Fitting != 0 || next.Margin(w.now) != test.margin || next.HoldUntil.IsZero() == test.held {
				t.Errorf("%+v", *next)
			}
		})
	}
	t.Run("nobody knows in which zone the earlier records were written", func(t *testing.T) {
		w := newWorld(zoned)
		w.traffic(5*minute, 0)
		w.state = Begin(w.state, Subject{Table: zoned.Table, Zone: "Asia/Tokyo"}, w.now, kept)
		if w.traffic(hour, 0); w.state.Verdict != Verified || w.state.Margin(w.now) != 26*hour {
			t.Errorf("%+v", *w.state)
		}
	})
	t.Run("a database that moves while it has misdated records", func(t *testing.T) {
		w := newWorld(zoned)
		w.traffic(hour, -hour)
		w.traffic(2*hour, 0) // the application was put right
		moved := *w
		moved.state = Begin(w.state, Subject{Table: "moved", Zone: zoned.Zone}, w.now, kept)
		if moved.traffic(2*hour, 0); moved.state.Verdict != Verified || moved.state.Margin(moved.now) != 26*hour {
			t.Errorf("the records that came with it are kept %s longer, want 26h: %+v", moved.state.Margin(moved.now), *moved.state)
		}
	})
	t.Run("a column with time zone, into which texts without an offset may be written", func(t *testing.T) {
		w := newWorld(Subject{Table: "t"})
		before := w.state.Margin(w.now)
		if w.traffic(hour, 0); before != 26*hour || w.state.Margin(w.now) != 0 {
			t.Errorf("records are kept %s longer at first and %s once verified, want 26h and 0s", before, w.state.Margin(w.now))
		}
	})
	t.Run("a contradicted mapping that is corrected leaves nothing misdated", func(t *testing.T) {
		wrong := newWorld(zoned)
		wrong.traffic(hour, -hour)
		if next := Begin(wrong.state, Subject{Table: "t", Zone: "UTC"}, wrong.now, kept); !next.HoldUntil.IsZero() || next.Verdict != Unverified || next.Deviating != 0 {
			t.Errorf("%+v", *next)
		}
	})
}

// The application changes its zone, and then the mapping follows: what was written before is dated nine hours too early now.
func TestRecordsFromBeforeAZoneThatTheMappingFollowsAreKeptLonger(t *testing.T) {
	w := newWorld(zoned)
	w.traffic(hour, 0)
	w.traffic(hour, 9*hour)
	changed := w.now
	w.state = Begin(w.state, Subject{Table: zoned.Table, Zone: "Asia/Tokyo"}, w.now, kept)
	w.last = w.look()
	w.traffic(hour, 0)
	if w.state.Verdict != Verified || w.state.Margin(changed.Add(kept+9*hour)) != 26*hour || w.state.Margin(changed.Add(kept+27*hour)) != 0 {
		t.Errorf("%+v", *w.state)
	}
}

// Whatever the traffic, a wrong zone is never called verified, and a right one never
// contradicted; both are found out.
func TestNoZoneIsMistakenForAnother(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		deviation := time.Duration(random.IntN(2*104+1)-104) * finestZone
		w := newWorld(zoned)
		for range 60 {
			w.now = w.now.Add(time.Duration(1+random.IntN(360)) * time.Second)
			for range random.IntN(100) {
				w.write(deviation - time.Duration(random.IntN(60))*time.Second)
			}
			w.advance()
			if right := deviation == 0; right && w.state.Verdict == Contradicted || !right && w.state.Verdict == Verified {
				t.Fatalf("seed %d, a deviation of %s: %+v", seed, deviation, *w.state)
			}
		}
		found, _ := w.state.Deviation.Offset()
		if deviation == 0 && w.state.Verdict != Verified || deviation != 0 && (w.state.Verdict != Contradicted || found != deviation) {
			t.Fatalf("seed %d, a deviation of %s: found %s, %+v", seed, deviation, found, *w.state)
		}
	}
}

func TestZonesThatWouldFit(t *testing.T) {
	summer := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		zone   string
		offset time.Duration
		at     time.Time
		first  string
	}{
		{"Europe/Rome", -hour, start, "UTC"},
		{"Europe/Rome", -2 * hour, summer, "UTC"},
		{"Asia/Tokyo", -9 * hour, start, "UTC"},
		{"UTC", hour, start, "Europe/Rome"},
		{"UTC", 2 * hour, summer, "Europe/Rome"},
		{"UTC", 5*hour + 45*minute, start, "Asia/Kathmandu"},
		{"UTC", -5 * hour, start, "America/Bogota"},
		{"Europe/Atlantis", hour, start, ""},
		{"UTC", 7 * minute, start, ""},
	} {
		t.Run(fmt.Sprintf("%s %s", test.zone, test.offset), func(t *testing.T) {
			found := FittingZones(test.zone, test.offset, test.at)
			if len(found) == 0 != (test.first == "") || len(found) > 0 && found[0] != test.first {
				t.Errorf("%q, want %q first", found, test.first)
			}
		})
	}
}
