package policy

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// require computes the requirement of the transports, which are in the order of the spec.
func require(spec *v1alpha1.MessagingInboxSpec, transports []redelivery.Transport) redelivery.Requirement {
	if len(ScannedTransports(spec)) == 0 {
		return redelivery.Require(transports)
	}
	return redelivery.RequireWithRenewal(transports, redelivery.Threshold(spec.Redelivery.GetMaxDowntime()))
}

// inOneTable reports whether a message can wait nowhere but in one scanned Doctrine table.
func inOneTable(spec *v1alpha1.MessagingInboxSpec) bool {
	scanned := ScannedTransports(spec)
	if len(scanned) == 0 {
		return false
	}
	for i, t := range declaredTransports(spec) {
		declared := &spec.Transports[i]
		inTable := t.Type == redelivery.Doctrine && canScan(declared) && queueLocation(declared) == queueLocation(scanned[0])
		declaresRedelivery := t.Window.IsSet() || t.ReplayWindow.Value > 0 // from a place that no scan sees
		waitsElsewhere := t.Redelivers() && !inTable
		if waitsElsewhere || declaresRedelivery {
			return false
		}
	}
	return true
}

// RenewalPlan holds the settings of pruner.Renewal. It is zero if no queue is scanned.
type RenewalPlan struct {
	Enabled     bool          `json:"enabled"`
	Rule        lease.Rule    `json:"rule"`
	MaxAge      time.Duration `json:"maxAge"`
	MaxDowntime time.Duration `json:"maxDowntime"`
}

// planRenewal derives the renewal settings from the spec. If records were seen to be deleted before
// applicationPeriod, scans must follow that age instead.
func planRenewal(spec *v1alpha1.MessagingInboxSpec, renews bool, purges purges) RenewalPlan {
	if !renews {
		return RenewalPlan{}
	}
	application := spec.Retention.GetApplicationPeriod()
	if _, purge := purges.youngest(); purge != nil {
		application = min(application, purge.Age.Duration)
	}
	rule := leaseRule(spec, application)
	if RetentionSafe(spec, Requirement(spec)).Status != metav1.ConditionTrue {
		rule.Required = 0
	}
	plan := RenewalPlan{Enabled: true, Rule: rule, MaxAge: math.MaxInt64, MaxDowntime: spec.Redelivery.GetMaxDowntime()}
	for _, transport := range ScannedFailuresAndOutboxes(spec) {
		if maxAge, isDeclared := declaredMaxAge(transport); isDeclared {
			plan.MaxAge = min(plan.MaxAge, maxAge)
		}
	}
	return plan
}

// leaseRule returns the rule of a spec whose runs scan. application is the age at which Symfony deletes records.
func leaseRule(spec *v1alpha1.MessagingInboxSpec, application time.Duration) lease.Rule {
	transports := declaredTransports(spec)
	margin := spec.Retention.GetMarginPercent()
	rule := lease.Rule{Threshold: redelivery.Threshold(spec.Redelivery.GetMaxDowntime())}
	required := requiredRetention(spec, redelivery.RequireWithRenewal(transports, rule.Threshold))
	if required == nil {
		return rule
	}
	rule.Required = *required
	if byMaxAge := redelivery.Require(transports); redelivery.Protects(cappedRetention(spec, *required), byMaxAge, margin) {
		rule.RequiredByMaxAge, _ = byMaxAge.WithMargin(margin)
	}
	if inOneTable(spec) {
		rule.SnapshotSpacing = redelivery.SnapshotSpacing(transports, margin)
	}
	// Scans have no deadline if no scan could be in time. That includes a purge younger than the required
	// retention, which is a critical ForeignPurge.
	rule.MaxPause = max(application-*required, 0)
	return rule
}

// recordScans returns the stored status, which may be nil, with the scans of the ended runs.
func recordScans(stored *v1alpha1.RenewalStatus, ended []EndedRun) *v1alpha1.RenewalStatus {
	status := stored
	for _, run := range ended {
		if !run.DryRun && run.Result.Scan != nil {
			status = new(recordScan(*cmp.Or(status, &v1alpha1.RenewalStatus{}), run.Result.Scan))
		}
	}
	return status
}

// recordScan returns the status with the scan of a run.
func recordScan(status v1alpha1.RenewalStatus, scan *v1alpha1.ScanResult) v1alpha1.RenewalStatus {
	status.Outboxes = scan.Outboxes
	if scan.StartedAt == nil {
		return status
	}
	// The run knows the scans of an earlier resource or of cron. The status knows the deadline of the first scan.
	if scan.MissedDeadline != nil || status.Deadline.Before(scan.StartedAt) {
		status.LastLateScan = scan.StartedAt
	}
	status.LastScan = scan.StartedAt
	status.Deadline = nil // It was the deadline of this scan.
	return status
}

// renewalStatus returns the result of all scans, and the deadline of the next. It is nil if no queue is scanned.
func renewalStatus(in *inputs, plan RenewalPlan, scan *v1alpha1.ScanResult) *v1alpha1.RenewalStatus {
	if !plan.Enabled || in.facts.Standalone { // The run of a manifest reports a missed deadline itself.
		return nil
	}
	recorded := cmp.Or(recordScans(in.stored.Renewal, in.jobs.Ended), &v1alpha1.RenewalStatus{})
	return &v1alpha1.RenewalStatus{
		LastScan:     recorded.LastScan,
		Deadline:     nextDeadline(recorded, plan.Rule.MaxPause, in.clock),
		LastLateScan: remainingLateScan(in, recorded, scan),
		Outboxes:     recorded.Outboxes,
	}
}

