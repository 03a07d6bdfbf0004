package policy

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/test/support/must"
)

var someLoss = lossdetect.Loss{
	ID: "lost-20260504-120000", FoundAt: start, From: start.Add(-50 * time.Hour), To: start.Add(-2 * time.Hour),
	Cause: lossdetect.CauseEmptied,
}

func TestRecordsLost_EndsWithTheWindow(t *testing.T) {
	history := &lossdetect.History{Lost: &someLoss}
	for name, test := range map[string]struct {
		window, elapsed time.Duration
		want            string
	}{
		"last second":      {100, 98*time.Hour - time.Second, "RecordsLost critical"},
		"expired":          {100, 98 * time.Hour, ""},
		"unbounded window": {0, 9999 * time.Hour, "RecordsLost critical"},
	} {
		r, facts := evaluated(t, test.window, 168), warningEvidence{History: history, Now: start.Add(test.elapsed)}
		must.Equal(t, warningsOf(r, facts), test.want, name)
		must.Equal(t, r.endPastEvents(facts).Lost == nil, test.want == "", name)
	}
	r := evaluated(t, 100, 168)
	*r.State.Required += time.Millisecond
	warning := r.warnings(warningEvidence{History: history, Now: start})[0]
	must.Equal(t, warning.Until.Sub(start), 98*time.Hour+time.Second, "rounded up")
	must.Equal(t, strings.HasPrefix(warning.Message,
		"Table messenger_inbox lost records of messages that were handled from 2026-05-02T10:00:00Z to 2026-05-04T10:00:00Z"),
		true, warning.Message)
}

// created_at restarts at each retry, so only an empty queue shows that no message predates the loss.
func TestRecordsLost_LastsWhileFailedMessagesWait(t *testing.T) {
	r, history := reconciled(declared(t, doctrineOnly)), &lossdetect.History{Lost: &someLoss}
	for _, step := range []struct {
		scanned, now time.Duration
		queue, want  string
	}{
		{1, 1, "default", "RecordsLost critical"},
		{1, 100, "default", ""}, // An affected message may have failed since that scan.
		{100, 100, "failed", "RecordsLost"},
		{900, 900, "failed", "RecordsLost"},
		{901, 901, "default", ""},
		{902, 902, "failed", ""},
	} {
		facts := warningEvidence{
			History: history, Scan: scanned(r, start.Add(step.scanned*time.Hour), step.queue), Now: start.Add(step.now * time.Hour),
		}
		must.Equal(t, warningsOf(r, facts), step.want, step)
		history = r.endPastEvents(facts)
	}
}

func TestAcknowledge_EndsOnlyTheNamedLoss(t *testing.T) {
	r, history := evaluated(t, 100, 168), &lossdetect.History{Lost: &someLoss}
	must.Equal(t, acknowledge(r, someLoss.ID, history), history, "not shown yet")
	warningsOf(r, warningEvidence{History: history, Now: start})
	must.Equal(t, acknowledge(r, "lost-20260503-120000", history), history, "other id")
	later := &lossdetect.History{Lost: &lossdetect.Loss{ID: "lost-20260504-120001"}}
	must.Equal(t, acknowledge(r, someLoss.ID, later), later, "a later loss")
	must.Equal(t, acknowledge(r, someLoss.ID, history).Lost, nil)
}

func TestSoleQueueTable_OnlyIfNoMessageCanBeElsewhere(t *testing.T) {
	must.Equal(t, reconciled(declared(t, doctrineOnly)).soleQueueTable().Name, "failed")
	for name, change := range map[string]func(*Resource){
		"broker":       func(r *Resource) { r.Spec.Transports[0].Type = v1alpha1.TransportAMQP },
		"second table": func(r *Resource) { r.Spec.Transports[0].Queue = &v1alpha1.QueueSpec{Table: "other"} },
		"table in another database": func(r *Resource) {
			for i := range r.Spec.Transports {
				r.Spec.Transports[i].Queue = &v1alpha1.QueueSpec{SecretRef: &v1alpha1.SecretKeyReference{Name: "queues"}}
			}
		},
		"replay": func(r *Resource) {
			r.Spec.Transports[0].Redelivery = &v1alpha1.TransportRedelivery{ReplayWindow: r.Spec.Redelivery.MaxDowntime}
		},
		"unbounded window": func(r *Resource) { r.State.Required = nil },
		"undeclared transport": func(r *Resource) {
			r.Status.Table = &v1alpha1.TableStatus{UncoveredTransports: []v1alpha1.UncoveredTransport{{}}}
		},
	} {
		r := reconciled(declared(t, doctrineOnly))
		change(r)
		must.Equal(t, r.soleQueueTable(), nil, name)
	}
}

