package pruner

import (
	"slices"
	"testing"
	"time"
)

func TestSpans_RequeuesSkippedRanges(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	s := spans{pending: []span{{at(0), at(10)}, {at(20), at(30)}}}
	s.advance(at(4), false)
	s.skipTo(at(10), true)
	s.advance(at(30), true)
	if !s.finished() {
		t.Errorf("left: %v", s.pending)
	}
	if !s.requeueSkipped() || !slices.Equal(s.pending, []span{{at(4), at(10)}}) {
		t.Errorf("reopened: %v", s.pending)
	}
	s.advance(at(10), true)
	if s.requeueSkipped() {
		t.Error("requeued a range although none was skipped")
	}
}
