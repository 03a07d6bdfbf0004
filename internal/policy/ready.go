package policy

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
)

// A resource is Ready unless one of requiredTypes is False, or a condition has one of blockingReasons.
// Ready gates rollouts, including the one with the fix, so it describes only what is wrong now and can be
// corrected at once. Events, such as a loss, are warnings. A failed check makes a deletion gate False,
// never Unknown.

var (
	// requiredTypes make Ready False while they are False. Ready reports the first failure.
	requiredTypes = []string{
		v1alpha1.ConditionRetentionSafe,
		v1alpha1.ConditionDatabaseReachable,
		v1alpha1.ConditionSchemaReady,
		v1alpha1.ConditionTransactionShared,
		v1alpha1.ConditionBusinessKeysEnforced,
	}
	// advisoryTypes leave Ready True unless they have one of the blockingReasons. The inbox still
	// deduplicates when they fail, so they must not hold up the application's rollout.
	advisoryTypes = []string{
		v1alpha1.ConditionRecordsProtected,
		v1alpha1.ConditionPruningHealthy,
		v1alpha1.ConditionRecordsRenewed,
		v1alpha1.ConditionCoverageComplete,
	}
)

var (
	// blockingReasons make Ready False, whichever condition has them.
	blockingReasons = []string{v1alpha1.ReasonInvalidSpec, v1alpha1.ReasonNothingProtected}
	// benignReasons mark Unknown conditions that need no attention: the state is temporary, intended,
	// or caused by another condition.
	benignReasons = []string{
		v1alpha1.ReasonPending, v1alpha1.ReasonNotInspected, v1alpha1.ReasonSuspended, v1alpha1.ReasonBlocked,
	}
	// stalledReasons persist until the user changes the spec or the database.
	stalledReasons = []string{
		v1alpha1.ReasonInvalidSpec, v1alpha1.ReasonNothingProtected,
		v1alpha1.ReasonSchemaMismatch, v1alpha1.ReasonRowLevelSecurity,
		v1alpha1.ReasonTooShort, v1alpha1.ReasonUnbounded, v1alpha1.ReasonRecordsLost,
		v1alpha1.ReasonDatabaseMismatch, v1alpha1.ReasonBusinessKeyMissing,
	}
)

// Checks returns the condition types that do not summarize others, in display order.
func Checks() []string { return slices.Concat(requiredTypes, advisoryTypes) }

// EventTypes returns the condition types whose transitions emit events.
func EventTypes() []string { return append([]string{v1alpha1.ConditionReady}, Checks()...) }

// stampConditions returns the conditions that are in use, with their generations and transition times. A
// transition time changes only with the condition's status.
func stampConditions(in *inputs, all []metav1.Condition) []metav1.Condition {
	var stamped []metav1.Condition
	for _, c := range all {
		if isOmitted(c) {
			continue
		}
		// A condition that was copied from the stored status keeps its generation.
		c.ObservedGeneration = cmp.Or(c.ObservedGeneration, in.inbox.Generation)
		c.LastTransitionTime = metav1.NewTime(in.now)
		if before := meta.FindStatusCondition(in.stored.Conditions, c.Type); before != nil && before.Status == c.Status {
			c.LastTransitionTime = before.LastTransitionTime
		}
		stamped = append(stamped, c)
	}
	return stamped
}

// summary returns Ready, followed by Stalled or Reconciling if one of them is True.
func summary(facts *Facts, checks []metav1.Condition) []metav1.Condition {
	conditions := Summarize(checks, facts.Database.Failures()...)
	isReady := conditions[0].Status == metav1.ConditionTrue
	// The controller retries a failed query. A single check cannot, and must not pass without its result.
	if unread := facts.Unread(); facts.Standalone && isReady && len(unread) > 0 {
		return []metav1.Condition{isUnknown(v1alpha1.ConditionReady, unread[0].Reason, "%s", unread[0].Message)}
	}
	return conditions
}

// Summarize returns Ready and, following kstatus, Reconciling or Stalled. Reconciling means that a
// transient failure is being retried or a migration is running. Stalled means that the user must
// change the spec or the database, and takes precedence.
func Summarize(conditions []metav1.Condition, failures ...*errclass.Failure) []metav1.Condition {
	cause := notReadyCause(conditions)
	if cause == nil {
		return []metav1.Condition{isTrue(v1alpha1.ConditionReady, v1alpha1.ReasonSucceeded, "%s", readyMessage(conditions))}
	}
	summary := []metav1.Condition{isFalse(v1alpha1.ConditionReady, cause.Reason, "%s", cause.Message)}
	switch {
	case slices.Contains(stalledReasons, cause.Reason) || hasClass(failures, errclass.Terminal):
		return append(summary, isTrue(v1alpha1.ConditionStalled, cause.Reason, "%s", cause.Message))
	case cause.Reason == v1alpha1.ReasonProgressing || hasClass(failures, errclass.Transient):
		return append(summary, isTrue(v1alpha1.ConditionReconciling, v1alpha1.ReasonProgressing, "%s", cause.Message))
	default:
		return summary
	}
}

// notReadyCause returns the first condition that prevents Ready, or nil.
func notReadyCause(conditions []metav1.Condition) *metav1.Condition {
	for _, c := range Concerns(conditions) {
		failed := c.Status == metav1.ConditionFalse && slices.Contains(requiredTypes, c.Type)
		if failed || slices.Contains(blockingReasons, c.Reason) {
			return &c
		}
	}
	return nil
}

func hasClass(failures []*errclass.Failure, class errclass.Class) bool {
	return slices.ContainsFunc(failures, func(f *errclass.Failure) bool { return f != nil && f.Class == class })
}

func readyMessage(conditions []metav1.Condition) string {
	text := "The table is ready and the retention covers the redelivery window"
	if schema := meta.FindStatusCondition(conditions, v1alpha1.ConditionSchemaReady); schema != nil {
		switch schema.Reason { // Only inbox check is Ready with these reasons.
		case v1alpha1.ReasonNotInspected:
			text = "The retention covers the redelivery window, but the database was not inspected"
		case v1alpha1.ReasonPending:
			text = "The retention covers the redelivery window, but a migration of the table is pending"
		}
	}
	var warnings []string
	for _, c := range Concerns(conditions) {
		if c.Status == metav1.ConditionFalse {
			warnings = append(warnings, c.Type)
		}
	}
	if len(warnings) > 0 {
		text += "; see the warning in " + joinNames(warnings)
	}
	return text + "."
}

// Concerns returns the conditions that need attention, False before Unknown, each in display order.
// It includes warnings that leave Ready True and omits conditions that only repeat their cause.
func Concerns(conditions []metav1.Condition) []metav1.Condition {
	var failed, unknown []metav1.Condition
	for _, conditionType := range Checks() {
		c := meta.FindStatusCondition(conditions, conditionType)
		if c == nil {
			continue
		}
		switch {
		case c.Status == metav1.ConditionFalse && c.Reason != v1alpha1.ReasonBlocked:
			failed = append(failed, *c)
		case c.Status == metav1.ConditionUnknown && !slices.Contains(benignReasons, c.Reason):
			unknown = append(unknown, *c)
		}
	}
	return append(failed, unknown...)
}
