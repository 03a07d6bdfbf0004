package redelivery

import (
	"fmt"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// atHour returns a fixed base time plus the given hours, or the zero time for 0.
func atHour(hours time.Duration) time.Time {
	if hours == 0 {
		return time.Time{}
	}
	return time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC).Add(hours * hour)
}

func scanState(lastScan, safeCutoff, holdUntil time.Duration) ScanState {
	return ScanState{LastScan: atHour(lastScan), SafeCutoff: atHour(safeCutoff), HoldUntil: atHour(holdUntil)}
}

func stockTransports(workQueue Type) []Transport {
	return []Transport{
		{Name: "orders", Type: workQueue, Inbox: true, FailureTransport: "failed"},
		{Name: "failed", Type: Doctrine, Scanned: true},
	}
}

// withGaps adds gaps, given as pairs of start and end.
func (s ScanState) withGaps(hours ...time.Duration) ScanState {
	for ; len(hours) >= 2; hours = hours[2:] {
		s.Gaps = append(s.Gaps, Gap{Start: atHour(hours[0]), End: atHour(hours[1]), Length: (hours[1] - hours[0]) * hour})
	}
	return s
}

func (s ScanState) unreadableAt(hours time.Duration) ScanState {
	s.LastUnreadable = atHour(hours)
	return s
}

func (s ScanState) ignoredAt(hours time.Duration) ScanState {
	s.LastIgnored = atHour(hours)
	return s
}

func (s ScanState) lateAt(hours time.Duration) ScanState {
	s.LastLate = atHour(hours)
	return s
}

func TestNewScans(t *testing.T) {
	for name, test := range map[string]struct{ downtime, interval, threshold time.Duration }{
		"defaults":      {24 * hour, 135 * time.Minute, 12 * hour},
		"long downtime": {240 * hour, 135 * time.Minute, 12 * hour},
		"short windows": {2 * time.Second, time.Second, time.Second},
	} {
		want := Scans{Interval: test.interval, Threshold: test.threshold, OneSnapshot: true}
		must.Equal(t, NewScans(test.downtime, true), want, name)
	}
}

func TestRequireWithRenewal_Terms(t *testing.T) {
	// Each queue adds exactly one hour to a route.
	queue := func(name, failureTransport string, downtime time.Duration) Transport {
		return Transport{
			Name: name, Type: Beanstalkd, FailureTransport: failureTransport,
			Inbox: name == "orders", Scanned: name == "failed",
			TTR: Declared(hour), Retry: RetryStrategy{MaxRetries: DeclaredCount(0)},
			MaxHandlerTime: Declared(0), MaxDowntime: Declared(downtime * hour), MaxAge: Declared(100 * hour),
		}
	}
	for name, test := range map[string]struct {
		ordersFailInto              string
		mailDowntime                time.Duration
		oneSnapshot                 bool
		redispatch, renewal, window time.Duration
	}{
		"scanned failure queue":              {"failed", 24, false, 5, 18, 52},
		"unscanned failure queue":            {"parked", 24, false, 5, 18, 149},
		"longer downtime on the other route": {"", 30, false, 11, 18, 54},
		"one snapshot":                       {"failed", 24, true, 0, 15, 44},
		"one snapshot, no failure queue":     {"", 24, true, 0, 18, 43},
	} {
		w := RequireWithRenewal([]Transport{
			queue("mail", "failed", test.mailDowntime), queue("orders", test.ordersFailInto, 24),
			queue("failed", "", 0), queue("parked", "", 0),
		}, Scans{Interval: 3 * hour, Threshold: 12 * hour, OneSnapshot: test.oneSnapshot}).Windows[1]
		must.Equal(t, w.sumOf(TermRedispatch), test.redispatch*hour, name)
		must.Equal(t, w.sumOf(TermRenewal), test.renewal*hour, name)
		must.Equal(t, w.Duration, test.window*hour, name)
	}
}

