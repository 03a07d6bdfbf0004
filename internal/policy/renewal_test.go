package policy

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
)

// withFailureQueue declares a Doctrine transport whose failure transport has the given fields.
func withFailureQueue(fields string) string {
	return "transports: [{name: orders, type: doctrine, failureTransport: failed}, {name: failed, inbox: false, " +
		fields + "}]\n  "
}

func TestRetentionSafe_SuggestsScanOfRedisFailureTransport(t *testing.T) {
	const unbounded = "Nothing limits how late a message can be redelivered, so no retention is safe. " +
		"Declare spec.transports[failed].redelivery.maxAge."
	for fields, want := range map[string]string{
		"type: redis":              unbounded + " Or add queue to transport failed: its queue is then scanned, and needs no maxAge.",
		"type: redis, scan: false": unbounded,
		"type: amqp":               unbounded,
	} {
		spec := declared(t, withFailureQueue(fields))
		must.Equal(t, RetentionSafe(spec, Requirement(spec)).Message, want, fields)
	}
}

func TestRetentionSafe_NeedsMaxAgeOnlyWithoutScan(t *testing.T) {
	const redispatch = `transports:
  - {name: billing, type: amqp, failureTransport: billing_failed}
  - {name: billing_failed, type: amqp, inbox: false, redelivery: {maxAge: 48h}}
  - {name: mail, type: amqp, inbox: false, failureTransport: mail_failed}
  - {name: mail_failed, inbox: false, redelivery: {maxAge: 720h}, type: `
	longRuns := withFailureQueue("type: doctrine") + "pruning: {maxDuration: 24h}\n  retention: {applicationPeriod: 48h}"
	const safe, unbounded, tooShort = v1alpha1.ReasonSucceeded, v1alpha1.ReasonUnbounded, v1alpha1.ReasonTooShort
	for name, test := range map[string]struct{ spec, reason, message string }{
		"doctrine":              {withFailureQueue("type: doctrine"), safe, ""},
		"renewal off":           {withFailureQueue("type: doctrine, scan: false"), unbounded, "maxAge"},
		"redis with URL":        {withFailureQueue("type: redis, queue: {secretRef: {name: redis}}"), safe, ""},
		"redis without URL":     {withFailureQueue("type: redis"), unbounded, "maxAge"},
		"amqp":                  {withFailureQueue("type: amqp, redelivery: {maxAge: 48h}"), safe, "declared but not verified"},
		"rare schedule":         {withFailureQueue("type: doctrine") + "pruning: {schedule: '@weekly'}", tooShort, DefaultSchedule},
		"long runs":             {longRuns, tooShort, "Raise Symfony's"},
		"redispatch by maxAge":  {redispatch + "amqp}", tooShort, "mail"},
		"redispatch by renewal": {redispatch + "doctrine}", safe, ""},
	} {
		t.Run(name, func(t *testing.T) {
			spec := declared(t, test.spec)
			condition := RetentionSafe(spec, Requirement(spec))
			must.Equal(t, condition.Reason, test.reason, condition.Message)
			must.Contain(t, condition.Message, test.message)
		})
	}
}

func TestRetentionSafe_RefusesOnlySchedulesThatSymfonyOvertakes(t *testing.T) {
	for _, test := range []struct {
		schedule, applicationPeriod string
		doctrine, amqp              bool
	}{
		{"H/15 7-19 * * 1-5", "168h", true, true},
		{"H/15 4-23 * * *", "168h", true, true},
		{"@daily", "168h", true, true},
		{"0 0 * * 1,4", "168h", false, false}, // each pause alone would be tolerated
		{"0 0 * * 1,3,5", "168h", true, true},
		{"H/15 * * * 1-2", "168h", false, false},
		{"H/15 * * 1-11 *", "168h", false, false},
		{"@weekly", "168h", false, false},
		{"@weekly", "8760h", true, true},
		{"@yearly", "3650d, period: 168h", true, true},
		{DefaultSchedule, "58h", true, true},
	} {
		for workQueue, want := range map[string]bool{"doctrine": test.doctrine, "amqp": test.amqp} {
			transports := strings.Replace(withFailureQueue("type: doctrine"), "doctrine", workQueue, 1)
			spec := declared(t, fmt.Sprintf("%spruning: {schedule: %q}\n  retention: {applicationPeriod: %s}",
				transports, test.schedule, test.applicationPeriod))
			safe := RetentionSafe(spec, Requirement(spec))
			must.Equal(t, safe.Reason == v1alpha1.ReasonSucceeded, want, workQueue, test, safe.Message)
			must.Equal(t, Requirement(spec).Required, Requirement(declared(t, transports)).Required, "window", test)
		}
	}
}

