package lease

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

// completeInbox is a table with one lease, whose first scan is at installed.
type completeInbox struct {
	Set
	Completeness
	lease   string
	sources []string
	oldest  map[string]time.Time
	written map[string]time.Time // by row id
}

var installed = time.Date(2030, 1, 10, 0, 0, 0, 0, time.UTC)

const failedTable = "public.messenger_messages"

func newCompleteInbox() *completeInbox {
	i := &completeInbox{
		Set: Set{Now: installed, FileNode: "1"}, lease: "0123456789", sources: []string{failedTable},
		oldest: map[string]time.Time{"async": installed.Add(-3 * day)}, written: map[string]time.Time{},
	}
	i.Completeness = Completeness{
		Transports: []string{"async"}, Collected: 7 * day, Pruned: 7 * day,
		Policy: redelivery.RenewalPolicy{Interval: 2 * time.Hour, Threshold: 12 * time.Hour, Lag: 2 * day, Hold: time.Hour, OneSnapshot: true},
		Oldest: func() map[string]time.Time { return i.oldest },
	}
	return i
}

func (i *completeInbox) store(writes []Write) {
	for _, w := range writes {
		i.RowIDs = slices.DeleteFunc(slices.Clone(i.RowIDs), func(id string) bool { return id == w.Replaces })
		i.rows = slices.DeleteFunc(i.rows, func(r row) bool { return r.id() == w.Replaces })
		i.written[w.ID] = i.Now
		i.Add(w.ID, i.Now)
	}
}

// restore adds the rows that are missing, as the runbook's command does.
func (i *completeInbox) restore(ids []string) {
	for _, id := range ids {
		if !slices.Contains(i.RowIDs, id) {
			i.Add(id, i.written[id])
		}
	}
}

func (i *completeInbox) truncate() (dump []string) {
	dump, i.RowIDs, i.rows, i.FileNode, i.oldest = i.RowIDs, nil, nil, "2", nil
	return dump
}

func (i *completeInbox) scanAfter(pause time.Duration) {
	i.Now = i.Now.Add(pause)
	i.store(i.AdvanceScan(i.lease, "scope", parseSources(i.sources), func(state redelivery.ScanState, now time.Time) redelivery.ScanState {
		return i.Policy.Advance(state, redelivery.Scan{Start: now, End: now})
	}, i.Completeness))
}

func TestCompleteSince_StartsAtOldestRecord(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ oldest, pruned, want time.Duration }{
		"young record":       {3 * day, 7 * day, 3 * day},
		"expired record":     {40 * day, 7 * day, 7*day - 3*time.Hour},
		"short period":       {40 * day, 2 * day, 2 * day},
		"record from future": {-day, 7 * day, 0},
		"no record":          {0, 7 * day, 0},
	} {
		i := newCompleteInbox()
		must.Equal(t, i.CompleteSince("async").IsZero(), true, "no lease, no limit")
		i.oldest, i.Pruned = map[string]time.Time{}, test.pruned
		if test.oldest != 0 {
			i.oldest["async"] = installed.Add(-test.oldest)
		}
		i.scanAfter(0)
		i.Now = installed.Add(time.Hour)
		must.Equal(t, installed.Sub(i.CompleteSince("async")), test.want, name)
	}
}