func TestRequireWithRenewal_OmitsRetriesOfScannedFailureTransport(t *testing.T) {
	const week = 168 * hour
	twenty, million := RetryStrategy{MaxRetries: DeclaredCount(20)}, RetryStrategy{MaxRetries: DeclaredCount(1_000_000)}
	for name, test := range map[string]struct {
		failed                Transport
		withRenewal, byMaxAge time.Duration // 0 if unbounded
	}{
		"default retries":  {Transport{Scanned: true}, 47 * hour, 214 * hour},
		"20 retries":       {Transport{Scanned: true, Retry: twenty}, 47 * hour, 567 * hour},
		"a million":        {Transport{Scanned: true, Retry: million}, 47 * hour, 0},
		"retry service":    {Transport{Scanned: true, Retry: RetryStrategy{Service: "app.retry"}}, 47 * hour, 0},
		"its own inbox":    {Transport{Scanned: true, Retry: million, Inbox: true}, 47 * hour, 0},
		"declared window":  {Transport{Scanned: true, Retry: million, Window: Declared(10 * hour)}, 57 * hour, 0},
		"scan is disabled": {Transport{Retry: twenty}, 585 * hour, 567 * hour},
	} {
		transports := stockTransports(Doctrine)
		transports[1] = test.failed
		transports[1].Name, transports[1].Type, transports[1].MaxAge = "failed", Doctrine, Declared(week)
		got, _ := RequireWithRenewal(transports, NewScans(DefaultMaxDowntime, true)).Recommended(10, 0)
		must.Equal(t, got, test.withRenewal, name, "with renewal")
		got, _ = Require(transports).Recommended(10, 0)
		must.Equal(t, got, test.byMaxAge, name, "by maxAge")
	}

	// Scans ignore an unreadable message in a work queue, so the window must cover its retries.
	transports := stockTransports(Doctrine)
	transports[0].Scanned, transports[0].Retry = true, million
	must.Equal(t, RequireWithRenewal(transports, NewScans(DefaultMaxDowntime, true)).Bounded, false, "work queue")
}

func TestRequire_CountsFailureQueueOfUncoveredTransport(t *testing.T) {
	transports := []Transport{
		{Name: "billing", Type: Doctrine, Inbox: true, FailureTransport: "billing_failed"},
		{Name: "billing_failed", Type: Doctrine, MaxAge: Declared(48 * hour)},
		{Name: "mail", Type: Doctrine, FailureTransport: "mail_failed"},
		{Name: "mail_failed", Type: Doctrine, MaxAge: Declared(720 * hour), Scanned: true},
	}
	scans := NewScans(DefaultMaxDowntime, false)
	for name, test := range map[string]struct {
		requirement Requirement
		deciding    string
		want        time.Duration
	}{
		"billing alone": {Require(transports[:2]), "billing", 82 * hour},
		"mail alone":    {Require(transports[2:]), "", 0},
		"by maxAge":     {Require(transports), "mail", 821 * hour},
		"by renewal":    {RequireWithRenewal(transports, scans), "billing", 105 * hour},
	} {
		got, _ := test.requirement.Recommended(10, 0)
		must.Equal(t, got, test.want, name)
		must.Equal(t, test.requirement.Deciding, test.deciding, name)
	}
}

func TestRenewalPolicy_Durations(t *testing.T) {
	for name, test := range map[string]struct {
		bounded, oneSnapshot          bool
		lag, hold, lagWithoutSnapshot time.Duration
	}{
		"unbounded":       {false, false, 0, 0, 0},
		"separate queues": {true, false, 108 * hour, 94 * hour, 0},
		"one snapshot":    {true, true, 108 * hour, 66 * time.Minute, 130 * hour},
	} {
		scans := Scans{Interval: 2 * hour, Threshold: 12 * hour, OneSnapshot: test.oneSnapshot}
		r := Requirement{Bounded: test.bounded, Required: 100 * hour, Scans: scans, inMemory: hour, requiredWithoutSnapshot: 120 * hour}
		want := RenewalPolicy{Interval: 2 * hour, Threshold: 12 * hour, OneSnapshot: test.oneSnapshot, Lag: test.lag, Hold: test.hold}
		want.LagWithoutSnapshot = test.lagWithoutSnapshot
		must.Equal(t, r.RenewalPolicy(10), want, name)
	}
}

