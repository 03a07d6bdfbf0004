package policy

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestRecordsLost_ReportsEachKindOfLoss(t *testing.T) {
	for name, lose := range map[string]func(*world){
		"TRUNCATE or DELETE of everything": func(w *world) { w.truncate() },
		"TRUNCATE before new records":      func(w *world) { w.truncate().record("orders", 0) },
		"DROP":                             func(w *world) { w.drop() },
		"DROP and CREATE":                  func(w *world) { w.truncate().restore() },
		"restore that lacks half an hour":  func(w *world) { w.deleteNewer("orders", 30*time.Minute).restore() },
		"TRUNCATE during a run":            func(w *world) { w.truncate().startRun() },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, window100h).record("orders", 2*day, time.Hour, 15*time.Minute).step()
			lose(w)
			w.step().mustWarn("RecordsLost critical",
				"Table public.messenger_inbox lost records of messages that were handled before 2026-05-04T12:00:00Z.",
				"Then, unless the whole database was reset or restored, pause the workers and restore the records",
				"twice until 2026-05-08T16:00:00Z", "After a loss or a restore, only the verdict handled")
			must.Equal(t, w.Status.Warnings[0].ID, "lost-20260504-120000")
		})
	}
}

// After a pause, the recent record stands for newer ones that no sample has seen.
func TestRecordsLost_CountsRecordWithinWeekOrRequiredRetention(t *testing.T) {
	const longWindow = "transports: [{name: orders, type: custom, redelivery: {window: 20d}}]\n  "
	for name, test := range map[string]struct {
		spec  string
		pause time.Duration
		want  string
	}{
		"weekend":                       {everyMinute + year, 3 * day, "RecordsLost critical"},
		"over a week":                   {everyMinute + year, week, ""},
		"over a week, within a period":  {everyMinute + yearPruned, 10 * day, ""},
		"expired":                       {everyMinute + "retention: {period: 3d}", 3 * day, ""},
		"within the required retention": {longWindow + year, 21 * day, "RecordsLost critical"},
		"beyond the required retention": {longWindow + year, 23 * day, ""},
		"unbounded, within a week":      {unbounded + "\n  " + year, 6 * day, "RecordsLost critical"},
		"unbounded, over a week":        {unbounded + "\n  " + year, week, ""},
	} {
		t.Run(name, func(t *testing.T) {
			newWorld(t, test.spec).withRecords().pause(test.pause).truncate().step().mustWarn(test.want)
			newWorld(t, test.spec).withRecords().pause(test.pause).drop().mustWarn(test.want)
		})
	}
}

func TestRecordsLost_EndsWithTheWindow(t *testing.T) {
	w := newWorld(t, window100h).loseRecords()
	w.advance(100*time.Hour - time.Second).mustWarn("RecordsLost critical")
	w.advance(time.Second).mustWarn("")
	must.Equal(t, w.Status.Loss, nil)

	newWorld(t, unbounded).loseRecords().advance(999*day).mustWarn("RecordsLost critical", "handled twice. ")
}

func TestRecordsLost_RoundsEndUp(t *testing.T) {
	w := newWorld(t, "transports: [{name: orders, type: custom, redelivery: {window: 10h1s}}]").loseRecords()
	must.Equal(t, w.Status.Warnings[0].Until.Sub(start), 11*time.Hour+2*time.Second)
}

func TestRecordsLost_EndsOnlyIfBothClocksAgree(t *testing.T) {
	w := newWorld(t, window100h).loseRecords()
	w.facts.Database.ClockAhead = 2 * time.Hour
	w.advance(99 * time.Hour).mustWarn("RecordsLost critical")
	w.facts.Database.ClockAhead = -2 * time.Hour
	w.advance(2 * time.Hour).mustWarn("RecordsLost critical")
	unreachable(w)
	must.Equal(t, w.step().Status.Loss != nil, true, "without the database's clock")
}

