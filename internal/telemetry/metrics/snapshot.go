package metrics

import "time"

// Snapshot holds the metric values of one resource. In it and its parts, a nil pointer or a zero
// time is unknown and produces no series.
type Snapshot struct {
	// Table is nil until the table has been sampled.
	Table *Table
	// SchemaInspected reports whether the last inspection succeeded. It is nil while the database is
	// unreachable.
	SchemaInspected *bool
	// DatabaseAnswered returns the time of the database's last response. Each scrape calls it.
	DatabaseAnswered func() time.Time
	// Period is spec.retention.period, Effective the shorter of it and the application's.
	Period, Effective time.Duration
	// Kept is how long pruning keeps a record. It is at least Period.
	Kept time.Duration
	// ApplicationPeriod is spec.retention.applicationPeriod.
	ApplicationPeriod *time.Duration
	// Required is the longest redelivery window of the covered transports.
	Required time.Duration
	// Unbounded reports that the window has no bound.
	Unbounded bool
	// MaxTableBytes is spec.retention.maxTableSize.
	MaxTableBytes *int64
	Lost          *Lost
	Renewal       Renewal
	Pruning       Pruning
	// Conditions maps condition types to 1 (True), 0 (False) or -1 (Unknown).
	Conditions map[string]float64
	Drill      Drill
	Transports []Transport
}

// Lost describes an unacknowledged loss of records whose messages can still be redelivered.
type Lost struct {
	// Until is the last possible redelivery. If zero, there is no bound.
	Until time.Time
}

// Pruning describes the pruning runs.
type Pruning struct {
	RowsDeleted      int64
	LastDuration     *time.Duration
	LastEnd, NextRun time.Time
	// LastCutoff is the time before which the last run considered records expired.
	LastCutoff time.Time
}

// Drill describes the last completed drill.
type Drill struct {
	LastEnd                time.Time
	LastDuration, LockWait *time.Duration
}

// Transport holds the metric values of one transport.
type Transport struct {
	Name string
	// Window is the redelivery window, or nil if it is unbounded.
	Window *time.Duration
	// Outbox and Failure are the transport's roles. Scanned reports that renewal reads it.
	Outbox, Failure, Scanned bool
	// MaxAge is the declared maximum age of a message in a failure transport.
	MaxAge *time.Duration
	// Observed reports whether the last probe succeeded.
	Observed *bool
	// ProbeFailures counts the failed probes since the manager started.
	ProbeFailures *int64
	// Pending, Delayed, InFlight and Stuck count the messages by state.
	Pending, Delayed, InFlight, Stuck *int64
	// OldestAge is the age of the oldest waiting message.
	OldestAge *time.Duration
	// Redelivered is the number of redeliveries that the broker reports.
	Redelivered *int64
}

// Table holds the statistics of the inbox table.
type Table struct {
	Bytes, IndexBytes, Rows, DeadRows      int64
	Oldest, LastVacuum                     time.Time
	GrowthPerDay, GrowthBytesPerDay        *int64
	ProjectedBytes                         *int64
	ForeignDeletes, DuplicatesAndRollbacks *int64
	// ObservedRetention is the age at which another client deletes records too early.
	ObservedRetention *time.Duration
}

// Renewal describes the scans of the queues. It is zero if no queue is scanned.
type Renewal struct {
	LastScan, Deadline time.Time
	// Interval is the longest time between complete scans that is not a gap.
	Interval *time.Duration
	// Records is the number of records that the last run renewed.
	Records *int64
}