func testPolicy() RenewalPolicy {
	return RenewalPolicy{Interval: 3 * hour, Threshold: 17 * hour, Lag: 50 * hour, Hold: 30 * hour, ApplicationPeriod: 168 * hour}
}

// Every scan runs from hour 200 to hour 201.
func TestAdvance(t *testing.T) {
	for name, test := range map[string]struct {
		before, want                           ScanState
		declared                               time.Duration
		exceedsMaxAge, unreadable, oneSnapshot bool
	}{
		"first scan":           {want: scanState(200, 0, 231)},
		"longest regular scan": {before: scanState(198, 148, 0), want: scanState(200, 150, 0)},
		"gap":                  {before: scanState(191, 141, 0), want: scanState(200, 140, 0).withGaps(191, 201)},
		"gap, one snapshot":    {oneSnapshot: true, before: scanState(191, 141, 0), want: scanState(200, 150, 0).withGaps(191, 201)},
		"two gaps": {
			before: scanState(191, 120, 0).withGaps(145, 165), want: scanState(200, 128, 0).withGaps(145, 165, 191, 201),
		},
		"gap has passed":         {before: scanState(199, 129, 0).withGaps(150, 170), want: scanState(200, 150, 0)},
		"gap during a hold":      {before: scanState(191, 100, 195), want: scanState(200, 100, 195).withGaps(191, 201)},
		"gap after a hold":       {before: scanState(191, 100, 190), want: scanState(200, 140, 0).withGaps(191, 201)},
		"late scan":              {before: scanState(80, 30, 0), want: scanState(200, 29, 0).withGaps(80, 201).lateAt(200)},
		"starts during the hold": {before: scanState(199, 100, 201), want: scanState(200, 100, 201)},
		"starts after the hold":  {before: scanState(199, 100, 200), want: scanState(200, 150, 0)},
		"clock moved backwards": {
			before: scanState(215, 155, 0).withGaps(199, 215).lateAt(215).unreadableAt(215),
			want:   scanState(200, 150, 231).lateAt(200).unreadableAt(200),
		},
		"window has grown":     {before: scanState(199, 180, 210), want: scanState(200, 150, 210)},
		"declared maxAge":      {declared: 80, want: scanState(200, 120, 231)},
		"contradicted maxAge":  {declared: 80, exceedsMaxAge: true, want: scanState(200, 0, 231)},
		"regular scan, maxAge": {declared: 80, before: scanState(199, 119, 0), want: scanState(200, 120, 0)},
		"unreadable":           {unreadable: true, before: scanState(199, 149, 0), want: scanState(200, 149, 231).unreadableAt(200)},
		"unreadable has left": {
			declared: 80, before: scanState(199, 100, 280).unreadableAt(199), want: scanState(200, 100, 281).unreadableAt(199),
		},
		"hold after unreadable ends": {
			before: scanState(199, 100, 200).unreadableAt(168), want: scanState(200, 150, 0).unreadableAt(168),
		},
	} {
		p := testPolicy()
		p.Declared, p.OneSnapshot = test.declared*hour, test.oneSnapshot
		scan := Scan{Start: atHour(200), End: atHour(201), ExceedsMaxAge: test.exceedsMaxAge, Unreadable: test.unreadable}
		must.Equal(t, fmt.Sprint(p.Advance(test.before, scan)), fmt.Sprint(test.want), name)
		must.Equal(t, fmt.Sprint(RenewalPolicy{}.Advance(test.before, scan)), fmt.Sprint(ScanState{}), name+", unbounded")
	}
}