// created_at restarts at each retry, so only an empty queue shows that no message predates the loss.
func TestRecordsLost_LastsWhileFailedMessagesWait(t *testing.T) {
	w := newWorld(t, doctrineOnly).record("a", time.Hour).step().truncate().step()
	w.scan(messagesIn("default")).mustWarn("RecordsLost critical")
	w.advance(100 * time.Hour).mustWarn("") // An affected message may have failed since that scan.
	w.scan(messagesIn("failed")).mustWarn("RecordsLost", "may wait in a failure queue", "only the verdict handled")
	w.advance(100 * time.Hour).scan(messagesIn("failed")).mustWarn("RecordsLost")
	w.advance(time.Hour).scan(messagesIn("default")).mustWarn("")
	w.advance(time.Hour).scan(messagesIn("failed")).mustWarn("")
}

func TestAcknowledge_EndsOnlyTheNamedLoss(t *testing.T) {
	w := newWorld(t, window100h).loseRecords()
	w.annotate(v1alpha1.AcknowledgeAnnotation, "lost-20260503-120000").mustWarn("RecordsLost critical")
	w.annotate(v1alpha1.AcknowledgeAnnotation, "lost-20260504-120000").mustWarn("")
	w.advance(time.Second).loseRecords().mustWarn("RecordsLost critical")
}

func TestRecordsLost_IsOnlyAnEventAfterResetWithTheQueues(t *testing.T) {
	w := newWorld(t, doctrineOnly+"\n  "+year).findTables("public.messenger_messages")
	w.facts.Records.QueuesEmpty = true
	for range 3 {
		must.EqualList(t, w.pause(day).record("a", 20*time.Hour, time.Hour).step().Events, nil)
		w.truncate().step().mustWarn("")
		must.Equal(t, w.Events[0].Warning, true, "the event is a Warning")
		must.Contain(t, w.Events[0].Message, "No message waits now", "may have been handled twice")
	}
	w.record("a", time.Hour).step().drop().mustWarn("")
	must.Equal(t, w.MayMigrate, true, "after a DROP")
}

func TestRecordsLost_EndsWithEmptyQueuesOnlyIfNoMessageCanBeElsewhere(t *testing.T) {
	for name, test := range map[string]struct {
		edit func(*world)
		ends bool
	}{
		"one table":        {func(*world) {}, true},
		"broker":           {func(w *world) { w.inbox.Spec.Transports[0].Type = v1alpha1.TransportAMQP }, false},
		"second table":     {func(w *world) { w.inbox.Spec.Transports[0].Queue = &v1alpha1.QueueSpec{Table: "other"} }, false},
		"undeclared table": {func(w *world) { w.findTables("public.messenger_messages", "public.other") }, false},
		"unread catalog":   {func(w *world) { w.facts.Database.Schema.QueueTables = nil }, false},
		"table in another database": {func(w *world) {
			for i := range w.inbox.Spec.Transports {
				w.inbox.Spec.Transports[i].Queue = &v1alpha1.QueueSpec{SecretRef: &v1alpha1.SecretKeyReference{Name: "queues"}}
			}
		}, false},
		"replay": {func(w *world) {
			w.inbox.Spec.Transports[0].Redelivery = &v1alpha1.TransportRedelivery{ReplayWindow: w.Spec.Redelivery.MaxDowntime}
		}, false},
		"unbounded window": {func(w *world) {
			w.inbox.Spec.Transports[0].Redelivery = &v1alpha1.TransportRedelivery{RetryStrategy: &v1alpha1.RetryStrategy{Service: "app.retry"}}
		}, false},
		"undeclared transport": {func(w *world) { w.record("mail", 0).step() }, false},
	} {
		w := newWorld(t, ordinary).findTables("public.messenger_messages")
		must.Equal(t, QueueToCheck(w.inbox, &w.facts, w.now), nil, "without a loss")
		test.edit(w.loseRecords())
		must.Equal(t, QueueToCheck(w.inbox, &w.facts, w.now) != nil, test.ends, name)
		w.facts.Records.QueuesEmpty = true
		must.Equal(t, w.step().Status.Loss == nil, test.ends, name)
	}
}