// nextDeadline returns the time by which the next scan must complete, or nil if there is none.
func nextDeadline(recorded *v1alpha1.RenewalStatus, maxPause time.Duration, now time.Time) *metav1.Time {
	switch {
	case maxPause == 0:
		return nil
	case recorded.LastScan != nil:
		return wholeSeconds(recorded.LastScan.Add(maxPause))
	default: // The first scan gets as much time as any other.
		return cmp.Or(recorded.Deadline, wholeSeconds(now.Add(maxPause)))
	}
}

// missedDeadline reports whether the status, which may be nil, has a deadline that has passed.
func missedDeadline(status *v1alpha1.RenewalStatus, now time.Time) bool {
	return status != nil && status.Deadline != nil && now.After(status.Deadline.Time)
}

// scanOf returns the scan of a run. Both may be nil.
func scanOf(run *v1alpha1.PruningRun) *v1alpha1.ScanResult {
	return cmp.Or(run, &v1alpha1.PruningRun{}).Scan
}

// lastScan returns the scan of the last run, or nil. A run that cannot start, or that ended in an
// error before it scanned, counts as a failed scan.
func (f pruningState) lastScan() *v1alpha1.ScanResult {
	obstacle := cmp.Or(f.NotStarted, f.JobRejected)
	if f.Role.deniesRenewal() && !Inconclusive(f.Role.Denied) {
		obstacle = "spec.database.pruningSecretRef: " + f.Role.Denied.Message
	}
	switch run := f.LastRun; {
	case obstacle != "":
		return &v1alpha1.ScanResult{Problem: "the run could not start. " + obstacle}
	case run == nil:
		return nil
	case run.Scan == nil && (run.Result == v1alpha1.RunFailed || run.Result == v1alpha1.RunRefused):
		return &v1alpha1.ScanResult{Problem: fmt.Sprintf("Job %s: %s", run.Job, run.Message)}
	default:
		return run.Scan
	}
}

// recordsRenewed reports the last run's renewal, unless a problem with the database or the table prevents
// further runs.
func recordsRenewed(in *inputs, gates deletionGates, status *v1alpha1.RenewalStatus, pruning pruningState) metav1.Condition {
	if !in.renews {
		return omitted(v1alpha1.ConditionRecordsRenewed)
	}
	database := &in.facts.Database
	renewed := renewalCondition(in.spec, status, cmp.Or(in.facts.Scan, pruning.lastScan()), in.clock)
	if renewed.Status == metav1.ConditionFalse {
		return renewed
	}
	preventsRuns := database.Inspected && !database.Schema.Renewable
	if renewed.Reason == v1alpha1.ReasonSuspended || !preventsRuns {
		return renewed
	}
	gate := gates.schema
	if database.Connection != nil {
		gate = gates.database
	}
	return isUnknown(renewed.Type, v1alpha1.ReasonBlocked, "Nothing is renewed while %s is %s.", gate.Type, gate.Status)
}

// renewalCondition reports whether the records of waiting messages are being renewed. status is nil for
// a standalone manifest, and scan is nil if the last run did not scan.
func renewalCondition(
	spec *v1alpha1.MessagingInboxSpec, status *v1alpha1.RenewalStatus, scan *v1alpha1.ScanResult, now time.Time,
) metav1.Condition {
	const conditionType = v1alpha1.ConditionRecordsRenewed
	status = cmp.Or(status, &v1alpha1.RenewalStatus{})
	scan = cmp.Or(scan, &v1alpha1.ScanResult{})
	var problem string
	if scanFailed(scan) {
		problem = "The last scan of the queues failed, so some records may not be renewed: " + display.EndSentence(scan.Problem)
	}
	const resume = "Set spec.suspend to false to resume."
	switch {
	case missedDeadline(status, now):
		next := cmp.Or(problem, checkBeforeRetry)
		if spec.Suspend {
			next = resume
		}
		return isFalse(conditionType, v1alpha1.ReasonRenewalOverdue,
			"Renewal was due at %s, so Symfony may have deleted records of waiting messages. %s",
			instantText(status.Deadline.Time), next)
	case spec.Suspend:
		return isUnknown(conditionType, v1alpha1.ReasonSuspended, "Renewal is suspended. %s", resume)
	case problem != "":
		return isFalse(conditionType, v1alpha1.ReasonRenewalIncomplete, "%s", problem)
	case status.LastScan != nil:
		return isTrue(conditionType, v1alpha1.ReasonSucceeded, "The records of %s are renewed.", scannedMessages(scan))
	case len(scan.Queues) > 0: // The scan was read-only.
		return isUnknown(conditionType, v1alpha1.ReasonPending,
			"The records of %s can be renewed. A check cannot tell whether runs do so.", scannedMessages(scan))
	default:
		return isUnknown(conditionType, v1alpha1.ReasonPending, "No scan of the queues has completed yet.")
	}
}

// scannedMessages names the messages whose records a scan renews, as in "the messages in public.failed".
func scannedMessages(scan *v1alpha1.ScanResult) string {
	var sources []string
	for _, queue := range scan.Queues {
		sources = append(sources, queue.Source)
	}
	slices.Sort(sources)
	messages := "the messages"
	if scan.Unreadable > 0 {
		messages = "the readable messages"
	}
	return messages + " in " + cmp.Or(joinNames(slices.Compact(sources)), "the scanned queues")
}

// unverifiedMaxAges returns a caveat that lists the unscanned failure transports, or "".
func unverifiedMaxAges(requirement redelivery.Requirement) string {
	var names []string
	for _, window := range requirement.Windows {
		for _, term := range window.Terms {
			if window.Counts() && term.Name == redelivery.TermFailureStay && !slices.Contains(names, term.Transport) {
				names = append(names, term.Transport)
			}
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(" The maxAge of %s is declared but not verified by a scan.", joinNames(names))
}