// Every scan runs from hour 200 to hour 201. Without the snapshot, the lag is 60 and the hold 40 hours.
func TestAdvance_IgnoredMessageSuspendsOneSnapshot(t *testing.T) {
	p := testPolicy()
	p.OneSnapshot, p.Hold, p.LagWithoutSnapshot = true, hour, 60*hour
	for name, test := range map[string]struct {
		ignored      bool
		before, want ScanState
	}{
		"regular scan":        {true, scanState(199, 149, 0), scanState(200, 140, 0).ignoredAt(200)},
		"first scan":          {true, ScanState{}, scanState(200, 0, 241).ignoredAt(200)},
		"during a short hold": {true, scanState(199, 0, 200), scanState(200, 0, 241).ignoredAt(200)},
		"during a long hold":  {true, scanState(199, 0, 210).ignoredAt(199), scanState(200, 0, 210).ignoredAt(200)},
		"gap":                 {true, scanState(191, 141, 0), scanState(200, 130, 0).withGaps(191, 201).ignoredAt(200)},
		"recently ignored":    {false, scanState(199, 139, 0).ignoredAt(160), scanState(200, 140, 0).ignoredAt(160)},
		"ignored long ago":    {false, scanState(199, 139, 0).ignoredAt(159), scanState(200, 140, 0)},
	} {
		got := p.Advance(test.before, Scan{Start: atHour(200), End: atHour(201), Ignored: test.ignored})
		must.Equal(t, fmt.Sprint(got), fmt.Sprint(test.want), name)
	}
	regular := scanState(200, 140, 0).ignoredAt(200)
	must.Equal(t, p.Deadline(regular.withGaps(130, 180), 168*hour), p.Deadline(regular, 168*hour), "deadline after a gap")
}

// Every scan starts at hour 200, and ignores a message that entered its queue at hour 190.
func TestAdvance_WaitsForOldestIgnoredMessage(t *testing.T) {
	for name, test := range map[string]struct {
		declared     time.Duration
		before, want ScanState
	}{
		"regular scan":            {0, scanState(199, 140, 0), scanState(200, 140, 0)},
		"declared maxAge":         {80, scanState(199, 110, 0), scanState(200, 110, 0)},
		"entered during the hold": {0, scanState(199, 100, 191), scanState(200, 100, 191)},
		"entered after the hold":  {0, scanState(199, 100, 190), scanState(200, 140, 0)},
	} {
		p := testPolicy()
		p.Declared = test.declared * hour
		got := p.Advance(test.before, Scan{Start: atHour(200), End: atHour(201), Ignored: true, IgnoredAge: 10 * hour})
		must.Equal(t, fmt.Sprint(got), fmt.Sprint(test.want), name)
	}
}

func TestAdvance_JoinsShortestGaps(t *testing.T) {
	before := scanState(195, 100, 0).withGaps(160, 170, 170, 176, 177, 181, 181, 186, 186, 192, 191, 195)
	want := ScanState{}.withGaps(160, 170, 170, 176, 177, 186, 186, 192, 191, 195, 195, 201).Gaps
	want[2].Length = 5 * hour
	must.EqualList(t, testPolicy().Advance(before, Scan{Start: atHour(200), End: atHour(201)}).Gaps, want)
}

func TestDeadline(t *testing.T) {
	for name, test := range map[string]struct {
		state        ScanState
		period, want time.Duration
	}{
		"regular scans":      {scanState(200, 150, 0), 168, 315},
		"first hold":         {scanState(200, 0, 231), 168, 315},
		"unreadable message": {scanState(200, 10, 231).unreadableAt(200), 168, 315},
		"after a gap":        {scanState(200, 90, 0).withGaps(140, 200), 168, 258},
		"after two gaps":     {scanState(200, 83, 0).withGaps(100, 150, 160, 200), 168, 251},
		"no time for a gap":  {scanState(200, 150, 0), 53, 203},
		"after a late scan":  {scanState(200, 10, 0).withGaps(60, 200).lateAt(200), 168, 315},
	} {
		must.Equal(t, testPolicy().Deadline(test.state, test.period*hour), atHour(test.want), name)
	}
}

