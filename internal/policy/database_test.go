package policy

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestDatabaseReachable_ReportsConnection(t *testing.T) {
	mustBe(t, databaseReachable(DatabaseFacts{}), metav1.ConditionUnknown, v1alpha1.ReasonNotInspected)
	facts := DatabaseFacts{Inspected: true, Target: "db"}
	mustBe(t, databaseReachable(facts), metav1.ConditionTrue, v1alpha1.ReasonSucceeded, "Connected to db.")
	facts.Connection = &errclass.Failure{Reason: v1alpha1.ReasonUnreachable, Message: "no answer"}
	mustBe(t, databaseReachable(facts), metav1.ConditionFalse, v1alpha1.ReasonUnreachable, "no answer")
}

func TestSchemaReady_ReportsFindingAndPlan(t *testing.T) {
	met := SchemaFacts{Met: true}
	missing := SchemaFacts{Reason: v1alpha1.ReasonTableMissing, Violations: []string{"the table is missing."}, Plan: &v1alpha1.PlanStatus{}}
	unindexed := SchemaFacts{Met: true, Advisories: []string{"the index is missing."}, Plan: &v1alpha1.PlanStatus{}}
	with := func(facts SchemaFacts, failure *errclass.Failure, building string) SchemaFacts {
		facts.ApplyFailure, facts.Building = failure, building
		return facts
	}
	schemaReady := func(spec string, facts Facts) metav1.Condition {
		inbox := &v1alpha1.MessagingInbox{Spec: *declared(t, spec+"transports: [{name: a, type: amqp}]")}
		return conditionOf(Evaluate(inbox, &facts, start), v1alpha1.ConditionSchemaReady)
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
			DatabaseFacts{Inspected: true, Schema: with(missing, locked, "")},
			metav1.ConditionFalse, v1alpha1.ReasonLockTimeout, "locked.",
		},
		"optional index failed": {
			DatabaseFacts{Inspected: true, Schema: with(unindexed, locked, "")},
			metav1.ConditionTrue, v1alpha1.ReasonSucceeded,
			"the index is missing. The migration failed: locked.",
		},
		"migration running": {
			DatabaseFacts{Inspected: true, Schema: with(missing, nil, "Job x builds.")},
			metav1.ConditionFalse, v1alpha1.ReasonProgressing, "Job x builds.",
		},
		"pending plan": {
			DatabaseFacts{Inspected: true, Schema: missing}, metav1.ConditionFalse,
			v1alpha1.ReasonTableMissing, "the table is missing. The operator will migrate the table.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			mustBe(t, schemaReady("", Facts{Database: test.facts}), test.status, test.reason, test.says)
		})
	}
	check := Facts{Standalone: true, Database: DatabaseFacts{Inspected: true, Schema: missing}}
	must.Equal(t, schemaReady("", check).Reason, v1alpha1.ReasonPending, "a check of a plan that will be applied")
	must.Equal(t, schemaReady("migration: {policy: Verify}\n  ", check).Reason, v1alpha1.ReasonTableMissing, "a check under policy Verify")
}

func TestSchemaStatus_KeepsLastTableUntilAnotherIsInspected(t *testing.T) {
	denied := func(w *world) {
		w.facts.Database.Schema = SchemaFacts{Failure: &errclass.Failure{Reason: v1alpha1.ReasonPermissionDenied}}
	}
	for name, test := range map[string]struct {
		edit        func(*world)
		tableID     string
		knowsRecord bool
	}{
		"same table":        {func(*world) {}, "a", true},
		"unreachable":       {unreachable, "a", true},
		"failed inspection": {denied, "a", true},
		"another table":     {func(w *world) { w.facts.Database.Schema.TableID = "b" }, "b", false},
	} {
		w := newWorld(t, ordinary).withRecords()
		w.table = nil
		w.facts.Records = RecordFacts{}
		test.edit(w)
		must.Equal(t, w.step().Status.Schema.TableID, test.tableID, name)
		must.Equal(t, w.Status.Transports[0].LastRecord != nil, test.knowsRecord, name)
	}

	w := newWorld(t, ordinary)
	denied(w)
	must.Equal(t, w.step().Status.Schema.Table, "public.messenger_inbox", "if the first inspection fails")
}

func TestCheckResolvedSchema_RefusesOnlyManagedTableInAnotherSchema(t *testing.T) {
	for name, test := range map[string]struct {
		managed *v1alpha1.SchemaStatus
		refused bool
	}{
		"new resource":   {nil, false},
		"no table yet":   {&v1alpha1.SchemaStatus{Table: "shop.messenger_inbox"}, false},
		"same schema":    {&v1alpha1.SchemaStatus{Table: "public.messenger_inbox", TableID: "a"}, false},
		"renamed table":  {&v1alpha1.SchemaStatus{Table: "shop.inbox", TableID: "a"}, false},
		"another schema": {&v1alpha1.SchemaStatus{Table: "shop.messenger_inbox", TableID: "a"}, true},
	} {
		inbox := newWorld(t, ordinary).inbox
		inbox.Status.Schema = test.managed
		must.Equal(t, CheckResolvedSchema(inbox, "public") != nil, test.refused, name)
	}
}
