package policy

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
)

// messagesIn returns a complete scan that found one new message in each queue.
func messagesIn(queues ...string) v1alpha1.ScanResult {
	var scan v1alpha1.ScanResult
	for _, queue := range queues {
		scan.Queues = append(scan.Queues, v1alpha1.ScannedQueue{Source: "public.messenger_messages", Queue: queue, Messages: 1})
	}
	return scan
}

const doctrineOnly = "transports: [{name: a, type: doctrine, failureTransport: failed, queue: {name: default}}, " +
	"{name: failed, type: doctrine, inbox: false}]"

func TestRecordsProtected_ShowsCriticalWarningFirstAndLeavesReadyAlone(t *testing.T) {
	w := newWorld(t, ordinary+year).record("orders", week).record("orders", time.Hour).scan(messagesIn())
	w.deleteOlder("orders", week).step().mustWarn("ForeignPurge")
	w.advance(5 * day).mustWarn("RenewalOverdue critical, ForeignPurge")
	w.mustBe(v1alpha1.ConditionRecordsProtected, metav1.ConditionFalse, v1alpha1.ReasonRenewalOverdue, "has RenewalOverdue, ForeignPurge")
	w.mustBe(v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

func TestRenewalOverdue_LastsWhileFailedMessagesWait(t *testing.T) {
	w := newWorld(t, doctrineOnly).step()
	w.advance(30 * day).scan(messagesIn("failed")).mustWarn("RenewalOverdue")
	w.advance(time.Hour).startRun()
	w.endRun(v1alpha1.PruningRun{Scan: &v1alpha1.ScanResult{Problem: "denied"}}).mustWarn("RenewalOverdue")
	old := messagesIn("default", "failed")
	old.Queues[1].WithoutID = 1 // so it never had a record
	w.advance(time.Hour).scan(old).mustWarn("")
	w.advance(time.Hour).scan(messagesIn("failed")).mustWarn("") // This message failed later.

	w.advance(30*day).scan(messagesIn("failed")).mustWarn("RenewalOverdue",
		"kubectl annotate --overwrite -n shop messaginginbox/orders "+v1alpha1.AcknowledgeAnnotation+"=late-20260703-150000")
	w.annotate(v1alpha1.AcknowledgeAnnotation, "late-20260703-150000").mustWarn("")
}

func TestUnreadableMessages_NamesProblem(t *testing.T) {
	w := newWorld(t, doctrineOnly).scan(v1alpha1.ScanResult{Problem: "it cannot read row\x1b7", Unreadable: 2})
	w.mustWarn("UnreadableMessages", "it cannot read row 7", "Symfony will delete")
}

func TestFailedMessagesMayWait_IgnoresOnlyDeclaredWorkQueues(t *testing.T) {
	for spec, ignored := range map[string][]string{
		doctrineOnly: {"default"},
		strings.Replace(doctrineOnly, "inbox: false", "inbox: false, queue: {table: own}", 1):   nil,
		strings.Replace(doctrineOnly, "inbox: false", "inbox: false, queue: {name: failed}", 1): {"default"},
		strings.Replace(doctrineOnly, ", queue: {name: default}", "", 1):                        nil,
	} {
		for _, queue := range []string{"a", "default", "failed"} {
			must.Equal(t, failedMessagesMayWait(declared(t, spec), new(messagesIn(queue))), !slices.Contains(ignored, queue), spec, queue)
		}
	}
}

func TestEvaluate_NotesMessagesFromBeforeRenewalWithoutWarning(t *testing.T) {
	scanOf := func(age time.Duration, withoutID int64) *v1alpha1.ScanResult {
		return &v1alpha1.ScanResult{Queues: []v1alpha1.ScannedQueue{
			{Source: "messenger_messages", Queue: "failed", Messages: 1, WithoutID: withoutID, OldestMessage: hoursAgo(age)},
		}}
	}
	noted := func(w *world) bool {
		w.mustBe(v1alpha1.ConditionRecordsProtected, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
		return strings.Contains(conditionOf(w.Decision, v1alpha1.ConditionRecordsProtected).Message, "inbox audit --list")
	}
	for name, test := range map[string]struct {
		spec string
		scan *v1alpha1.ScanResult
		want bool
	}{
		"90 days old":           {"", scanOf(90*24, 0), true},
		"retention just raised": {"retention: {applicationPeriod: 365d}", scanOf(90*24, 0), true},
		"6 days old":            {"", scanOf(6*24, 0), false},
		"never had a record":    {"", scanOf(90*24, 1), false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, ordinary+test.spec).step()
			run := func(scan *v1alpha1.ScanResult) *world {
				w.scan(*scan)
				w.now = w.now.Add(72 * time.Hour)
				return w
			}
			must.Equal(t, noted(run(test.scan)), test.want)
			must.Equal(t, slices.ContainsFunc(w.Events, func(e Event) bool { return !e.Warning }), test.want, "event")
			must.Equal(t, noted(run(test.scan)), test.want, "three days later")
			must.Equal(t, len(w.Events), 0, "later events")
			must.Equal(t, noted(run(&v1alpha1.ScanResult{})), false, "after the queue was emptied")

			check := newWorld(t, ordinary+test.spec)
			check.facts.Standalone, check.facts.Scan = true, test.scan
			check.step().mustBe(v1alpha1.ConditionRecordsProtected, metav1.ConditionUnknown, v1alpha1.ReasonNotInspected)
			must.Equal(t, conditionOf(check.Decision, v1alpha1.ConditionRecordsProtected).Message, "The check does not look for lost records.")
			must.Equal(t, len(check.Events), 0, "inbox check cannot tell when renewal began")
		})
	}
}

func TestRecordsProtected_IsUnknownUntilFirstConnection(t *testing.T) {
	w := newWorld(t, ordinary)
	reachable := w.facts.Database
	unreachable := DatabaseFacts{Inspected: true, Connection: &errclass.Failure{Reason: v1alpha1.ReasonUnreachable}}

	w.facts.Database = unreachable
	w.step().mustBe(v1alpha1.ConditionRecordsProtected, metav1.ConditionUnknown, v1alpha1.ReasonNotInspected)
	must.Equal(t, len(w.warnings()), 0, "warnings")

	w.facts.Database = reachable
	w.step().mustBe(v1alpha1.ConditionRecordsProtected, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)

	w.facts.Database = unreachable
	w.step().mustBe(v1alpha1.ConditionRecordsProtected, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

func TestRenewalStatus_TakesLastScanOnlyFromRunThatReadTheQueues(t *testing.T) {
	for name, test := range map[string]struct {
		scan v1alpha1.ScanResult
		want time.Time
	}{
		"complete":            {v1alpha1.ScanResult{StartedAt: hoursAgo(0)}, start},
		"unreadable messages": {v1alpha1.ScanResult{StartedAt: hoursAgo(0), Problem: "no id", Unreadable: 1}, start},
		"failed":              {v1alpha1.ScanResult{Problem: "denied"}, time.Time{}},
	} {
		w := newWorld(t, ordinary).step()
		w.startRun()
		w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunDone, Scan: &test.scan})
		must.Equal(t, cmp.Or(w.Status.Renewal.LastScan, &metav1.Time{}).Time, test.want, name)
	}
}

func TestRecordsProtected_RepeatsSingleWarning(t *testing.T) {
	warning := v1alpha1.Warning{Reason: v1alpha1.ReasonRecordsLost, Message: "Records were lost."}
	must.Equal(t, RecordsProtected([]v1alpha1.Warning{warning}).Message, warning.Message)
}
