package metrics

import (
	"math"
	"strings"

	dto "github.com/prometheus/client_model/go"

	"github.com/messaginginbox/operator/internal/figures"
)

// prefix of every name.
const prefix = "messaginginbox_"

// metric is one family of series. Its value function returns false where a resource, or
// a transport, has no such series.
type metric[subject any] struct {
	name string
	kind kind
	help string
	read func(*subject) (float64, bool)
}

// resourceMetrics have the labels namespace and name: one series per resource.
var resourceMetrics = append(tableMetrics(), []metric[Snapshot]{
	{name: "database_last_answer_timestamp_seconds", kind: gauge, help: "When the database last answered the operator, which tries it every ten seconds.", read: (*Snapshot).lastAnswer},
	{name: "schema_inspected", kind: gauge, help: "Whether the last look at the table's columns, keys and privileges succeeded; no series while the database is out of reach.", read: func(s *Snapshot) (float64, bool) { return yesOrNo(s.SchemaInspected) }},
	{name: "table_max_size_bytes", kind: gauge, help: "spec.retention.maxTableSize.", read: func(s *Snapshot) (float64, bool) { return figures.Maybe(s.MaxTableBytes) }},
	{name: "lost_proofs_until_timestamp_seconds", kind: gauge, help: "Time after which no message whose proof is missing can come back; +Inf when nothing bounds it, no series while no proof is missing and when the loss is acknowledged.", read: (*Snapshot).lostUntil},
	{name: "retention_period_seconds", kind: gauge, help: "spec.retention.period: the operator prunes records that are older.", read: func(s *Snapshot) (float64, bool) { return figures.Seconds(&s.Period) }},
	{name: "retention_kept_seconds", kind: gauge, help: "How long the operator's pruning keeps a proof: the period, and longer while the time zone of the timestamps is not verified.", read: func(s *Snapshot) (float64, bool) { return figures.Seconds(&s.Kept) }},
	{name: "retention_application_seconds", kind: gauge, help: "spec.retention.applicationPeriod; no series when the application is not declared to prune.", read: func(s *Snapshot) (float64, bool) { return figures.Seconds(s.ApplicationPeriod) }},
	{name: "retention_effective_seconds", kind: gauge, help: "The shorter of spec.retention.period and applicationPeriod.", read: func(s *Snapshot) (float64, bool) { return figures.Seconds(&s.Effective) }},
	{name: "required_window_seconds", kind: gauge, help: "Longest time after a message was handled at which it can come back; +Inf when nothing bounds it.", read: (*Snapshot).window},
	{name: "retention_margin_seconds", kind: gauge, help: "Effective retention minus required window; below 0, a message can come back after its proof was deleted; -Inf when nothing bounds the window.", read: (*Snapshot).margin},
	{name: "pruned_rows_total", kind: counter, help: "Records that the operator has pruned since the resource was created.", read: func(s *Snapshot) (float64, bool) { return figures.Number(s.Pruning.RowsDeleted) }},
	{name: "prune_last_duration_seconds", kind: gauge, help: "Duration of the last pruning run.", read: func(s *Snapshot) (float64, bool) { return figures.Seconds(s.Pruning.LastDuration) }},
	{name: "prune_last_end_timestamp_seconds", kind: gauge, help: "End of the last pruning run, successful or not.", read: func(s *Snapshot) (float64, bool) { return figures.Instant(s.Pruning.LastEnd) }},
	{name: "prune_last_cutoff_timestamp_seconds", kind: gauge, help: "Records that are older were expired for the last pruning run.", read: func(s *Snapshot) (float64, bool) { return figures.Instant(s.Pruning.LastCutoff) }},
	{name: "prune_next_run_timestamp_seconds", kind: gauge, help: "Next tick of the pruning schedule; no series while pruning is off.", read: func(s *Snapshot) (float64, bool) { return figures.Instant(s.Pruning.NextRun) }},
	{name: "drill_last_end_timestamp_seconds", kind: gauge, help: "End of the last drill, whatever it found.", read: func(s *Snapshot) (float64, bool) { return figures.Instant(s.Drill.LastEnd) }},
	{name: "drill_last_duration_seconds", kind: gauge, help: "Duration of the last drill.", read: func(s *Snapshot) (float64, bool) { return figures.Seconds(s.Drill.LastDuration) }},
	{name: "drill_lock_wait_seconds", kind: gauge, help: "Longest time that a second session waited for the first in the last drill.", read: func(s *Snapshot) (float64, bool) { return figures.Seconds(s.Drill.LockWait) }},
}...)

