package pruner

import (
	"testing"
	"time"
)

func TestSpans_RequeuesSkippedRanges(t *testing.T) {
	s := spans[int]{pending: []span[int]{{0, 10}, {20, 30}}}
	s.advance(4, false)
	s.skipTo(10, true)
	s.advance(30, true)
	if !s.finished() || len(s.remaining()) != 1 || s.remaining()[0] != (span[int]{4, 10}) {
		t.Errorf("left: %v", s.remaining())
	}
	if !s.requeueSkipped() || s.finished() || s.pending[0] != (span[int]{4, 10}) {
		t.Errorf("reopened: %v", s.pending)
	}
	s.advance(10, true)
	if s.requeueSkipped() {
		t.Error("requeued a range although none was skipped")
	}
}

func TestFirstPage_SpreadsSuccessiveRuns(t *testing.T) {
	const pages, runs = 1000, 40
	var visited [10]int
	at := time.Date(2026, 7, 8, 10, 0, 3, 0, time.UTC)
	for range runs {
		page := firstPage(at, pages)
		if page < 0 || page >= pages {
			t.Fatalf("page %d of %d", page, pages)
		}
		visited[page*10/pages]++
		at = at.Add(15 * time.Minute)
	}
	for tenth, n := range visited {
		if n == 0 {
			t.Errorf("no run of %d started in tenth %d of the table: %v", runs, tenth, visited)
		}
	}
}