func TestDroppedTable_IsRecreatedOnlyAfterTheWindow(t *testing.T) {
	w := newWorld(t, window100h).withRecords().drop()
	w.mustBe(v1alpha1.ConditionSchemaReady, metav1.ConditionFalse, v1alpha1.ReasonRecordsLost,
		"not recreated until 2026-05-08T16:00:00Z", "lost-20260504-120000")
	must.Equal(t, w.advance(100*time.Hour-time.Second).MayMigrate, false)
	must.Equal(t, MayMigrate(w.inbox, &w.facts, w.now), false)
	must.Equal(t, w.advance(time.Second).MayMigrate, true)
	w.step().mustWarn("")
	w.truncate().restore().mustWarn("")

	must.Equal(t, newWorld(t, unbounded).withRecords().drop().advance(999*day).MayMigrate, false, "unbounded")
}

func TestDroppedTable_IsRecreatedOnceAcknowledged(t *testing.T) {
	w := newWorld(t, window100h).withRecords().drop().pause(time.Minute)
	must.Equal(t, w.annotate(v1alpha1.AcknowledgeAnnotation, w.Status.Warnings[0].ID).MayMigrate, true)
	w.advance(time.Minute).mustWarn("")
	w.truncate().restore().mustWarn("")
}

func TestDroppedTable_IsRecreatedAfterStatusIsDeleted(t *testing.T) {
	w := newWorld(t, window100h).withRecords().drop()
	deleteStatus(w)
	must.Equal(t, w.step().MayMigrate, true)
}

func TestDroppedTable_IsLossUntilCompleteRestore(t *testing.T) {
	for name, test := range map[string]struct {
		lacks time.Duration
		want  string
	}{
		"complete":           {0, ""},
		"lacks half an hour": {30 * time.Minute, "RecordsLost critical"},
		"empty":              {week, "RecordsLost critical"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, window100h).record("orders", day, 15*time.Minute).step().drop()
			w.deleteNewer("orders", test.lacks).advance(time.Hour).restore().mustWarn(test.want)
			w.step().mustWarn(test.want)
			if test.want != "" {
				must.Equal(t, *w.Status.Loss, v1alpha1.LossStatus{FoundAt: *hoursAgo(0)})
			}
		})
	}
}

func TestDroppedTable_IsLossOfRecordsUnderTenMinutesOld(t *testing.T) {
	w := newWorld(t, window100h).record("orders", time.Minute).step()
	w.drop().mustWarn("RecordsLost critical")
	w.restore().mustWarn("")
	w.drop().truncate().restore().mustWarn("RecordsLost critical")
}

func TestDroppedTable_IsRecreatedIfItHadOnlyLeaseRows(t *testing.T) {
	w := newWorld(t, everyMinute).truncate().step()
	must.Equal(t, NothingRecorded(&w.Status), true, "nothing is recorded")
	must.Equal(t, w.Status.Table.Rows, 0)
	w.drop().mustWarn("")
	must.Equal(t, w.MayMigrate, true)
}

func TestRecordsLost_NeedsNoStoredRetention(t *testing.T) {
	for _, stored := range []*v1alpha1.RetentionStatus{nil, {}} {
		w := newWorld(t, window100h).withRecords()
		w.inbox.Status.Retention = stored
		w.truncate().step().mustWarn("RecordsLost critical")
	}
}

func TestRecordsLost_IsDatedByDatabaseIfItsClockDiffers(t *testing.T) {
	for ahead, want := range map[time.Duration]time.Duration{59 * time.Second: 0, time.Minute: time.Minute} {
		w := newWorld(t, window100h)
		w.facts.Database.ClockAhead = ahead
		must.Equal(t, w.loseRecords().Status.Loss.FoundAt.Sub(start), want)
	}
}
