package policy

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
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

// planRenewal derives the renewal settings from the spec, the number of queue tables and the age at
// which records were seen to be deleted. history may be nil.
func planRenewal(spec *v1alpha1.MessagingInboxSpec, queueTables int, history *lossdetect.History) RenewalPlan {
	if !Renews(spec, queueTables) {
		return RenewalPlan{}
	}
	application := spec.Retention.ApplicationPeriod.Duration()
	if history != nil && history.EarlyPurge != nil {
		application = min(application, history.EarlyPurge.Age)
	}
	rule := leaseRule(spec, application)
	if RetentionSafe(spec, Requirement(spec)).Status != metav1.ConditionTrue {
		rule.Required = 0
	}
	plan := RenewalPlan{Enabled: true, Rule: rule, MaxAge: math.MaxInt64, MaxDowntime: spec.Redelivery.GetMaxDowntime()}
	for _, transport := range ScannedTransports(spec) {
		if _, maxAge := DeclaredMaxAge(transport); maxAge != nil {
			plan.MaxAge = min(plan.MaxAge, maxAge.Duration.Duration)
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
	if byMaxAge := redelivery.Require(transports); redelivery.Protects(cappedRetention(spec, required), byMaxAge, margin) {
		rule.RequiredByMaxAge, _ = byMaxAge.WithMargin(margin)
	}
	if inOneTable(spec) {
		rule.SnapshotSpacing = redelivery.SnapshotSpacing(transports, margin)
	}
	// Scans have no deadline if Symfony never deletes records, or if no scan could be in time.
	if application != v1alpha1.ApplicationNeverDeletes.Duration() {
		rule.MaxPause = max(application-*required, 0)
	}
	return rule
}

// recordScan adds the scan of a run to the status.
func recordScan(status *v1alpha1.RenewalStatus, scan *v1alpha1.ScanResult) {
	status.Outboxes = scan.Outboxes
	if scan.StartedAt == nil {
		return
	}
	// The run knows the scans of an earlier resource or of cron. The status knows the deadline of the first scan.
	if scan.MissedDeadline != nil || status.Deadline.Before(scan.StartedAt) {
		status.LastLateScan = scan.StartedAt
	}
	status.LastScan = scan.StartedAt
	status.Deadline = nil // updateRenewal sets the next one.
}

// updateRenewal plans the renewal, and sets the deadline of the next scan.
func (e *evaluation) updateRenewal() {
	e.Renewal = planRenewal(&e.Spec, e.State.QueueTables, e.History)
	if !e.Renewal.Enabled || e.facts.Standalone { // The run of a manifest reports a missed deadline itself.
		e.Status.Renewal = nil
		return
	}
	status := cmp.Or(e.Status.Renewal, &v1alpha1.RenewalStatus{})
	e.Status.Renewal = status
	switch maxPause := e.Renewal.Rule.MaxPause; {
	case maxPause == 0:
		status.Deadline = nil
	case status.LastScan != nil:
		status.Deadline = wholeSeconds(status.LastScan.Add(maxPause))
	case status.Deadline == nil: // The first scan gets as much time as any other.
		status.Deadline = wholeSeconds(e.clock.Add(maxPause))
	}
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

func timeOrNil(t time.Time) *metav1.Time {
	if t.IsZero() {
		return nil
	}
	return wholeSeconds(t)
}

// recordsRenewed reports the last run's renewal, unless a problem with the database or the table prevents
// further runs.
func (e *evaluation) recordsRenewed() metav1.Condition {
	if !e.Renewal.Enabled {
		return omitted(v1alpha1.ConditionRecordsRenewed)
	}
	database := &e.facts.Database
	renewed := renewalCondition(&e.Spec, e.Status.Renewal, cmp.Or(e.facts.Scan, e.pruning.lastScan()), e.clock)
	if renewed.Status == metav1.ConditionFalse {
		return renewed
	}
	preventsRuns := database.Inspected && !database.Schema.Renewable
	if renewed.Reason == v1alpha1.ReasonSuspended || !preventsRuns {
		return renewed
	}
	gate := v1alpha1.ConditionSchemaReady
	if database.Connection != nil {
		gate = v1alpha1.ConditionDatabaseReachable
	}
	return isUnknown(renewed.Type, v1alpha1.ReasonBlocked, "Nothing is renewed while %s is False.", gate)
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
		problem = "The last scan of the queues failed, so some records may not be renewed: " + strings.TrimSuffix(scan.Problem, ".") + "."
	}
	const resume = "Set spec.suspend to false to resume."
	switch {
	case status.Deadline != nil && now.After(status.Deadline.Time):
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
