package standalone

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/leasetable"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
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
	// Warnings name what would otherwise go unnoticed: undeclared transports, missing tables,
	// and leases that postpone deletion.
	Warnings []string
	// Locks names the sessions that have locked the table, or is empty.
	Locks string
	// NoRecords reports that the table was read before the run, and had no record of any transport.
	NoRecords bool

	notReady *metav1.Condition // Ready, unless it is True
	claim    *lease.Claim      // nil if the lease is not to be written
	leases   leasetable.Table
}

// reasonLeaseContested is the reason of a run whose manifest seems to share its lease with another.
const reasonLeaseContested = "LeaseContested"

// PlanPruning evaluates a manifest like Manifests, but leaves the scan of the queues to the run. A dry
// run writes nothing, and ignores spec.pruning.suspend.
func PlanPruning(ctx context.Context, inbox *v1alpha1.MessagingInbox, env runconfig.Env, dryRun bool) Pruning {
	if dryRun {
		inbox = inbox.DeepCopy()
		inbox.Spec.Pruning.Suspend = false
	}
	o := gather(ctx, inbox, env, dryRun)
	decision := evaluate(o)
	plan := Pruning{Locks: o.Locks, NoRecords: hasNoRecords(o.Facts.Records.Transports)}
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
	if claim := decision.PublishLease; claim != nil && !dryRun {
		plan.claim = claim
		plan.leases = o.LeaseTable()
		if o.Facts.Leases.Current.Contested(*claim) {
			plan.Refusal = &pruner.Report{Result: pruner.ResultFailed, Reason: reasonLeaseContested, Message: fmt.Sprintf(
				"The queues or transports of manifest %q were changed and then restored, so this run deletes nothing. "+
					"If you have corrected or reverted an edit, run the command again. "+
					"If several manifests have this name, they share lease %s: give each its own metadata.name.", inbox.Name, claim.ID)}
			if plan.Run != nil {
				plan.Run.Prune.RenewOnly = true
			}
		}
	}
	// Gaps that the manifest declares, such as inbox: false, are omitted: cron would mail them every hour.
	if policy.HasUndeclaredRecords(decision.MessagingInbox) {
		coverage := meta.FindStatusCondition(decision.Status.Conditions, v1alpha1.ConditionCoverageComplete)
		plan.Warnings = append(plan.Warnings, coverage.Message)
	}
	for _, table := range o.Facts.Database.Schema.MissingTables {
		plan.Warnings = append(plan.Warnings, queuescan.MissingTableWarning(table))
	}
	plan.Warnings = append(plan.Warnings, leaseWarnings(decision, o.Facts.Leases.Current)...)
	return plan
}

// hasNoRecords reports whether the sample saw every transport name in the table, and found no record.
func hasNoRecords(sample *policy.TransportSample) bool {
	sawAll := sample != nil && sample.All
	return sawAll && len(sample.Others) == 0 && len(sample.LastRecords) == 0
}

// leaseWarnings returns the warnings about leases that postpone deletion. A lowered retention is usually
// intended and can last for months, so only the first run after the change reports it. Every run does if
// it exceeds Symfony's retention: then it was a typo, or Symfony deletes records that are still required.
func leaseWarnings(decision *policy.Decision, leases *lease.Set) (messages []string) {
	reportLowered := false
	if claim := decision.PublishLease; claim != nil {
		if previous := leases.PreviousRetention(*claim); previous != nil {
			reportLowered = previous.IsNew || previous.Retention > decision.Spec.Retention.ApplicationPeriod.Duration()
		}
	}
	for _, w := range decision.Status.Warnings {
		isLowered := w.Reason == v1alpha1.ReasonPreviousRetention && reportLowered
		if w.Reason == v1alpha1.ReasonAbandonedLease || isLowered {
			messages = append(messages, w.Reason+": "+w.Message)
		}
	}
	return messages
}

// LeaseID returns the id of the lease that runs of the manifest write.
func LeaseID(inbox *v1alpha1.MessagingInbox) string { return lease.ID(inbox.Namespace, inbox.Name) }

// LowerLease replaces the longer retention of an earlier version of a manifest with the present one, and
// restarts the hold. It returns the new retention. If it changes nothing, it returns an error.
func LowerLease(ctx context.Context, inbox *v1alpha1.MessagingInbox, env runconfig.Env) (time.Duration, error) {
	id := LeaseID(inbox)
	o := gather(ctx, inbox, env, false)
	claim := evaluate(o).PublishLease
	if claim == nil {
		return 0, fmt.Errorf("lease %s is unchanged, because the table or its leases cannot be used; run inbox check to see why", id)
	}
	if o.Facts.Leases.Current.PreviousRetention(*claim) == nil {
		return 0, fmt.Errorf("lease %s is unchanged: it is this manifest's own, which can only be lowered, "+
			"and it has no longer retention than the manifest requires. If that retention is wrong, correct the manifest first", id)
	}
	claim.DropPrevious = true
	if err := (Pruning{claim: claim, leases: o.LeaseTable()}).PublishLease(ctx, env); err != nil {
		return 0, fmt.Errorf("lease %s cannot be written: %s", id, postgres.Classify(err).Message)
	}
	return claim.Retention, nil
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

// PublishLease writes the manifest's claim as the manager does, before Execute. A failure need not stop
// the run, because that would protect no record.
func (p Pruning) PublishLease(ctx context.Context, env runconfig.Env) error {
	if p.claim == nil {
		return nil
	}
	config, err := env.Database()
	if err != nil {
		return err
	}
	limits := postgres.Short()
	limits.ConnectTimeout = 0 // Unlike the manager, a run honors a longer connect_timeout.
	connection, err := config.Connect(ctx, limits)
	if err != nil {
		return err
	}
	defer func() { _ = connection.Close(context.WithoutCancel(ctx)) }() // any write is already committed
	return p.leases.Publish(ctx, connection, *p.claim)
}

// Execute runs the plan. The report is valid even if the error is not nil. It is Done only if the
// resource would be Ready, because nothing but the run monitors a manifest.
func (p Pruning) Execute(ctx context.Context, env runconfig.Env, progress func(pruner.Progress)) (pruner.Report, error) {
	if p.Run == nil {
		return *p.Refusal, nil
	}
	report, err := runner.Prune(ctx, *p.Run, env, progress)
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
