package policy

import (
	"cmp"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/errclass"
)

// Facts are the observations of one reconcile or command. The zero Facts permit nothing.
type Facts struct {
	// Standalone is true for a manifest that the CLI evaluates without a cluster. The conditions then
	// predict those of the controller.
	Standalone bool
	Database   DatabaseFacts
	Records    RecordFacts
	// PruningRole, Handlers and BusinessKeys are the checks of the spec's optional declarations.
	PruningRole  RoleFacts
	Handlers     []HandlerFacts
	BusinessKeys BusinessKeyFacts
	// Cluster is nil if the Jobs were not read. Nothing may be deleted then.
	Cluster *ClusterFacts
	// Scan is a read-only scan of the queues. It takes the place of the last run's scan.
	Scan *v1alpha1.ScanResult
}

// Unread returns the failed query of the table's transport names.
func (f *Facts) Unread() []errclass.Failure {
	failure := f.Records.TransportsFailure
	if failure == nil {
		return nil
	}
	message := "Cannot read the table's transport names: " + failure.Message
	return []errclass.Failure{{Class: failure.Class, Reason: failure.Reason, Message: message}}
}

// DatabaseFacts describes the connection and the table.
type DatabaseFacts struct {
	// Inspected is false if no connection was attempted, as in "inbox check" without a database.
	Inspected bool
	// Target is the server, database and role, without credentials.
	Target string
	// Connection is the connection failure, or nil.
	Connection *errclass.Failure
	// SchemaName is the schema that the search_path finds, if spec.database.schema is unset.
	SchemaName string
	// ClockAhead is how far the database's clock is ahead of the caller's.
	ClockAhead time.Duration
	// Schema is zero unless the database is Connected.
	Schema SchemaFacts
}

// Connected reports whether there is a usable connection.
func (f DatabaseFacts) Connected() bool { return f.Inspected && f.Connection == nil }

// Failures returns the failures of the connection, the inspection and the migration. Each may be nil.
func (f DatabaseFacts) Failures() []*errclass.Failure {
	return []*errclass.Failure{f.Connection, f.Schema.Failure, f.Schema.ApplyFailure}
}

// SchemaFacts describes the table, after a migration if one was applied.
type SchemaFacts struct {
	// Failure is the error from inspecting the table, or a missing privilege.
	Failure *errclass.Failure
	// Met is true if the table exists and meets the contract.
	Met bool
	// Missing is true if the inspection found no table.
	Missing bool
	// TableID identifies the table within its server. It is empty if there is no table.
	TableID string
	// Violations describe how the table breaks the contract, and Reason is the condition reason of the
	// first. Advisories describe harmless differences.
	Violations, Advisories []string
	Reason                 string
	// DeletionBlocker describes an extra column or a missing index, which forbid only deletion. It is
	// Transient if a migration can remove it.
	DeletionBlocker *errclass.Failure
	// Renewable is true if the table is an inbox that can be written, even if it has violations.
	Renewable bool
	// QueueTables are the tables of the inbox's schema that Symfony can use as a queue or the spec declares as
	// one, and the NamedTables that exist, as SCHEMA.NAME. It is nil if the catalog was not read.
	QueueTables *[]string
	// MissingTables are the NamedTables that do not exist.
	MissingTables []string
	// Plan is the pending migration, or nil.
	Plan *v1alpha1.PlanStatus
	// Building describes the Job that is applying the plan, or is empty.
	Building string
	// ApplyFailure is the error from applying the plan, or nil.
	ApplyFailure *errclass.Failure
}

// Usable reports whether the table meets the contract, and the role may use it.
func (f SchemaFacts) Usable() bool { return f.Failure == nil && f.Met }

