package policy

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// require computes the requirement of the transports, which are in the order of the spec.
func require(spec *v1alpha1.MessagingInboxSpec, transports []redelivery.Transport) redelivery.Requirement {
	scanned := ScannedTransports(spec)
	if len(scanned) == 0 {
		return redelivery.Require(transports)
	}
	oneSnapshot := true
	for i, t := range transports {
		declared := &spec.Transports[i]
		inTable := t.Type == redelivery.Doctrine && canScan(declared) && queueLocation(declared) == queueLocation(scanned[0])
		waitsElsewhere := t.Redelivers() && !inTable
		declaresRedelivery := t.Window.IsSet() || t.ReplayWindow.Value > 0 // from a place that no scan sees
		if waitsElsewhere || declaresRedelivery {
			oneSnapshot = false
		}
	}
	return redelivery.RequireWithRenewal(transports, redelivery.NewScans(spec.Redelivery.GetMaxDowntime(), oneSnapshot))
}

// hasDeadline reports whether scans have a deadline. They have none if Symfony never deletes records,
// or if no scan could renew them in time, which RetentionSafe reports.
func hasDeadline(policy redelivery.RenewalPolicy, applicationPeriod time.Duration) bool {
	return policy.Lag > 0 && applicationPeriod > policy.Lag &&
		applicationPeriod < v1alpha1.ApplicationNeverDeletes.Duration()
}

// RenewalPlan holds the settings of pruner.Renewal. It is zero if no queue is scanned.
type RenewalPlan struct {
	Policy      redelivery.RenewalPolicy `json:"policy"`
	Scope       string                   `json:"scope"`
	MaxAge      time.Duration            `json:"maxAge"`
	MaxDowntime time.Duration            `json:"maxDowntime"`
	Collected   time.Duration            `json:"collected"`
}

// planRenewal derives the renewal settings from the spec, the number of queue tables and the age at
// which records were seen to be deleted. history may be nil.
func planRenewal(spec *v1alpha1.MessagingInboxSpec, queueTables int, history *lossdetect.History) RenewalPlan {
	if !Renews(spec, queueTables) {
		return RenewalPlan{}
	}
	transports := declaredTransports(spec)
	margin := spec.Retention.GetMarginPercent()
	requirement := require(spec, transports)
	scanned := ScannedTransports(spec)
	maxDowntime := spec.Redelivery.GetMaxDowntime()
	plan := RenewalPlan{Policy: requirement.RenewalPolicy(margin), MaxAge: math.MaxInt64, MaxDowntime: maxDowntime}
	if len(scanned) == 0 { // Undeclared tables affect the safe cutoff, but not the required retention.
		plan.Policy = redelivery.RequireWithRenewal(transports, redelivery.NewScans(maxDowntime, false)).RenewalPolicy(margin)
	}
	limit := cappedRetention(spec, requiredRetention(spec, requirement))
	if declared := redelivery.Require(transports); redelivery.Protects(limit, declared, margin) {
		plan.Policy.Declared, _ = declared.WithMargin(margin)
	}
	application := spec.Retention.ApplicationPeriod.Duration()
	if history != nil && history.EarlyPurge != nil {
		application = min(application, history.EarlyPurge.Age)
	}
	// A second table shortens the deadline. The safe cutoff does not rely on this: a run counts the tables itself.
	if separate := plan.Policy.WithoutSnapshot(); queueTables > 1 && hasDeadline(separate, application) {
		plan.Policy = separate
	}
	if hasDeadline(plan.Policy, application) {
		plan.Policy.ApplicationPeriod = application
	}
	plan.Collected = min(application, redelivery.DefaultInboxRetention) // A verdict must not rely on a declaration.
	scope := CoveredTransports(spec)
	for _, transport := range scanned {
		scope = append(scope, queueLocation(transport))
		if _, maxAge := DeclaredMaxAge(transport); maxAge != nil {
			plan.MaxAge = min(plan.MaxAge, maxAge.Duration.Duration)
		}
	}
	for _, table := range NamedTables(spec) {
		scope = append(scope, "table "+table)
	}
	slices.Sort(scope)
	plan.Scope = fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q", slices.Compact(scope))))
	return plan
}

// updateRenewal plans the renewal and copies the scan state from the lease. The last known state stays
// while the leases cannot be read.
func (e *evaluation) updateRenewal() {
	e.Renewal = planRenewal(&e.Spec, e.State.QueueTables, e.History)
	leases := e.facts.Leases.Current
	if e.Renewal.Scope == "" {
		e.Status.Renewal = nil
	}
	if e.Renewal.Scope == "" || leases == nil {
		return
	}
	state := leases.ScanState(e.Lease, e.Renewal.Scope)
	if e.facts.Standalone && state.LastScan.IsZero() {
		return // A manifest has no deadline for its first scan.
	}
	e.Status.Renewal = renewalStatus(&e.Spec, e.Renewal.Policy, state, e.Status.Renewal, e.clock)
	if e.ownsManifestLease() {
		// A manifest does not say who runs it, or when. Its run reports a missed deadline itself.
		e.Status.Renewal.Deadline = nil
		e.Status.Renewal.LastLateScan = nil
	}
}

