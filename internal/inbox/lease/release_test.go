package lease

import (
	"slices"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestAbandoned_NamesStaleRowsThatDelayDeletion(t *testing.T) {
	const stale = 25*time.Hour + time.Second
	long, scanned := onOrders(other, 2*week), retentionRow(other, "orders", day, "queues")
	onMail := retentionRow(other, "mail", 2*week, "")
	scans := func(cutoffAge time.Duration) []row {
		return scanRows(other, "queues", nil, redelivery.ScanState{LastScan: noon, SafeCutoff: noon.Add(-cutoffAge)})
	}
	for name, test := range map[string]struct {
		stale, fresh []row
		released     int
		partial      bool
	}{
		"blocking":                 {stale: []row{long, onMail}, released: 2},
		"behind a live lease":      {stale: []row{long}, fresh: []row{onOrders(third, 3*week)}, released: 1},
		"old safe cutoff":          {stale: append(scans(2*week), scanned), released: len(scans(0)) + 1},
		"dropped transport":        {stale: append(scans(day), long), fresh: []row{onMail}, released: 1, partial: true},
		"refreshed":                {fresh: []row{long}},
		"refreshed by runs only":   {stale: []row{long}, fresh: scans(day)},
		"only other transport old": {stale: []row{onMail}, fresh: []row{long}},
		"recent safe cutoff":       {stale: append(scans(day), scanned)},
		"short retention":          {stale: []row{onOrders(other, day)}},
		"own lease":                {stale: []row{onOrders(own, 2*week)}},
	} {
		set := Set{Now: noon, rows: slices.Concat(setOf(stale, test.stale...).rows, setOf(25*time.Hour, test.fresh...).rows)}
		a := set.Abandoned(Deletion{ID: own, Transports: []string{"orders"}, Retention: week})
		must.Equal(t, a != nil, test.released > 0, name)
		if a != nil {
			must.Equal(t, a.ID, other, name)
			must.Equal(t, a.Refreshed, noon.Add(-stale), name)
			must.Equal(t, len(a.rowIDs), test.released, name)
			must.Equal(t, a.Partial, test.partial, name)
		}
	}
}