func TestCompleteSince_MovesForward(t *testing.T) {
	t.Parallel()
	const first, collected = -3 * day, 7*day - 3*time.Hour
	lose := func(i *completeInbox) {
		claim := Claim{ID: i.lease, Transports: i.Transports, Retention: day}
		i.store(i.Publish(claim))
		claim.Lost = i.Now
		must.Equal(t, i.Outdated(claim), true, "a loss outdates the claim")
		i.store(i.Publish(claim))
		must.Equal(t, i.Outdated(claim), false, "the loss is stored")
		claim.Lost = time.Time{}
		i.store(i.Publish(claim))
	}
	// Each event follows daily scans until day 10. The verdict is asked for an hour later.
	for name, test := range map[string]struct {
		event   func(*completeInbox)
		since   time.Duration // after the installation
		renewed bool
	}{
		"scans on time":   {func(*completeInbox) {}, first, true},
		"pause of 4 days": {func(i *completeInbox) { i.scanAfter(4 * day) }, first, true},
		"operator gone":   {func(i *completeInbox) { i.Now = i.Now.Add(7 * day) }, first, false},
		"missed deadline": {func(i *completeInbox) { i.scanAfter(8 * day); i.scanAfter(2 * time.Hour) }, 18*day + 2*time.Hour - collected, true},
		"no deadline":     {func(i *completeInbox) { i.Policy.Lag = 8 * day; i.scanAfter(0); i.scanAfter(day) }, 4 * day, false},
		"new queue":       {func(i *completeInbox) { i.sources = append(i.sources, "public.b"); i.scanAfter(0) }, 10*day - collected, true},
		"queue not read":  {func(i *completeInbox) { i.sources = []string{"public.b"}; i.scanAfter(0) }, 10*day - collected, false},
		"renamed":         {func(i *completeInbox) { i.lease = "aaaaaaaaaa"; i.scanAfter(0) }, 10*day - collected, true},
		"loss":            {lose, 10 * day, true},
		"loss, scan":      {func(i *completeInbox) { lose(i); i.scanAfter(day) }, 10 * day, true},
		"restored":        {func(i *completeInbox) { i.restore(i.truncate()) }, 10*day + time.Hour, true},
		"restored, scans": {func(i *completeInbox) {
			i.restore(i.truncate())
			i.oldest = newCompleteInbox().oldest
			i.scanAfter(day)
			i.scanAfter(day)
		}, 11 * day, true},
		"idle transport": {func(i *completeInbox) { i.oldest = nil; i.scanAfter(day) }, 11 * day, false},
		"restored, renamed": {func(i *completeInbox) {
			i.FileNode, i.lease = "2", "aaaaaaaaaa"
			i.scanAfter(time.Hour)
			i.scanAfter(day)
		}, 10*day + time.Hour, true},
		"restored after a scan": {func(i *completeInbox) {
			dump := i.truncate()
			i.scanAfter(day)
			i.restore(dump)
		}, 11*day + time.Hour, false},
		"restored between scans": {func(i *completeInbox) {
			dump, oldest := i.truncate(), newCompleteInbox().oldest
			i.scanAfter(day)
			i.restore(dump)
			i.oldest = oldest
			i.scanAfter(day)
		}, 12 * day, true},
		"restored after a DELETE": {func(i *completeInbox) {
			dump := i.RowIDs
			i.scanAfter(day)
			i.restore(dump)
			i.scanAfter(day)
			i.scanAfter(day)
		}, 12 * day, true},
		"transport dropped": {func(i *completeInbox) { i.Transports = []string{"b"}; i.scanAfter(0) }, 10*day + time.Hour, false},
		"restored, transport dropped and added": {func(i *completeInbox) {
			i.FileNode, i.Transports, i.oldest["b"] = "2", []string{"b"}, installed
			i.scanAfter(0)
			i.Transports = []string{"async"}
			i.scanAfter(day)
		}, 10 * day, true},
		"unreadable lease": {func(i *completeInbox) { i.restore([]string{"?"}) }, 10*day + time.Hour, true},
	} {
		i := newCompleteInbox()
		i.scanAfter(0)
		for range 10 {
			i.scanAfter(day)
		}
		test.event(i)
		i.Now = i.Now.Add(time.Hour)
		must.Equal(t, i.CompleteSince("async").Sub(installed), test.since, name)
		must.Equal(t, i.VouchesFor("async", dsn.ParseSource(failedTable)), test.renewed, name)
	}
}

func TestCompleteSince_StartsWhenInboxIsEnabled(t *testing.T) {
	t.Parallel()
	i := newCompleteInbox()
	i.oldest = map[string]time.Time{}
	i.scanAfter(0)
	i.scanAfter(day)
	must.Equal(t, i.CompleteSince("async").Sub(installed), day, "without a record")

	const enabled = day + 5*time.Hour
	i.oldest["async"] = installed.Add(enabled)
	i.scanAfter(day)
	must.Equal(t, i.CompleteSince("async").Sub(installed), enabled, "after the first record")

	for range 10 {
		i.oldest["async"] = i.Now.Add(-time.Hour) // Older records were pruned.
		i.scanAfter(day)
	}
	must.Equal(t, i.CompleteSince("async").Sub(installed), enabled, "ten days later")
}

func TestRenewed_NeedsScanThatFoundRecord(t *testing.T) {
	t.Parallel()
	i := newCompleteInbox()
	source := dsn.ParseSource(failedTable)
	i.oldest = map[string]time.Time{}
	i.scanAfter(0)
	i.scanAfter(day)
	must.Equal(t, i.VouchesFor("async", source), false, "while the inbox is off")

	i.oldest["async"] = i.Now.Add(time.Hour)
	i.scanAfter(day)
	must.Equal(t, i.VouchesFor("async", source), true, "after the first record")
}

func TestCompleteSince_NoticesRestoreBesideTrial(t *testing.T) {
	t.Parallel()
	trial := func(i *completeInbox) {
		regular := i.lease
		i.lease = "aaaaaaaaaa"
		i.scanAfter(time.Hour)
		i.lease = regular
	}
	nothing := func(*completeInbox) {}
	for name, test := range map[string]struct{ beforeDump, beforeRestore func(*completeInbox) }{
		"no trial":                    {nothing, nothing},
		"trial before the dump":       {trial, nothing},
		"trial after the latest scan": {nothing, trial},
	} {
		for _, reversed := range []bool{false, true} { // PostgreSQL returns the rows in any order.
			i := newCompleteInbox()
			for range 10 {
				i.scanAfter(day)
			}
			test.beforeDump(i)
			i.scanAfter(day)
			dump := slices.Clone(i.RowIDs)
			i.scanAfter(day)
			test.beforeRestore(i)
			i.restore(dump)
			if reversed {
				slices.Reverse(i.rows)
			}
			must.Equal(t, i.CompleteSince("async"), i.Now, name, "after the restore")

			i.scanAfter(time.Hour)
			firstScan := i.Now
			i.scanAfter(day)
			must.Equal(t, i.CompleteSince("async"), firstScan, name, "a day later")
		}
	}
}

func TestCompleteRows_FitTheColumn(t *testing.T) {
	t.Parallel()
	i := newCompleteInbox()
	i.Transports, i.FileNode = []string{strings.Repeat("a", 64)}, "42949672950000"
	i.scanAfter(0)
	i.store(i.Publish(Claim{ID: i.lease, Transports: i.Transports, Retention: Unbounded - time.Hour, Scope: "scope", Lost: installed}))
	must.Equal(t, i.Evaluate(Deletion{}).Unreadable, false)
}
