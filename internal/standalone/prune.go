package standalone

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
)

// Pruning describes the scheduled run that the controller would start for a manifest.
type Pruning struct {
	// Run is the configuration of the Job, or nil if no Job would be created. If Refusal is set too,
	// the Job only renews records.
	Run *runconfig.Config
	// Refusal reports why no record may be deleted. It is nil if deletion is allowed.
	Refusal *pruner.Report
	// Warnings name what would otherwise go unnoticed: undeclared transports and missing tables.
	Warnings []string
	// Locks names the sessions that have locked the table, or is empty.
	Locks string
	// NoRecords reports that the table was read before the run, and had no record of any transport.
	NoRecords bool

	notReady    *metav1.Condition // Ready, unless it is True
	connections runconfig.Connections
}

// PlanPruning evaluates a manifest like Manifests, but leaves the scan of the queues to the run. A dry
// run writes nothing, and ignores spec.pruning.suspend.
func PlanPruning(ctx context.Context, inbox *v1alpha1.MessagingInbox, env runconfig.Env, dryRun bool) Pruning {
	if dryRun {
		inbox = inbox.DeepCopy()
		inbox.Spec.Pruning.Suspend = false
	}
	o := gather(ctx, inbox, env, dryRun)
	decision := evaluate(o)
	plan := Pruning{Locks: o.Locks, NoRecords: o.Facts.Records.TableIsEmpty(), connections: env.ForCLI(inbox.Spec.Database)}
	if decision.MayDelete || decision.MayRenew {
		plan.Run = new(runconfig.ForPrune(decision))
		plan.Run.Prune.DryRun = dryRun
	}
	if !decision.MayDelete {
		plan.Refusal = refusal(decision.Refusal, dryRun)
	}
	if ready := meta.FindStatusCondition(decision.Status.Conditions, v1alpha1.ConditionReady); ready.Status != metav1.ConditionTrue {
		plan.notReady = ready
	}
	// Gaps that the manifest declares, such as batch handlers, are omitted: cron would mail them every hour.
	if policy.HasUndeclaredRecords(decision.MessagingInbox) {
		coverage := meta.FindStatusCondition(decision.Status.Conditions, v1alpha1.ConditionCoverageComplete)
		plan.Warnings = append(plan.Warnings, coverage.Message)
	}
	for _, table := range o.Facts.Database.Schema.MissingTables {
		plan.Warnings = append(plan.Warnings, queuescan.MissingTableWarning(table))
	}
	return plan
}

// refusal describes the condition that forbids deletion.
func refusal(cause *metav1.Condition, dryRun bool) *pruner.Report {
	report := &pruner.Report{Result: pruner.ResultRefused, Reason: cause.Reason, Message: cause.Message, DryRun: dryRun}
	switch {
	case cause.Type == v1alpha1.ConditionDatabaseReachable:
		report.Result = pruner.ResultFailed
	case cause.Type == v1alpha1.ConditionSchemaReady && cause.Reason == v1alpha1.ReasonPending:
		report.Message = "The inbox table is missing or incomplete. Run inbox migrate with this manifest."
	}
	return report
}

// Execute runs the plan. The report is valid even if the error is not nil. It is Done only if the
// resource would be Ready, because nothing but the run monitors a manifest.
func (p Pruning) Execute(ctx context.Context, progress func(pruner.Progress)) (pruner.Report, error) {
	if p.Run == nil {
		return *p.Refusal, nil
	}
	report, err := runner.Prune(ctx, *p.Run, p.connections, progress)
	if report.Result != pruner.ResultDone {
		return report, err
	}
	switch {
	case p.Refusal != nil:
		report.Result = p.Refusal.Result
		report.Reason = p.Refusal.Reason
		report.Message = p.Refusal.Message
	case p.notReady != nil:
		report.Result = pruner.ResultFailed
		report.Reason = p.notReady.Reason
		// The cause comes last, because it can end with a statement to copy.
		report.Message += fmt.Sprintf(" The resource would not be Ready (%s): %s", p.notReady.Reason, p.notReady.Message)
	}
	return report, err
}