func TestEvaluate_PermitsSnapshotsOnlyForOneTable(t *testing.T) {
	for spec, want := range map[string]bool{
		withFailureQueue("type: doctrine"):                                         true,
		withFailureQueue("type: doctrine, queue: {name: failed}"):                  true,
		withFailureQueue("type: doctrine, queue: {table: failed_messages}"):        false,
		withFailureQueue("type: doctrine, queue: {secretRef: {name: db}}"):         false,
		withFailureQueue("type: doctrine, redelivery: {replayWindow: 1h}"):         false,
		withFailureQueue("type: doctrine}, {name: mail, type: amqp, inbox: false"): false,
	} {
		must.Equal(t, newWorld(t, spec).step().Renewal.Rule.SnapshotSpacing > 0, want, spec)
	}
}

func TestPlanRenewal_ReliesOnMaxAgeOnlyIfRetentionCoversIt(t *testing.T) {
	for maxAge, want := range map[string]bool{"48h": true, "720h": false} {
		spec := declared(t, withFailureQueue("type: doctrine, redelivery: {maxAge: "+maxAge+"}"))
		must.Equal(t, planRenewal(spec, true, nil).Rule.RequiredByMaxAge > 0, want, maxAge)
	}
}

// While deletion is suspended or blocked, PruningHealthy does not report these problems.
func TestRecordsRenewed_ReportsJobThatCannotStart(t *testing.T) {
	spec := declared(t, withFailureQueue("type: doctrine")+"pruning: {suspend: true}")
	status := &v1alpha1.RenewalStatus{LastScan: wholeSeconds(start), Deadline: hoursAgo(-100)}
	for cause, facts := range map[string]pruningState{
		"no node":   {NotStarted: "no node"},
		"quota":     {JobRejected: "quota"},
		"no UPDATE": {Role: RoleFacts{Denied: &errclass.Failure{Class: errclass.WaitingOnUser, Message: "no UPDATE"}}},
	} {
		renewed := renewalCondition(spec, status, facts.lastScan(), start)
		must.Equal(t, renewed.Reason, v1alpha1.ReasonRenewalIncomplete, cause)
		must.Contain(t, renewed.Message, cause)

		// Unreadable messages excuse a missed deadline only while the other records are renewed.
		facts.LastRun = &v1alpha1.PruningRun{Scan: &v1alpha1.ScanResult{Problem: "row 1", Unreadable: 1}}
		renewed = renewalCondition(spec, status, facts.lastScan(), status.Deadline.Add(time.Hour))
		must.Equal(t, renewed.Reason, v1alpha1.ReasonRenewalOverdue, cause)
	}
	must.Equal(t, pruningState{Role: RoleFacts{Denied: &errclass.Failure{Class: errclass.Transient}}}.lastScan(), nil, "transient failure")
}

func TestRecordsRenewed_NamesFieldThatSuspendsRenewal(t *testing.T) {
	spec := declared(t, withFailureQueue("type: doctrine")+"suspend: true")
	must.Contain(t, renewalCondition(spec, nil, nil, time.Time{}).Message, "Set spec.suspend to false")
}