// Nobody knows whether records were written during the pause, so only recent ones stand for them.
func TestRecordsLost_AfterPauseDoesNotFollowDefaultPeriod(t *testing.T) {
	const day = 24 * time.Hour
	for name, test := range map[string]struct {
		before, after string
		pause         time.Duration
		lost          bool
	}{
		"weekend":           {year, year, 3 * day, true},
		"over a week":       {year, year, 10 * day, false},
		"within the period": {yearPruned, yearPruned, 10 * day, true},
		"period is added":   {year, yearPruned, 10 * day, false},
		"period is removed": {yearPruned, year, 10 * day, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, everyMinute+test.before).sample(true)
			lastSample := *w.facts.Records.Sample
			w.now = w.now.Add(test.pause)
			if test.before == test.after {
				must.Equal(t, w.hadRecords(w.History, w.now), test.lost, "a DROP is a loss")
			}

			w.facts.Records.Sample = &lossdetect.Sample{
				Counters: lossdetect.Counters{Clock: w.now, Table: 1, Files: 2},
				Ages:     lossdetect.Ages{Known: true},
				Check: lossdetect.CanaryCheck{
					Known: true, Checked: []lossdetect.Checked{{Handled: *lastSample.Oldest, Transport: "orders"}},
				},
			}
			must.Equal(t, w.change(everyMinute+test.after).History.Lost != nil, test.lost, "a TRUNCATE is a loss")
		})
	}
}

func TestProtectedAge_OfUnboundedWindowDoesNotFollowDefaultPeriod(t *testing.T) {
	spec := declared(t, withFailureQueue("type: amqp")+year)
	must.Equal(t, reconciled(spec).ProtectedAge(), 168*time.Hour)
}

func TestHadRecords_CountsOnlyRequiredRecords(t *testing.T) {
	for name, test := range map[string]struct {
		newest, sampled *metav1.Time
		rows            int64
		had             bool
	}{
		"protected record":         {hoursAgo(99), hoursAgo(1), 50, true},
		"only old records":         {hoursAgo(101), hoursAgo(1), 50, false},
		"after a pause":            {hoursAgo(150), hoursAgo(149), 50, true},
		"expired in the pause":     {hoursAgo(168), hoursAgo(167), 50, false},
		"unknown ages":             {nil, hoursAgo(1), 50, true},
		"unknown ages, old sample": {nil, hoursAgo(101), 50, false},
		"only lease rows":          {nil, hoursAgo(1), 3, false},
	} {
		r := evaluated(t, 100, 168)
		r.State.NewestRecord = test.newest
		last := lossdetect.Counters{Clock: test.sampled.Time, Live: test.rows}
		must.Equal(t, r.hadRecords(&lossdetect.History{Last: last}, start), test.had, name)
	}
}

func TestRefuseNewTable_UntilTheLossEnds(t *testing.T) {
	r, dropped := evaluated(t, 100, 168), (&lossdetect.History{}).AfterDrop(start, 100*time.Hour)
	must.Contain(t, r.refuseNewTable(warningEvidence{History: dropped, Now: start}), "until 2026-05-08T16:00:00Z",
		"lost-20260504-120000")
	must.Equal(t, r.refuseNewTable(warningEvidence{History: dropped, Now: start.Add(100 * time.Hour)}), "")
	must.Contain(t, evaluated(t, 0, 168).refuseNewTable(warningEvidence{History: dropped, Now: start.Add(9999 * time.Hour)}), "not recreated")
}

func TestProtectedAge_IsShorterOfRequiredAndEffective(t *testing.T) {
	r := evaluated(t, 100, 168)
	must.Equal(t, r.ProtectedAge(), 100*time.Hour)
	must.Equal(t, evaluated(t, 100, 48).ProtectedAge(), 48*time.Hour)
	must.Equal(t, evaluated(t, 0, 168).ProtectedAge(), 168*time.Hour)
	r.Spec.Retention.ApplicationPeriod = "60h"
	must.Equal(t, r.ProtectedAge(), 60*time.Hour)
	r.Spec.Transports[0].Inbox = new(false)
	must.Equal(t, r.ProtectedAge(), 0)
}

func TestForeignPurge_IsCriticalOnlyForRequiredRecords(t *testing.T) {
	const age = 168*time.Hour + 307*time.Second
	facts := warningEvidence{History: &lossdetect.History{EarlyPurge: &lossdetect.EarlyPurge{Age: age, Transport: "orders"}}, Now: start}
	must.Equal(t, warningsOf(evaluated(t, 100, 168), facts), "")
	must.Equal(t, warningsOf(evaluated(t, 200, 336), facts), "ForeignPurge critical")
	r := evaluated(t, 100, 336)
	must.Equal(t, warningsOf(r, facts), "ForeignPurge")
	must.Contain(t, r.Status.Warnings[0].Message, `transport "orders"`, "after 168h5m or less", "336h", "spec.retention.applicationPeriod")

	spec := declared(t, "retention: {period: 720h, applicationPeriod: Never}\n  "+doctrineOnly)
	rule := planRenewal(spec, 0, facts.History).Rule
	must.Equal(t, rule.MaxPause, age-rule.Required, "the deadline follows the observed age")
}

