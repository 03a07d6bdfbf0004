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
// A permitted run deletes only records that are older than Resource.PruneAfter, and that the lease
// rows no longer keep. It checks the table and the clock again.
func (e *evaluation) mayDelete() bool { return !e.Spec.Pruning.Suspend && e.mayDryRun() }

// mayDryRun reports whether a run may count the records that it would delete. It ignores
// spec.pruning.suspend, so that the count can precede the decision to resume.
func (e *evaluation) mayDryRun() bool {
	if e.facts.Cluster == nil {
		return false // A run might be active.
	}
	if e.failingGate() != nil {
		return false
	}
	tableFits := e.pruning.TableBlocker == nil // It has no extra column and lacks no index.
	roleMayDelete := e.facts.PruningRole.Denied == nil
	return e.specPermitsDeletion() && tableFits && roleMayDelete
}

// specPermitsDeletion reports whether the spec asks for pruning, apart from spec.pruning.suspend.
func (e *evaluation) specPermitsDeletion() bool {
	coversTransports := len(CoveredTransports(&e.Spec)) > 0
	return !e.Spec.Suspend && coversTransports && e.pruning.ScheduleError == nil
}

// mustWait reports whether a permitted run cannot start yet. Runs never overlap.
func (e *evaluation) mustWait() bool { return e.State.PruneJobs.Active() }

// mustStop reports whether an active run is no longer known to be safe, or its configuration is out of date.
// Trouble with the connection, the table or a privilege is no reason: the run checks those itself.
func (e *evaluation) mustStop(run *ActiveRun) bool {
	if run.SpecChanged || e.facts.PruningRole.WrongDatabase {
		return true
	}
	if run.RenewOnly {
		return false
	}
	retentionSafe := e.condition(v1alpha1.ConditionRetentionSafe).Status == metav1.ConditionTrue
	deletesTooEarly := run.Retention < e.PruneAfter()
	return !retentionSafe || deletesTooEarly
}

// mayRenew reports whether a run may renew records. It depends on nothing that protects records from
// deletion, because renewal only keeps them longer, and Symfony's garbage collection does not wait.
func (e *evaluation) mayRenew() bool {
	if e.Spec.Suspend {
		return false
	}
	if !Renews(&e.Spec, e.State.QueueTables) {
		return false // There is no queue to scan.
	}
	return e.facts.Database.Schema.Renewable && !e.facts.PruningRole.deniesRenewal()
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
	if spec.Migration.Policy == v1alpha1.MigrationPolicyPlan {
		return spec.Migration.ApprovedPlan == plan.Digest
	}
	return spec.Migration.Policy == v1alpha1.MigrationPolicyApply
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
