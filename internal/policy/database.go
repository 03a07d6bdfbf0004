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

// schemaStatus returns the table's identity and plan. Without a connection or an inspection, it keeps the
// stored status, because CheckResolvedSchema depends on it.
func schemaStatus(in *inputs, loss *v1alpha1.LossStatus) *v1alpha1.SchemaStatus {
	schema := &in.facts.Database.Schema
	failedAfterSuccess := schema.Failure != nil && in.stored.Schema != nil
	if !in.facts.Database.Connected() || failedAfterSuccess {
		return in.stored.Schema
	}
	// While a restore is awaited, the identity stays that of the table that had the records.
	if stored := in.stored.Schema; stored != nil && schema.Missing && awaitsRestore(loss) {
		return &v1alpha1.SchemaStatus{Table: stored.Table, TableID: stored.TableID, Plan: schema.Plan}
	}
	return &v1alpha1.SchemaStatus{Table: tableName(in), TableID: schema.TableID, Plan: schema.Plan}
}

// schemaReady reports whether the table meets the contract.
func schemaReady(in *inputs, loss *v1alpha1.LossStatus) metav1.Condition {
	const conditionType = v1alpha1.ConditionSchemaReady
	schema := in.facts.Database.Schema
	switch {
	case !in.facts.Database.Connected():
		return isUnknown(conditionType, v1alpha1.ReasonNotInspected, "The table was not inspected.")
	case schema.Failure != nil:
		return isFalse(conditionType, schema.Failure.Reason, "%s", schema.Failure.Message)
	case schema.Usable():
		return isTrue(conditionType, v1alpha1.ReasonSucceeded, "%s",
			joinSentences("Table "+tableName(in)+" has the required columns and unique key.", describeSchema(in)))
	case refusesNewTable(in, loss):
		return isFalse(conditionType, v1alpha1.ReasonRecordsLost, "%s", describeDrop(in, loss))
	case schema.ApplyFailure != nil:
		return isFalse(conditionType, schema.ApplyFailure.Reason, "%s", schema.ApplyFailure.Message)
	case schema.Building != "":
		return isFalse(conditionType, v1alpha1.ReasonProgressing, "%s", schema.Building)
	case in.facts.Standalone && mayMigrate(in, loss): // The controller would have migrated the table by now.
		return isUnknown(conditionType, v1alpha1.ReasonPending, "%s", describeSchema(in))
	case awaitsApproval(in.spec, schema.Plan):
		return isFalse(conditionType, v1alpha1.ReasonApprovalRequired, "%s", describeSchema(in))
	default:
		return isFalse(conditionType, schema.Reason, "%s", describeSchema(in))
	}
}

func awaitsApproval(spec *v1alpha1.MessagingInboxSpec, plan *v1alpha1.PlanStatus) bool {
	return spec.Migration.Policy == v1alpha1.MigrationPolicyPlan && plan != nil && spec.Migration.ApprovedPlan != plan.Digest
}

// describeSchema returns the first violation, or else every advisory, and the state of the plan.
func describeSchema(in *inputs) string {
	schema := in.facts.Database.Schema
	return joinSentences(cmp.Or(firstOf(schema.Violations), strings.Join(schema.Advisories, " ")), planAdvice(in))
}

// planAdvice returns the next step for a pending plan, or "".
func planAdvice(in *inputs) string {
	spec := in.spec
	schema := in.facts.Database.Schema
	advice := wordingFor(in.facts)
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
func tableName(in *inputs) string {
	if in.schemaName == "" {
		return string(in.spec.Table.Name)
	}
	return in.schemaName + "." + string(in.spec.Table.Name)
}
