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
	// These ages are those of status.retention. A nil Required is unbounded.
	Required, ApplicationPeriod, PruneAfter *time.Duration
	Renewal                                 Renewal
	Pruning                                 Pruning
	// UndeclaredSince is the time since which a transport that the spec lacks has had recent records.
	UndeclaredSince time.Time
	// Conditions maps condition types to 1 (True), 0 (False) or -1 (Unknown).
	Conditions map[string]float64
	Warnings   []Warning
	Transports []Transport
}

// Warning is an entry of status.warnings. A resource has at most one per reason.
type Warning struct {
	Reason   string
	Critical bool
}

func (w *Warning) severity() string {
	if w.Critical {
		return "critical"
	}
	return "warning"
}

// Pruning describes the pruning runs.
type Pruning struct {
	RowsDeleted      int64
	LastDuration     *time.Duration
	LastEnd, NextRun time.Time
	// LastCutoff is the time before which the last run considered records expired.
	LastCutoff time.Time
	// BehindSince is the time since which every run has reported a lasting hold.
	BehindSince time.Time
}

// Transport holds the metric values of one transport.
type Transport struct {
	Name string
	// Window is the redelivery window, or nil if it is unbounded.
	Window *time.Duration
	// OldestFailedAge is the present age of the oldest message that the last scan found in a failure transport.
	OldestFailedAge *time.Duration
	// OutboxWaiting is the number of an outbox's messages that were due at the last scan.
	OutboxWaiting *int64
	// OutboxOverdue is how long the oldest of those messages had been due at that scan.
	OutboxOverdue *time.Duration
}

// Table holds the statistics of the inbox table.
type Table struct {
	Bytes, Rows int64
	Oldest      time.Time
	// DeadRows and DuplicatesAndRollbacks are not in the status, so they are nil until this process has
	// sampled the table.
	DeadRows, DuplicatesAndRollbacks *int64
}

// Renewal describes the scans of the queues. It is zero if no queue is scanned.
type Renewal struct {
	LastScan, Deadline time.Time
	// PendingSince is when the wait for a first complete scan began. It is zero if LastScan is set.
	PendingSince time.Time
	// Interval is the time from LastScan until the next scan is overdue.
	Interval *time.Duration
	// Records is the number of records that the last run renewed.
	Records *int64
}
