package standalone

import (
	"cmp"
	"context"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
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
	// Warning describes a gap in the coverage, such as a misspelled transport, or is empty.
	Warning string
}

// PlanPruning evaluates a manifest like Manifests, but leaves the scan of the queues to the run.
func PlanPruning(ctx context.Context, inbox *v1alpha1.MessagingInbox, env runconfig.Env) Pruning {
	all := asClusterResources([]*v1alpha1.MessagingInbox{inbox})
	result := checker{env: env}.evaluate(ctx, all[0].DeepCopy(), all)
	inbox = result.Inbox
	plan := Pruning{Refusal: refusal(inbox)}
	if plan.Refusal == nil || policy.MayRenew(&inbox.Spec, result.database) {
		plan.Run = new(runconfig.ForPrune(inbox, time.Now()))
		plan.Run.Prune.RenewOnly = plan.Refusal != nil
	}
	coverage := meta.FindStatusCondition(inbox.Status.Conditions, v1alpha1.ConditionCoverageComplete)
	if coverage.Status == metav1.ConditionFalse {
		plan.Warning = coverage.Message
	}
	return plan
}

func refusal(inbox *v1alpha1.MessagingInbox) *pruner.Report {
	results := inbox.Status.Conditions
	cause := cmp.Or(policy.Blocker(results, inbox.Generation), policy.DeletionHold(inbox.Status.Warnings),
		meta.FindStatusCondition(results, v1alpha1.ConditionPruningHealthy))
	report := &pruner.Report{
		Result: pruner.ResultRefused, Reason: cause.Reason, Message: cause.Message, DryRun: inbox.Spec.Pruning.DryRun,
	}
	switch {
	case cause.Type == v1alpha1.ConditionPruningHealthy && cause.Reason == v1alpha1.ReasonPending:
		return nil
	case cause.Type == v1alpha1.ConditionDatabaseReachable:
		report.Result = pruner.ResultFailed
	case cause.Reason == v1alpha1.ReasonPending:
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
