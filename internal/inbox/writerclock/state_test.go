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

// simulation simulates writers and a manager that samples the table every five minutes.
type simulation struct {
	now      time.Time
	inserted []time.Time // since the last sample
	last     Sample
	state    *State
}

// zoned is a column without time zone that is read in a zone.
var zoned = Subject{Table: "t", Zone: "Europe/Rome"}

func newSimulation(subject Subject) *simulation {
	w := &simulation{now: start, state: Begin(nil, subject, start, kept)}
	w.last = w.sample()
	return w
}

// write inserts a record with the timestamp now + deviation.
func (w *simulation) write(deviation time.Duration) {
	w.inserted = append(w.inserted, w.now.Add(deviation).Round(time.Second))
}

// traffic writes one record per deviation every minute for d, and samples every five minutes.
func (w *simulation) traffic(d time.Duration, deviations ...time.Duration) {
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

func (w *simulation) sample() Sample {
	sample := Sample{Start: w.now, End: w.now.Add(10 * time.Millisecond), Times: w.inserted}
	w.inserted = nil
	return sample
}

func (w *simulation) advance() {
	w.now = w.now.Add(time.Second)
	sample := w.sample()
	w.state = w.state.Advance(w.last, sample, handler, kept)
	w.last = sample
}

func TestAdvance_VerifiesWriterClock(t *testing.T) {
	for name, test := range map[string]struct {
		happens func(w *simulation)
		want    Verdict
		offset  time.Duration // of a contradiction
		margin  time.Duration
	}{
		"nothing": {func(*simulation) {}, Unverified, 0, 26 * hour},
		"a quiet table, sampled for a day": {
			func(w *simulation) { w.write(0); w.last = w.sample(); w.traffic(24 * hour) }, Unverified, 0, 26 * hour,
		},
		"records that are dated when they appear":           {func(w *simulation) { w.traffic(hour, 0) }, Verified, 0, 0},
		"three messages a day":                              {func(w *simulation) { rarely(w, 3, 0) }, Verified, 0, 0},
		"two messages a day":                                {func(w *simulation) { rarely(w, 2, 0) }, Unverified, 0, 26 * hour},
		"records of handlers that take a minute":            {func(w *simulation) { w.traffic(hour, -minute) }, Verified, 0, 0},
		"an application's clock that is two minutes behind": {func(w *simulation) { w.traffic(hour, -2*minute) }, Verified, 0, 0},
		"written in UTC, read as Rome in winter": {
			func(w *simulation) { w.traffic(hour, -hour) }, Contradicted, -hour, 26 * hour,
		},
		"written in UTC, read as Tokyo": {
			func(w *simulation) { w.traffic(hour, -9*hour) }, Contradicted, -9 * hour, 26 * hour,
		},
		"written in Rome, read as UTC": {
			func(w *simulation) { w.traffic(hour, hour) }, Contradicted, hour, 26 * hour,
		},
		"the closest two zones": {
			func(w *simulation) { w.traffic(hour, -15*minute) }, Contradicted, -15 * minute, 26 * hour,
		},
		"the farthest two zones": {
			func(w *simulation) { w.traffic(hour, -26*hour) }, Contradicted, -26 * hour, 26 * hour,
		},
		"a wrong zone, three messages a day": {
			func(w *simulation) { rarely(w, 3, -hour) }, Contradicted, -hour, 26 * hour,
		},
		"two writers, one of them wrong": {
			func(w *simulation) { w.traffic(hour, 0, -hour) }, Contradicted, -hour, 26 * hour,
		},
		"a rare wrong writer among correct writers": {occasionalWrongWriter, Contradicted, -hour, 26 * hour},
		"a clock that is twenty minutes behind": {
			func(w *simulation) { w.traffic(hour, -20*minute) }, Contradicted, -19 * minute, 26 * hour,
		},
		"one manual record, in another zone": {
			func(w *simulation) { w.traffic(hour, 0); w.write(-hour); w.traffic(10*minute, 0) }, Verified, 0, 0,
		},
		"one manual record before anything is verified": {
			func(w *simulation) { w.write(-hour); w.traffic(2*hour, 0) }, Verified, 0, 0,
		},
		"one correct manual record among wrong records": {
			func(w *simulation) { w.write(0); w.traffic(10*minute, -hour) }, Unverified, 0, 26 * hour,
		},
		"a manual record in the year 2100": {
			func(w *simulation) { w.write(70 * 365 * 24 * hour); w.last = w.sample(); w.traffic(hour, 0) }, Verified, 0, 0,
		},
		"bulk import of old records": {
			func(w *simulation) { backfill(w, 500); w.traffic(2*hour, 0) }, Verified, 0, 0,
		},
		"gradual import during traffic": {
			func(w *simulation) { w.traffic(hour, 0); w.traffic(hour, 0, -300*hour, -47*hour, -7*minute-hour) }, Verified, 0, 0,
		},
		"a zone that is corrected in the application": {
			func(w *simulation) { w.traffic(hour, -hour); w.traffic(2*hour, 0) }, Verified, 0, 26 * hour,
		},
		"the same, once the wrong records have expired": {
			func(w *simulation) { w.traffic(hour, -hour); w.traffic(2*hour, 0); w.now = w.now.Add(kept + 27*hour) }, Verified, 0, 0,
		},
		"a clock that is corrected after being days behind": {
			func(w *simulation) { w.traffic(hour, -72*hour); w.traffic(2*hour, 0) }, Verified, 0, 73 * hour,
		},
		"a verified writer that changes its zone": {
			func(w *simulation) { w.traffic(hour, 0); w.traffic(hour, -hour) }, Contradicted, -hour, 26 * hour,
		},
		"samples while the zone's clock is put back": {
			func(w *simulation) { w.traffic(hour, 0); nearTransition(w, hour) }, Verified, 0, 0,
		},
		"the same before anything is verified": {func(w *simulation) { nearTransition(w, 0) }, Unverified, 0, 26 * hour},
		"a database's clock that is set back between samples": {
			func(w *simulation) { w.now = w.now.Add(-3 * hour); w.write(0); w.advance() }, Unverified, 0, 26 * hour,
		},
		"heavy traffic with hundreds of records per sample": {
			func(w *simulation) { w.traffic(hour, slices.Repeat([]time.Duration{0}, 50)...) }, Verified, 0, 0,
		},
		"the same in a wrong zone": {
			func(w *simulation) { w.traffic(hour, slices.Repeat([]time.Duration{-hour}, 50)...) }, Contradicted, -hour, 26 * hour,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSimulation(zoned)
			test.happens(w)
			if w.state.Verdict != test.want {
				t.Fatalf("%+v, want %s", *w.state, test.want)
			}
			if offset, _ := w.state.Deviation.Offset(); test.want == Contradicted && offset != test.offset {
				t.Errorf("the deviation is %s, from %+v, want %s", offset, w.state.Deviation, test.offset)
			}
			if margin := w.state.ZoneMargin(w.now); margin != test.margin {
				t.Errorf("records are kept %s longer, want %s (%+v)", margin, test.margin, *w.state)
			}
		})
	}
}