func TestEvaluate_RefusesScheduleByEitherCondition(t *testing.T) {
	const mondayAndThursday, weekdays = "0 0 * * 1,4", "0 0 * * 1-5" // The longest intervals are 96h and 72h.
	for name, test := range map[string]struct {
		schedule, window string
		exceedsMaxPause  bool
		want             string
	}{
		"two intervals exceed seven days": {mondayAndThursday, "24h", false, v1alpha1.ReasonTooShort},
		"two intervals fit":               {weekdays, "24h", false, v1alpha1.ReasonSucceeded},
		"both conditions refuse":          {mondayAndThursday, "50h", true, v1alpha1.ReasonTooShort},
		"one interval fits":               {weekdays, "50h", false, v1alpha1.ReasonSucceeded},
		"one interval is too long":        {weekdays, "80h", true, v1alpha1.ReasonTooShort},
	} {
		t.Run(name, func(t *testing.T) {
			spec := fmt.Sprintf("%spruning: {schedule: %q}\n  redelivery: {maxDowntime: %s}", ordinary, test.schedule, test.window)
			w := newWorld(t, spec).step()
			safe := conditionOf(w.Decision, v1alpha1.ConditionRetentionSafe)
			must.Equal(t, safe.Reason, test.want, safe.Message)
			must.Equal(t, strings.Contains(safe.Message, "too rare"), test.want == v1alpha1.ReasonTooShort, safe.Message)
			maxPause := w.Renewal.Rule.MaxPause
			must.Equal(t, Schedule(w.inbox).LongestInterval() > maxPause, test.exceedsMaxPause, maxPause)
		})
	}
}

func TestEvaluate_GivesRefusedRetentionNoRequiredRetention(t *testing.T) {
	accepted := newWorld(t, ordinary).step()
	must.Equal(t, accepted.Renewal.Rule.Keep(), 56*time.Hour)
	for _, refused := range []string{"retention: {period: 1h}", "retention: {applicationPeriod: 24h}", "pruning: {schedule: '@weekly'}"} {
		w := newWorld(t, ordinary+refused).step()
		must.Equal(t, w.MayRenew, true, refused)
		must.Equal(t, w.Renewal.Rule.Required, 0, refused)
	}
}

// A recreated resource has no deadline of its own, but the run finds the row of the earlier one.
func TestRenewalOverdue_FollowsMissedDeadlineOfRun(t *testing.T) {
	failed := []v1alpha1.ScannedQueue{{Source: "messenger_messages", Queue: "failed", Messages: 1}}
	must.EqualList(t, newWorld(t, ordinary).scan(v1alpha1.ScanResult{Queues: failed}).warnings(), nil)

	w := newWorld(t, ordinary).scan(v1alpha1.ScanResult{Queues: failed, MissedDeadline: hoursAgo(5)})
	w.mustBe(v1alpha1.ConditionRecordsProtected, metav1.ConditionFalse, v1alpha1.ReasonRenewalOverdue, "late, at 2026-05-04T12:00:00Z")
	must.Equal(t, w.Status.Renewal.Deadline.Sub(start), w.Renewal.Rule.MaxPause.Truncate(time.Second))

	must.EqualList(t, w.annotate(v1alpha1.AcknowledgeAnnotation, w.Status.Warnings[0].ID).warnings(), nil)
	must.EqualList(t, w.advance(time.Hour).scan(v1alpha1.ScanResult{Queues: failed}).warnings(), nil)
}

func TestRenewalStatus_KeepsDeadlineUntilFirstScan(t *testing.T) {
	w := newWorld(t, ordinary).step()
	w.mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionUnknown, v1alpha1.ReasonPending)
	w.advance(168*time.Hour).mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionFalse, v1alpha1.ReasonRenewalOverdue)
	must.Equal(t, w.change(ordinary+"retention: {applicationPeriod: 1h}").Status.Renewal.Deadline, nil, "no scan could be in time")
}

func TestRecordsRenewed_AddsNoFullStopToSQL(t *testing.T) {
	const prefix = "The last scan of the queues failed, so some records may not be renewed: "
	for problem, want := range map[string]string{
		"no answer":                        "no answer.",
		"no answer.":                       "no answer.",
		"run ALTER ROLE pruner BYPASSRLS;": "run ALTER ROLE pruner BYPASSRLS;",
	} {
		renewed := renewalCondition(declared(t, ordinary), nil, &v1alpha1.ScanResult{Problem: problem}, start)
		must.Equal(t, renewed.Message, prefix+want)
	}
}

