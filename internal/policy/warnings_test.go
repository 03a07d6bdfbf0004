package policy

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/test/support/must"
)

// warningsOf evaluates the warnings as a reconcile does, and summarizes them as in
// "RecordsLost critical, ForeignPurge".
func warningsOf(r *Resource, facts warningEvidence) string {
	facts.History = r.endPastEvents(facts)
	r.Status.Warnings = r.warnings(facts)
	var all []string
	for _, w := range r.Status.Warnings {
		text := w.Reason
		if w.Critical {
			text += " critical"
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func acknowledge(r *Resource, id string, history *lossdetect.History) *lossdetect.History {
	r.Annotations = map[string]string{v1alpha1.AcknowledgeAnnotation: id}
	return r.acknowledge(history)
}

// reconciled returns a resource that was reconciled with the spec.
func reconciled(spec *v1alpha1.MessagingInboxSpec) *Resource {
	return Evaluate(&v1alpha1.MessagingInbox{Spec: *spec}, &Facts{}, start).Resource
}

// scanned records a complete scan of the queues, each with one new message, and returns its result.
func scanned(r *Resource, at time.Time, queues ...string) *v1alpha1.ScanResult {
	if r.Status.Renewal == nil {
		r.Status.Renewal = &v1alpha1.RenewalStatus{}
	}
	r.Status.Renewal.LastScan = wholeSeconds(at)
	r.Status.Renewal.Deadline = nil
	scan := &v1alpha1.ScanResult{}
	for _, queue := range queues {
		scan.Queues = append(scan.Queues, v1alpha1.ScannedQueue{
			Source: "public.messenger_messages", Queue: queue, Messages: 1, OldestMessage: wholeSeconds(at),
		})
	}
	return scan
}

const doctrineOnly = "transports: [{name: a, type: doctrine, failureTransport: failed, queue: {name: default}}, " +
	"{name: failed, type: doctrine, inbox: false}]"

func TestRecordsProtected_ShowsCriticalWarningFirstAndLeavesReadyAlone(t *testing.T) {
	r := evaluated(t, 100, 336)
	r.Status.Renewal = &v1alpha1.RenewalStatus{Deadline: hoursAgo(1)}
	purge := &lossdetect.History{EarlyPurge: &lossdetect.EarlyPurge{Age: 168 * time.Hour}}
	must.Equal(t, warningsOf(r, warningEvidence{History: purge, Now: start}),
		"RenewalOverdue critical, ForeignPurge")

	protected := RecordsProtected(r.Status.Warnings)
	mustBe(t, protected, metav1.ConditionFalse, v1alpha1.ReasonRenewalOverdue, "has RenewalOverdue, ForeignPurge")
	for _, w := range r.Status.Warnings {
		summary := Summarize(append(allGood(), RecordsProtected([]v1alpha1.Warning{w})))
		must.Equal(t, summary[0].Status, metav1.ConditionTrue, w.Reason)
	}
}

func TestRenewalOverdue_LastsWhileFailedMessagesWait(t *testing.T) {
	r := reconciled(declared(t, doctrineOnly))
	r.Status.Renewal = &v1alpha1.RenewalStatus{LastLateScan: wholeSeconds(start)}
	month := start.Add(720 * time.Hour)
	must.Equal(t, warningsOf(r, warningEvidence{Scan: scanned(r, month, "failed"), Now: month}), "RenewalOverdue")
	must.Equal(t, warningsOf(r, warningEvidence{Scan: &v1alpha1.ScanResult{Problem: "denied"}, Now: month}), "RenewalOverdue")
	old := scanned(r, month, "default", "failed")
	old.Queues[1].WithoutID = 1 // so it never had a record
	must.Equal(t, warningsOf(r, warningEvidence{Scan: old, Now: month}), "")
	must.Equal(t, warningsOf(r, warningEvidence{Scan: scanned(r, month, "failed"), Now: month}), "", "a later failure")

	r.Status.Renewal.LastLateScan = wholeSeconds(month)
	facts := warningEvidence{Scan: scanned(r, month, "failed"), Now: month}
	warningsOf(r, facts)
	acknowledge(r, "late-20260603-120000", nil)
	must.Equal(t, warningsOf(r, facts), "", "acknowledged")
}

func TestFailedMessagesMayWait_IgnoresOnlyDeclaredWorkQueues(t *testing.T) {
	for spec, ignored := range map[string][]string{
		doctrineOnly: {"default"},
		strings.Replace(doctrineOnly, "inbox: false", "inbox: false, queue: {table: own}", 1):   nil,
		strings.Replace(doctrineOnly, "inbox: false", "inbox: false, queue: {name: failed}", 1): {"default"},
		strings.Replace(doctrineOnly, ", queue: {name: default}", "", 1):                        nil,
	} {
		r := reconciled(declared(t, spec))
		for _, queue := range []string{"a", "default", "failed"} {
			must.Equal(t, failedMessagesMayWait(&r.Spec, scanned(r, start, queue)), !slices.Contains(ignored, queue), spec, queue)
		}
	}
}

func TestUnreadableMessages_NamesRow(t *testing.T) {
	r := reconciled(declared(t, doctrineOnly))
	scan := &v1alpha1.ScanResult{Problem: "it found 2 messages", Unreadable: 2, FirstUnreadable: "row 7\x1b"}
	must.Equal(t, warningsOf(r, warningEvidence{Scan: scan}), "UnreadableMessages")
	must.Equal(t, strings.TrimSpace(r.Status.Warnings[0].Subject), "row 7")
	must.Contain(t, r.Status.Warnings[0].Message, "it found 2 messages", "Symfony will delete")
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
			must.Equal(t, noted(check.step()), false, "inbox check cannot tell when renewal began")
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

func TestRecordsProtected_TakesFirstScanOnlyFromRunThatReadTheQueues(t *testing.T) {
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
		must.Equal(t, w.State.FirstScan, test.want, name)
	}
}
