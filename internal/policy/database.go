package policy

import (
	"cmp"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
)

// DatabaseFacts is the result of inspecting the database. The zero value means that it was not
// inspected.
type DatabaseFacts struct {
	// Inspected is false if no connection was attempted, as in "inbox check" without a database.
	Inspected bool
	// Target is the server, database and role, without credentials.
	Target string
	// Connection is the connection failure, or nil.
	Connection *errclass.Failure
	// Server describes the server. It is only valid if the connection is usable.
	Server postgres.Facts
	// Schema describes the table. It is only valid if the connection is usable.
	Schema SchemaFacts
}

// SchemaFacts describes the table after any migration that the policy allows.
type SchemaFacts struct {
	// Failure is the error from inspecting the table, or nil.
	Failure *errclass.Failure
	// ApplyFailure is the error from applying the plan, or nil.
	ApplyFailure *errclass.Failure
	// Observed is the table's current definition.
	Observed dbschema.Observed
	// Verdict is the result of comparing Observed with the contract.
	Verdict dbschema.Verdict
	// RecreateRefusal explains why a missing table must not be recreated, or is empty.
	RecreateRefusal string
	// Building describes a step that another session or a Job is running, or is empty.
	Building string
	// Renewable is true if the table is an inbox that can be written, even if it violates the contract.
	Renewable bool
}

// Usable reports whether the table was inspected, exists and meets the contract.
func (f SchemaFacts) Usable() bool { return f.Failure == nil && f.Observed.Exists && f.Verdict.Met() }

