package lease

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

const (
	own, other, third = "3f2a91bc07", "a1b2c3d4e5", "0000000001"
	week              = 7 * day
)

var noon = time.Date(2026, 7, 8, 12, 0, 0, 0, time.UTC)

// setOf returns the result of reading, at noon, rows of the given age.
func setOf(age time.Duration, rows ...row) Set {
	s := Set{Now: noon}
	for _, r := range rows {
		s.RowIDs = append(s.RowIDs, r.id())
		if parsed, ok := parseRow(r.id(), noon.Add(-age)); ok {
			s.rows = append(s.rows, parsed)
		}
	}
	return s
}

func onOrders(id string, retention time.Duration) row {
	return retentionRow(id, "orders", retention, "")
}

// Other clusters may run other versions, so a change of the encoding needs a new field or prefix.
func TestRow_EncodingIsStable(t *testing.T) {
	must.Equal(t, onOrders(own, week).id(), "1b01"+"00093a80"+"0000"+"33f7b6"+own)
	must.Equal(t, ID("uid", "shop"), "510bf412cf")
}

func TestValidID_AcceptsTenHexDigits(t *testing.T) {
	for id, want := range map[string]bool{own: true, "": false, own + "0": false, "3F2A91BC07": false, "3f2a-1bc07": false} {
		must.Equal(t, ValidID(id), want, id)
	}
}

func TestRow_RoundsTowardsKeepingRecords(t *testing.T) {
	for retention, want := range map[time.Duration]time.Duration{
		0: 0, 1: time.Second, week: week, week + 1: week + time.Second, 200 * 365 * day: Unbounded, Unbounded: Unbounded,
	} {
		must.Equal(t, onOrders(own, retention).retention(), want, retention)
	}
	fraction := noon.Add(time.Second / 2)
	for _, test := range []struct{ at, down, up time.Time }{{}, {noon, noon, noon}, {fraction, noon, noon.Add(time.Second)}} {
		state := func(start, end time.Time, length time.Duration) redelivery.ScanState {
			s := redelivery.ScanState{
				LastScan: start, SafeCutoff: start, HoldUntil: end, LastUnreadable: start, LastLate: start, LastIgnored: start,
			}
			if !start.IsZero() {
				s.Gaps = []redelivery.Gap{{Start: start.Add(-day), End: end, Length: day}, {Start: start, End: end, Length: length}}
			}
			return s
		}
		rows := scanRows(own, "queues", nil, state(test.at, test.at, time.Hour-1))
		must.Equal(t, fmt.Sprint(setOf(0, rows...).ScanState(own, "queues")), fmt.Sprint(state(test.down, test.up, time.Hour)))
	}
}

func TestClearUnused_RemovesGapsThatHavePassed(t *testing.T) {
	state := redelivery.ScanState{LastScan: noon, Gaps: []redelivery.Gap{{Start: noon.Add(-day), End: noon, Length: day}}}
	stored := scanRows(own, "queues", nil, state)
	state.Gaps = nil
	written := setOf(0, stored...).clearUnused(own, scanRows(own, "queues", nil, state))
	must.Equal(t, len(written), len(stored), "rows")
	must.EqualList(t, setOf(0, written...).ScanState(own, "queues").Gaps, nil)
}

func TestEvaluate_RefusesUnboundedOrUnreadableLease(t *testing.T) {
	orders := []string{"orders"}
	for name, test := range map[string]struct {
		rows       []row
		transports []string
		refusal    string
	}{
		"no lease":         {nil, orders, ""},
		"equal retention":  {[]row{onOrders(other, week)}, orders, ""},
		"one second more":  {[]row{onOrders(other, week+time.Second)}, orders, ""},
		"other transport":  {[]row{onOrders(other, Unbounded)}, []string{"mail"}, ""},
		"no transport":     {[]row{onOrders(other, Unbounded)}, []string{}, ""},
		"all transports":   {[]row{onOrders(other, Unbounded)}, nil, "unbounded window"},
		"longest of two":   {[]row{onOrders(other, Unbounded), onOrders(third, 2*week)}, orders, "Lease " + other},
		"own lease grew":   {[]row{onOrders(own, Unbounded)}, orders, "own lease " + own},
		"unknown encoding": {[]row{{field: "f"}}, orders, "cannot read"},
		"too many rows":    {slices.Repeat([]row{onOrders(own, day)}, MaxRows+1), orders, "cannot read"},
	} {
		t.Run(name, func(t *testing.T) {
			d := Deletion{ID: own, Transports: test.transports, Retention: week}
			refusal := setOf(0, test.rows...).Evaluate(d).Refusal(d)
			must.Equal(t, refusal == "", test.refusal == "", refusal)
			must.Contain(t, refusal, test.refusal)
		})
	}
}

func TestEvaluate_FindsLongestLeaseBeyondRetention(t *testing.T) {
	d := Deletion{ID: own, Retention: week}
	must.Equal(t, setOf(0, onOrders(other, week+time.Second)).Evaluate(d).Blocking.ID, other)
	must.Equal(t, setOf(0, onOrders(other, 3*week), onOrders(third, 2*week)).Evaluate(d).Blocking.Retention, 3*week)
}