// RecordFacts describes the records in the table.
type RecordFacts struct {
	// Sample is nil if the table was not sampled.
	Sample *TableSample
	// SampleFailure is the error from sampling. Sample is still set if only its Ends could not be read.
	SampleFailure *errclass.Failure
	// Transports is nil if the table is not usable, or the query ended in TransportsFailure.
	Transports        *TransportSample
	TransportsFailure *errclass.Failure
	// QueuesEmpty is true if the table of QueueToCheck holds no message.
	QueuesEmpty bool
}

// TableIsEmpty reports whether a query saw every transport name in the table, and found no record. A lease
// row is no record.
func (f RecordFacts) TableIsEmpty() bool {
	sawAll := f.Transports != nil && f.Transports.All
	return sawAll && len(f.Transports.Others) == 0 && len(f.Transports.LastRecords) == 0
}

// ends returns TableSample.Ends, or nil if there is no sample.
func (f RecordFacts) ends() map[string]Ends { return cmp.Or(f.Sample, &TableSample{}).Ends }

// TableSample describes the table's size, and the records of its covered transports.
type TableSample struct {
	Rows, Bytes int64
	// Ends has an entry for each of FollowedTransports. It is nil if the table lacks Symfony's index, or
	// the query failed.
	Ends map[string]Ends
}

// Ends describes both ends of a transport's records, and the old end of those that are still needed.
type Ends struct {
	// HasOldest, HasNeeded and HasRecent report whether the records in the stored status were found.
	HasOldest, HasNeeded, HasRecent bool
	// Oldest, Needed and Recent are the records to follow from now on. Each is nil if there is no such record.
	Oldest, Needed, Recent *v1alpha1.Record
}

// TransportSample describes the transport names in the table.
type TransportSample struct {
	// Others are names that are not among KnownTransports.
	Others []string
	// NewestOfOthers maps Others to the time of their newest record, renewed or not, where it is known.
	NewestOfOthers map[string]time.Time
	// All reports whether the query saw every name in the table.
	All bool
	// LastRecords maps covered transports to the time of their newest record.
	LastRecords map[string]time.Time
}

// RoleFacts describes the role of spec.database.pruningSecretRef.
type RoleFacts struct {
	// Denied is set if the role cannot prune, or could not be checked.
	Denied *errclass.Failure
	// MayRenew is true if the role can renew records despite Denied.
	MayRenew bool
	// WrongDatabase is true if Denied means that the connection does not reach the inbox table.
	WrongDatabase bool
}

// ClusterFacts describes the resource's Jobs.
type ClusterFacts struct {
	Pruning PruningJobs
	// RequestedJob names the Job of the request annotation: the one that the caller has just created, or
	// one whose outcome is not in the status yet.
	RequestedJob string
}

// PruningJobs describes the pruning Jobs.
type PruningJobs struct {
	// Ended are the runs whose outcome is not in the status yet, oldest first.
	Ended []EndedRun
	// Active is the unfinished run, or nil.
	Active *ActiveRun
	// LastStart is the start of the newest run that the stored status lacks, or zero. Dry runs do not count.
	LastStart time.Time
	// Started names the Job that the caller has just created for Decision.StartRun.
	Started string
	// Stopped names the Job that the caller has just deleted for Decision.StopRun. It is the last of Ended.
	Stopped string
	// StartRejection and StopRejection are the API server's messages if it refused to create or delete a Job.
	StartRejection, StopRejection string
}

// EndedRun is a pruning run that has finished, or whose Job was deleted.
type EndedRun struct {
	Result *v1alpha1.PruningRun
	// DryRun is true if the run only counted records.
	DryRun bool
}

// ActiveRun is an unfinished pruning run.
type ActiveRun struct {
	Job     string
	Created time.Time
	// SpecChanged is true if the Job was built from an earlier spec. Outdated also covers the manager's
	// Job template.
	SpecChanged, Outdated bool
	// NotStarted explains why the Job's pod has not started, or is empty.
	NotStarted string
	// The other fields are from the run's configuration; see pruner.Options.
	RenewOnly              bool
	Retention, MaxDuration time.Duration
}