func TestRecordsRenewed_ReportsLateAndFailedScans(t *testing.T) {
	unreadable := v1alpha1.ScanResult{Problem: "row 1", Unreadable: 1}
	w := newWorld(t, ordinary).scan(unreadable)
	w.mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)

	w.advance(time.Hour).startRun()
	w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunFailed})
	w.mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionFalse, v1alpha1.ReasonRenewalIncomplete)

	late := w.Status.Renewal.Deadline.Add(time.Hour)
	w.advance(late.Sub(w.now)).mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionFalse, v1alpha1.ReasonRenewalOverdue)
	for range 2 {
		must.Equal(t, w.scan(unreadable).Status.Renewal.LastLateScan.Time, late)
		w.advance(time.Hour)
	}
}

func TestRenewalStatus_KeepsOutboxesUntilNextScan(t *testing.T) {
	w := newWorld(t, ordinary)
	outboxesAfter := func(scan *v1alpha1.ScanResult) int {
		w.advance(time.Hour).startRun()
		return len(w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunFailed, Scan: scan}).Status.Renewal.Outboxes)
	}
	must.Equal(t, outboxesAfter(&v1alpha1.ScanResult{Outboxes: []v1alpha1.ScannedOutbox{{Transport: "outbox"}}}), 1)
	must.Equal(t, outboxesAfter(nil), 1, "a run without a scan")
	must.Equal(t, outboxesAfter(&v1alpha1.ScanResult{}), 0, "a scan without the outbox")
}

func TestRecordsRenewed_IsTrueAfterScanThatRenewedNoRecord(t *testing.T) {
	w := newWorld(t, ordinary).scan(v1alpha1.ScanResult{})
	w.mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "in the scanned queues are renewed")
}

func TestRetentionSafe_AdvisesApplicationPeriodThatScheduleAccepts(t *testing.T) {
	w := newWorld(t, ordinary+"retention: {applicationPeriod: 24h}").step()
	w.mustBe(v1alpha1.ConditionRetentionSafe, metav1.ConditionFalse, v1alpha1.ReasonTooShort, "applicationPeriod to 57h")
	w.change(ordinary+"retention: {applicationPeriod: 56h}").
		mustBe(v1alpha1.ConditionRetentionSafe, metav1.ConditionFalse, v1alpha1.ReasonTooShort, "too rare")
	w.change(ordinary+"retention: {applicationPeriod: 57h}").
		mustBe(v1alpha1.ConditionRetentionSafe, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

func TestPlanRenewal_TakesLongerOfMaxAgeAndWindow(t *testing.T) {
	for limits, want := range map[string]time.Duration{
		"":                       math.MaxInt64,
		"maxAge: 2d":             2 * day,
		"window: 3d":             3 * day,
		"maxAge: 2d, window: 3d": 3 * day,
		"maxAge: 4d, window: 3d": 4 * day,
	} {
		spec := declared(t, withFailureQueue("type: doctrine, redelivery: {"+limits+"}"))
		must.Equal(t, planRenewal(spec, true, nil).MaxAge, want, limits)
	}
}

func TestRecordsRenewed_FailsOnlyIfRunFailedBeforeItsScan(t *testing.T) {
	after := func(run v1alpha1.PruningRun) metav1.Condition {
		w := newWorld(t, ordinary).step()
		w.startRun()
		return conditionOf(w.endRun(run).Decision, v1alpha1.ConditionRecordsRenewed)
	}
	scan := &v1alpha1.ScanResult{StartedAt: wholeSeconds(start)}
	mustBe(t, after(v1alpha1.PruningRun{Result: v1alpha1.RunRefused}), metav1.ConditionFalse, v1alpha1.ReasonRenewalIncomplete)
	mustBe(t, after(v1alpha1.PruningRun{Result: v1alpha1.RunFailed, Scan: scan}), metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	mustBe(t, after(v1alpha1.PruningRun{Result: v1alpha1.RunStopped}), metav1.ConditionUnknown, v1alpha1.ReasonPending, "No scan")
}
