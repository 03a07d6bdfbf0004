package assessment

import "github.com/messaginginbox/operator/api/v1alpha1"

// bearing is what a reason means for Ready and Stalled.
type bearing int

const (
	// ordinary: the condition's status alone says what it means.
	ordinary bearing = iota
	// harmless: an Unknown condition with this reason does not keep Ready from True. It is
	// what the user asked for, what is not due yet, or what a check without a database
	// cannot know.
	harmless
	// needsAPerson: only a change by a person helps, so the resource is Stalled.
	needsAPerson
)

// section is a part of docs/runbook.md with the reasons that it explains.
type section struct {
	title   string
	reasons map[string]bearing
}

// sections have every reason of the API exactly once, in the order of the runbook.
var sections = []section{
	{title: "Ready, Reconciling, Stalled", reasons: map[string]bearing{
		v1alpha1.ReasonAllChecksPassed: ordinary,
		v1alpha1.ReasonProgressing:     ordinary,
	}},
	{title: "Reasons of several conditions", reasons: map[string]bearing{
		v1alpha1.ReasonNotInspected:     harmless,
		v1alpha1.ReasonNotDeclared:      harmless,
		v1alpha1.ReasonSuspended:        harmless,
		v1alpha1.ReasonUnexpectedError:  ordinary,
		v1alpha1.ReasonPermissionDenied: ordinary,
		v1alpha1.ReasonRowLevelSecurity: needsAPerson,
		v1alpha1.ReasonAmbiguousTable:   ordinary,
		v1alpha1.ReasonStatementTimeout: ordinary,
		v1alpha1.ReasonLockTimeout:      ordinary,
		v1alpha1.ReasonCollationChanged: needsAPerson,
	}},
	{title: "DatabaseReachable", reasons: map[string]bearing{
		v1alpha1.ReasonConnected:            ordinary,
		v1alpha1.ReasonSecretNotFound:       ordinary,
		v1alpha1.ReasonSecretKeyMissing:     ordinary,
		v1alpha1.ReasonSecretValueTooLarge:  ordinary,
		v1alpha1.ReasonSecretForbidden:      ordinary,
		v1alpha1.ReasonInvalidURL:           ordinary,
		v1alpha1.ReasonUnsupportedDatabase:  ordinary,
		v1alpha1.ReasonUnreachable:          ordinary,
		v1alpha1.ReasonTLSFailed:            ordinary,
		v1alpha1.ReasonAuthenticationFailed: ordinary,
		v1alpha1.ReasonDatabaseNotFound:     ordinary,
		v1alpha1.ReasonReadOnly:             ordinary,
		v1alpha1.ReasonTooManyConnections:   ordinary,
		v1alpha1.ReasonUnsupportedServer:    ordinary,
		v1alpha1.ReasonProtocolViolation:    ordinary,
		v1alpha1.ReasonAddressNotAllowed:    ordinary,
		v1alpha1.ReasonUnsafeSearchPath:     ordinary,
	}},
	{title: "SchemaReady", reasons: map[string]bearing{
		v1alpha1.ReasonContractMet:            ordinary,
		v1alpha1.ReasonTableMissing:           ordinary,
		v1alpha1.ReasonTableVanished:          needsAPerson,
		v1alpha1.ReasonPlanPending:            harmless,
		v1alpha1.ReasonPlanApproval:           ordinary,
		v1alpha1.ReasonApplying:               ordinary,
		v1alpha1.ReasonMigratesElsewhere:      ordinary,
		v1alpha1.ReasonMigrationFailed:        ordinary,
		v1alpha1.ReasonTimestampIndexMissing:  ordinary,
		v1alpha1.ReasonInvalidIndex:           ordinary,
		v1alpha1.ReasonTriggersOrRules:        ordinary,
		v1alpha1.ReasonForeignTable:           needsAPerson,
		v1alpha1.ReasonNotATable:              needsAPerson,
		v1alpha1.ReasonColumnMissing:          needsAPerson,
		v1alpha1.ReasonColumnType:             needsAPerson,
		v1alpha1.ReasonColumnNullable:         needsAPerson,
		v1alpha1.ReasonUniqueKeyMissing:       needsAPerson,
		v1alpha1.ReasonUniqueKeyTooNarrow:     needsAPerson,
		v1alpha1.ReasonDuplicateRecords:       needsAPerson,
		v1alpha1.ReasonSchemaNotFound:         ordinary,
		v1alpha1.ReasonIndexNameTaken:         needsAPerson,
		v1alpha1.ReasonUnloggedTable:          needsAPerson,
		v1alpha1.ReasonReferencedTable:        needsAPerson,
		v1alpha1.ReasonColumnsWithoutDefault:  needsAPerson,
		v1alpha1.ReasonColumnGenerated:        needsAPerson,
		v1alpha1.ReasonReplicaIdentityMissing: needsAPerson,
		v1alpha1.ReasonInsertSwallowed:        needsAPerson,
		v1alpha1.ReasonDeleteSwallowed:        needsAPerson,
		v1alpha1.ReasonInvalidTimeZone:        needsAPerson,
	}},
	{title: "RetentionSafe", reasons: map[string]bearing{
		v1alpha1.ReasonCoversWindow:         ordinary,
		v1alpha1.ReasonTooShort:             needsAPerson,
		v1alpha1.ReasonUnbounded:            needsAPerson,
		v1alpha1.ReasonRetentionZero:        needsAPerson,
		v1alpha1.ReasonForeignPurge:         needsAPerson,
		v1alpha1.ReasonStatusUnreadable:     needsAPerson,
		v1alpha1.ReasonWindowGrew:           needsAPerson,
		v1alpha1.ReasonProofsLost:           needsAPerson,
		v1alpha1.ReasonTimeZoneContradicted: needsAPerson,
		v1alpha1.ReasonWriterClockWrong:     needsAPerson,
		v1alpha1.ReasonMaxAgeExceeded:       needsAPerson,
	}},
	{title: "CoverageComplete", reasons: map[string]bearing{
		v1alpha1.ReasonAllCovered:           ordinary,
		v1alpha1.ReasonNotAllCovered:        ordinary,
		v1alpha1.ReasonUncoveredRecords:     ordinary,
		v1alpha1.ReasonFullCoverageRequired: needsAPerson,
		v1alpha1.ReasonNothingProtected:     needsAPerson,
		v1alpha1.ReasonNoRecordsYet:         ordinary,
		v1alpha1.ReasonRecordsRequired:      ordinary, // the first message ends it
	}},
	{title: "TransactionShared", reasons: map[string]bearing{
		v1alpha1.ReasonSharedTransaction: ordinary,
		v1alpha1.ReasonReplica:           needsAPerson,
		v1alpha1.ReasonOtherServer:       needsAPerson,
		v1alpha1.ReasonOtherDatabase:     needsAPerson,
		v1alpha1.ReasonClone:             needsAPerson,
		v1alpha1.ReasonOtherTable:        needsAPerson,
		v1alpha1.ReasonNoAnswer:          ordinary,
	}},
	{title: "BusinessKeysEnforced", reasons: map[string]bearing{
		v1alpha1.ReasonKeysEnforced:       ordinary,
		v1alpha1.ReasonBusinessKeyMissing: needsAPerson,
	}},
	{title: "ContractProven", reasons: map[string]bearing{
		v1alpha1.ReasonProven:         ordinary,
		v1alpha1.ReasonContractBroken: needsAPerson,
		v1alpha1.ReasonDrillNotTried:  ordinary,
	}},
	{title: "TransportsObserved", reasons: map[string]bearing{
		v1alpha1.ReasonObserved:       ordinary,
		v1alpha1.ReasonPartlyObserved: ordinary,
		v1alpha1.ReasonNotLookedYet:   ordinary,
		v1alpha1.ReasonProbeFailed:    ordinary,
	}},
	{title: "RecordsRenewed", reasons: map[string]bearing{
		v1alpha1.ReasonRenewed:           ordinary,
		v1alpha1.ReasonRenewalIncomplete: ordinary,
		v1alpha1.ReasonRenewalOverdue:    ordinary,
	}},
	{title: "PruningHealthy", reasons: map[string]bearing{
		v1alpha1.ReasonRunSucceeded:      ordinary,
		v1alpha1.ReasonAwaitingRun:       harmless,
		v1alpha1.ReasonWorkLeft:          ordinary,
		v1alpha1.ReasonRunStopped:        ordinary,
		v1alpha1.ReasonRunFailed:         ordinary,
		v1alpha1.ReasonRunRefused:        ordinary,
		v1alpha1.ReasonNotSafe:           ordinary,
		v1alpha1.ReasonTableGrows:        ordinary,
		v1alpha1.ReasonPruningElsewhere:  ordinary,
		v1alpha1.ReasonPodNotStarted:     ordinary,
		v1alpha1.ReasonRunOverdue:        ordinary,
		v1alpha1.ReasonTooShortForOthers: ordinary,
		v1alpha1.ReasonLeaseUnreadable:   ordinary,
		v1alpha1.ReasonInvalidSchedule:   needsAPerson,
		v1alpha1.ReasonInvalidJob:        needsAPerson,
		v1alpha1.ReasonJobRejected:       ordinary,
	}},
}

// bearings are the reasons of all sections.
var bearings = func() map[string]bearing {
	all := map[string]bearing{}
	for _, section := range sections {
		for reason, bears := range section.reasons {
			all[reason] = bears
		}
	}
	return all
}()
