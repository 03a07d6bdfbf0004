package pace

import (
	"testing"
	"time"
)

// Each database has a fixed and a per-record cost. The batch size must converge to just below the
// time limit, and a fixed cost must not shrink it.
func TestBatch_SizeConverges(t *testing.T) {
	for name, database := range map[string]struct {
		fixed, perRecord time.Duration
		limit            int
		least, most      int
	}{
		"quick": {
			fixed: time.Millisecond, perRecord: 4 * time.Microsecond, limit: 5000, least: 5000, most: 5000,
		},
		"with slow records":      {perRecord: time.Millisecond, limit: 5000, least: 30, most: 120},
		"with very slow records": {perRecord: 80 * time.Millisecond, limit: 5000, least: 1, most: 1},
		"behind a slow network": {
			fixed: 400 * time.Millisecond, perRecord: 4 * time.Microsecond, limit: 5000, least: 5000, most: 5000,
		},
		"behind one and slow": {
			fixed: 400 * time.Millisecond, perRecord: time.Millisecond, limit: 5000, least: 30, most: 120,
		},
		"with a limit below the start": {perRecord: time.Microsecond, limit: 3, least: 3, most: 3},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBatch(database.limit)
			for slice := range 200 {
				b.succeeded(database.fixed + time.Duration(b.size)*database.perRecord)
				if slice >= 20 && (b.size < database.least || b.size > database.most) {
					t.Fatalf("after %d slices the size is %d, want %d to %d", slice+1, b.size, database.least, database.most)
				}
			}
		})
	}
}

func TestBatch_RecoversFromLatencySpike(t *testing.T) {
	b := newBatch(5000)
	for slice := range 60 {
		took := time.Duration(b.size) * 100 * time.Microsecond
		if slice%10 == 5 {
			took += time.Second
		}
		b.succeeded(took)
	}
	for range 10 {
		b.succeeded(time.Duration(b.size) * 100 * time.Microsecond)
	}
	if b.size < 300 || b.size > 1200 {
		t.Errorf("the size is %d, want about the 600 of 60 ms", b.size)
	}
}

func TestBatch_ShrinksAfterFailures(t *testing.T) {
	b := newBatch(5000)
	for range 10 {
		b.failed()
	}
	if b.size != 1 {
		t.Errorf("after failures the size is %d, want 1", b.size)
	}
}
