package policy

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestEvaluate_CoalescesMissedTicksWithoutOverlap(t *testing.T) {
	w := newWorld(t, everyMinute).advance(3 * time.Hour)
	w.startRun()
	must.Equal(t, w.advance(5*time.Minute).StartRun, nil, "while a run is active")
	w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunDone}).startRun() // One more run covers the five ticks.
	must.Equal(t, w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunDone}).StartRun, nil)
	must.Equal(t, w.Status.Pruning.NextRun.Sub(w.now), time.Minute)
}

func TestEvaluate_StartsFirstRenewalBeforeTick(t *testing.T) {
	w := newWorld(t, ordinary+"pruning: {schedule: '0 0 * * *'}")
	w.step().startRun()
	must.Equal(t, w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunDone}).StartRun, nil, "after the first run")
}

func TestEvaluate_ReportsOverdueRun(t *testing.T) {
	w := newWorld(t, everyMinute).step()
	w.advance(w.startRun().MaxDuration).mustBe(v1alpha1.ConditionPruningHealthy, metav1.ConditionUnknown, v1alpha1.ReasonPending)
	w.advance(overdueSlack).mustBe(v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunFailed, "maxDuration")
	before := conditionOf(w.Decision, v1alpha1.ConditionPruningHealthy)
	must.Equal(t, conditionOf(w.advance(time.Hour).Decision, v1alpha1.ConditionPruningHealthy), before, "an hour later")
}

func TestEvaluate_ReportsWhyNothingIsScheduled(t *testing.T) {
	const orders = "transports: [{name: orders, type: amqp}]\n  "
	for _, test := range []struct {
		spec         string
		status       metav1.ConditionStatus
		reason, says string
	}{
		{orders + "pruning: {suspend: true}", "Unknown", "Suspended", "spec.pruning.suspend"},
		{orders + "pruning: {schedule: '0 0 30 2 *'}", "False", "InvalidSpec", "never fires"},
		{orders + "pruning: {schedule: '61 * * * *'}", "False", "InvalidSpec", "61 * * * *"},
		{orders + "pruning: {timeZone: Mars/Olympus}", "False", "InvalidSpec", "Mars/Olympus"},
		{"transports: [{name: orders, type: amqp, inbox: false}]\n  retention: {period: 1s}", "Unknown", "Blocked", "No transport"},
	} {
		w := newWorld(t, test.spec).step()
		w.mustBe(v1alpha1.ConditionPruningHealthy, test.status, test.reason, test.says)
		must.Equal(t, w.StartRun == nil && w.Status.Pruning.NextRun == nil, true, test.spec)
	}
}

func TestEvaluate_RefusesUnsafeRequest(t *testing.T) {
	for _, test := range []struct{ spec, kind, want string }{
		{"suspend: true", v1alpha1.RequestPrune, "spec.suspend"},
		{"suspend: true", v1alpha1.RequestDryRun, "spec.suspend"},
		{"pruning: {suspend: true}", v1alpha1.RequestPrune, "spec.pruning.suspend"},
		{"pruning: {suspend: true}\n  retention: {period: 1h}", v1alpha1.RequestDryRun, "RetentionSafe is False (TooShort)"},
		{"retention: {period: 1h}", v1alpha1.RequestPrune, "RetentionSafe is False (TooShort)"},
		{"migration: {policy: Verify}", v1alpha1.RequestDryRun, "SchemaReady is False"},
		{"", "drill", "must start with prune@ or dry-run@"},
	} {
		w := newWorld(t, ordinary+test.spec)
		if strings.HasPrefix(test.spec, "migration") {
			w.facts.Database.Schema = missingTable()
		}
		request := w.annotate(v1alpha1.RequestAnnotation, test.kind+"@1").Status.LastRequest
		must.Equal(t, request.Result, string(v1alpha1.RunRefused), test.spec)
		must.Contain(t, request.Message, test.want)
		must.Equal(t, w.StartRun != nil && w.StartRun.Requested, false, test.spec)
	}
}

func TestEvaluate_ReportsRunThatCannotBeStopped(t *testing.T) {
	w := newWorld(t, everyMinute).step()
	w.startRun().SpecChanged = true
	w.step().mustBe(v1alpha1.ConditionPruningHealthy, metav1.ConditionUnknown, v1alpha1.ReasonPending)
	w.facts.Cluster.Pruning.StopRejection = "forbidden"
	w.step().mustBe(v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunFailed,
		"(forbidden). Run kubectl -n shop delete job prune.")
}

func TestEvaluate_StartsRequestedKindOfRun(t *testing.T) {
	for kind, want := range map[string]Run{
		v1alpha1.RequestPrune:  {Requested: true},
		v1alpha1.RequestDryRun: {Requested: true, DryRun: true},
	} {
		must.Equal(t, *newWorld(t, ordinary).annotate(v1alpha1.RequestAnnotation, kind+"@1").StartRun, want, kind)
	}
}

