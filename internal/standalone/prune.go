package standalone

import (
	"context"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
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
	// Warning describes a gap in the coverage, such as a misspelled transport, or is empty.
	Warning string
}

// PlanPruning evaluates a manifest like Manifests, but leaves the scan of the queues to the run.
func PlanPruning(ctx context.Context, inbox *v1alpha1.MessagingInbox, env runconfig.Env) Pruning {
	decision := evaluate(gather(ctx, inbox, env))
	var plan Pruning
	if decision.MayDelete || decision.MayRenew {
		plan.Run = new(runconfig.ForPrune(decision))
	}
	if !decision.MayDelete {
		plan.Refusal = refusal(decision.Refusal, inbox.Spec.Pruning.DryRun)
	}
	coverage := meta.FindStatusCondition(decision.Status.Conditions, v1alpha1.ConditionCoverageComplete)
	if coverage.Status == metav1.ConditionFalse {
		plan.Warning = coverage.Message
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

// Execute runs the plan. The report is valid even if the error is not nil.
func (p Pruning) Execute(ctx context.Context, env runconfig.Env, progress func(pruner.Progress)) (pruner.Report, error) {
	if p.Run == nil {
		return *p.Refusal, nil
	}
	report, err := runner.Prune(ctx, *p.Run, env, progress)
	if p.Refusal != nil && report.Result == pruner.ResultDone {
		report.Result, report.Reason, report.Message = p.Refusal.Result, p.Refusal.Reason, p.Refusal.Message
	}
	return report, err
}
