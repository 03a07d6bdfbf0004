package policy

import (
	"cmp"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
)

// databaseReachable reports whether the operator has a usable connection.
func databaseReachable(facts DatabaseFacts) metav1.Condition {
	const conditionType = v1alpha1.ConditionDatabaseReachable
	switch {
	case !facts.Inspected:
		return isUnknown(conditionType, v1alpha1.ReasonNotInspected, "The database was not inspected.")
	case facts.Connection != nil:
		return isFalse(conditionType, facts.Connection.Reason, "%s", facts.Connection.Message)
	default:
		return isTrue(conditionType, v1alpha1.ReasonSucceeded, "Connected to %s.", facts.Target)
	}
}

// CheckResolvedSchema returns a failure if the search_path no longer leads to the managed table. After a
// DROP or a REVOKE, it can fall through to another application's inbox, which must not be pruned.
func CheckResolvedSchema(inbox *v1alpha1.MessagingInbox, resolved string) *errclass.Failure {
	managed := inbox.Status.Schema
	if managed == nil || managed.TableID == "" {
		return nil
	}
	previous, sameName := strings.CutSuffix(managed.Table, "."+string(inbox.Spec.Table.Name))
	if !sameName || previous == resolved {
		return nil
	}
	return &errclass.Failure{Class: errclass.WaitingOnUser, Reason: v1alpha1.ReasonAmbiguousTable, Message: fmt.Sprintf(
		"The inbox was %s, but the search_path now leads to schema %s. Set spec.database.schema to the workers' schema.",
		managed.Table, resolved)}
}

// updateSchema records the table's identity and plan. A missing table that had records is a loss.
func (e *evaluation) updateSchema() {
	schema := &e.facts.Database.Schema
	if schema.WasMissing {
		if e.hadRecords(e.History, e.earliest) {
			e.History = e.History.AfterDrop(e.clock, e.ProtectedAge())
		}
		e.endHarmlessLoss()
		e.recreateRefusal = e.refuseNewTable(e.evidence())
	}
	// Without a connection or an inspection, keep the last status, because CheckResolvedSchema depends on it.
	if !e.connected {
		return
	}
	before := e.Status.Schema
	if schema.Failure != nil && before != nil {
		return
	}
	e.Status.Schema = &v1alpha1.SchemaStatus{
		Table: e.tableName(), TableID: schema.TableID, Plan: schema.Plan,
	}
	if before != nil && before.TableID != schema.TableID {
		for i := range e.Status.Transports {
			e.Status.Transports[i].LastRecord = nil
		}
	}
}

// schemaReady reports whether the table meets the contract.
func (e *evaluation) schemaReady() metav1.Condition {
	const conditionType = v1alpha1.ConditionSchemaReady
	schema := e.facts.Database.Schema
	switch {
	case !e.connected:
		return isUnknown(conditionType, v1alpha1.ReasonNotInspected, "The table was not inspected.")
	case schema.Failure != nil:
		return isFalse(conditionType, schema.Failure.Reason, "%s", schema.Failure.Message)
	case schema.Usable():
		return isTrue(conditionType, v1alpha1.ReasonSucceeded, "%s",
			joinSentences("Table "+e.tableName()+" has the required columns and unique key.", e.describeSchema()))
	case e.recreateRefusal != "":
		return isFalse(conditionType, v1alpha1.ReasonRecordsLost, "%s", e.recreateRefusal)
	case schema.ApplyFailure != nil:
		return isFalse(conditionType, schema.ApplyFailure.Reason, "%s", schema.ApplyFailure.Message)
	case schema.Building != "":
		return isFalse(conditionType, v1alpha1.ReasonProgressing, "%s", schema.Building)
	case e.awaitsMigration():
		return isUnknown(conditionType, v1alpha1.ReasonPending, "%s", e.describeSchema())
	case awaitsApproval(&e.Spec, schema.Plan):
		return isFalse(conditionType, v1alpha1.ReasonApprovalRequired, "%s", e.describeSchema())
	default:
		return isFalse(conditionType, schema.Reason, "%s", e.describeSchema())
	}
}

// awaitsMigration reports whether the CLI has found a plan that the controller would have applied by now.
func (e *evaluation) awaitsMigration() bool { return e.facts.Standalone && e.mayMigrate() }

func awaitsApproval(spec *v1alpha1.MessagingInboxSpec, plan *v1alpha1.PlanStatus) bool {
	return spec.Migration.Policy == v1alpha1.MigrationPolicyPlan && plan != nil && spec.Migration.ApprovedPlan != plan.Digest
}

// describeSchema returns the first violation, or else every advisory, and the state of the plan.
func (e *evaluation) describeSchema() string {
	schema := e.facts.Database.Schema
	return joinSentences(cmp.Or(firstOf(schema.Violations), strings.Join(schema.Advisories, " ")), e.planAdvice())
}

// planAdvice returns the next step for a pending plan, or "".
func (e *evaluation) planAdvice() string {
	spec := &e.Spec
	schema := e.facts.Database.Schema
	advice := e.wording()
	switch plan := schema.Plan; {
	case plan == nil:
		return ""
	case schema.Building != "":
		return schema.Building
	case spec.Migration.Policy == v1alpha1.MigrationPolicyVerify:
		return "spec.migration.policy is Verify, so the table is only verified. " +
			"Create or change it with a migration of your application. " + advice.findPlanSQL
	case spec.Suspend:
		return "Set spec.suspend to false to apply " + advice.planSQL + "."
	case schema.ApplyFailure != nil:
		return "The migration failed: " + schema.ApplyFailure.Message
	case awaitsApproval(spec, plan):
		return "Review " + advice.planSQL + " and set spec.migration.approvedPlan: " + plan.Digest
	default:
		return advice.applyPlan
	}
}

// tableName omits the schema while it is unresolved, that is, without a connection.
func (r *Resource) tableName() string {
	if r.SchemaName == "" {
		return string(r.Spec.Table.Name)
	}
	return r.SchemaName + "." + string(r.Spec.Table.Name)
}
