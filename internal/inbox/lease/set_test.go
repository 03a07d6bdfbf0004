package lease

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestLimit_HonorsEveryKeepUntilItExpires(t *testing.T) {
	var tb table
	tb.run(Rule{Required: 300 * hour}, otherQueues, 0)
	tb.run(Rule{Required: 200 * hour}, Scan{}, 150)
	own := tb.run(withBroker, complete, 203, 251, 299).Row.Key
	must.Equal(t, tb.Limit(own), Limit{Before: at(-1), KeptBy: &tb.Rows[0]})
	tb.Now = at(300)
	must.Equal(t, tb.Limit(own), Limit{Before: at(100), KeptBy: &tb.Rows[1]})
	tb.Now = at(350)
	must.Equal(t, tb.Limit(own), Limit{Before: at(191)})
}

func TestLimit_IgnoresMarksOfOtherRows(t *testing.T) {
	var tb table
	tb.run(withBroker, complete, 0, 48, 96)
	own := tb.last.Row.Key
	tb.run(withBroker, otherQueues, 96)
	must.Equal(t, tb.limit(), never, "a new row borrows no marks")
	must.Equal(t, tb.Limit(own).Before, at(-12), "a row without marks delays no other")
}

func TestStaleIDs_AreExpiredAndOverSevenDaysOld(t *testing.T) {
	for name, test := range map[string]struct {
		keep, age time.Duration
		stale     int
	}{
		"seven days old": {day, 7 * day, 0},
		"older":          {day, 7*day + time.Second, 1},
		"not expired":    {30 * day, 30*day - time.Second, 0},
		"just expired":   {30 * day, 30 * day, 1},
	} {
		set := Set{Now: at(0).Add(test.age), Rows: []Row{{Written: at(0), Key: Key{Keep: test.keep}}}}
		must.Equal(t, len(set.StaleIDs()), test.stale, name)
	}
}

func TestIDs_IsNeverNil(t *testing.T) {
	must.Equal(t, Set{}.IDs() != nil, true)
	must.EqualList(t, Set{Rows: []Row{{ID: "a"}, {ID: "b"}}}.IDs(), []string{"a", "b"})
}

func TestApply_RefusedRunStoresOnlyItsQueues(t *testing.T) {
	rule := refused
	rule.RequiredByMaxAge = 900 * hour
	var tb table
	result := tb.run(rule, complete, 0, 48, 96)
	must.Equal(t, result, Result{Row: Row{Key: Key{Queues: Digest("failed"), Spacings: none}}})
	must.Equal(t, tb.LastScan(), at(96))
	must.Equal(t, tb.LimitByKeep(), Limit{Before: at(96)})
}

func TestApply_RunWithoutScanStoresOnlyKeep(t *testing.T) {
	var tb table
	result := tb.run(withBroker, Scan{}, 0, 500)
	must.Equal(t, result, Result{Row: Row{Key: Key{Queues: none, Keep: 60 * hour, Spacings: none}}})
	must.Equal(t, tb.LastScan(), never)
	must.Equal(t, tb.limit(), at(440))
}

func TestApply_ReportsPausesAndRestartsSince(t *testing.T) {
	noDeadline, wider := withBroker, withBroker
	noDeadline.MaxPause = 0
	wider.Required = 70 * hour
	type step struct {
		rule Rule
		scan Scan
		hour time.Duration
	}
	first := step{withBroker, complete, 0}
	for name, test := range map[string]struct {
		steps                 []step
		missed, paused, since time.Time
	}{
		"at the deadline":          {[]step{first, {withBroker, complete, 108}}, never, never, at(0)},
		"after the deadline":       {[]step{first, {withBroker, complete, 109}}, at(108), never, at(109)},
		"deadline and long pause":  {[]step{first, {withBroker, complete, 200}}, at(108), never, at(200)},
		"112 hours":                {[]step{first, {noDeadline, complete, 112}}, never, never, at(0)},
		"113 hours":                {[]step{first, {noDeadline, complete, 113}}, never, at(0), at(113)},
		"another window":           {[]step{first, {wider, complete, 1}}, never, never, at(0)},
		"another window, late":     {[]step{first, {wider, complete, 109}}, at(108), never, at(109)},
		"other queues":             {[]step{first, {withBroker, otherQueues, 108}}, never, never, at(108)},
		"other queues, late":       {[]step{first, {withBroker, otherQueues, 109}}, at(108), never, at(109)},
		"other queues, long pause": {[]step{first, {noDeadline, otherQueues, 113}}, never, at(0), at(113)},
		"an unreadable message":    {[]step{first, {withBroker, unreadable, 1}}, never, never, at(0)},
		"an unread source":         {[]step{first, {withBroker, unread, 1}}, never, never, at(1)},
		"a late refused run":       {[]step{first, {refused, complete, 109}}, at(108), never, never},
		"after a trial":            {[]step{{refused, complete, 0}, {withBroker, complete, 200}}, never, never, at(200)},
		"after a refused run":      {[]step{first, {refused, complete, 100}, {withBroker, complete, 200}}, never, never, at(200)},
		"a trial of other queues":  {[]step{{refused, otherQueues, 0}, {withBroker, complete, 200}}, never, never, at(200)},
		"other queues, first refused": {
			[]step{first, {refused, otherQueues, 1}, {withBroker, otherQueues, 110}}, at(109), never, at(110),
		},
		"a neighbor has scanned": {
			[]step{first, {withBroker, otherQueues, 100}, {withBroker, complete, 109}}, at(108), never, at(109),
		},
	} {
		var tb table
		for _, s := range test.steps {
			tb.run(s.rule, s.scan, s.hour)
		}
		must.Equal(t, tb.last.MissedDeadline, test.missed, name, "deadline")
		must.Equal(t, tb.last.PausedSince, test.paused, name, "pause")
		must.Equal(t, tb.LastRow(tb.last.Row.Queues).Since, test.since, name, "since")
	}
}

func TestApply_IgnoresFutureRowWithAnotherKey(t *testing.T) {
	var tb table
	tb.run(Rule{Required: 70 * hour}, complete, 1000)
	must.Equal(t, tb.run(withBroker, complete, 0, 1).Row.Since, at(0))
	must.Equal(t, tb.LastScan(), at(1))
	must.Equal(t, tb.run(withBroker, complete, 110).MissedDeadline, at(109))
}

func TestApply_OwnFutureRowRestartsMarksAndSince(t *testing.T) {
	var tb table
	tb.run(Rule{Required: 70 * hour}, complete, 0)
	tb.run(withBroker, complete, 1, 49, 97)
	result := tb.run(withBroker, complete, 2)
	must.Equal(t, result.Row.Since, at(2))
	must.Equal(t, result.Row.Cutoffs, [3]time.Time{never, never, at(-10)})
}
