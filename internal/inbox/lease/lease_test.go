package lease

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

const (
	own, other, third = "3f2a91bc07", "a1b2c3d4e5", "0000000001"
	week              = 7 * day
)

var noon = time.Date(2026, 7, 8, 12, 0, 0, 0, time.UTC)

const (
	messages = "public.messenger_messages"
	stream   = "stream failed at redis.example:6379"
)

// setOf returns the result of reading, at noon, rows of the given age.
func setOf(age time.Duration, rows ...row) Set {
	s := Set{Now: noon}
	for _, r := range rows {
		s.Add(r.id(), noon.Add(-age))
	}
	return s
}

// apply returns the set after the writes.
func apply(s Set, writes []Write) Set {
	next := Set{Now: s.Now}
	for _, r := range s.rows {
		if !slices.ContainsFunc(writes, func(w Write) bool { return w.Replaces == r.id() }) {
			next.Add(r.id(), r.written)
		}
	}
	for _, w := range writes {
		next.Add(w.ID, s.Now)
	}
	return next
}

func retentionRow(id, transport string, retention time.Duration, scope string) row {
	return apply(Set{}, Set{}.Publish(Claim{ID: id, Transports: []string{transport}, Retention: retention, Scope: scope})).rows[0]
}

func onOrders(id string, retention time.Duration) row {
	return retentionRow(id, "orders", retention, "")
}

func store(s Set, id, scope string, sources []string, state redelivery.ScanState) Set {
	return apply(s, s.AdvanceScan(id, scope, parseSources(sources),
		func(redelivery.ScanState, time.Time) redelivery.ScanState { return state },
		Completeness{}))
}

func parseSources(texts []string) (sources []dsn.Source) {
	for _, text := range texts {
		sources = append(sources, dsn.ParseSource(text))
	}
	return sources
}

func scanRows(id, scope string, sources []string, state redelivery.ScanState) []row {
	return store(Set{}, id, scope, sources, state).rows
}

func fullState() redelivery.ScanState {
	return redelivery.ScanState{
		LastScan: noon, SafeCutoff: noon.Add(-week), HoldUntil: noon.Add(day),
		LastUnreadable: noon.Add(-day), LastIgnored: noon.Add(-2 * day), LastLate: noon.Add(-3 * day),
		Gaps: []redelivery.Gap{{Start: noon.Add(-day), End: noon, Length: day}},
	}
}

// Other clusters may run other versions, so a change of the encoding needs a new kind or key.
func TestRow_EncodingIsStable(t *testing.T) {
	set := store(Set{Now: noon}, own, "queues", []string{messages, stream}, fullState())
	set = apply(set, set.Publish(Claim{ID: own, Transports: []string{"orders"}, Retention: week, Scope: "queues"}))
	set = apply(set, set.Publish(Claim{ID: own, Transports: []string{"bulk mail"}, Retention: Unbounded}))
	var texts []string
	for _, id := range set.RowIDs {
		text, _, _ := strings.Cut(strings.TrimPrefix(id, own+" "), " #")
		texts = append(texts, text)
	}
	scope := digest(12, "queues")
	must.EqualList(t, texts, []string{
		"source table=public.messenger_messages",
		"source elsewhere=sha256:" + digest(16, stream),
		"seen unreadable=2026-07-07T12:00:00Z ignored=2026-07-06T12:00:00Z late=2026-07-05T12:00:00Z",
		"gap number=1 start=2026-07-07T12:00:00Z end=2026-07-08T12:00:00Z length=24h0m0s",
		"scan scope=" + scope + " last=2026-07-08T12:00:00Z cutoff=2026-07-01T12:00:00Z hold=2026-07-09T12:00:00Z rows=5",
		"claim transport=orders retention=168h0m0s scope=" + scope,
		"claim transport=sha256:" + digest(16, "bulk mail") + " retention=unbounded",
	})
	must.Equal(t, ID("uid", "shop"), "510bf412cf")
}

func TestPublish_FitsAnyNameIntoColumn(t *testing.T) {
	for _, name := range []string{strings.Repeat("x", 48), strings.Repeat("x", 60), strings.Repeat("x", 190), "a retention=1s #A", "größe"} {
		c := Claim{ID: other, Transports: []string{name}, Retention: Unbounded / 2, Scope: "queues", Lost: noon, Standalone: true}
		set := apply(Set{Now: noon}, Set{}.Publish(c))
		c.Retention = day // The row also gets the end of the previous retention.
		set = apply(set, set.Publish(c))
		v := set.Evaluate(Deletion{ID: own, Transports: []string{name}, Retention: week})
		must.Equal(t, v.Unreadable, false, name)
		must.Equal(t, v.Blocking.ID, other, name)
		must.Equal(t, set.Evaluate(Deletion{ID: own, Transports: []string{name + "x"}}).Blocking, nil, name)
	}
}

