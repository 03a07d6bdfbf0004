package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// Three rounds, in which one way is half as fast as the one DELETE, and the inserts beside it take twice as
// long as alone.
func measured() results {
	r := results{ways: []way{{name: bare}, {name: "`a <loop>`"}}, turns: map[string][]turn{}}
	for _, speed := range []float64{100, 300, 200} {
		idle := latencies{1, 2, 4}
		r.turns[bare] = append(r.turns[bare], turn{alone: speed, beside: speed, idle: idle, inserted: idle})
		r.turns["`a <loop>`"] = append(r.turns["`a <loop>`"], turn{alone: speed / 2, beside: speed / 4, idle: idle, inserted: latencies{2, 4, 8}})
	}
	return r
}

func TestEachWayIsComparedWithTheOneDeleteOfItsRound(t *testing.T) {
	want := "| `a <loop>` | 0.50 (0.50 to 0.50) | 0.25 (0.25 to 0.25) | 2.00 (2.00 to 2.00) | 2.00 (2.00 to 2.00) | 2.00 (2.00 to 2.00) |\n"
	if text := measured().markdown(); !strings.Contains(text, want) || !strings.Contains(text, "(200 records/s)") {
		t.Errorf("%s\nwant the line\n%s", text, want)
	}
	if picture := measured().picture(); strings.Count(picture, "<circle") != 2 || !strings.Contains(picture, "a &lt;loop&gt;") {
		t.Errorf("the picture has no point for each way: %s", picture)
	}
}

func TestOnlyTheTableOfItsSizeIsReplaced(t *testing.T) {
	file := filepath.Join(t.TempDir(), "page.md")
	page := "a\n<!-- deletion of 10: begin -->\nold\n<!-- deletion of 10: end -->\nb\n"
	must.Succeed(t, os.WriteFile(file, []byte(page), 0o600))
	must.Succeed(t, replaceTable(file, 10, "new\n"))
	if got := string(must.Get(os.ReadFile(file)).Or(t)); got != strings.Replace(page, "old", "new", 1) {
		t.Error(got)
	}
	if err := replaceTable(file, 20, "new\n"); err == nil {
		t.Error("a page without a place for the table is no error")
	}
}
