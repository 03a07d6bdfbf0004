package v1alpha1

// Condition types that summarize the others. Reconciling and Stalled follow kstatus: they are either
// True or absent.
const (
	ConditionReady       = "Ready"
	ConditionReconciling = "Reconciling"
	ConditionStalled     = "Stalled"
)

// Condition types that every MessagingInbox has.
const (
	ConditionRetentionSafe     = "RetentionSafe"
	ConditionDatabaseReachable = "DatabaseReachable"
	ConditionSchemaReady       = "SchemaReady"
	ConditionPruningHealthy    = "PruningHealthy"
	ConditionCoverageComplete  = "CoverageComplete"
	ConditionRecordsProtected  = "RecordsProtected"
)

// Condition types that are present only while their feature is in use.
const (
	ConditionRecordsRenewed       = "RecordsRenewed"
	ConditionTransactionShared    = "TransactionShared"
	ConditionBusinessKeysEnforced = "BusinessKeysEnforced"
)

// Reasons of the conditions. Causes that need the same action share a reason and differ in their
// message. docs/guides/runbook.md has an entry for each.
const (
	// General.
	ReasonSucceeded       = "Succeeded"
	ReasonProgressing     = "Progressing"
	ReasonPending         = "Pending"      // a run or a migration has yet to happen
	ReasonNotInspected    = "NotInspected" // there is no database connection
	ReasonSuspended       = "Suspended"
	ReasonBlocked         = "Blocked" // another condition has the cause
	ReasonInvalidSpec     = "InvalidSpec"
	ReasonUnexpectedError = "UnexpectedError"

	// Connections.
	ReasonSecretNotFound       = "SecretNotFound"
	ReasonSecretForbidden      = "SecretForbidden"
	ReasonInvalidSecret        = "InvalidSecret" // a key is missing or too large
	ReasonInvalidURL           = "InvalidURL"
	ReasonAddressNotAllowed    = "AddressNotAllowed" // the egress policy denies the host
	ReasonUnreachable          = "Unreachable"
	ReasonTLSFailed            = "TLSFailed"
	ReasonAuthenticationFailed = "AuthenticationFailed"
	ReasonDatabaseNotFound     = "DatabaseNotFound"
	ReasonDatabaseMismatch     = "DatabaseMismatch" // a second connection reaches another database
	ReasonUnsupportedDatabase  = "UnsupportedDatabase"
	ReasonReadOnly             = "ReadOnly"
	ReasonTooManyConnections   = "TooManyConnections"
	ReasonStatementTimeout     = "StatementTimeout"
	ReasonLockTimeout          = "LockTimeout"
	ReasonProtocolViolation    = "ProtocolViolation" // an oversized or malformed response
	ReasonUnsafeSearchPath     = "UnsafeSearchPath"  // another schema comes before pg_catalog

	// The table.
	ReasonPermissionDenied = "PermissionDenied"
	ReasonRowLevelSecurity = "RowLevelSecurity"
	ReasonTableMissing     = "TableMissing"
	ReasonAmbiguousTable   = "AmbiguousTable"
	ReasonSchemaMismatch   = "SchemaMismatch"
	ReasonApprovalRequired = "ApprovalRequired"

	// Retention.
	ReasonTooShort  = "TooShort"
	ReasonUnbounded = "Unbounded"

	// Warnings.
	ReasonRecordsLost        = "RecordsLost"
	ReasonForeignPurge       = "ForeignPurge" // another client deletes unexpired records
	ReasonRenewalOverdue     = "RenewalOverdue"
	ReasonUnreadableMessages = "UnreadableMessages"

	// Jobs.
	ReasonRunNotStarted     = "RunNotStarted" // the Job was rejected or its pod cannot start
	ReasonRunFailed         = "RunFailed"
	ReasonRunIncomplete     = "RunIncomplete" // the next run continues
	ReasonRenewalIncomplete = "RenewalIncomplete"

	// Coverage and optional checks.
	ReasonNothingProtected      = "NothingProtected"
	ReasonUnprotectedTransports = "UnprotectedTransports"
	ReasonUncoveredRecords      = "UncoveredRecords" // the table has recent records of transports without a window
	ReasonNoRecords             = "NoRecords"
	ReasonBusinessKeyMissing    = "BusinessKeyMissing"
)