// rarely spreads the given number of messages over a day.
func rarely(w *simulation, messages int, deviation time.Duration) {
	for i := range 24 * 12 {
		w.now = w.now.Add(5 * minute)
		if i%(24*12/messages) == 0 {
			w.write(deviation)
		}
		w.advance()
	}
}

// occasionalWrongWriter writes a correct timestamp in every sample and a wrong timestamp in every
// fourth.
func occasionalWrongWriter(w *simulation) {
	for i := range 24 {
		w.now = w.now.Add(5 * minute)
		w.write(0)
		if i%4 == 3 {
			w.write(-hour)
		}
		w.advance()
	}
}

// backfill inserts records from the last few days at once.
func backfill(w *simulation, count int) {
	for i := range count {
		w.write(-time.Duration(i) * 17 * minute)
	}
	w.advance()
}

// nearTransition simulates traffic around a daylight saving transition.
func nearTransition(w *simulation, deviation time.Duration) {
	for range 24 {
		w.now = w.now.Add(5 * minute)
		w.write(deviation)
		sample := w.sample()
		sample.NearTransition = true
		w.state, w.last = w.state.Advance(w.last, sample, handler, kept), sample
	}
}

func TestBegin_ResetsEvidenceAndKeepsMargin(t *testing.T) {
	w := newSimulation(zoned)
	w.traffic(hour, 0)
	for name, test := range map[string]struct {
		subject Subject
		margin  time.Duration
		held    bool
	}{
		"another table":          {Subject{Table: "other", Zone: zoned.Zone}, 26 * hour, false},
		"another table and zone": {Subject{Table: "other", Zone: "UTC"}, 26 * hour, true}, // records may have been copied
		"another zone":           {Subject{Table: zoned.Table, Zone: "UTC"}, 26 * hour, true},
		"with a time zone":       {Subject{Table: zoned.Table}, 26 * hour, true}, // for earlier records
	} {
		t.Run(name, func(t *testing.T) {
			next := Begin(w.state, test.subject, w.now, kept)
			if next.Verdict != Unverified || next.Matching != 0 || next.ZoneMargin(w.now) != test.margin ||
				next.HoldUntil.IsZero() == test.held {
				t.Errorf("%+v", *next)
			}
		})
	}
	t.Run("zone changes before verification", func(t *testing.T) {
		w := newSimulation(zoned)
		w.traffic(5*minute, 0)
		w.state = Begin(w.state, Subject{Table: zoned.Table, Zone: "Asia/Tokyo"}, w.now, kept)
		if w.traffic(hour, 0); w.state.Verdict != Verified || w.state.ZoneMargin(w.now) != 26*hour {
			t.Errorf("%+v", *w.state)
		}
	})
	t.Run("a database that moves while it has misdated records", func(t *testing.T) {
		w := newSimulation(zoned)
		w.traffic(hour, -hour)
		w.traffic(2*hour, 0) // the application was corrected
		moved := *w
		moved.state = Begin(w.state, Subject{Table: "moved", Zone: zoned.Zone}, w.now, kept)
		if moved.traffic(2*hour, 0); moved.state.Verdict != Verified || moved.state.ZoneMargin(moved.now) != 26*hour {
			t.Errorf("the records that came with it are kept %s longer, want 26h: %+v", moved.state.ZoneMargin(moved.now), *moved.state)
		}
	})
	t.Run("timestamptz also needs verification", func(t *testing.T) {
		w := newSimulation(Subject{Table: "t"})
		before := w.state.ZoneMargin(w.now)
		if w.traffic(hour, 0); before != 26*hour || w.state.ZoneMargin(w.now) != 0 {
			t.Errorf("records are kept %s longer at first and %s once verified, want 26h and 0s", before, w.state.ZoneMargin(w.now))
		}
	})
	t.Run("a contradicted mapping that is corrected leaves nothing misdated", func(t *testing.T) {
		wrong := newSimulation(zoned)
		wrong.traffic(hour, -hour)
		if next := Begin(wrong.state, Subject{Table: "t", Zone: "UTC"}, wrong.now, kept); !next.HoldUntil.IsZero() ||
			next.Verdict != Unverified || next.Deviating != 0 {
			t.Errorf("%+v", *next)
		}
	})
}