func TestEvaluate_StartsDryRunWhilePruningIsSuspended(t *testing.T) {
	for _, transports := range []string{ordinary, "transports: [{name: orders, type: amqp}]\n  "} {
		w := newWorld(t, transports+"pruning: {suspend: true}").annotate(v1alpha1.RequestAnnotation, v1alpha1.RequestDryRun+"@1")
		must.Equal(t, w.Status.LastRequest, nil, transports)
		must.Equal(t, *w.StartRun, Run{Requested: true, DryRun: true}, transports)
		must.Equal(t, w.MayDelete, false, transports)
	}
}

func TestEvaluate_NamesWhyDryRunIsRefusedWhilePruningIsSuspended(t *testing.T) {
	w := newWorld(t, ordinary+"pruning: {suspend: true}")
	w.facts.Cluster.Pruning.StartRejection = "exceeded quota"
	must.Contain(t, w.annotate(v1alpha1.RequestAnnotation, v1alpha1.RequestDryRun+"@1").Status.LastRequest.Message, "exceeded quota")
}

func TestRecordRuns_KeepsDryRunOutOfPruningStatus(t *testing.T) {
	run := v1alpha1.PruningRun{Result: v1alpha1.RunDone, Cutoff: hoursAgo(100), RowsDeleted: 9}
	d := RecordRuns(newWorld(t, ordinary).inbox, PruningJobs{Ended: []EndedRun{{Result: &run, DryRun: true}}})
	must.Equal(t, *d.Status.Pruning, v1alpha1.PruningStatus{})
}

func TestOutcome_KeepsBothCausesIfScanAndDeletionFail(t *testing.T) {
	_, message := EndedRun{Result: &v1alpha1.PruningRun{
		Result: v1alpha1.RunFailed, Message: "The table is locked.", Scan: &v1alpha1.ScanResult{Problem: "Redis is down."},
	}}.Outcome()
	must.Equal(t, message, "The table is locked. The scan failed: Redis is down.")
}

func TestEvaluate_StartsNoSecondRun(t *testing.T) {
	w := newWorld(t, ordinary)
	w.facts.Cluster.Pruning.Started = "new"
	must.Equal(t, w.step().StartRun, nil, "after a Job was created")
	must.Equal(t, w.Status.Pruning.ActiveJob, "new")

	w = newWorld(t, ordinary)
	w.step().startRun()
	deleteStatus(w)
	must.Equal(t, w.step().StartRun, nil, "after the status was deleted")
	must.Equal(t, w.Status.Pruning.ActiveJob, "prune")
}

func TestEvaluate_StartsOneRunAfterMissedDeadline(t *testing.T) {
	failed := v1alpha1.PruningRun{Result: v1alpha1.RunFailed}
	w := newWorld(t, ordinary+"pruning: {schedule: '0 0 * * *'}").step()
	for range 2 {
		deadline := w.scan(v1alpha1.ScanResult{}).Status.Renewal.Deadline
		w.advance(deadline.Sub(w.now) - time.Minute).startRun()
		must.Equal(t, w.endRun(failed).advance(time.Minute).StartRun, nil, "at the deadline")

		w.advance(time.Minute).mustBe(v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
		w.step().startRun() // The run is due until its Job exists.
		must.Equal(t, w.endRun(failed).StartRun, nil, "after the run")
		must.Equal(t, w.advance(time.Minute).StartRun, nil, "a minute later")
		w.mustWarn("RenewalOverdue critical")
		w.advance(day)
	}
}

func TestEvaluate_RepeatsStoppedRunOnlyIfScheduled(t *testing.T) {
	for job, repeats := range map[string]bool{"prune": false, "earlier": true} {
		w := newWorld(t, everyMinute)
		w.inbox.Status.LastRequest = &v1alpha1.RequestStatus{Job: job}
		w.step().startRun()
		w.step().facts.Cluster.Pruning.Stopped = "prune"
		w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunStopped})
		must.Equal(t, w.StartRun != nil, repeats, "the last request started Job", job)
		must.EqualList(t, w.Events, []Event{{Reason: "RunStopped", Action: "Prune", Message: "Job prune was stopped."}})
	}
}

func TestRequest_IsAnsweredOnce(t *testing.T) {
	w := newWorld(t, everyMinute)
	w.inbox.Status.LastRequest = &v1alpha1.RequestStatus{ID: "prune@1", Result: string(v1alpha1.RunDone)}
	must.Equal(t, w.annotate(v1alpha1.RequestAnnotation, "prune@1").StartRun.Requested, false)
	must.Equal(t, w.annotate(v1alpha1.RequestAnnotation, "prune@2").StartRun.Requested, true)
}

func TestIsRequestedDryRun_MatchesJobAndKind(t *testing.T) {
	for request, want := range map[v1alpha1.RequestStatus]bool{
		{ID: "dry-run@1", Job: "a"}: true,
		{ID: "dry-run@1", Job: "b"}: false,
		{ID: "prune@1", Job: "a"}:   false,
	} {
		inbox := &v1alpha1.MessagingInbox{Status: v1alpha1.MessagingInboxStatus{LastRequest: &request}}
		must.Equal(t, IsRequestedDryRun(inbox, "a"), want, request)
	}
}