func TestParseRow_RejectsWhatThisVersionWouldNotWrite(t *testing.T) {
	for text, want := range map[string]bool{
		"claim transport=orders retention=1h0m0s #A":       true,
		"claim transport=orders retention=1h0m0s":          false,
		"claim transport=orders #A":                        false,
		"claim transport=orders retention=soon #A":         false,
		"claim transport=orders retention=1h0m0s new=1 #A": false,
		"seen late=yesterday #A":                           false,
		"later #A":                                         false,
		"unused #" + strings.Repeat("A", MaxIDLength):      false,
	} {
		_, ok := parseRow(own+" "+text, noon)
		must.Equal(t, ok, want, text)
	}
}

func TestWrites_NeverReuseKey(t *testing.T) {
	set, seen := Set{Now: noon}, map[string]bool{}
	for range 2 {
		set = store(set, own, "queues", []string{messages, messages}, fullState())
		set = apply(set, set.Publish(Claim{ID: own, Transports: []string{"orders", "mail", "orders"}, Retention: week}))
		must.Equal(t, len(set.RowIDs), 6, "rows")
		for _, id := range set.RowIDs {
			must.Equal(t, seen[id], false, id)
			seen[id] = true
		}
	}
}

func TestValidID_AcceptsTenHexDigits(t *testing.T) {
	for id, want := range map[string]bool{own: true, "": false, own + "0": false, "3F2A91BC07": false, "3f2a-1bc07": false} {
		must.Equal(t, ValidID(id), want, id)
	}
}

func TestRow_RoundsTowardsKeepingRecords(t *testing.T) {
	for retention, want := range map[time.Duration]time.Duration{
		0: 0, 1: time.Second, week: week, week + 1: week + time.Second, Unbounded - 1: Unbounded, Unbounded: Unbounded,
	} {
		must.Equal(t, onOrders(own, retention).retention, want, retention)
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
		"unknown encoding": {[]row{{kind: "later"}}, orders, "cannot read"},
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
		{other, week, noon.Add(9 * day), "orders"},
		{third, day, noon.Add(3 * day), "orders"},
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
		return append([]row{retentionRow(id, transport, day, "queues")}, scanRows(id, scannedScope, []string{messages}, state)...)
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
		"missing row":     {rows: []row{current[0], current[2]}, heldBy: other},
		"restored twice":  {rows: slices.Concat(current, scanned(other, "orders", "queues", noon)), heldBy: other},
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
		must.Equal(t, apply(set, set.Publish(c)).Retention(own), test.writes, name)
	}
}

func TestPublish_MergesDuplicatesToLongestRetention(t *testing.T) {
	c := Claim{ID: own, Transports: []string{"orders"}, Retention: day}
	must.Equal(t, setOf(0, onOrders(own, day), onOrders(own, day)).Outdated(c), true, "equal duplicates")
	set := Set{Now: noon, rows: slices.Concat(setOf(0, onOrders(own, day)).rows, setOf(2*day, onOrders(own, week)).rows)}
	must.Equal(t, set.Evaluate(Deletion{ID: other, Retention: day}).Blocking.Retention, week, "before the repair")
	set = apply(set, set.Publish(c))
	must.Equal(t, len(set.rowsOf(own, kindClaim)), 1)
	must.Equal(t, set.Retention(own), week)
}

func TestContested_DetectsScopeThatReturns(t *testing.T) {
	for runs, want := range map[string]string{ // A letter is a scope, - is no scope, and a space is a day.
		"aabb": "....", "abab": "..XX", "abaa": "..X.", "abcabc": "...XXX", "a-a-": "..XX", "ab b a": ".. . .", "ab a": ".. X",
	} {
		set, got := Set{Now: noon}, ""
		for _, run := range runs {
			c := Claim{ID: own, Transports: []string{"orders"}, Scope: strings.Trim(string(run), "-"), Standalone: true}
			if run == ' ' {
				set.Now, got = set.Now.Add(day), got+" "
				continue
			}
			got += map[bool]string{false: ".", true: "X"}[set.Contested(c)]
			set = apply(set, set.Publish(c))
		}
		must.Equal(t, got, want, runs)
	}
}

