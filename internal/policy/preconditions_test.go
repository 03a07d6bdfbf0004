package policy

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
)

func TestTransactionShared_ReportsWorstConnection(t *testing.T) {
	spec := declared(t, "transports: [{name: a, type: amqp}]")
	mustBe(t, transactionShared(spec, nil), "", "")
	spec.Database.HandlerSecretRefs = []v1alpha1.SecretKeyReference{{Name: "first", Key: "url"}, {Name: "second", Key: "dsn"}}

	shared := HandlerFacts{
		Secret:  spec.Database.HandlerSecretRefs[0],
		Verdict: ConnectionVerdict{Shared: true, Reason: v1alpha1.ReasonSucceeded, Message: "the same"},
	}
	second := func(failure *errclass.Failure, verdict ConnectionVerdict) []HandlerFacts {
		return []HandlerFacts{shared, {Secret: spec.Database.HandlerSecretRefs[1], Failure: failure, Verdict: verdict}}
	}
	for name, test := range map[string]struct {
		facts  []HandlerFacts
		status metav1.ConditionStatus
		reason string
		says   []string
	}{
		"not inspected": {nil, metav1.ConditionUnknown, v1alpha1.ReasonNotInspected, nil},
		"all shared": {
			[]HandlerFacts{shared, shared}, metav1.ConditionTrue, v1alpha1.ReasonSucceeded, []string{"Every handler"},
		},
		"search_path warning": {
			second(nil, ConnectionVerdict{Shared: true, OutsideSearchPath: true, Message: "not in the search_path"}),
			metav1.ConditionTrue,
			v1alpha1.ReasonSucceeded, []string{"Secret second", "search_path"},
		},
		"other database": {
			second(nil, ConnectionVerdict{Reason: v1alpha1.ReasonDatabaseMismatch, Message: "a copy"}),
			metav1.ConditionFalse, v1alpha1.ReasonDatabaseMismatch,
			[]string{"handlerSecretRefs[1]", "Secret second", "a copy"},
		},
		"unreachable": {
			second(&errclass.Failure{Class: errclass.Transient, Reason: v1alpha1.ReasonUnreachable, Message: "down"},
				ConnectionVerdict{}),
			metav1.ConditionUnknown, v1alpha1.ReasonUnreachable, []string{"Secret second", "down"},
		},
		"missing Secret": {
			second(
				&errclass.Failure{Class: errclass.WaitingOnUser, Reason: v1alpha1.ReasonSecretNotFound, Message: "gone"},
				ConnectionVerdict{}),
			metav1.ConditionFalse, v1alpha1.ReasonSecretNotFound, []string{"gone"},
		},
		"forbidden Secret": {
			second(
				&errclass.Failure{Class: errclass.WaitingOnUser, Reason: v1alpha1.ReasonSecretForbidden, Message: "refused"},
				ConnectionVerdict{}),
			metav1.ConditionUnknown, v1alpha1.ReasonSecretForbidden, []string{"Secret second", "refused"},
		},
		"no table yet": {
			second(nil, ConnectionVerdict{Reason: v1alpha1.ReasonTableMissing}), metav1.ConditionUnknown,
			v1alpha1.ReasonNotInspected, nil,
		},
		"failure precedes unknown": {[]HandlerFacts{
			{Failure: &errclass.Failure{Class: errclass.Transient, Reason: v1alpha1.ReasonUnreachable}},
			{Verdict: ConnectionVerdict{Reason: v1alpha1.ReasonReadOnly}},
		}, metav1.ConditionFalse, v1alpha1.ReasonReadOnly, nil},
	} {
		t.Run(name, func(t *testing.T) {
			mustBe(t, transactionShared(spec, test.facts), test.status, test.reason, test.says...)
		})
	}
}

func TestBusinessKeysEnforced_ReportsMissingIndexes(t *testing.T) {
	mustBe(t, businessKeysEnforced(declared(t, "transports: [{name: a, type: amqp}]"), BusinessKeyFacts{}),
		"", "")
	spec := declared(t,
		"businessKeys: [{table: payments, columns: [attempt, tenant]}, {table: refunds, columns: "+
			"[id]}]\n  transports: [{name: a, type: amqp}]")
	enforced := KeyFinding{Enforced: true, Index: "payments_key"}
	for name, test := range map[string]struct {
		facts  BusinessKeyFacts
		status metav1.ConditionStatus
		reason string
		says   []string
	}{
		"not inspected": {BusinessKeyFacts{}, metav1.ConditionUnknown, v1alpha1.ReasonNotInspected, nil},
		"an error": {
			BusinessKeyFacts{Inspected: true, Failure: &errclass.Failure{Reason: v1alpha1.ReasonStatementTimeout, Message: "slow"}},
			metav1.ConditionUnknown, v1alpha1.ReasonStatementTimeout, []string{"slow"},
		},
		"all enforced": {
			BusinessKeyFacts{Inspected: true, Findings: []KeyFinding{enforced, enforced}},
			metav1.ConditionTrue, v1alpha1.ReasonSucceeded, []string{"all 2", "payments_key"},
		},
		"missing index": {
			BusinessKeyFacts{
				Inspected: true,
				Findings:  []KeyFinding{enforced, {Missing: "no index", SQL: "CREATE UNIQUE INDEX"}},
			},
			metav1.ConditionFalse, v1alpha1.ReasonBusinessKeyMissing, []string{"1 of 2", "no index", "Run: CREATE UNIQUE INDEX"}},
		"no SQL fix": {
			BusinessKeyFacts{Inspected: true, Findings: []KeyFinding{enforced, {Missing: "a view"}}},
			metav1.ConditionFalse, v1alpha1.ReasonBusinessKeyMissing, []string{"a view"}},
	} {
		t.Run(name, func(t *testing.T) {
			mustBe(t, businessKeysEnforced(spec, test.facts), test.status, test.reason, test.says...)
		})
	}
}