// The application changes its zone and the spec follows. Older records now appear nine hours early.
func TestZoneMargin_CoversRecordsBeforeZoneChange(t *testing.T) {
	w := newSimulation(zoned)
	w.traffic(hour, 0)
	w.traffic(hour, 9*hour)
	changed := w.now
	w.state = Begin(w.state, Subject{Table: zoned.Table, Zone: "Asia/Tokyo"}, w.now, kept)
	w.last = w.sample()
	w.traffic(hour, 0)
	if w.state.Verdict != Verified || w.state.ZoneMargin(changed.Add(kept+9*hour)) != 26*hour ||
		w.state.ZoneMargin(changed.Add(kept+27*hour)) != 0 {
		t.Errorf("%+v", *w.state)
	}
}

// Under random traffic, the verdict is never wrong and eventually conclusive.
func TestAdvance_NeverReachesWrongVerdict(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		deviation := time.Duration(random.IntN(2*104+1)-104) * minZoneStep
		w := newSimulation(zoned)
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

func TestMatchingZones_SuggestsLikelyZoneFirst(t *testing.T) {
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
			found := MatchingZones(test.zone, test.offset, test.at)
			if len(found) == 0 != (test.first == "") || len(found) > 0 && found[0] != test.first {
				t.Errorf("%q, want %q first", found, test.first)
			}
		})
	}
}
