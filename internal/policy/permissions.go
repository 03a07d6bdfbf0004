package policy

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// deletionGates must all be True before a record is deleted.
var deletionGates = []string{
	v1alpha1.ConditionDatabaseReachable, v1alpha1.ConditionSchemaReady, v1alpha1.ConditionRetentionSafe,
}

// mayDelete reports whether a new run may delete records. A deleted record cannot be restored, so any
// doubt about a needed record forbids it.
//
// A permitted run deletes only records that are older than both Resource.PruneAfter and the
// safe cutoff of the queue scans. It checks the table, the clock and the leases again.
func (e *evaluation) mayDelete() bool {
	switch {
	case e.facts.Cluster == nil: // A run might be active.
	case e.Spec.Suspend || e.Spec.Pruning.Suspend: // With spec.pruning.dryRun, a permitted run only counts.
	case len(CoveredTransports(&e.Spec)) == 0:
	case e.pruning.ScheduleError != nil:
	case e.failingGate() != nil:
	case e.pruning.TableBlocker != nil: // An extra column or a missing index.
	case deletionHold(e.Status.Warnings) != nil: // MaxAgeExceeded, StatusUnreadable or a long Backlog
	case e.pruning.blockedByLeases(): // A lease is unbounded or unreadable.
	case e.facts.PruningRole.Denied != nil:
	default:
		return true
	}
	return false
}

// mustWait reports whether a permitted run cannot start yet. Runs never overlap, and after a restart the
// first probes may still raise the required retention. Both trigger a reconcile when they finish.
func (e *evaluation) mustWait() bool { return e.State.PruneJobs.Active() || !e.Observations.Complete() }

// mustStop reports whether an active run is no longer known to be safe, or its configuration is out of date.
// Trouble with the connection, the table or a privilege is no reason: the run checks those itself.
func (e *evaluation) mustStop(run *ActiveRun) bool {
	if run.SpecChanged || e.facts.PruningRole.WrongDatabase {
		return true
	}
	if run.RenewOnly {
		return false
	}
	return e.condition(v1alpha1.ConditionRetentionSafe).Status != metav1.ConditionTrue ||
		deletionHold(e.Status.Warnings) != nil || e.pruning.blockedByLeases() || e.PruneAfter() > run.Retention
}

// mayRenew reports whether a run may renew records. It depends on nothing that protects records from
// deletion, because renewal only keeps them longer, and Symfony's garbage collection does not wait.
func (e *evaluation) mayRenew() bool {
	switch {
	case e.Spec.Suspend || e.Spec.Pruning.DryRun:
	case !renews(&e.Spec, e.State.QueueTables):
	case !e.facts.Database.Schema.Renewable:
	case e.facts.PruningRole.deniesRenewal():
	default:
		return true
	}
	return false
}

// mayMigrate reports whether the pending plan may be applied now.
func (e *evaluation) mayMigrate() bool {
	schema := e.facts.Database.Schema
	return schema.Failure == nil && e.recreateRefusal == "" && PermitsPlan(&e.Spec, schema.Plan)
}

// PermitsPlan reports whether the spec permits a plan, which may be nil. A migration that has started
// continues as long as it does.
func PermitsPlan(spec *v1alpha1.MessagingInboxSpec, plan *v1alpha1.PlanStatus) bool {
	if spec.Suspend || plan == nil {
		return false
	}
	return spec.Schema.Policy == v1alpha1.SchemaPolicyApply ||
		spec.Schema.Policy == v1alpha1.SchemaPolicyPlan && spec.Schema.ApprovedPlan == plan.Digest
}

// failingGate returns the first deletion gate that is not True, or nil.
func (e *evaluation) failingGate() *metav1.Condition {
	for _, gate := range deletionGates {
		if c := e.condition(gate); c.Status != metav1.ConditionTrue {
			return c
		}
	}
	return nil
}
