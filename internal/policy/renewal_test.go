package policy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/redelivery"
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
		{"0 0 * * 1,3,5", "168h", true, false},
		{"H/15 * * * 1-2", "168h", true, false},
		{"H/15 * * 1-11 *", "168h", false, false},
		{"@weekly", "168h", false, false},
		{"@weekly", "8760h", true, true},
		{"@yearly", "Never, period: 168h", true, true},
		{DefaultSchedule, "57h", true, true}, // the advised retention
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

func TestRenewalStatus_ReportsLateScanOfTheLease(t *testing.T) {
	spec := declared(t, withFailureQueue("type: doctrine"))
	policy, late := planRenewal(spec, 0, nil).Policy, start.AddDate(0, 0, 7)
	var state redelivery.ScanState
	for _, at := range []time.Time{start, late, late.Add(time.Minute)} {
		state = policy.Advance(state, redelivery.Scan{Start: at, End: at})
	}
	status := renewalStatus(spec, policy, state, nil, late)
	must.Equal(t, status.LastLateScan.Equal(timeOrNil(late)), true, status.LastLateScan)
	must.Equal(t, status.Deadline.After(late.AddDate(0, 0, 6)), true, status.Deadline)

	status.LastLateScan = nil // acknowledged
	must.Equal(t, renewalStatus(spec, policy, state, status, late).LastLateScan, nil)
}

func TestRenewalStatus_OmitsEndedHold(t *testing.T) {
	spec := declared(t, withFailureQueue("type: doctrine"))
	policy := planRenewal(spec, 0, nil).Policy
	state := policy.Advance(redelivery.ScanState{}, redelivery.Scan{Start: start, End: start})
	end := start.Add(132 * time.Second) // twice the handler time, plus the margin
	must.Equal(t, renewalStatus(spec, policy, state, nil, end.Add(-time.Second)).HoldUntil.Equal(timeOrNil(end)), true)
	must.Equal(t, renewalStatus(spec, policy, state, nil, end).HoldUntil, nil)
}

func TestRequirement_HasOneSnapshotOnlyForOneTable(t *testing.T) {
	for spec, want := range map[string]bool{
		withFailureQueue("type: doctrine"):                                         true,
		withFailureQueue("type: doctrine, queue: {name: failed}"):                  true,
		withFailureQueue("type: doctrine, queue: {table: failed_messages}"):        false,
		withFailureQueue("type: doctrine, queue: {secretRef: {name: db}}"):         false,
		withFailureQueue("type: doctrine, redelivery: {replayWindow: 1h}"):         false,
		withFailureQueue("type: doctrine}, {name: mail, type: amqp, inbox: false"): false,
	} {
		must.Equal(t, Requirement(declared(t, spec)).Scans.OneSnapshot, want, spec)
	}
}

func TestPlanRenewal_ReliesOnMaxAgeOnlyIfRetentionCoversIt(t *testing.T) {
	for maxAge, want := range map[string]bool{"48h": true, "720h": false} {
		spec := declared(t, withFailureQueue("type: doctrine, redelivery: {maxAge: "+maxAge+"}"))
		must.Equal(t, planRenewal(spec, 0, nil).Policy.Declared > 0, want, maxAge)
	}
}

func TestRenewalStatus_KeepsDeadlineUntilFirstScan(t *testing.T) {
	spec := declared(t, withFailureQueue("type: doctrine"))
	policy, created := planRenewal(spec, 0, nil).Policy, time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)
	status := renewalStatus(spec, policy, redelivery.ScanState{}, nil, created)
	must.Equal(t, renewalCondition(spec, status, nil, created).Reason, v1alpha1.ReasonPending)

	weekLater := created.Add(168 * time.Hour)
	status = renewalStatus(spec, policy, redelivery.ScanState{}, status, weekLater)
	must.Equal(t, renewalCondition(spec, status, nil, weekLater).Reason, v1alpha1.ReasonRenewalOverdue)

	spec.Retention.ApplicationPeriod = v1alpha1.ApplicationNeverDeletes
	must.Equal(t, renewalStatus(spec, planRenewal(spec, 0, nil).Policy, redelivery.ScanState{}, status, weekLater).Deadline, nil)
}