// renewalStatus describes the scan state. previous is the last status, or nil.
func renewalStatus(
	spec *v1alpha1.MessagingInboxSpec, policy redelivery.RenewalPolicy, state redelivery.ScanState,
	previous *v1alpha1.RenewalStatus, now time.Time,
) *v1alpha1.RenewalStatus {
	status := &v1alpha1.RenewalStatus{LastScan: timeOrNil(state.LastScan)}
	if now.Before(state.HoldUntil) && state.SafeCutoff.Before(state.LastScan.Add(-Period(spec))) {
		status.HoldUntil = timeOrNil(state.HoldUntil)
	}
	previous = cmp.Or(previous, &v1alpha1.RenewalStatus{})
	status.Outboxes = previous.Outboxes
	switch late := timeOrNil(state.LastLate); {
	case previous.Deadline.Before(status.LastScan): // A run does not know the deadline of the first scan.
		status.LastLateScan = status.LastScan
	case late != nil && (previous.LastScan == nil || previous.LastScan.Before(late)):
		status.LastLateScan = late
	default: // The lease keeps a late scan after its warning has ended.
		status.LastLateScan = previous.LastLateScan
	}
	if policy.ApplicationPeriod == 0 {
		return status // Scans have no deadline.
	}
	switch {
	case !state.LastScan.IsZero():
		status.Deadline = timeOrNil(policy.Deadline(state, policy.ApplicationPeriod))
	case previous.Deadline != nil:
		status.Deadline = previous.Deadline
	default: // The first scan gets as much time as any other.
		status.Deadline = timeOrNil(policy.Deadline(redelivery.ScanState{LastScan: now}, policy.ApplicationPeriod))
	}
	return status
}

// lastScan returns the scan of the last run, or nil. A run that cannot start, or that ended in an
// error before it scanned, counts as an incomplete scan.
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
	if e.Renewal.Scope == "" {
		return omitted(v1alpha1.ConditionRecordsRenewed)
	}
	database := &e.facts.Database
	renewed := renewalCondition(&e.Spec, e.Status.Renewal, cmp.Or(e.facts.Scan, e.pruning.lastScan()), e.clock)
	if renewed.Status == metav1.ConditionFalse {
		return renewed
	}
	if e.facts.Standalone && renewed.Status == metav1.ConditionTrue {
		renewed = e.lastRenewal()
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

// lastRenewal is RecordsRenewed for a check that found a stored scan and no problem. Only the lease of a
// deployed resource has a deadline, which shows that runs continue.
func (e *evaluation) lastRenewal() metav1.Condition {
	const conditionType = v1alpha1.ConditionRecordsRenewed
	status := e.Status.Renewal
	last := "Records were last renewed at " + instantText(status.LastScan.Time)
	if e.ownsManifestLease() {
		return isUnknown(conditionType, v1alpha1.ReasonPending, "%s. A check cannot tell whether runs continue.%s", last, holdNote(status))
	}
	return isTrue(conditionType, v1alpha1.ReasonSucceeded, "%s.%s", last, holdNote(status))
}

// holdNote returns a space and a sentence about the hold, or "".
func holdNote(status *v1alpha1.RenewalStatus) string {
	if status.HoldUntil == nil {
		return ""
	}
	return fmt.Sprintf(" Deletion is on hold until %s, because a message that no scan has seen may still need an old record.",
		instantText(status.HoldUntil.Time))
}

// renewalCondition reports whether the records of waiting messages are being renewed. status is nil if
// the lease has not been read, and scan is nil if the last run did not scan.
func renewalCondition(
	spec *v1alpha1.MessagingInboxSpec, status *v1alpha1.RenewalStatus, scan *v1alpha1.ScanResult, now time.Time,
) metav1.Condition {
	const conditionType = v1alpha1.ConditionRecordsRenewed
	status = cmp.Or(status, &v1alpha1.RenewalStatus{})
	scan = cmp.Or(scan, &v1alpha1.ScanResult{})
	var problem string
	if scanFailed(scan) {
		problem = "The last scan of the queues is incomplete, so some records may not be renewed: " + strings.TrimSuffix(scan.Problem, ".") + "."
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
		return isTrue(conditionType, v1alpha1.ReasonSucceeded, "The records of %s are renewed.%s", scannedMessages(scan), holdNote(status))
	case len(scan.Queues) > 0: // The scan was read-only, or the table has been reset since.
		return isUnknown(conditionType, v1alpha1.ReasonPending,
			"The records of %s can be renewed, but the lease has no scan yet.", scannedMessages(scan))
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
