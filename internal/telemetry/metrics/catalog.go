package metrics

import (
	"cmp"
	"math"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const prefix = "messaginginbox_"

// metric is a metric family whose values are read from a T.
type metric[T any] struct {
	// name omits the prefix. A name that ends in _total is a counter, any other a gauge.
	name string
	// value reads the metric's value from subject. If it returns nil, the series is omitted.
	value func(subject *T) *float64
	help  string
}

func (m metric[T]) kind() prometheus.ValueType {
	if strings.HasSuffix(m.name, "_total") {
		return prometheus.CounterValue
	}
	return prometheus.GaugeValue
}

// tableMetrics have one series per resource whose table has been sampled.
var tableMetrics = []metric[Table]{
	{"table_rows", func(t *Table) *float64 { return count(&t.Rows) },
		"Records in the table, as estimated by PostgreSQL."},
	{"table_size_bytes", func(t *Table) *float64 { return count(&t.Bytes) },
		"Size of the inbox table, including indexes."},
	{"table_dead_rows", func(t *Table) *float64 { return count(t.DeadRows) },
		"Dead rows that have not been vacuumed. Absent until the manager has sampled the table."},
	{"table_oldest_record_timestamp_seconds", func(t *Table) *float64 { return unix(t.Oldest) },
		"Time of the oldest record of the covered transports. Absent if the last reconcile could not read it."},
	{"duplicates_and_rollbacks_total", func(t *Table) *float64 { return count(t.DuplicatesAndRollbacks) },
		"Skipped duplicates plus rolled-back handlers, estimated from the table's insert and live-row counters."},
}

// resourceMetrics have one series per resource.
var resourceMetrics = []metric[Snapshot]{
	{"schema_inspected", func(s *Snapshot) *float64 { return boolean(s.SchemaInspected) },
		"Whether the last schema inspection succeeded. Absent while the database is unreachable."},
	{"undeclared_records_since_timestamp_seconds", func(s *Snapshot) *float64 { return unix(s.UndeclaredSince) },
		"Time since which the table has had recent records of a transport that is not in spec.transports."},

	{"retention_prune_after_seconds", func(s *Snapshot) *float64 { return seconds(s.PruneAfter) },
		"Age at which records expire: the period, but at least the required retention."},
	{"retention_application_period_seconds", func(s *Snapshot) *float64 { return seconds(s.ApplicationPeriod) },
		"Age at which Symfony deletes records."},
	{"retention_required_seconds", func(s *Snapshot) *float64 { return secondsOrInf(s.Required) },
		"Longest redelivery window plus the margin, rounded up, or +Inf if it is unbounded."},

	{"renewal_deadline_timestamp_seconds", func(s *Snapshot) *float64 { return unix(s.Renewal.Deadline) },
		"Time by which the next scan must complete. Absent if no scan could be in time."},
	{"renewal_last_scan_timestamp_seconds", func(s *Snapshot) *float64 { return unix(s.Renewal.LastScan) },
		"Start of the last scan that renewed the records of all readable messages."},
	{"renewal_pending_since_timestamp_seconds", func(s *Snapshot) *float64 { return unix(s.Renewal.PendingSince) },
		"Time since which the first complete scan is pending. Absent after that scan, and if no queue is scanned."},
	{"renewal_interval_seconds", func(s *Snapshot) *float64 { return seconds(s.Renewal.Interval) },
		"Time from the last scan until the next is overdue. Includes a scheduled pause that ends before the deadline."},
	{"renewal_last_run_records", func(s *Snapshot) *float64 { return count(s.Renewal.Records) },
		"Records that the last run renewed."},

	{"pruned_rows_total", func(s *Snapshot) *float64 { return count(&s.Pruning.RowsDeleted) },
		"Records that the operator has pruned since the resource was created."},
	{"prune_behind_since_timestamp_seconds", func(s *Snapshot) *float64 { return unix(s.Pruning.BehindSince) },
		"End of the first of the consecutive runs that reported a lasting hold. Absent if the last run did not, or if suspended."},
	{"prune_last_duration_seconds", func(s *Snapshot) *float64 { return seconds(s.Pruning.LastDuration) },
		"Duration of the last pruning run."},
	{"prune_last_end_timestamp_seconds", func(s *Snapshot) *float64 { return unix(s.Pruning.LastEnd) },
		"End of the last pruning run, successful or not."},
	{"prune_last_cutoff_timestamp_seconds", func(s *Snapshot) *float64 { return unix(s.Pruning.LastCutoff) },
		"Time before which the last pruning run considered records expired."},
	{"prune_next_run_timestamp_seconds", func(s *Snapshot) *float64 { return unix(s.Pruning.NextRun) },
		"Time of the next run. Absent if no run is scheduled."},
}

// transportMetrics have one series per transport.
var transportMetrics = []metric[Transport]{
	{"transport_window_seconds", func(t *Transport) *float64 { return secondsOrInf(t.Window) },
		"Redelivery window of the transport, or +Inf if it is unbounded."},
	{"outbox_pending_messages", func(t *Transport) *float64 { return count(t.OutboxWaiting) },
		"Messages of an outbox that were due and not yet published at the last scan."},
	{"outbox_oldest_message_age_seconds", func(t *Transport) *float64 { return seconds(t.OutboxOverdue) },
		"How long the oldest message of an outbox had been due at the last scan. Does not grow between scans."},
	{"failure_oldest_message_age_seconds", func(t *Transport) *float64 { return seconds(t.OldestFailedAge) },
		"Age of the oldest message that the last scan found in a failure transport. Absent if the queue is empty or not scanned."},
}

// conditionMetrics have one series per condition.
var conditionMetrics = []metric[float64]{
	{"condition_status", func(status *float64) *float64 { return status },
		"Status of a condition: 1 True, 0 False, -1 Unknown."},
}

// warningMetrics have one series per warning.
var warningMetrics = []metric[Warning]{
	{"warning", func(*Warning) *float64 { return new(1.0) },
		"1 for each entry of status.warnings. The severity is critical or warning."},
}

func count(n *int64) *float64 {
	if n == nil {
		return nil
	}
	return new(float64(*n))
}

func seconds(d *time.Duration) *float64 {
	if d == nil {
		return nil
	}
	return new(d.Seconds())
}

func secondsOrInf(d *time.Duration) *float64 { return cmp.Or(seconds(d), new(math.Inf(1))) }

func unix(t time.Time) *float64 {
	if t.IsZero() {
		return nil
	}
	return new(float64(t.UnixMilli()) / 1000)
}

func boolean(b *bool) *float64 {
	if b == nil {
		return nil
	}
	if *b {
		return new(1.0)
	}
	return new(0.0)
}
