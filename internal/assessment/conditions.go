package assessment

import "github.com/messaginginbox/operator/api/v1alpha1"

// role is what a condition has to do with Ready.
type role int

const (
	// warns: it says what an inbox cannot do, or what was not looked at. Ready stays True.
	warns role = iota
	// sum: it only sums up the others.
	sum
	// decides: Ready is True only while it is, or while it is Unknown for a harmless reason.
	decides
	// promise: it makes Ready False only when it is known to be broken, that is, when the
	// team's declaration is not true. That it could not be checked does not count.
	promise
)

// conditionKind is all that the operator knows about a condition type, except how it is judged.
type conditionKind struct {
	conditionType string
	role          role
	// decidingReasons make a condition count that would not otherwise: Ready is not True while the condition has one of them.
	decidingReasons []string
	// onlyWhileTrue: the condition is absent instead of False, as kstatus expects.
	onlyWhileTrue bool
	// announced: its transitions are events.
	announced bool
	// inReadyMessage: its message is added to that of Ready=True when there is something to know.
	inReadyMessage bool
	// section of docs/runbook.md that explains its own reasons.
	section string
}

// kinds are all conditions, in the order in which a person reads them: the sums, then the
// causes. Among those that decide, an earlier one is the cause that Ready names.
var kinds = []conditionKind{
	{conditionType: v1alpha1.ConditionReady, role: sum, announced: true, section: "Ready, Reconciling, Stalled"},
	{conditionType: v1alpha1.ConditionStalled, role: sum, onlyWhileTrue: true, section: "Ready, Reconciling, Stalled"},
	{conditionType: v1alpha1.ConditionReconciling, role: sum, onlyWhileTrue: true, section: "Ready, Reconciling, Stalled"},
	{conditionType: v1alpha1.ConditionRetentionSafe, role: decides, announced: true, section: "RetentionSafe"},
	{conditionType: v1alpha1.ConditionDatabaseReachable, role: decides, announced: true, section: "DatabaseReachable"},
	{conditionType: v1alpha1.ConditionSchemaReady, role: decides, announced: true, section: "SchemaReady"},
	{conditionType: v1alpha1.ConditionPruningHealthy, role: decides, announced: true, inReadyMessage: true, section: "PruningHealthy"},
	{conditionType: v1alpha1.ConditionRecordsRenewed, role: warns, decidingReasons: []string{v1alpha1.ReasonRenewalOverdue}, announced: true, inReadyMessage: true, section: "RecordsRenewed"},
	{conditionType: v1alpha1.ConditionCoverageComplete, role: warns, decidingReasons: []string{v1alpha1.ReasonNothingProtected, v1alpha1.ReasonFullCoverageRequired, v1alpha1.ReasonRecordsRequired}, announced: true, inReadyMessage: true, section: "CoverageComplete"},
	{conditionType: v1alpha1.ConditionTransactionShared, role: promise, announced: true, section: "TransactionShared"},
	{conditionType: v1alpha1.ConditionBusinessKeysEnforced, role: promise, announced: true, section: "BusinessKeysEnforced"},
	{conditionType: v1alpha1.ConditionContractProven, role: promise, decidingReasons: []string{v1alpha1.ReasonInvalidSchedule}, announced: true, section: "ContractProven"},
	{conditionType: v1alpha1.ConditionTransportsObserved, role: warns, announced: true, section: "TransportsObserved"},
}

// pruningGates must all be True before a record is deleted; the first that is not is named.
var pruningGates = []string{
	v1alpha1.ConditionDatabaseReachable,
	v1alpha1.ConditionSchemaReady,
	v1alpha1.ConditionRetentionSafe,
}

// drillGates must be True before a drill writes to the table.
var drillGates = []string{v1alpha1.ConditionDatabaseReachable, v1alpha1.ConditionSchemaReady}

// Announced are the condition types whose transitions are events.
func Announced() []string {
	return typesWhere(func(kind conditionKind) bool { return kind.announced })
}

// OnlyWhileTrue are the condition types that are absent instead of False, as kstatus expects.
func OnlyWhileTrue() []string {
	return typesWhere(func(kind conditionKind) bool { return kind.onlyWhileTrue })
}

// Checks returns the condition types that do not summarize others, in display order.
func Checks() []string {
	return typesWhere(func(kind conditionKind) bool { return kind.role != sum })
}

// IsSum says whether a condition type only sums up others.
func IsSum(conditionType string) bool {
	for _, kind := range kinds {
		if kind.conditionType == conditionType {
			return kind.role == sum
		}
	}
	return false
}

func typesWhere(holds func(conditionKind) bool) []string {
	var types []string
	for _, kind := range kinds {
		if holds(kind) {
			types = append(types, kind.conditionType)
		}
	}
	return types
}
