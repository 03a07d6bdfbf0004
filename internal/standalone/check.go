// Package standalone evaluates manifests without a cluster. It gathers the facts that the controller
// would gather for a new resource, and passes them to the same functions of package policy.
// Only Pruning.Execute writes to a database.
package standalone

import (
	"cmp"
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/internal/schedule"
)

// Result is the verdict on one manifest.
type Result struct {
	// Inbox is a copy of the manifest with the conditions and the retention status that the
	// controller would set.
	Inbox *v1alpha1.MessagingInbox
	// Scan is the result of a read-only scan of the queues, or nil if they were not scanned.
	Scan *v1alpha1.ScanResult
	// Unread lists the queries that failed. If there are any, Ready is not True.
	Unread []string

	database policy.DatabaseFacts
}

// Ready reports whether the Ready condition is True.
func (r Result) Ready() bool {
	return meta.IsStatusConditionTrue(r.Inbox.Status.Conditions, v1alpha1.ConditionReady)
}

// Manifests evaluates the manifests as resources of one cluster. It inspects the database and the
// queues that env names. If env is nil, it opens no connection. It ignores a manifest's status,
// except for the lease id.
func Manifests(ctx context.Context, inboxes []*v1alpha1.MessagingInbox, env runconfig.Env) []Result {
	results := make([]Result, 0, len(inboxes))
	all := asClusterResources(inboxes)
	for i := range all {
		sharing := sharingTable(&all[i], all, env != nil)
		results = append(results, checker{env: env, scan: true}.evaluate(ctx, all[i].DeepCopy(), sharing))
	}
	return results
}

// checker evaluates manifests.
type checker struct {
	// env names the connections. If nil, none is opened.
	env runconfig.Env
	// scan enables a read-only scan of the queues.
	scan bool
}

// evaluate sets the status of inbox. all are the manifests that share its table.
func (c checker) evaluate(ctx context.Context, inbox *v1alpha1.MessagingInbox, all []v1alpha1.MessagingInbox) Result {
	spec, status := &inbox.Spec, &inbox.Status
	var seen inspected
	if c.env != nil {
		seen = inspectDatabase(ctx, inbox, specsOfTable(inbox, all), c.env)
	}
	facts, now := seen.facts, time.Now()
	observations := policy.Observe(seen.probes, nil, nil, now)
	requirement, _ := policy.ObservedRequirement(spec, observations)
	resource := policy.Load(inbox)
	resource.SetRequirement(requirement, now)
	resource.SetTransports(requirement, observations)
	resource.InheritLease(seen.leases, observations)
	var pruning policy.PruningFacts
	resource.ProtectPeers(&pruning, peersOf(inbox, all), &seen.leases)
	resource.Save()
	setRenewalStatus(inbox, seen.leases, observations)

	results := []metav1.Condition{
		resource.RetentionSafe(observations, now),
		policy.DatabaseReachable(facts),
		policy.SchemaBeforeApply(spec, facts),
	}
	var scan *v1alpha1.ScanResult
	if c.scan && policy.MayRenew(spec, facts) {
		scan = c.scanQueues(ctx, inbox)
	}
	events := policy.WarningFacts{Observations: observations, Scan: scan, Now: now}
	resource.EndPastEvents(events) // The lease keeps a late scan forever.
	status.Warnings = resource.Warnings(events)
	pruning.Blocker = cmp.Or(expectedBlocker(results), policy.DeletionHold(status.Warnings))
	_, pruning.ScheduleError = schedule.Parse(string(spec.Pruning.Schedule), spec.Pruning.TimeZone, 0)
	results = append(results,
		policy.RecordsProtected(status.Warnings),
		policy.PruningHealthy(spec, pruning),
		policy.UnlessRenewalBlocked(policy.RecordsRenewed(spec, status.Renewal, scan, now), facts),
		policy.CoverageComplete(spec, seen.coverage),
		policy.TransportsObserved(spec, observations),
		policy.TransactionShared(spec, nil), // The handlers' URLs are in Secrets.
		policy.BusinessKeysEnforced(spec, seen.keys),
	)
	summary := policy.Summarize(results, facts.Connection, facts.Schema.Failure)
	if ready := &summary[0]; ready.Status == metav1.ConditionTrue && len(seen.unread) > 0 {
		ready.Status, ready.Reason, ready.Message = metav1.ConditionUnknown, seen.whyUnread, seen.unread[0]
	}
	inbox.Status.Conditions = slices.DeleteFunc(slices.Concat(summary, results), policy.IsOmitted)
	policy.Sort(inbox.Status.Conditions)
	return Result{Inbox: inbox, Scan: scan, Unread: seen.unread, database: facts}
}

// setRenewalStatus copies the scan state from the resource's lease.
func setRenewalStatus(inbox *v1alpha1.MessagingInbox, leases lease.Set, observations policy.Observations) {
	spec, status := &inbox.Spec, &inbox.Status
	verdict := leases.Evaluate(lease.Deletion{ID: policy.LeaseID(inbox), Transports: policy.CoveredTransports(spec)})

	// A manifest without a lease id has only the scan state that CLI runs wrote. That state is
	// obsolete once an operator scans the queues under its own lease.
	obsolete := status.Retention.Lease == "" && verdict.HeldBy != ""
	plan := policy.PlanRenewal(spec, observations, nil)
	if state := leases.ScanState(policy.LeaseID(inbox), plan.Scope); !state.LastScan.IsZero() && !obsolete {
		status.Renewal = policy.RenewalStatus(spec, plan.Policy, state, nil, leases.Now)
	}
}

// scanQueues executes the renewal step of the resource's Job as a dry run.
func (c checker) scanQueues(ctx context.Context, inbox *v1alpha1.MessagingInbox) *v1alpha1.ScanResult {
	config := runconfig.ForPrune(inbox, time.Now())
	config.Prune.RenewOnly, config.Prune.DryRun = true, true
	report, _ := runner.Prune(ctx, config, c.env, nil) // The report describes the error.
	if report.Result != pruner.ResultDone {
		return &v1alpha1.ScanResult{Problem: report.Message}
	}
	return policy.ScanResult(report.Scan)
}

// expectedBlocker returns the condition that would stop the controller from pruning. Unknown
// conditions count as True. Here they only mean that no database URL was given, or that the
// controller has yet to migrate the table.
func expectedBlocker(gates []metav1.Condition) *metav1.Condition {
	gates = slices.Clone(gates)
	for i := range gates {
		if gates[i].Status == metav1.ConditionUnknown {
			gates[i].Status = metav1.ConditionTrue
		}
	}
	return policy.Blocker(gates, 0)
}
