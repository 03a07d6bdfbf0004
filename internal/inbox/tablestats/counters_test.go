package tablestats

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

var start = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

func TestAbortedInsertsSince_NeedsComparableCounters(t *testing.T) {
	before := Counters{Inserted: 100, Deleted: 50, Live: 100}
	for name, test := range map[string]struct {
		after Counters
		want  int64
	}{
		"records and duplicates": {Counters{Inserted: 130, Deleted: 50, Live: 120}, 10},
		"duplicates and GC":      {Counters{Inserted: 110, Deleted: 100, Live: 50}, 10},
		"only records":           {Counters{Inserted: 153, Deleted: 50, Live: 153}, 0},
		"recount":                {Counters{Inserted: 110, Deleted: 50, Live: 90, Recounts: 1}, 0},
		"truncate":               {Counters{Inserted: 110, Deleted: 50, Files: 1}, 0},
		"statistics reset":       {Counters{Inserted: 110, Deleted: 50, Live: 100, StatsReset: start}, 0},
		"server restart":         {Counters{Inserted: 110, Deleted: 50, Live: 100, ServerStart: start}, 0},
		"another table":          {Counters{Inserted: 110, Deleted: 50, Live: 100, Table: 9}, 0},
		"fewer inserts":          {Counters{Inserted: 90, Deleted: 50, Live: 100}, 0},
		"fewer deletes":          {Counters{Inserted: 110, Deleted: 40, Live: 100}, 0},
	} {
		must.Equal(t, test.after.AbortedInsertsSince(before), test.want, name)
	}
}