func TestRecordsRenewed_ReportsLateAndFailedScans(t *testing.T) {
	spec := declared(t, withFailureQueue("type: doctrine"))
	policy, scanned := planRenewal(spec, 0, nil).Policy, time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)
	status := renewalStatus(spec, policy, redelivery.ScanState{LastScan: scanned}, nil, scanned)
	killed := pruningState{LastRun: &v1alpha1.PruningRun{Result: v1alpha1.RunFailed}}.lastScan()
	must.Equal(t, renewalCondition(spec, status, killed, scanned).Reason, v1alpha1.ReasonRenewalIncomplete)

	late := status.Deadline.Add(time.Hour)
	must.Equal(t, renewalCondition(spec, status, killed, late).Reason, v1alpha1.ReasonRenewalOverdue)
	unreadable := &v1alpha1.ScanResult{Problem: "row 1", Unreadable: 1}
	must.Equal(t, renewalCondition(spec, status, unreadable, scanned).Reason, v1alpha1.ReasonSucceeded)

	for _, at := range []time.Time{late, late.Add(time.Hour)} {
		status = renewalStatus(spec, policy, redelivery.ScanState{LastScan: at}, status, at)
		must.Equal(t, status.LastLateScan.Time, late)
	}
}

// While deletion is suspended or blocked, PruningHealthy does not report these problems.
func TestRecordsRenewed_ReportsJobThatCannotStart(t *testing.T) {
	spec := declared(t, withFailureQueue("type: doctrine")+"pruning: {suspend: true}")
	policy := planRenewal(spec, 0, nil).Policy
	status := renewalStatus(spec, policy, redelivery.ScanState{LastScan: start}, nil, start)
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

func TestRenewalStatus_KeepsOutboxesUntilNextScan(t *testing.T) {
	d := &Decision{Resource: Load(&v1alpha1.MessagingInbox{})}
	outboxesAfter := func(scan *v1alpha1.ScanResult) int {
		run := &v1alpha1.PruningRun{Job: "run", Result: v1alpha1.RunFailed, Scan: scan}
		d.recordPruningRuns(PruningJobs{Ended: []EndedRun{{Result: run}}})
		d.Status.Renewal = renewalStatus(&d.Spec, redelivery.RenewalPolicy{}, redelivery.ScanState{}, d.Status.Renewal, start)
		return len(d.Status.Renewal.Outboxes)
	}
	must.Equal(t, outboxesAfter(&v1alpha1.ScanResult{Outboxes: []v1alpha1.ScannedOutbox{{Transport: "outbox"}}}), 1)
	must.Equal(t, outboxesAfter(nil), 1, "a run without a scan")
	must.Equal(t, outboxesAfter(&v1alpha1.ScanResult{}), 0, "a scan without the outbox")
}

func TestRecordsRenewed_NamesFieldThatSuspendsRenewal(t *testing.T) {
	spec := declared(t, withFailureQueue("type: doctrine")+"suspend: true")
	must.Contain(t, renewalCondition(spec, nil, nil, time.Time{}).Message, "Set spec.suspend to false")
}

func TestRecordsRenewed_IsTrueOnlyAfterStoredScan(t *testing.T) {
	w := newWorld(t, ordinary).step()
	empty := w.facts.Leases.Current
	w.startRun()
	scan := &v1alpha1.ScanResult{Queues: []v1alpha1.ScannedQueue{{Source: "messenger_messages"}}} // It renewed no record.
	w.scannedAt(start)
	w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunDone, Scan: scan})
	w.mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)

	w.facts.Leases.Current = empty // The table is reset.
	w.step().mustBe(v1alpha1.ConditionRecordsRenewed, metav1.ConditionUnknown, v1alpha1.ReasonPending, "the lease has no scan")
}