// transportMetrics have the labels namespace, name and transport: one series per transport.
var transportMetrics = []metric[Transport]{
	{name: "transport_window_seconds", kind: gauge, help: "Longest time after a message of the transport was handled at which it can come back; +Inf when nothing bounds it.", read: (*Transport).window},
	{name: "transport_observed", kind: gauge, help: "Whether the last look at the transport succeeded; no series without spec.transports[].observe.", read: func(t *Transport) (float64, bool) { return yesOrNo(t.Observed) }},
	{name: "transport_probe_failures_total", kind: counter, help: "Failed looks at the transport since the manager started.", read: func(t *Transport) (float64, bool) { return figures.Maybe(t.ProbeFailures) }},
	{name: "transport_pending_messages", kind: gauge, help: "Messages that are ready to be delivered.", read: ofMessages(func(m *Messages) int64 { return m.Pending })},
	{name: "transport_delayed_messages", kind: gauge, help: "Messages that are delayed and not yet due.", read: ofMessages(func(m *Messages) int64 { return m.Delayed })},
	{name: "transport_in_flight_messages", kind: gauge, help: "Messages that are delivered and not yet acknowledged.", read: ofMessages(func(m *Messages) int64 { return m.InFlight })},
	{name: "transport_stuck_messages", kind: gauge, help: "Messages that were delivered longer ago than their redelivery time-out.", read: ofMessages(func(m *Messages) int64 { return m.Stuck })},
	{name: "transport_oldest_message_age_seconds", kind: gauge, help: "Age of the oldest message that waits in the transport, at the last look.", read: func(t *Transport) (float64, bool) { return figures.Seconds(t.OldestAge) }},
	{name: "transport_redelivered_messages", kind: gauge, help: "Redeliveries that the broker reports: RabbitMQ since its node started, redis for the entries that are pending now.", read: func(t *Transport) (float64, bool) { return figures.Maybe(t.Redelivered) }},
	{name: "outbox_pending_messages", kind: gauge, help: "Messages that wait in an outbox to be published.", read: ofOutbox(func(t *Transport) (float64, bool) { return ofMessages(func(m *Messages) int64 { return m.Pending })(t) })},
	{name: "outbox_stuck_messages", kind: gauge, help: "Messages that a relay took from an outbox and did not finish in time.", read: ofOutbox(func(t *Transport) (float64, bool) { return ofMessages(func(m *Messages) int64 { return m.Stuck })(t) })},
	{name: "outbox_oldest_message_age_seconds", kind: gauge, help: "Age of the oldest message in an outbox, at the last look.", read: ofOutbox(func(t *Transport) (float64, bool) { return figures.Seconds(t.OldestAge) })},
	{name: "failure_oldest_message_age_seconds", kind: gauge, help: "Age of the oldest message in a failure transport, at the last look.", read: ofFailure(func(t *Transport) (float64, bool) { return figures.Seconds(t.OldestAge) })},
	{name: "failure_max_age_seconds", kind: gauge, help: "Declared longest stay in a failure transport: the longer of its window and its maxAge.", read: ofFailure(func(t *Transport) (float64, bool) { return figures.Seconds(t.MaxAge) })},
}

// conditionMetrics have one series per condition of a resource.
var conditionMetrics = []metric[float64]{
	{name: "condition_status", kind: gauge, help: "Status of a condition: 1 True, 0 False, -1 Unknown.", read: func(status *float64) (float64, bool) { return *status, true }},
}

// kind of a metric, as Prometheus' client names it.
type kind struct{ dto.MetricType }

var (
	gauge   = kind{dto.MetricType_GAUGE}
	counter = kind{dto.MetricType_COUNTER}
)

// String is the kind as the pages for people and the text format have it.
func (k kind) String() string { return strings.ToLower(k.MetricType.String()) }

func (k kind) series(labels []*dto.LabelPair, value float64) *dto.Metric {
	if k == counter {
		return &dto.Metric{Label: labels, Counter: &dto.Counter{Value: &value}}
	}
	return &dto.Metric{Label: labels, Gauge: &dto.Gauge{Value: &value}}
}

// tableMetrics are the figures of the table.
func tableMetrics() []metric[Snapshot] {
	metrics := make([]metric[Snapshot], 0, len(figures.OfTable))
	for _, figure := range figures.OfTable {
		kind := gauge
		if figure.Counter {
			kind = counter
		}
		metrics = append(metrics, metric[Snapshot]{name: figure.Metric, kind: kind, help: figure.Help, read: func(s *Snapshot) (float64, bool) {
			if s.Table == nil {
				return 0, false
			}
			return figure.Read(s.Table)
		}})
	}
	return metrics
}

func ofMessages(read func(*Messages) int64) func(*Transport) (float64, bool) {
	return func(t *Transport) (float64, bool) {
		if t.Messages == nil {
			return 0, false
		}
		return figures.Number(read(t.Messages))
	}
}

func ofOutbox(read func(*Transport) (float64, bool)) func(*Transport) (float64, bool) {
	return func(t *Transport) (float64, bool) {
		if !t.Outbox {
			return 0, false
		}
		return read(t)
	}
}

func ofFailure(read func(*Transport) (float64, bool)) func(*Transport) (float64, bool) {
	return func(t *Transport) (float64, bool) {
		if !t.Failure {
			return 0, false
		}
		return read(t)
	}
}

func (s *Snapshot) lastAnswer() (float64, bool) {
	if s.DatabaseAnswered == nil {
		return 0, false
	}
	return figures.Instant(s.DatabaseAnswered())
}

func (s *Snapshot) window() (float64, bool) {
	if s.Unbounded {
		return math.Inf(1), true
	}
	return s.Required.Seconds(), true
}

func (s *Snapshot) margin() (float64, bool) {
	if s.Unbounded {
		return math.Inf(-1), true
	}
	return (s.Effective - s.Required).Seconds(), true
}

func (s *Snapshot) lostUntil() (float64, bool) {
	switch {
	case s.Lost == nil:
		return 0, false
	case s.Lost.Until.IsZero():
		return math.Inf(1), true
	default:
		return figures.Instant(s.Lost.Until)
	}
}

func (t *Transport) window() (float64, bool) {
	if t.Window == nil {
		return math.Inf(1), true
	}
	return t.Window.Seconds(), true
}

func yesOrNo(answer *bool) (float64, bool) {
	if answer == nil {
		return 0, false
	}
	if *answer {
		return 1, true
	}
	return 0, true
}
