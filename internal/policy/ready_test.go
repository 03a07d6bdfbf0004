package policy

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
)

// allGood returns the conditions of a healthy resource after a pruning run.
func allGood() []metav1.Condition {
	return []metav1.Condition{
		isTrue(v1alpha1.ConditionRetentionSafe, v1alpha1.ReasonSucceeded, "covers."),
		isTrue(v1alpha1.ConditionDatabaseReachable, v1alpha1.ReasonSucceeded, "connected."),
		isTrue(v1alpha1.ConditionSchemaReady, v1alpha1.ReasonSucceeded, "met."),
		isTrue(v1alpha1.ConditionPruningHealthy, v1alpha1.ReasonSucceeded, "pruned."),
		isTrue(v1alpha1.ConditionCoverageComplete, v1alpha1.ReasonSucceeded, "covered."),
	}
}

func TestSummarize_FollowsKstatus(t *testing.T) {
	classes := map[string]errclass.Class{
		"DatabaseReachable False Unreachable":         errclass.Transient,
		"DatabaseReachable False SecretNotFound":      errclass.WaitingOnUser,
		"DatabaseReachable False UnsupportedDatabase": errclass.Terminal,
	}
	const ready = "True Succeeded"
	for changes, want := range map[string]string{
		"SchemaReady True Succeeded":                  ready,
		"DatabaseReachable False Unreachable":         "False Unreachable Reconciling",
		"DatabaseReachable False SecretNotFound":      "False SecretNotFound",
		"DatabaseReachable False UnsupportedDatabase": "False UnsupportedDatabase Stalled",
		"RetentionSafe False TooShort":                "False TooShort Stalled",
		"SchemaReady False SchemaMismatch":            "False SchemaMismatch Stalled",
		"SchemaReady False ApprovalRequired":          "False ApprovalRequired",
		"SchemaReady False Progressing":               "False Progressing Reconciling",
		"SchemaReady False RunNotStarted":             "False RunNotStarted",

		"PruningHealthy False RunFailed":         ready,
		"PruningHealthy False RunNotStarted":     ready,
		"PruningHealthy False DatabaseMismatch":  ready,
		"PruningHealthy Unknown Suspended":       ready,
		"PruningHealthy Unknown Pending":         ready,
		"PruningHealthy False InvalidSpec":       "False InvalidSpec Stalled",
		"RecordsRenewed Unknown Suspended":       ready,
		"RecordsRenewed False RenewalIncomplete": ready,

		"CoverageComplete False UnprotectedTransports":  ready,
		"CoverageComplete False NothingProtected":       "False NothingProtected Stalled",
		"TransactionShared False DatabaseMismatch":      "False DatabaseMismatch Stalled",
		"TransactionShared False SecretNotFound":        "False SecretNotFound",
		"TransactionShared Unknown Unreachable":         ready,
		"BusinessKeysEnforced False BusinessKeyMissing": "False BusinessKeyMissing Stalled",

		"PruningHealthy False RunFailed, RecordsRenewed False RenewalOverdue":   ready,
		"DatabaseReachable False Unreachable, RetentionSafe False Unbounded":    "False Unbounded Stalled",
		"SchemaReady Unknown UnexpectedError, TransactionShared False ReadOnly": "False ReadOnly",
	} {
		t.Run(changes, func(t *testing.T) {
			conditions := allGood()
			var failure *errclass.Failure
			for change := range strings.SplitSeq(changes, ", ") {
				fields := strings.Fields(change)
				meta.SetStatusCondition(&conditions, condition(fields[0], metav1.ConditionStatus(fields[1]), fields[2], ""))
				if class, found := classes[change]; found {
					failure = &errclass.Failure{Class: class}
				}
			}
			summary := Summarize(conditions, failure)
			got := string(summary[0].Status) + " " + summary[0].Reason
			for _, extra := range summary[1:] {
				got += " " + extra.Type
			}
			must.Equal(t, got, want)
		})
	}
}