// DatabaseReachable reports whether the operator has a usable connection.
func DatabaseReachable(facts DatabaseFacts) metav1.Condition {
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

// SchemaReady reports whether the table meets the contract.
func SchemaReady(spec *v1alpha1.MessagingInboxSpec, facts DatabaseFacts) metav1.Condition {
	const conditionType = v1alpha1.ConditionSchemaReady
	schema := facts.Schema
	switch {
	case !facts.Inspected || facts.Connection != nil:
		return isUnknown(conditionType, v1alpha1.ReasonNotInspected, "The table was not inspected.")
	case schema.Failure != nil:
		return isFalse(conditionType, schema.Failure.Reason, "%s", schema.Failure.Message)
	case schema.Verdict.Met():
		return isTrue(conditionType, v1alpha1.ReasonSucceeded, "%s",
			joinSentences("Table "+tableName(spec)+" has the required columns and unique key.", describeSchema(spec, schema)))
	case schema.RecreateRefusal != "":
		return isFalse(conditionType, v1alpha1.ReasonRecordsLost, "%s", schema.RecreateRefusal)
	case schema.ApplyFailure != nil:
		return isFalse(conditionType, schema.ApplyFailure.Reason, "%s", schema.ApplyFailure.Message)
	case schema.Building != "":
		return isFalse(conditionType, v1alpha1.ReasonProgressing, "%s", schema.Building)
	case awaitsApproval(spec, schema.Verdict):
		return isFalse(conditionType, v1alpha1.ReasonApprovalRequired, "%s", describeSchema(spec, schema))
	default:
		return isFalse(conditionType, blockingReason(schema.Verdict), "%s", describeSchema(spec, schema))
	}
}

// SchemaBeforeApply is SchemaReady for read-only checks. It returns Unknown instead of False if the
// operator would apply the pending plan.
func SchemaBeforeApply(spec *v1alpha1.MessagingInboxSpec, facts DatabaseFacts) metav1.Condition {
	if facts.Schema.Failure == nil && !facts.Schema.Verdict.Met() && MayApply(spec, facts.Schema.Verdict) {
		return isUnknown(v1alpha1.ConditionSchemaReady, v1alpha1.ReasonPending, "%s", describeSchema(spec, facts.Schema))
	}
	return SchemaReady(spec, facts)
}

// MayApply reports whether the operator may apply the verdict's plan.
func MayApply(spec *v1alpha1.MessagingInboxSpec, verdict dbschema.Verdict) bool {
	if spec.Suspend || verdict.Plan.Empty() {
		return false
	}
	switch spec.Schema.Policy {
	case v1alpha1.SchemaPolicyApply:
		return true
	case v1alpha1.SchemaPolicyPlan:
		return spec.Schema.ApprovedPlan == verdict.Plan.Digest()
	default:
		return false
	}
}

func awaitsApproval(spec *v1alpha1.MessagingInboxSpec, verdict dbschema.Verdict) bool {
	return spec.Schema.Policy == v1alpha1.SchemaPolicyPlan && !verdict.Plan.Empty() &&
		spec.Schema.ApprovedPlan != verdict.Plan.Digest()
}

// describeSchema returns the first blocking finding, or else every warning, and the state of the plan.
func describeSchema(spec *v1alpha1.MessagingInboxSpec, schema SchemaFacts) string {
	var blocking, warnings []string
	for _, finding := range schema.Verdict.Findings {
		if finding.Blocking {
			blocking = append(blocking, finding.Message)
		} else {
			warnings = append(warnings, finding.Message)
		}
	}
	return joinSentences(cmp.Or(firstOf(blocking), joinSentences(warnings...)), planAdvice(spec, schema))
}

// planAdvice returns the next step for a pending plan, or "".
func planAdvice(spec *v1alpha1.MessagingInboxSpec, schema SchemaFacts) string {
	switch plan := schema.Verdict.Plan; {
	case plan.Empty():
		return ""
	case schema.Building != "":
		return schema.Building
	case spec.Schema.Policy == v1alpha1.SchemaPolicyObserve:
		return "spec.schema.policy is Observe, so add the SQL to your own migration. It is in status.schema.plan, and inbox migrate --dry-run prints it."
	case spec.Suspend:
		return "Set spec.suspend to false to apply status.schema.plan."
	case schema.ApplyFailure != nil:
		return "The migration failed: " + schema.ApplyFailure.Message
	case awaitsApproval(spec, schema.Verdict):
		return "Review status.schema.plan and set spec.schema.approvedPlan: " + plan.Digest()
	default:
		return "The operator will migrate the table."
	}
}

// tableName omits the schema while it is unresolved, that is, without a connection.
func tableName(spec *v1alpha1.MessagingInboxSpec) string {
	if spec.Database.Schema == "" {
		return string(spec.Table.Name)
	}
	return fmt.Sprintf("%s.%s", spec.Database.Schema, spec.Table.Name)
}

// blockingReason returns the condition reason for a verdict that is not met.
func blockingReason(verdict dbschema.Verdict) string {
	finding := verdict.Findings[slices.IndexFunc(verdict.Findings, func(f dbschema.Finding) bool { return f.Blocking })]
	switch finding.Reason {
	case dbschema.ReasonTableMissing, dbschema.ReasonSchemaNotFound:
		return v1alpha1.ReasonTableMissing
	case dbschema.ReasonInvalidTimeZone:
		return v1alpha1.ReasonInvalidSpec
	case v1alpha1.ReasonPermissionDenied, v1alpha1.ReasonRowLevelSecurity, v1alpha1.ReasonAmbiguousTable,
		v1alpha1.ReasonCollationChanged:
		return finding.Reason
	default:
		return v1alpha1.ReasonSchemaMismatch
	}
}

// Contract returns the table contract that the spec declares.
func Contract(spec *v1alpha1.MessagingInboxSpec) dbschema.Contract {
	return dbschema.Contract{
		Schema:    string(spec.Database.Schema),
		Table:     string(spec.Table.Name),
		Transport: string(spec.Table.Columns.Transport),
		MessageID: string(spec.Table.Columns.MessageID),
		HandledAt: string(spec.Table.Columns.HandledAt),
		TimeZone:  spec.Table.TimeZone,
		Owner:     string(spec.Table.Owner),
	}
}

// SchemaStatus converts the pending plan to its status form.
func SchemaStatus(schema SchemaFacts) *v1alpha1.SchemaStatus {
	status := &v1alpha1.SchemaStatus{}
	if plan := schema.Verdict.Plan; !plan.Empty() {
		status.Plan = &v1alpha1.PlanStatus{Digest: plan.Digest()}
		for _, step := range plan.Steps {
			status.Plan.Steps = append(status.Plan.Steps, v1alpha1.PlanStep{Description: step.Description, SQL: step.SQL})
		}
	}
	return status
}
