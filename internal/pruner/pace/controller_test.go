package pace

import (
	"math/rand/v2"
	"testing"
	"time"
)

// server simulates a database with a fixed cost per batch and a cost per record.
type server struct {
	now                  time.Time
	roundTrip, perRecord time.Duration
	others               int     // write transactions of other sessions per second
	slowdown             float64 // factor by which other sessions slow the run
}

// period summarizes an interval of a simulated run.
type period struct {
	share   float64 // duty cycle, based on the work's duration on an idle server
	rows    int
	longest time.Duration // longest batch, excluding its round trip
}

// run simulates pruning for the duration.
func (s *server) run(c *Controller, lasting time.Duration) period {
	var did period
	var worked time.Duration
	begin, previous := s.now, s.now
	for s.now.Sub(begin) < lasting {
		size := c.Size()
		work := time.Duration(float64(size) * float64(s.perRecord) * s.slowdown)
		s.now = s.now.Add(s.roundTrip + work)
		seen := int64(s.now.Sub(begin).Seconds()*float64(s.others)) - int64(previous.Sub(begin).Seconds()*float64(s.others))
		previous = s.now
		pause := c.Succeeded(Slice{
			Ended: s.now, Took: s.roundTrip + work, RoundTrip: s.roundTrip, Rows: int64(size), Others: seen,
		})
		s.now = s.now.Add(pause)
		did.rows += size
		did.longest = max(did.longest, work)
		worked += time.Duration(float64(work) / s.slowdown)
	}
	did.share = float64(worked) / float64(s.now.Sub(begin))
	return did
}

func newServer() *server {
	return &server{
		now: time.Date(2026, 7, 8, 10, 0, 0, 0, time.UTC), roundTrip: 100 * time.Microsecond,
		perRecord: 500 * time.Nanosecond, slowdown: 1,
	}
}

func TestController_YieldsToLoadAndRecovers(t *testing.T) {
	s, c := newServer(), New(Limits{Records: 5000, Least: 0.05, Most: 0.25})
	if alone := s.run(c, time.Second); alone.share < 0.9 {
		t.Errorf("alone the run worked %.2f of the time", alone.share)
	}
	s.others = 500
	s.run(c, 100*time.Millisecond)
	beside := s.run(c, time.Second)
	if beside.share < 0.2 || beside.share > 0.26 || beside.longest > 2*busyBatchTime {
		t.Errorf("beside others the run worked %.2f of the time, want about 0.25, and its longest slice took %s",
			beside.share, beside.longest)
	}
	s.slowdown = 2
	s.run(c, 100*time.Millisecond)
	if slowed := s.run(c, time.Second); slowed.share < 0.05 || slowed.share > 0.08 {
		t.Errorf("slowed down to a half by others, the run worked %.2f of the time, want a quarter of 0.25", slowed.share)
	}
	s.slowdown = 10
	s.run(c, 100*time.Millisecond)
	if slowed := s.run(c, time.Second); slowed.share < 0.04 || slowed.share > 0.06 {
		t.Errorf("slowed down to a tenth, the run worked %.2f of the time, want its least share of 0.05", slowed.share)
	}
	s.others, s.slowdown = 0, 1
	s.run(c, idleAfter+100*time.Millisecond)
	if again := s.run(c, time.Second); again.share < 0.9 || c.Size() != 5000 {
		t.Errorf("alone again the run worked %.2f of the time with slices of %d", again.share, c.Size())
	}
}

// Variation in batch duration alone must not be mistaken for load.
func TestController_IgnoresOutliers(t *testing.T) {
	s, c := newServer(), New(Limits{Records: 5000, Least: 0.05, Most: 0.25})
	s.others = 500
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		s.slowdown = 1 + random.Float64()/2
		switch random.IntN(50) {
		case 0:
			s.slowdown = 0.6
		case 1:
			s.slowdown = 5
		}
		s.run(c, time.Nanosecond) // one batch
	}
	if share := c.share(); share < 0.15 {
		t.Errorf("the share fell to %.2f of the time, want about 0.25", share)
	}
}

// Each batch waits up to 300 ms for the CPU, however small it is.
func TestController_ProgressesOnOverloadedServer(t *testing.T) {
	c := New(Limits{Records: 20_000, Least: 0.05, Most: 0.25})
	begin := newServer().now
	now, rows := begin, 0
	for slice := range 200 {
		size, took := c.Size(), time.Duration(1+slice*37%300)*time.Millisecond
		now, rows = now.Add(took), rows+size
		now = now.Add(c.Succeeded(Slice{Ended: now, Took: took, RoundTrip: time.Millisecond, Rows: int64(size), Others: 100}))
	}
	if rate := float64(rows) / now.Sub(begin).Seconds(); rate < 1000 {
		t.Errorf("%.0f records a second, and the workers insert 500", rate)
	}
}

func TestController_KeepsBatchSizeOnSlowNetwork(t *testing.T) {
	s, c := newServer(), New(Limits{Records: 5000, Least: 0.05, Most: 0.25})
	s.roundTrip, s.others = 50*time.Millisecond, 500
	s.run(c, 5*time.Second)
	if did := s.run(c, 5*time.Second); did.share < 0.04 || did.share > 0.06 {
		t.Errorf("the run worked %.3f of the time, want about its least share of 0.05; slices have %d records",
			did.share, c.Size())
	}
}

func TestController_FixedPauseIgnoresLoad(t *testing.T) {
	c := New(Limits{Records: 5000, Pause: new(10 * time.Millisecond)})
	now := newServer().now
	for range 20 {
		now = now.Add(12 * time.Millisecond)
		if pause := c.Succeeded(Slice{Ended: now, Took: 2 * time.Millisecond, Rows: 5000, Others: 7}); pause != 10*time.Millisecond {
			t.Fatalf("the pause is %s, want 10ms", pause)
		}
	}
	if c.Size() != 5000 {
		t.Errorf("slices have %d records, want 5000", c.Size())
	}
}

func TestController_UsesActivitySamples(t *testing.T) {
	for name, test := range map[string]struct {
		view       View
		accompany  bool
		wantsShare float64
	}{
		"nobody":                                 {View{}, false, 0.4},
		"a session that only reads":              {View{Active: 1}, true, 0.4},
		"one that waits for the lock":            {View{Waiting: 1}, true, 0.4},
		"a log that forces a checkpoint to come": {View{Active: 1, Log: 0.7}, true, 0.2},
	} {
		t.Run(name, func(t *testing.T) {
			c := New(Limits{Records: 5000, Least: 0.05, Most: 0.4})
			test.view.At = newServer().now
			c.Saw(test.view)
			if c.isBusy(test.view.At.Add(idleAfter/2)) != test.accompany || c.isBusy(test.view.At.Add(idleAfter)) ||
				c.share() != test.wantsShare {
				t.Errorf("accompanied: %t, then %t; share %.2f, want %t, false and %.2f",
					c.isBusy(test.view.At.Add(idleAfter/2)), c.isBusy(test.view.At.Add(idleAfter)), c.share(),
					test.accompany, test.wantsShare)
			}
		})
	}
}

func TestMinimumCost_Expires(t *testing.T) {
	var l windowedMin
	at := newServer().now
	l.add(at, 1)
	l.add(at.Add(minWindow/2), 3)
	if l.value() != 1 {
		t.Errorf("the least is %.0f, want 1", l.value())
	}
	for passed := minWindow; passed < 4*minWindow; passed += minWindow / 2 {
		l.add(at.Add(passed), 3)
	}
	if l.value() != 3 {
		t.Errorf("the least is %.0f, want the 3 of late", l.value())
	}
}
