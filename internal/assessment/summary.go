package assessment

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/database"
)

// Summarize returns Ready, and Reconciling or Stalled where kstatus asks for one:
// Reconciling while a transient failure is retried or a step is at work, Stalled when
// only a change of the spec or of the database by a person helps.
// The worst class among the failures of the inspection decides between the two.
func Summarize(conditions []metav1.Condition, failures ...*database.Failure) []metav1.Condition {
	cause := firstCause(conditions)
	if cause == nil {
		return []metav1.Condition{isTrue(v1alpha1.ConditionReady, v1alpha1.ReasonAllChecksPassed, "%s", summary(conditions))}
	}
	why := inShort(*cause)
	ready := condition(v1alpha1.ConditionReady, cause.Status, cause.Reason, "%s", why)
	switch {
	case stalls(*cause, failures):
		return []metav1.Condition{ready, isTrue(v1alpha1.ConditionStalled, cause.Reason, "%s", why)}
	case retries(*cause, failures):
		return []metav1.Condition{ready, isTrue(v1alpha1.ConditionReconciling, v1alpha1.ReasonProgressing, "%s", why)}
	default:
		return []metav1.Condition{ready}
	}
}

// firstSentence ends at a full stop. The dots of "run ALTER ROLE ... LOGIN" are none.
var firstSentence = regexp.MustCompile(`^(?s:.*?)[^.]\. `)

// inShort names the condition, its reason and what is wrong, in a line of "kubectl get". What to do
// about it stands in the condition itself: that is the first sentence here, and the others there.
func inShort(cause metav1.Condition) string {
	first := cause.Message
	if end := firstSentence.FindString(first); end != "" {
		first = strings.TrimSuffix(end, " ")
	}
	return fmt.Sprintf("%s is %s (%s). %s", cause.Type, cause.Status, cause.Reason, first)
}

// firstCause prefers what is wrong to what is not known.
func firstCause(conditions []metav1.Condition) *metav1.Condition {
	var unknown *metav1.Condition
	for _, kind := range kinds {
		found := meta.FindStatusCondition(conditions, kind.conditionType)
		switch {
		case kind.role != decides || found == nil || found.Status == metav1.ConditionTrue:
		case found.Status == metav1.ConditionFalse:
			return found
		case unknown == nil && bearings[found.Reason] != harmless:
			unknown = found
		}
	}
	if broken := brokenPromise(conditions); broken != nil {
		return broken
	}
	return unknown
}

// brokenPromise prefers a promise to a condition that counts for its reason.
func brokenPromise(conditions []metav1.Condition) *metav1.Condition {
	var counts *metav1.Condition
	for _, kind := range kinds {
		found := meta.FindStatusCondition(conditions, kind.conditionType)
		switch {
		case found == nil || found.Status == metav1.ConditionTrue:
		case kind.role == promise && found.Status == metav1.ConditionFalse:
			return found
		case counts == nil && slices.Contains(kind.decidingReasons, found.Reason):
			counts = found
		}
	}
	return counts
}

func stalls(cause metav1.Condition, failures []*database.Failure) bool {
	return bearings[cause.Reason] == needsAPerson || hasClass(failures, database.Terminal)
}

func retries(cause metav1.Condition, failures []*database.Failure) bool {
	return cause.Reason == v1alpha1.ReasonApplying || hasClass(failures, database.Transient)
}

func hasClass(failures []*database.Failure, class database.Class) bool {
	for _, failure := range failures {
		if failure != nil && failure.Class == class {
			return true
		}
	}
	return false
}

// toKnow are the reasons of conditions that are not False, and of which the message of Ready tells all the same.
var toKnow = []string{v1alpha1.ReasonSuspended, v1alpha1.ReasonTableGrows, v1alpha1.ReasonNoRecordsYet}

// summary is the message of Ready=True: the reason why, and what to be aware of.
func summary(conditions []metav1.Condition) string {
	text := "The inbox keeps its contract."
	if retention := meta.FindStatusCondition(conditions, v1alpha1.ConditionRetentionSafe); retention != nil {
		text = retention.Message
	}
	for _, kind := range kinds {
		found := meta.FindStatusCondition(conditions, kind.conditionType)
		if kind.inReadyMessage && found != nil && (found.Status == metav1.ConditionFalse || slices.Contains(toKnow, found.Reason)) {
			text += fmt.Sprintf(" %s", found.Message)
		}
	}
	if hasReason(conditions, v1alpha1.ConditionDatabaseReachable, v1alpha1.ReasonNotInspected) {
		text += " Only the manifest was checked, not the database."
	}
	if hasReason(conditions, v1alpha1.ConditionSchemaReady, v1alpha1.ReasonPlanPending) {
		text += " The operator will first create or alter the table; see SchemaReady for the plan."
	}
	return text
}

func hasReason(conditions []metav1.Condition, conditionType, reason string) bool {
	found := meta.FindStatusCondition(conditions, conditionType)
	return found != nil && found.Reason == reason
}

// Concerns are the conditions that a person has something to do about, what is wrong
// before what is not known, each in the order in which a person reads them. They include
// the warnings that leave Ready True. What only repeats its cause is left out.
func Concerns(conditions []metav1.Condition) []metav1.Condition {
	var wrong, unknown []metav1.Condition
	for _, conditionType := range Checks() {
		found := meta.FindStatusCondition(conditions, conditionType)
		switch {
		case found == nil || found.Reason == v1alpha1.ReasonNotSafe:
		case found.Status == metav1.ConditionFalse:
			wrong = append(wrong, *found)
		case found.Status == metav1.ConditionUnknown && bearings[found.Reason] != harmless:
			unknown = append(unknown, *found)
		}
	}
	return append(wrong, unknown...)
}

// Sort puts the conditions in the order in which a person reads them.
func Sort(conditions []metav1.Condition) {
	place := func(condition metav1.Condition) int {
		return slices.IndexFunc(kinds, func(kind conditionKind) bool { return kind.conditionType == condition.Type })
	}
	slices.SortStableFunc(conditions, func(a, b metav1.Condition) int {
		return cmp.Compare(place(a), place(b))
	})
}