// Summarize has no rule for a gate that is Unknown, so every failure must make its gate False.
func TestEvaluate_IsNotReadyIfCheckOfGateFails(t *testing.T) {
	for _, class := range []errclass.Class{errclass.Transient, errclass.WaitingOnUser, errclass.Terminal} {
		failure := &errclass.Failure{Class: class, Reason: v1alpha1.ReasonUnexpectedError}
		for _, test := range []struct {
			gate     string
			database DatabaseFacts
		}{
			{v1alpha1.ConditionDatabaseReachable, DatabaseFacts{Inspected: true, Connection: failure}},
			{v1alpha1.ConditionSchemaReady, DatabaseFacts{Inspected: true, Schema: SchemaFacts{Failure: failure}}},
			{v1alpha1.ConditionSchemaReady, DatabaseFacts{Inspected: true, Schema: SchemaFacts{ApplyFailure: failure}}},
		} {
			w := newWorld(t, ordinary)
			w.facts.Database = test.database
			w.step().mustBe(test.gate, metav1.ConditionFalse, v1alpha1.ReasonUnexpectedError)
			w.mustBe(v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonUnexpectedError)
		}
	}
}

// GitOps tools show only the summary, so it must include the next step.
func TestReady_RepeatsMessageOfCause(t *testing.T) {
	conditions := allGood()
	meta.SetStatusCondition(&conditions,
		isFalse(v1alpha1.ConditionRetentionSafe, v1alpha1.ReasonTooShort, "The period is 1.5 days. Set it to 48h."))
	for _, summary := range Summarize(conditions) {
		must.Equal(t, summary.Message, "The period is 1.5 days. Set it to 48h.", summary.Type)
	}
}

func TestReady_WarnsOfUnprotectedTransports(t *testing.T) {
	conditions := allGood()
	meta.SetStatusCondition(&conditions,
		isFalse(v1alpha1.ConditionCoverageComplete, v1alpha1.ReasonUnprotectedTransports, "Not protected by the inbox: reports."))
	if ready := Summarize(conditions)[0]; !strings.Contains(ready.Message, "warning in CoverageComplete.") {
		t.Errorf("Ready says %q", ready.Message)
	}
}

func TestConcerns_ListsActionableConditions(t *testing.T) {
	conditions := append(allGood(),
		isUnknown(v1alpha1.ConditionBusinessKeysEnforced, v1alpha1.ReasonPending, "later."),
		isUnknown(v1alpha1.ConditionTransactionShared, v1alpha1.ReasonUnreachable, "no answer."))
	for _, changed := range []metav1.Condition{
		isFalse(v1alpha1.ConditionReady, v1alpha1.ReasonTooShort, "too short."),
		isFalse(v1alpha1.ConditionRetentionSafe, v1alpha1.ReasonTooShort, "too short."),
		isFalse(v1alpha1.ConditionPruningHealthy, v1alpha1.ReasonBlocked, "not safe."),
		isFalse(v1alpha1.ConditionCoverageComplete, v1alpha1.ReasonUnprotectedTransports, "a gap."),
	} {
		meta.SetStatusCondition(&conditions, changed)
	}
	var concerns []string
	for _, concern := range Concerns(conditions) {
		concerns = append(concerns, concern.Type)
	}
	want := "RetentionSafe CoverageComplete TransactionShared"
	must.Equal(t, strings.Join(concerns, " "), want, "the concerns")
	if concerns := Concerns(allGood()); len(concerns) != 0 {
		t.Errorf("nothing is wrong, yet the concerns are %v", concerns)
	}
}

// inbox check reports Ready for a missing table, because the operator will create it.
func TestReady_MentionsPendingPlan(t *testing.T) {
	conditions := allGood()
	meta.SetStatusCondition(&conditions,
		isUnknown(v1alpha1.ConditionSchemaReady, v1alpha1.ReasonPending, "The table does not exist."))
	mustBe(t, Summarize(conditions)[0], metav1.ConditionTrue, v1alpha1.ReasonSucceeded,
		"a migration of the table is pending")
}

func TestReady_IsUnknownAfterFailedQueryOnlyIfCheckWouldPass(t *testing.T) {
	failQuery := func(w *world) *world {
		w.facts.Records.TransportsFailure = &errclass.Failure{Reason: v1alpha1.ReasonUnreachable, Message: "timeout"}
		return w.step()
	}
	const ready = v1alpha1.ConditionReady
	failQuery(newCheck(t, "")).mustBe(ready, metav1.ConditionUnknown, v1alpha1.ReasonUnreachable, "transport names: timeout")
	failQuery(newCheck(t, "retention: {period: 1h}")).mustBe(ready, metav1.ConditionFalse, v1alpha1.ReasonTooShort)
	failQuery(newWorld(t, ordinary)).mustBe(ready, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

func TestSummarize_MentionsNoWarningIfThereIsNone(t *testing.T) {
	must.Equal(t, Summarize(allGood())[0].Message, "The table is ready and the retention covers the redelivery window.")
}
