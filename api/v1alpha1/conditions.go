package v1alpha1

// Condition types of a MessagingInbox. Ready sums up the others; Reconciling and
// Stalled follow kstatus: they are present with status True, or absent.
const (
	ConditionReady                = "Ready"
	ConditionReconciling          = "Reconciling"
	ConditionStalled              = "Stalled"
	ConditionDatabaseReachable    = "DatabaseReachable"
	ConditionSchemaReady          = "SchemaReady"
	ConditionRetentionSafe        = "RetentionSafe"
	ConditionCoverageComplete     = "CoverageComplete"
	ConditionTransactionShared    = "TransactionShared"
	ConditionBusinessKeysEnforced = "BusinessKeysEnforced"
	ConditionContractProven       = "ContractProven"
	ConditionTransportsObserved   = "TransportsObserved"
	ConditionRecordsRenewed       = "RecordsRenewed"
	ConditionPruningHealthy       = "PruningHealthy"
)

// Reasons of the conditions. docs/runbook.md has an entry for each.
const (
	// Shared by several conditions.
	ReasonNotInspected     = "NotInspected"     // the database was not looked at
	ReasonNotDeclared      = "NotDeclared"      // the spec declares nothing to check
	ReasonSuspended        = "Suspended"        // spec.suspend or spec.pruning.suspend
	ReasonUnexpectedError  = "UnexpectedError"  // an error of no known class
	ReasonPermissionDenied = "PermissionDenied" // a GRANT is missing
	ReasonRowLevelSecurity = "RowLevelSecurity" // policies may hide rows from the role
	ReasonAmbiguousTable   = "AmbiguousTable"   // two tables have the name

	// Ready, Reconciling and Stalled.
	ReasonAllChecksPassed = "AllChecksPassed"
	ReasonProgressing     = "Progressing"

	// DatabaseReachable.
	ReasonConnected            = "Connected"
	ReasonSecretNotFound       = "SecretNotFound"
	ReasonSecretKeyMissing     = "SecretKeyMissing"
	ReasonSecretValueTooLarge  = "SecretValueTooLarge"
	ReasonSecretForbidden      = "SecretForbidden" // nobody let the manager read it
	ReasonInvalidURL           = "InvalidURL"
	ReasonUnsupportedDatabase  = "UnsupportedDatabase"
	ReasonUnreachable          = "Unreachable"
	ReasonTLSFailed            = "TLSFailed"
	ReasonAuthenticationFailed = "AuthenticationFailed"
	ReasonDatabaseNotFound     = "DatabaseNotFound"
	ReasonReadOnly             = "ReadOnly"
	ReasonTooManyConnections   = "TooManyConnections"
	ReasonUnsupportedServer    = "UnsupportedServer"
	ReasonStatementTimeout     = "StatementTimeout"
	ReasonLockTimeout          = "LockTimeout"
	ReasonCollationChanged     = "CollationChanged"  // an index may not find its records
	ReasonProtocolViolation    = "ProtocolViolation" // an answer that is too large, or none of the protocol
	ReasonAddressNotAllowed    = "AddressNotAllowed" // a flag of the manager forbids the host
	ReasonUnsafeSearchPath     = "UnsafeSearchPath"  // another schema comes before pg_catalog

	// SchemaReady.
	ReasonContractMet        = "ContractMet"
	ReasonTableMissing       = "TableMissing"
	ReasonPlanPending        = "PlanPending"
	ReasonPlanApproval       = "PlanAwaitsApproval"
	ReasonApplying           = "Applying"
	ReasonForeignTable       = "ForeignTable"
	ReasonNotATable          = "NotATable"
	ReasonColumnMissing      = "ColumnMissing"
	ReasonColumnType         = "ColumnTypeMismatch"
	ReasonColumnNullable     = "ColumnNullable"
	ReasonUniqueKeyMissing   = "UniqueKeyMissing"
	ReasonDuplicateRecords   = "DuplicateRecords"
	ReasonSchemaNotFound     = "SchemaNotFound"
	ReasonIndexNameTaken     = "IndexNameTaken"
	ReasonUniqueKeyTooNarrow = "UniqueKeyTooNarrow"
	ReasonUnloggedTable      = "UnloggedTable"
	ReasonReferencedTable    = "ReferencedTable"

	ReasonColumnsWithoutDefault  = "ColumnsWithoutDefault"
	ReasonColumnGenerated        = "ColumnGenerated"
	ReasonReplicaIdentityMissing = "ReplicaIdentityMissing"
	ReasonInsertSwallowed        = "InsertSwallowed" // a rule replaces it
	ReasonDeleteSwallowed        = "DeleteSwallowed"
	ReasonMigratesElsewhere      = "MigratesElsewhere"
	ReasonMigrationFailed        = "MigrationFailed"
	ReasonInvalidTimeZone        = "InvalidTimeZone"
	ReasonTableVanished          = "TableVanished" // it held proofs that are still needed

	// Remarks in the message of SchemaReady; they never decide it.
	ReasonTimestampIndexMissing = "TimestampIndexMissing"
	ReasonInvalidIndex          = "InvalidIndex"
	ReasonTriggersOrRules       = "TriggersOrRules"

	// RetentionSafe.
	ReasonCoversWindow     = "CoversWindow"
	ReasonTooShort         = "TooShort"
	ReasonUnbounded        = "Unbounded"
	ReasonRetentionZero    = "RetentionZero"
	ReasonMaxAgeExceeded   = "MaxAgeExceeded"
	ReasonForeignPurge     = "ForeignPurge" // somebody else deletes records younger than the retention
	ReasonProofsLost       = "ProofsLost"   // records are gone whose messages can still come back
	ReasonStatusUnreadable = "StatusUnreadable"
	ReasonWindowGrew       = "WindowGrew" // it now needs proofs that were pruned under a smaller window
	// New records are dated otherwise than spec.table.timeZone says, or than the clock.
	ReasonTimeZoneContradicted = "TimeZoneContradicted"
	ReasonWriterClockWrong     = "WriterClockWrong"

	// TransportsObserved.
	ReasonObserved       = "Observed"
	ReasonPartlyObserved = "PartlyObserved"
	ReasonNotLookedYet   = "NotLookedYet"
	ReasonProbeFailed    = "ProbeFailed"

	// CoverageComplete.
	ReasonAllCovered    = "AllCovered"
	ReasonNotAllCovered = "NotAllCovered"
	// Records of the table have names of transports without a window.
	ReasonUncoveredRecords = "UncoveredRecords"
	// The same, when spec.requireFullCoverage makes it count.
	ReasonFullCoverageRequired = "FullCoverageRequired"
	// The inbox records none of the declared transports.
	ReasonNothingProtected = "NothingProtected"
	// No record of a transport was ever found: either it has handled nothing yet, or the application does not record it.
	ReasonNoRecordsYet = "NoRecordsYet"
	// The same, when spec.requireFullCoverage makes it count.
	ReasonRecordsRequired = "RecordsRequired"

	// TransactionShared.
	ReasonSharedTransaction = "SharedTransaction"
	ReasonReplica           = "Replica"
	ReasonOtherServer       = "OtherServer"
	ReasonOtherDatabase     = "OtherDatabase"
	ReasonClone             = "Clone"
	ReasonOtherTable        = "OtherTable"
	ReasonNoAnswer          = "NoAnswer"

	// BusinessKeysEnforced.
	ReasonKeysEnforced       = "KeysEnforced"
	ReasonBusinessKeyMissing = "BusinessKeyMissing"

	// ContractProven.
	ReasonProven         = "Proven"
	ReasonContractBroken = "ContractBroken"
	ReasonDrillNotTried  = "DrillNotTried"

	// RecordsRenewed.
	ReasonRenewed           = "Renewed"
	ReasonRenewalIncomplete = "RenewalIncomplete"
	ReasonRenewalOverdue    = "RenewalOverdue"

	// PruningHealthy.
	ReasonRunSucceeded      = "RunSucceeded"
	ReasonAwaitingRun       = "AwaitingFirstRun"
	ReasonWorkLeft          = "WorkLeft"
	ReasonRunStopped        = "RunStopped"
	ReasonRunFailed         = "RunFailed"
	ReasonRunRefused        = "RunRefused"
	ReasonNotSafe           = "NotSafe"
	ReasonInvalidSchedule   = "InvalidSchedule"
	ReasonInvalidJob        = "InvalidJob"
	ReasonJobRejected       = "JobRejected"
	ReasonPruningElsewhere  = "PruningElsewhere"
	ReasonRunOverdue        = "RunOverdue"
	ReasonPodNotStarted     = "PodNotStarted" // also of drills and migrations
	ReasonTooShortForOthers = "TooShortForOthers"
	ReasonLeaseUnreadable   = "LeaseUnreadable"
	ReasonTableGrows        = "TableGrowsTooLarge" // a warning: the condition stays True
)