func TestDeadline_DefaultsTolerateWeekendOutage(t *testing.T) {
	const period, weekend = 15 * time.Minute, 63 * hour
	for workQueue, documented := range map[Type]time.Duration{Doctrine: 151 * hour, AMQP: 111 * hour} {
		scans := NewScans(DefaultMaxDowntime, workQueue == Doctrine)
		p := RequireWithRenewal(stockTransports(workQueue), scans).RenewalPolicy(10)
		for _, p.Declared = range []time.Duration{0, DefaultInboxRetention} {
			var state ScanState
			for now := atHour(1); now.Before(atHour(100)); now = now.Add(period) { // beyond the first hold
				state = p.Advance(state, Scan{Start: now, End: now.Add(time.Minute)})
				outage := p.Deadline(state, DefaultInboxRetention).Sub(now)
				if outage < weekend || outage.Truncate(hour) != documented {
					t.Fatalf("%s, %+v: the tolerated outage is %s, want %s", workQueue, state, outage, documented)
				}
			}
		}
	}
}

// This is the timeline at the top of advance.go.
func TestAdvance_FollowsDocumentedTimeline(t *testing.T) {
	p := RenewalPolicy{Interval: 2 * hour, Threshold: 12 * hour, Hold: 40 * hour, Lag: 54 * hour}
	monday := time.Date(2026, time.March, 2, 0, 0, 0, 0, time.UTC)
	const format = "Mon 15:04"

	cutoffs := map[string]string{}
	var state ScanState
	for now := monday; now.Before(monday.Add(168 * hour)); now = now.Add(hour) {
		if now.Weekday() == time.Friday && now.Hour() > 0 {
			continue
		}
		state = p.Advance(state, Scan{Start: now, End: now})
		if !state.SafeCutoff.IsZero() {
			cutoffs[now.Format(format)] = state.SafeCutoff.Format(format)
		}
	}
	for scan, want := range map[string]string{
		"Mon 00:00": "", "Tue 15:00": "", "Tue 16:00": "Sun 10:00", "Fri 00:00": "Tue 18:00",
		"Sat 00:00": "Tue 18:00", "Sun 15:00": "Thu 09:00", "Sun 16:00": "Fri 10:00",
	} {
		must.Equal(t, cutoffs[scan], want, scan)
	}
}

func TestAdvance_StartsHoldAfterRestart(t *testing.T) {
	before := scanState(199, 0, 0)
	before.Restart = true
	got := testPolicy().Advance(before, Scan{Start: atHour(200), End: atHour(201)})
	must.Equal(t, fmt.Sprint(got), fmt.Sprint(scanState(200, 0, 231)))
}

func TestAdvance_UndeclaredTableSuspendsOneSnapshotAndMaxAge(t *testing.T) {
	p := testPolicy()
	p.OneSnapshot = true
	p.LagWithoutSnapshot = 60 * hour
	p.Declared = 80 * hour
	got := p.Advance(ScanState{}, Scan{Start: atHour(200), End: atHour(201), UndeclaredTable: true})
	must.Equal(t, fmt.Sprint(got), fmt.Sprint(scanState(200, 0, 241).ignoredAt(200)))
}

func TestDeadline_CountsRecentGapWithOneSnapshot(t *testing.T) {
	p := testPolicy()
	p.OneSnapshot = true
	must.Equal(t, p.Deadline(scanState(200, 150, 0).withGaps(180, 200), 168*hour), atHour(298))
}
