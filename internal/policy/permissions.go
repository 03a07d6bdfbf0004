package policy

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// Permissions say what may be done now.
type Permissions struct {
	// MayRenew is true if a run may renew records.
	MayRenew bool
	// MayDelete is true if a new run may delete records.
	MayDelete bool
	// MayMigrate is true if the pending plan may be applied.
	MayMigrate bool
	// mayDryRun is true if a run may count the records that it would delete. It ignores
	// spec.pruning.suspend, so that the count can precede the decision to resume.
	mayDryRun bool
}

func permissions(in *inputs, gates deletionGates, loss *v1alpha1.LossStatus) Permissions {
	safe := deletionIsSafe(in, gates)
	return Permissions{
		MayRenew:   mayRenew(in),
		MayDelete:  safe && !in.spec.Pruning.Suspend,
		MayMigrate: mayMigrate(in, loss),
		mayDryRun:  safe,
	}
}

// deletionGates are the conditions that must all be True before a record is deleted.
type deletionGates struct{ database, schema, retention metav1.Condition }

// firstNotTrue returns the first gate that forbids deletion, or nil.
func (g deletionGates) firstNotTrue() *metav1.Condition {
	return g.first(func(status metav1.ConditionStatus) bool { return status != metav1.ConditionTrue })
}

// firstFalse returns the first gate that is False, or nil. A gate is Unknown only after an earlier one is
// False, or if the CLI has no database or has yet to migrate the table.
func (g deletionGates) firstFalse() *metav1.Condition {
	return g.first(func(status metav1.ConditionStatus) bool { return status == metav1.ConditionFalse })
}

func (g deletionGates) first(matches func(metav1.ConditionStatus) bool) *metav1.Condition {
	for _, gate := range []metav1.Condition{g.database, g.schema, g.retention} {
		if matches(gate.Status) {
			return &gate
		}
	}
	return nil
}

// deletionIsSafe reports whether a new run could delete records, were it not for spec.pruning.suspend. A
// deleted record cannot be restored, so any doubt about a needed record forbids it.
//
// A permitted run deletes only records that are older than Ages.PruneAfter, and that the lease rows no
// longer keep. It checks the table and the clock again.
func deletionIsSafe(in *inputs, gates deletionGates) bool {
	if in.facts.Cluster == nil {
		return false // A run might be active.
	}
	if gates.firstNotTrue() != nil {
		return false
	}
	tableFits := in.facts.Database.Schema.DeletionBlocker == nil // It has no extra column and lacks no index.
	roleMayDelete := in.facts.PruningRole.Denied == nil
	return specPermitsDeletion(in.spec) && tableFits && roleMayDelete
}

// specPermitsDeletion reports whether the spec asks for pruning, apart from spec.pruning.suspend.
func specPermitsDeletion(spec *v1alpha1.MessagingInboxSpec) bool {
	coversTransports := len(CoveredTransports(spec)) > 0
	return !spec.Suspend && coversTransports && scheduleError(spec) == nil
}

// mustStop reports whether the active run is no longer known to be safe, or its configuration is out of date.
// Trouble with the connection, the table or a privilege is no reason: the run checks those itself.
func mustStop(in *inputs, gates deletionGates) bool {
	run := in.jobs.Active
	if run == nil {
		return false
	}
	stuckWithOldSettings := run.NotStarted != "" && run.Outdated
	if run.SpecChanged || stuckWithOldSettings || in.facts.PruningRole.WrongDatabase {
		return true
	}
	if run.RenewOnly {
		return false
	}
	deletesTooEarly := run.Retention < in.ages.PruneAfter
	return gates.retention.Status != metav1.ConditionTrue || deletesTooEarly
}

// mayRenew reports whether a run may renew records. It depends on nothing that protects records from
// deletion, because renewal only keeps them longer, and Symfony's garbage collection does not wait.
func mayRenew(in *inputs) bool {
	if in.spec.Suspend || !in.renews {
		return false
	}
	return in.facts.Database.Schema.Renewable && !in.facts.PruningRole.deniesRenewal()
}

// MayMigrate returns Permissions.MayMigrate before the records and the Jobs are observed, because those
// observations need the table.
func MayMigrate(inbox *v1alpha1.MessagingInbox, facts *Facts, now time.Time) bool {
	in := newInputs(inbox, facts, now)
	return mayMigrate(in, detectLoss(in, detectPurges(in)))
}

func mayMigrate(in *inputs, loss *v1alpha1.LossStatus) bool {
	schema := in.facts.Database.Schema
	return schema.Failure == nil && !refusesNewTable(in, loss) && PermitsPlan(in.spec, schema.Plan)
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