// agesOf returns the ages of a table whose oldest record belongs to "orders".
func agesOf(oldest time.Time) lossdetect.Ages {
	record := lossdetect.Canary{Key: lossdetect.Key{Transport: "orders", ID: "1"}, Handled: oldest}
	return lossdetect.Ages{Known: true, Oldest: &oldest, OldestRecords: []lossdetect.Canary{record}}
}

// collect adds a sample in which the records of "orders" that have reached the given age are gone. Symfony
// collects garbage per transport, so the table's oldest record, of a quiet transport, remains.
func (w *world) collect(age time.Duration) *world {
	sample := &lossdetect.Sample{
		Counters: lossdetect.Counters{Clock: w.now, Table: 1},
		Ages:     lossdetect.Ages{Known: true, Oldest: &hoursAgo(100).Time},
		Check:    lossdetect.CanaryCheck{Known: true},
	}
	for _, canary := range []time.Duration{40 * time.Hour, 25 * time.Hour, time.Hour} {
		sample.Check.Checked = append(sample.Check.Checked,
			lossdetect.Checked{Handled: w.now.Add(-canary), Present: canary < age, Transport: "orders"})
	}
	w.facts.Records.Sample = sample
	return w.step()
}

func TestEvaluate_ReportsShortGarbageCollectionWhileQueuesAreEmpty(t *testing.T) {
	const never = 1000 * time.Hour
	for _, duringRun := range []bool{false, true} {
		w := newWorld(t, ordinary).collect(never)
		if w.facts.Records.QueuesEmpty = true; duringRun {
			w.startRun()
		}
		for range 3 {
			w.now = w.now.Add(time.Hour)
			w.collect(24*time.Hour).mustBe(v1alpha1.ConditionRecordsProtected, metav1.ConditionFalse, v1alpha1.ReasonForeignPurge, "after 25h or less")
			w.mustBe(v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
			must.Equal(t, len(w.Status.Warnings) == 1 && w.Status.Warnings[0].Critical, true, "critical", duringRun)
			must.Equal(t, w.Events[0].Warning, true, "the event is a Warning")
			must.Contain(t, w.Events[0].Message, "No message waits now", "may have been handled twice")
		}
		must.EqualList(t, w.collect(never).warnings(), nil)
	}
}

func TestForeignPurge_NamesAgeThatEndsWarning(t *testing.T) {
	for age, want := range map[time.Duration]string{24 * time.Hour: "30h", 160 * time.Hour: "168h"} {
		warning := evaluated(t, 100, 168).foreignPurge(&lossdetect.History{EarlyPurge: &lossdetect.EarlyPurge{Age: age}})
		must.Contain(t, warning.Message, "should last 168h", "ends once records reach an age of "+want+".")
	}
}

func TestForeignPurge_ReportsShorterPeriodOfAnotherManifest(t *testing.T) {
	for age, critical := range map[time.Duration]bool{100 * time.Hour: false, 10 * time.Hour: true} {
		w := newWorld(t, everyMinute)
		for _, oldest := range []time.Duration{age, time.Hour} {
			w.facts.Records.Sample = &lossdetect.Sample{
				Counters: lossdetect.Counters{Clock: w.now, Table: 1},
				Ages:     agesOf(w.now.Add(-oldest)),
				Check:    lossdetect.CanaryCheck{Known: true, OldestGone: []string{"orders"}},
			}
			w.step()
		}
		must.EqualList(t, w.warnings(), []string{v1alpha1.ReasonForeignPurge})
		must.Equal(t, w.Status.Warnings[0].Critical, critical, age)
	}
}

func TestRecordsLost_TrustsOnlyVerdictHandled(t *testing.T) {
	const advice = "After a loss or a restore, only the verdict handled"
	w := newWorld(t, ordinary).sample(true).sample(false)
	w.mustBe(v1alpha1.ConditionRecordsProtected, metav1.ConditionFalse, v1alpha1.ReasonRecordsLost, "twice until", advice)

	w.facts.Records.Sample = nil
	w.advance(100*time.Hour).mustBe(v1alpha1.ConditionRecordsProtected, metav1.ConditionFalse, v1alpha1.ReasonRecordsLost,
		"may wait in a failure queue", advice)
}

func TestEvaluate_RecreatesDroppedTableThatHadOnlyLeaseRows(t *testing.T) {
	w := newWorld(t, everyMinute)
	w.facts.Records.Sample = &lossdetect.Sample{
		Counters: lossdetect.Counters{Clock: w.now, Table: 1, Rows: 2, Live: 2},
		Ages:     lossdetect.Ages{Known: true},
		Check:    lossdetect.CanaryCheck{Known: true},
	}
	must.Equal(t, NothingRecorded(&w.step().Status), true, "nothing is recorded")
	must.Equal(t, w.Status.Table.Rows, 0)

	w.facts.Database.Schema = missingTable()
	w.facts.Records.Sample = nil
	must.Equal(t, w.step().MayMigrate, true)
	must.EqualList(t, w.warnings(), nil)
}
