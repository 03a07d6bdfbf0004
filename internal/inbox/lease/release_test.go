package lease

import (
	"errors"
	"fmt"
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

func TestAbandoned_ExpiresWithLastClaim(t *testing.T) {
	rows := slices.Concat([]row{onOrders(other, 2*week), retentionRow(other, "mail", week, "")}, scannedAgo(other, week))
	a := setOf(2*day, rows...).Abandoned(Deletion{ID: own, Retention: day})
	must.Equal(t, a.Expires, noon.Add(2*week))
}

func TestRelease_RefusesLeaseThatIsStillWritten(t *testing.T) {
	r := onOrders(other, week)
	for name, test := range map[string]struct {
		id        string
		age       time.Duration
		refreshed time.Time
		want      error
	}{
		"abandoned":                   {other, 2 * day, time.Time{}, nil},
		"unchanged since the request": {other, 2 * day, noon.Add(-2 * day), nil},
		"written since the request":   {other, 2 * day, noon.Add(-3 * day), ErrRefreshed},
		"fresh":                       {other, day, time.Time{}, ErrRefreshed},
		"unknown id":                  {third, 2 * day, time.Time{}, ErrNoLease},
	} {
		rowIDs, err := setOf(test.age, r).Release(test.id, test.refreshed)
		must.Equal(t, errors.Is(err, test.want), true, name, err)
		must.Equal(t, slices.Contains(rowIDs, r.id()), test.want == nil, name)
	}
}

func TestRemoval_KeepsReadableRowsOfLiveOrOwnLease(t *testing.T) {
	const fresh, stale = 25 * time.Hour, 25*time.Hour + time.Second
	type result struct {
		unparsable, recent, released int
		partial                      bool
		err                          error
	}
	type ages = []time.Duration
	for name, test := range map[string]struct {
		readable, unparsable ages
		own                  bool
		want                 result
	}{
		"abandoned":                {readable: ages{stale}, want: result{released: 1}},
		"dropped transport":        {readable: ages{stale, fresh}, want: result{released: 1, partial: true}},
		"own after a pause":        {readable: ages{stale}, own: true, want: result{partial: true, err: ErrOwn}},
		"no rows":                  {own: true, want: result{err: ErrNoLease}},
		"only unparsable":          {unparsable: ages{stale}, want: result{unparsable: 1}},
		"abandoned and unparsable": {readable: ages{stale}, unparsable: ages{stale}, want: result{unparsable: 1, released: 1}},
		"live and unparsable":      {readable: ages{stale, fresh}, unparsable: ages{stale}, want: result{unparsable: 1, partial: true}},
		"own and unparsable":       {readable: ages{stale}, unparsable: ages{stale}, own: true, want: result{unparsable: 1, partial: true}},
		"newer version is live": {
			readable: ages{stale}, unparsable: ages{stale, fresh}, want: result{unparsable: 1, recent: 1, partial: true},
		},
	} {
		set := Set{Now: noon}
		set.Add(third+" future #a", noon.Add(-stale))
		for i, age := range test.readable {
			set.Add(retentionRow(other, fmt.Sprint("transport", i), week, "").id(), noon.Add(-age))
		}
		for i, age := range test.unparsable {
			set.Add(fmt.Sprint(other, " claim future=1 #", i), noon.Add(-age))
		}
		r, err := set.Removal(other, test.own)
		must.Equal(t, result{len(r.Unparsable), r.RecentUnparsable, len(r.Released), r.Partial, err}, test.want, name)
	}
}

func TestRelease_RefusesLeaseThatNewerVersionWrites(t *testing.T) {
	set := setOf(2*day, onOrders(other, week))
	set.Add(other+" claim future=1 #a", noon)
	_, err := set.Release(other, time.Time{})
	must.Equal(t, errors.Is(err, ErrRefreshed), true, err)
}
