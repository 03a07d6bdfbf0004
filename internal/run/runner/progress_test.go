package runner

import (
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestProgressPrinter_SaysWhatWasDeleted(t *testing.T) {
	for want, test := range map[string]struct {
		progress pruner.Progress
		dryRun   bool
	}{
		"Deleted 580,000 records so far":              {progress: pruner.Progress{RowsDeleted: 580_000}},
		"Deleted 1 record so far; waiting for a lock": {progress: pruner.Progress{RowsDeleted: 1, Waiting: "a lock"}},
		"Would delete 1,000,000 records so far":       {progress: pruner.Progress{RowsDeleted: 1_000_000}, dryRun: true},
	} {
		var out strings.Builder
		printer := NewProgressPrinter(&out, test.dryRun)
		printer.last = time.Time{}
		printer.Show(test.progress)
		must.Equal(t, out.String(), want+"\n")
	}
}
