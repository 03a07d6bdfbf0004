package policy

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/errclass"
)

// HandlerFacts is the result of checking one connection in spec.database.handlerSecretRefs.
type HandlerFacts struct {
	// Secret holds the connection URL.
	Secret v1alpha1.SecretKeyReference
	// Failure is the error that prevented a verdict, or nil.
	Failure *errclass.Failure
	// Verdict is the result of comparing this connection with the inbox's.
	Verdict ConnectionVerdict
}

// ConnectionVerdict has the fields of samedatabase.Verdict.
type ConnectionVerdict struct {
	Shared            bool
	Reason, Message   string
	OutsideSearchPath bool
}

// Inconclusive reports whether a failure makes a check inconclusive rather than failed. This
// includes a forbidden Secret, because the API server briefly denies access while a Role is
// recreated.
func Inconclusive(failure *errclass.Failure) bool {
	return failure != nil && (failure.Class == errclass.Transient || failure.Reason == v1alpha1.ReasonSecretForbidden)
}

// transactionShared reports whether every handler connection reaches the inbox table, so that
// records can be written in the handlers' transactions. facts is empty if the connections were not
// checked.
func transactionShared(spec *v1alpha1.MessagingInboxSpec, facts []HandlerFacts) metav1.Condition {
	const conditionType = v1alpha1.ConditionTransactionShared
	switch {
	case len(spec.Database.HandlerSecretRefs) == 0:
		return omitted(conditionType)
	case len(facts) == 0:
		return isUnknown(conditionType, v1alpha1.ReasonNotInspected,
			"The handler connections were not inspected.")
	}
	result := isTrue(conditionType, v1alpha1.ReasonSucceeded, "Every handler connection reaches the inbox table.")
	for i, fact := range facts {
		status, reason, message := fact.outcome()
		c := condition(conditionType, status, reason, "spec.database.handlerSecretRefs[%d] (Secret %s): %s",
			i, fact.Secret.Name, display.EndSentence(message))
		if status == metav1.ConditionFalse {
			return c
		}
		warns := status == metav1.ConditionUnknown || facts[i].Verdict.OutsideSearchPath
		if warns && result.Status == metav1.ConditionTrue {
			result = c
		}
	}
	return result
}

func (f HandlerFacts) outcome() (status metav1.ConditionStatus, reason, message string) {
	switch {
	case Inconclusive(f.Failure):
		return metav1.ConditionUnknown, f.Failure.Reason, f.Failure.Message
	case f.Failure != nil:
		return metav1.ConditionFalse, f.Failure.Reason, f.Failure.Message
	case f.Verdict.Shared:
		return metav1.ConditionTrue, v1alpha1.ReasonSucceeded, f.Verdict.Message
	case f.Verdict.Reason == v1alpha1.ReasonTableMissing:
		return metav1.ConditionUnknown, v1alpha1.ReasonNotInspected, f.Verdict.Message
	default:
		return metav1.ConditionFalse, f.Verdict.Reason, f.Verdict.Message
	}
}

// BusinessKeyFacts is the result of checking spec.businessKeys.
type BusinessKeyFacts struct {
	// Inspected is false if the keys were not checked.
	Inspected bool
	// Failure is the error from inspecting the tables, or nil.
	Failure *errclass.Failure
	// Findings has one entry per declared key.
	Findings []KeyFinding
}

// KeyFinding describes one business key; see businesskeys.Finding.
type KeyFinding struct {
	Enforced            bool
	Index, Missing, SQL string
}

// businessKeysEnforced reports whether a unique index enforces each business key.
func businessKeysEnforced(spec *v1alpha1.MessagingInboxSpec, facts BusinessKeyFacts) metav1.Condition {
	const conditionType = v1alpha1.ConditionBusinessKeysEnforced
	switch {
	case len(spec.BusinessKeys) == 0:
		return omitted(conditionType)
	case !facts.Inspected:
		return isUnknown(conditionType, v1alpha1.ReasonNotInspected, "The tables of the business keys were not inspected.")
	case facts.Failure != nil:
		return isUnknown(conditionType, facts.Failure.Reason, "%s", facts.Failure.Message)
	}
	var missing, indexes []string
	for _, finding := range facts.Findings {
		switch {
		case finding.Enforced:
			indexes = append(indexes, finding.Index)
		case finding.SQL == "":
			missing = append(missing, finding.Missing)
		default:
			missing = append(missing, fmt.Sprintf("%s. Run: %s", finding.Missing, finding.SQL))
		}
	}
	if len(missing) > 0 {
		return isFalse(conditionType, v1alpha1.ReasonBusinessKeyMissing, "%d of %d business keys are not enforced: %s",
			len(missing), len(facts.Findings), missing[0])
	}
	return isTrue(conditionType, v1alpha1.ReasonSucceeded,
		"Unique indexes enforce all %d business keys: %s.", len(indexes), joinNames(indexes))
}
