// Package check evaluates manifests without a cluster. It gathers the facts that the controller
// would gather for a new resource, and passes them to the same functions of package assessment.
// It never writes to a database.
package check

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/assessment"
	"github.com/messaginginbox/operator/internal/jobconfig"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/schedule"
)

// Result is the verdict on one manifest.
type Result struct {
	// Inbox is a copy of the manifest with the conditions and the retention status that the
	// controller would set.
	Inbox *v1alpha1.MessagingInbox
	// Unread lists the queries that failed. If there are any, Ready is not True.
	Unread []string
}

// Ready reports whether the Ready condition is True.
func (r Result) Ready() bool {
	return meta.IsStatusConditionTrue(r.Inbox.Status.Conditions, v1alpha1.ConditionReady)
}

// StopsPruning reports whether the controller would create no pruning Job, and returns the cause as
// the report of a run.
func (r Result) StopsPruning() (pruner.Report, bool) {
	conditions := r.Inbox.Status.Conditions
	cause := cmp.Or(assessment.Blocker(conditions, r.Inbox.Generation),
		meta.FindStatusCondition(conditions, v1alpha1.ConditionPruningHealthy))
	report := pruner.Report{
		Result: pruner.ResultRefused, Reason: cause.Reason, Message: cause.Message, DryRun: r.Inbox.Spec.Pruning.DryRun,
	}
	switch {
	case cause.Type == v1alpha1.ConditionDatabaseReachable:
		report.Result = pruner.ResultFailed
	case cause.Reason == v1alpha1.ReasonPlanPending:
		report.Message = "The inbox table is missing or incomplete. Run inbox migrate with this manifest."
	}
	return report, cause.Reason != v1alpha1.ReasonAwaitingRun
}

// Manifests evaluates the manifests as resources of one cluster. It inspects the database and the
// queues that env names. If env is nil, it opens no connection.
func Manifests(ctx context.Context, inboxes []*v1alpha1.MessagingInbox, env jobconfig.Env) []Result {
	results := make([]Result, 0, len(inboxes))
	all := ofOneCluster(inboxes)
	for i := range all {
		result := evaluate(ctx, all[i].DeepCopy(), ofItsTable(&all[i], all, env != nil), env)
		result.Inbox.UID = inboxes[i].UID // ofOneCluster may have set a placeholder.
		results = append(results, result)
	}
	return results
}

// evaluate sets the status of inbox. all are the manifests that share its table.
func evaluate(
	ctx context.Context, inbox *v1alpha1.MessagingInbox, all []v1alpha1.MessagingInbox, env jobconfig.Env,
) Result {
	spec := &inbox.Spec
	var seen inspected
	if env != nil {
		seen = inspectDatabase(ctx, inbox, specsOfTable(inbox, all), env)
	}
	facts, now := seen.facts, time.Now()
	observations := assessment.Observe(seen.probes, nil, now)
	requirement, overruled := assessment.ObservedRequirement(spec, observations)
	inbox.Status.Retention = assessment.RetentionStatus(spec, requirement)
	inbox.Status.Retention.OtherLeases = assessment.OtherLeases(seen.leases)
	inbox.Status.Transports = assessment.TransportStatuses(requirement)
	assessment.ShowObserved(inbox.Status.Transports, observations, now)

	safe := assessment.ObservedRetentionSafe(spec, requirement, observations, overruled)
	conditions := []metav1.Condition{
		assessment.WatchWritersOnce(safe, spec, seen.writers, seen.ahead, now),
		assessment.DatabaseReachable(facts),
		assessment.SchemaBeforeApply(spec, facts),
	}
	pruning := seen.pruning
	pruning.Blocker = expectedBlocker(conditions)
	pruning.TooShortForOthers = cmp.Or(assessment.TooShortForOthers(inbox, all), pruning.TooShortForOthers)
	pruning.ScheduleError = scheduleError(string(spec.Pruning.Schedule), spec.Pruning.TimeZone)
	var drills assessment.DrillFacts
	if ticks := spec.Drill.Schedule; ticks != nil {
		drills.ScheduleError = scheduleError(string(*ticks), spec.Pruning.TimeZone)
	}
	conditions = append(conditions,
		assessment.PruningHealthy(spec, pruning),
		assessment.RecordsRenewed(spec, nil, nil, now),
		assessment.CoverageComplete(spec, seen.coverage),
		assessment.TransportsObserved(spec, observations),
		assessment.TransactionShared(spec, nil), // The handlers' URLs are in Secrets.
		assessment.BusinessKeysEnforced(spec, seen.keys),
		assessment.ContractProven(spec, drills),
	)
	summary := assessment.Summarize(conditions, facts.Connection, facts.Schema.Failure)
	if ready := &summary[0]; ready.Status == metav1.ConditionTrue && len(seen.unread) > 0 {
		ready.Status, ready.Reason, ready.Message = metav1.ConditionUnknown, seen.whyUnread, seen.unread[0]
	}
	inbox.Status.Conditions = slices.Concat(summary, conditions)
	inbox.Generation = 0 // Matches the observedGeneration of the conditions.
	return Result{Inbox: inbox, Unread: seen.unread}
}

// expectedBlocker returns the condition that would stop the controller from pruning. A gate that is
// Unknown here (no database URL, or a plan that the controller would apply) is expected to open.
func expectedBlocker(gates []metav1.Condition) *metav1.Condition {
	gates = slices.Clone(gates)
	for i := range gates {
		if gates[i].Status == metav1.ConditionUnknown {
			gates[i].Status = metav1.ConditionTrue
		}
	}
	return assessment.Blocker(gates, 0)
}

func scheduleError(expression, timeZone string) *schedule.Error {
	_, err := schedule.Parse(expression, timeZone, 0)
	var refused *schedule.Error
	if err != nil && !errors.As(err, &refused) {
		refused = &schedule.Error{Reason: v1alpha1.ReasonInvalidSchedule, Message: err.Error()}
	}
	return refused
}