func TestEvaluate_AcceptsRetentionThatWasRoundedUp(t *testing.T) {
	must.Equal(t, setOf(0, onOrders(own, week+1)).Evaluate(Deletion{ID: own, Retention: week + 1}).Blocking, nil)
}

func TestEvaluate_ListsOtherLeasesLongestFirst(t *testing.T) {
	set := setOf(0, retentionRow(own, "mail", day, ""), onOrders(third, day), onOrders(other, week))
	v := set.Evaluate(Deletion{ID: own, Transports: []string{"mail"}, Retention: week})
	must.EqualList(t, v.Others, []Lease{
		{other, week, noon.Add(9 * day), TransportDigest("orders")},
		{third, day, noon.Add(3 * day), TransportDigest("orders")},
	})
	must.Equal(t, v.Covers("orders"), true)
	must.Equal(t, v.Covers("mail"), false)
}

func TestEvaluate_ExpiresRows(t *testing.T) {
	for name, test := range map[string]struct {
		row      row
		lifetime time.Duration
	}{
		"unscanned":               {onOrders(other, week), 9 * day},
		"unbounded":               {onOrders(other, Unbounded), 365 * day},
		"scanned":                 {retentionRow(other, "orders", week, "queues"), 32 * day},
		"scanned, long retention": {retentionRow(other, "orders", 50*day, "queues"), 52 * day},
		"scan state":              {scanRows(other, "queues", nil, redelivery.ScanState{})[0], 32 * day},
	} {
		must.EqualList(t, setOf(test.lifetime-1, test.row).Evaluate(Deletion{}).Expired, nil, name)
		v := setOf(test.lifetime, test.row).Evaluate(Deletion{})
		must.EqualList(t, v.Expired, []string{test.row.id()}, name)
		must.Equal(t, v.Blocking == nil && v.HeldBy == "" && v.Others == nil, true, name)
	}
}

func TestEvaluate_FindsEarliestSafeCutoff(t *testing.T) {
	scanned := func(id, transport, scannedScope string, cutoff time.Time) []row {
		state := redelivery.ScanState{LastScan: noon, SafeCutoff: cutoff}
		return append([]row{retentionRow(id, transport, day, "queues")}, scanRows(id, scannedScope, nil, state)...)
	}
	early := noon.Add(-week)
	current, behind := scanned(other, "orders", "queues", noon), scanned(third, "orders", "queues", early)
	for name, test := range map[string]struct {
		rows   []row
		heldBy string
		cutoff time.Time
	}{
		"earliest first":  {slices.Concat(behind, current), third, early},
		"earliest last":   {slices.Concat(current, behind), third, early},
		"not yet scanned": {rows: slices.Concat(current[:1], behind), heldBy: other},
		"missing field":   {rows: current[:4], heldBy: other},
		"changed scope":   {rows: scanned(other, "orders", "old queues", noon), heldBy: other},
		"own lease":       {rows: scanned(own, "orders", "queues", early)},
		"other transport": {rows: scanned(other, "mail", "queues", early)},
		"scan state only": {rows: current[1:]},
		"scans disabled":  {rows: slices.Concat(current[1:], []row{onOrders(other, day)})},
	} {
		v := setOf(0, test.rows...).Evaluate(Deletion{ID: own, Transports: []string{"orders"}, Retention: week})
		must.Equal(t, v.HeldBy, test.heldBy, name)
		must.Equal(t, v.SafeCutoff, test.cutoff, name)
	}
}

func TestRetention_IgnoresUnboundedExpiredAndForeignRows(t *testing.T) {
	rows := []row{onOrders(own, week), retentionRow(own, "mail", Unbounded, ""), onOrders(other, 2*week)}
	must.Equal(t, setOf(0, rows...).Retention(own), week)
	must.Equal(t, setOf(9*day, rows...).Retention(own), 0)
}

func TestOutdated_DetectsChangesAndAge(t *testing.T) {
	for name, test := range map[string]struct {
		age      time.Duration
		claim    Claim
		outdated bool
		writes   time.Duration
	}{
		"unchanged":             {day - 1, Claim{Retention: week}, false, week},
		"due for a refresh":     {day, Claim{Retention: week}, true, week},
		"shorter":               {0, Claim{Retention: day}, true, day},
		"new scope":             {0, Claim{Retention: week, Scope: "queues"}, true, week},
		"new transport":         {0, Claim{Retention: week, Transports: []string{"mail"}}, true, week},
		"provisionally shorter": {0, Claim{Retention: day, Provisional: true}, false, week},
		"provisional refresh":   {day, Claim{Retention: day, Provisional: true}, true, week},
		"provisionally longer":  {0, Claim{Retention: 2 * week, Provisional: true}, true, 2 * week},
	} {
		set, c := setOf(test.age, onOrders(own, week)), test.claim
		c.ID, c.Transports = own, append(c.Transports, "orders")
		must.Equal(t, set.Outdated(c), test.outdated, name)
		must.Equal(t, set.rowsFor(c)[0].retention(), test.writes, name)
	}
}