func TestPublish_KeepsUnboundedRetentionOnlyWhileProvisional(t *testing.T) {
	for name, test := range map[string]struct {
		claim  Claim
		stored int
		want   time.Duration
	}{
		"provisional": {Claim{Provisional: true}, 1, Unbounded},
		"final":       {Claim{}, 1, day},
		"duplicated":  {Claim{}, 2, day},
		"standalone":  {Claim{Standalone: true}, 1, day},
	} {
		set := setOf(0, slices.Repeat([]row{onOrders(own, Unbounded)}, test.stored)...)
		c := test.claim
		c.ID = own
		c.Transports = []string{"orders"}
		c.Retention = day
		must.Equal(t, apply(set, set.Publish(c)).rowsOf(own, kindClaim)[0].retention, test.want, name)
	}
}

func TestStored_RequiresRecentRowWithSameID(t *testing.T) {
	r := onOrders(own, week)
	must.Equal(t, setOf(day-1, r).Stored(Write{ID: r.id()}), true)
	must.Equal(t, setOf(day, r).Stored(Write{ID: r.id()}), false, "a trigger has changed the time")
	must.Equal(t, setOf(0, onOrders(own, week)).Stored(Write{ID: r.id()}), false, "a row of another write")
}

func TestPublish_KeepsPreviousRetentionOfManifestForItsLength(t *testing.T) {
	c := Claim{ID: own, Transports: []string{"orders"}, Retention: day, Standalone: true}
	set := setOf(0, onOrders(own, week))
	for days, want := range []time.Duration{week, week, week, week, week, week, week, day} {
		set = apply(set, set.Publish(c))
		must.Equal(t, set.Retention(own), want, "day", days)
		must.EqualList(t, set.rowsOf(own, kindReplaced), nil, "an unchanged scope is not replaced")
		set.Now = set.Now.Add(day)
	}

	expired := setOf(9*day, onOrders(own, week))
	must.Equal(t, apply(expired, expired.Publish(c)).Retention(own), day, "expired row")
}

func TestPreviousRetention_IsNewUntilLowerClaimIsPublished(t *testing.T) {
	c := Claim{ID: own, Transports: []string{"orders"}, Retention: day, Standalone: true}
	must.Equal(t, setOf(0, onOrders(own, day)).PreviousRetention(c), nil, "unchanged")
	set := setOf(0, onOrders(own, week))
	must.Equal(t, *set.PreviousRetention(c), Previous{Retention: week, Until: noon.Add(week), IsNew: true})
	set = apply(set, set.Publish(c))
	set.Now = noon.Add(day)
	must.Equal(t, *set.PreviousRetention(c), Previous{Retention: week, Until: noon.Add(week)})
}

func TestPublish_RestartsHoldOfMistakenRetention(t *testing.T) {
	const years = 1000 * day
	for name, test := range map[string]struct {
		claim           Claim
		hold, retention time.Duration
		restarts        bool
	}{
		"corrected manifest":    {Claim{Retention: 2 * day, Standalone: true}, years, years, false},
		"released manifest":     {Claim{Retention: 2 * day, Standalone: true, DropPrevious: true}, years, 2 * day, true},
		"released, provisional": {Claim{Retention: 2 * day, Standalone: true, DropPrevious: true, Provisional: true}, 0, years, true},
		"released, no hold":     {Claim{Retention: 2 * day, Standalone: true, DropPrevious: true}, 0, 2 * day, true},
		"acknowledged resource": {Claim{Retention: 2 * day}, years, 2 * day, true},
		"lowered, short hold":   {Claim{Retention: 2 * day}, day, 2 * day, false},
		"refreshed, long hold":  {Claim{Retention: years}, 2 * years, years, false},
	} {
		state := redelivery.ScanState{LastScan: noon, SafeCutoff: noon.Add(-week), HoldUntil: noon.Add(test.hold)}
		set := store(setOf(0, retentionRow(own, "orders", years, "queues")), own, "queues", []string{messages}, state)
		c := test.claim
		c.ID = own
		c.Transports = []string{"orders"}
		c.Scope = "queues"
		set = apply(set, set.Publish(c))

		must.Equal(t, set.Retention(own), test.retention, name)
		if test.restarts {
			state = redelivery.ScanState{LastScan: noon, Restart: true}
		}
		must.Equal(t, fmt.Sprint(set.ScanState(own, "queues")), fmt.Sprint(state), name)
		must.Equal(t, set.LastScan(dsn.Source{Name: messages}), noon, name)
	}
}

func TestPreviousRetention_IsLongestOfAllTransports(t *testing.T) {
	c := Claim{ID: own, Transports: []string{"orders", "mail"}, Retention: day, Standalone: true}
	set := setOf(0, onOrders(own, week), retentionRow(own, "mail", 2*week, ""))
	must.Equal(t, set.PreviousRetention(c).Retention, 2*week)
}
