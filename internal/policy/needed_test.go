package policy

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

const (
	// prunedAt30d requires records for about 56 hours, and window20d for 22 days.
	prunedAt30d = ordinary + "retention: {period: 30d, applicationPeriod: 365d}"
	window20d   = "transports: [{name: orders, type: custom, redelivery: {window: 20d}}]\n  " + year
)

// withTraffic evaluates the resource with a record of orders for each half hour up to the age.
func (w *world) withTraffic(oldest time.Duration) *world {
	for age := oldest; age > 0; age -= 30 * time.Minute {
		w.record("orders", age)
	}
	return w.step()
}

func TestNeededAge_IsJustBelowRequiredRetention(t *testing.T) {
	const window80h = "transports: [{name: orders, type: custom, redelivery: {window: 80h}}]\n  "
	for spec, want := range map[string]time.Duration{
		window100h: 90 * time.Hour,
		window80h + "retention: {applicationPeriod: 50h}": 45 * time.Hour,
		window80h + "retention: {applicationPeriod: 1h}":  45 * time.Minute,
		unbounded: 0,
	} {
		must.Equal(t, NeededAge(declared(t, spec)), want, spec)
	}
}

func TestNeededRecord_ShowsSingleDeleteByAge(t *testing.T) {
	for name, test := range map[string]struct {
		oldest, leaves time.Duration
		want           string
	}{
		"pruned, one hour left":               {30 * day, time.Hour, "RecordsLost critical"},
		"pruned, one day left":                {30 * day, day, "RecordsLost critical"},
		"pruned, two days left":               {30 * day, 2 * day, "RecordsLost critical"},
		"pruned, the required retention left": {30 * day, 56 * time.Hour, ""},
		"pruned, two weeks left":              {30 * day, 2 * week, ""},
		"twenty days old, two weeks left":     {20 * day, 2 * week, "ForeignPurge"},
		"ten days old, one hour left":         {10 * day, time.Hour, "RecordsLost critical, ForeignPurge"},
		"ten days old, one day left":          {10 * day, day, "RecordsLost critical, ForeignPurge"},
		"two days old, one hour left":         {2 * day, time.Hour, "ForeignPurge critical"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, prunedAt30d).withTraffic(test.oldest)
			must.Equal(t, w.Status.Retention.Required.Duration, 56*time.Hour)
			w.deleteOlder("orders", test.leaves).advance(5 * time.Minute).mustWarn(test.want)
		})
	}
}

func TestNeededRecord_OfQuietTransportOutlastsItsOldRecords(t *testing.T) {
	w := newWorld(t, prunedAt30d).record("orders", 20*day, 2*time.Hour).step()
	w.deleteOlder("orders", day).advance(5 * time.Minute).mustWarn("ForeignPurge")
}

func TestNeededRecord_IsReplacedOnlyNearRequiredRetention(t *testing.T) {
	w := newWorld(t, window100h).record("orders", 120*time.Hour, 50*time.Hour, 20*time.Hour, time.Hour).step()
	must.Equal(t, w.advance(40 * time.Hour).Status.Transports[0].Needed.HandledAt, *hoursAgo(50))
	must.Equal(t, w.advance(time.Second).Status.Transports[0].Needed.HandledAt, *hoursAgo(20))
}

func TestNeededRecord_CountsAfterOutageUntilRequiredRetention(t *testing.T) {
	for outage, want := range map[time.Duration]string{9 * time.Hour: "RecordsLost critical", 10 * time.Hour: ""} {
		w := newWorld(t, window100h).withTraffic(week)
		reachable := w.facts.Database
		unreachable(w)
		w.deleteOlder("orders", day).advance(outage).mustWarn("")
		w.facts.Database = reachable
		w.step().mustWarn(want)
	}
}

func TestNeededRecord_LossEndsLikeAnyOther(t *testing.T) {
	lose := func() *world { return newWorld(t, window100h).withTraffic(week).deleteOlder("orders", day).step() }
	w := lose()
	w.advance(100*time.Hour - time.Second).mustWarn("RecordsLost critical")
	w.advance(time.Second).mustWarn("")

	w = lose()
	w.annotate(v1alpha1.AcknowledgeAnnotation, w.Status.Warnings[0].ID).advance(time.Minute).mustWarn("")
}

func TestNeededRecord_RepeatedCleanupIsOneLoss(t *testing.T) {
	w := newWorld(t, prunedAt30d).withTraffic(30 * day)
	for range 3 {
		w.deleteOlder("orders", day).step().pause(time.Hour)
	}
	w.mustWarn("RecordsLost critical, ForeignPurge critical")
	must.Equal(t, w.Status.Loss.FoundAt.Time, start)
}

func TestNeededRecord_IsNotExplainedByPurgeOfAnotherTransport(t *testing.T) {
	w := newWorld(t, twoTransports).record("mail", day, time.Hour).withTraffic(week)
	w.deleteOlder("mail", 2*time.Hour).deleteOlder("orders", 2*time.Hour).step()
	w.mustWarn("RecordsLost critical, ForeignPurge critical")
}

func TestNeededRecord_RaisesNoFalseAlarm(t *testing.T) {
	const symfonysWeek = everyMinute + "retention: {applicationPeriod: 7d}"
	for name, test := range map[string]struct {
		spec  string
		event func(*world)
	}{
		"own run at the required retention": {ordinary + "retention: {period: 56h}", func(w *world) {
			w.startRun()
			w.pause(6*time.Hour).deleteOlder("orders", 56*time.Hour)
		}},
		"own run under an earlier, shorter window": {symfonysWeek, func(w *world) {
			w.startRun()
			w.change(window20d).deleteOlder("orders", week)
		}},
		"Symfony's cleanup at a declared age that is too short": {ordinary + "retention: {applicationPeriod: 24h}", func(w *world) {
			w.pause(3*time.Hour).deleteOlder("orders", day)
		}},
		"renewal":                      {prunedAt30d, func(w *world) { w.table["orders"][w.Status.Transports[0].Needed.ID] = w.now }},
		"shorter window and retention": {window20d, func(w *world) { w.deleteOlder("orders", week).change(symfonysWeek) }},
		"longer window after a pause": {symfonysWeek, func(w *world) {
			w.pause(6*day).deleteOlder("orders", week).change(window20d)
		}},
		"sleeping manager": {symfonysWeek, func(w *world) { w.pause(6*day).deleteOlder("orders", week) }},
		"staging reset": {prunedAt30d, func(w *world) {
			w.findTables("public.messenger_messages").truncate().facts.Records.QueuesEmpty = true
		}},
		"id that the status cannot hold": {prunedAt30d, func(w *world) { w.inbox.Status.Transports[0].Needed.ID = "" }},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, test.spec).withTraffic(30 * day)
			test.event(w)
			w.mustWarn("")
			w.step().mustWarn("")
			must.Equal(t, w.Status.Loss, nil)
		})
	}
}
