package policy

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestDatabaseReachable_ReportsConnection(t *testing.T) {
	mustBe(t, DatabaseReachable(DatabaseFacts{}), metav1.ConditionUnknown, v1alpha1.ReasonNotInspected)
	facts := DatabaseFacts{Inspected: true, Target: "db"}
	mustBe(t, DatabaseReachable(facts), metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "Connected to db.")
	facts.Connection = &errclass.Failure{Reason: v1alpha1.ReasonUnreachable, Message: "no answer"}
	mustBe(t, DatabaseReachable(facts), metav1.ConditionFalse, v1alpha1.ReasonUnreachable, "no answer")
}

func TestSchemaReady_ReportsFindingAndPlan(t *testing.T) {
	met := SchemaFacts{}
	missing := dbschema.Verdict{
		Findings: []dbschema.Finding{{Reason: v1alpha1.ReasonTableMissing, Message: "the table is missing.", Blocking: true}},
		Plan:     dbschema.Plan{Steps: []dbschema.Step{{Description: "create it", SQL: "CREATE"}}},
	}
	unindexed := dbschema.Verdict{
		Findings: []dbschema.Finding{{Reason: "TimestampIndexMissing", Message: "the index is missing."}},
		Plan:     dbschema.Plan{Steps: []dbschema.Step{{Description: "index it", SQL: "CREATE INDEX"}}},
	}
	locked := &errclass.Failure{Reason: v1alpha1.ReasonLockTimeout, Message: "locked."}
	for name, test := range map[string]struct {
		facts  DatabaseFacts
		status metav1.ConditionStatus
		reason string
		says   string
	}{
		"not inspected": {DatabaseFacts{}, metav1.ConditionUnknown, v1alpha1.ReasonNotInspected, ""},
		"no connection": {
			DatabaseFacts{Inspected: true, Connection: locked}, metav1.ConditionUnknown, v1alpha1.ReasonNotInspected,
			"",
		},
		"valid table": {
			DatabaseFacts{Inspected: true, Schema: met}, metav1.ConditionTrue, v1alpha1.ReasonSucceeded,
			"messenger_inbox has the required columns and unique key.",
		},
		"the inspection failed": {
			DatabaseFacts{Inspected: true, Schema: SchemaFacts{Failure: locked}}, metav1.ConditionFalse,
			v1alpha1.ReasonLockTimeout, "locked.",
		},
		"creation failed": {
			DatabaseFacts{Inspected: true, Schema: SchemaFacts{Verdict: missing, ApplyFailure: locked}},
			metav1.ConditionFalse, v1alpha1.ReasonLockTimeout, "locked.",
		},
		"optional index failed": {
			DatabaseFacts{Inspected: true, Schema: SchemaFacts{Verdict: unindexed, ApplyFailure: locked}},
			metav1.ConditionTrue, v1alpha1.ReasonSucceeded,
			"the index is missing. The migration failed: locked.",
		},
		"migration running": {
			DatabaseFacts{Inspected: true, Schema: SchemaFacts{Verdict: missing, Building: "Job x builds."}},
			metav1.ConditionFalse, v1alpha1.ReasonProgressing, "Job x builds.",
		},
		"pending plan": {
			DatabaseFacts{Inspected: true, Schema: SchemaFacts{Verdict: missing}}, metav1.ConditionFalse,
			v1alpha1.ReasonTableMissing, "the table is missing. The operator will migrate the table.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			mustBe(t, SchemaReady(declared(t, "transports: [{name: a, type: amqp}]"), test.facts), test.status,
				test.reason, test.says)
		})
	}
	facts := DatabaseFacts{Inspected: true, Schema: SchemaFacts{Verdict: missing}}
	must.Equal(t, SchemaBeforeApply(declared(t, "transports: [{name: a, type: amqp}]"), facts).Reason,
		v1alpha1.ReasonPending, "a check of a plan that will be applied")
	must.Equal(t,
		SchemaBeforeApply(declared(t, "schema: {policy: Observe}\n  transports: [{name: a, type: amqp}]"), facts).Reason,
		v1alpha1.ReasonTableMissing, "a check of a plan under policy Observe")
}
