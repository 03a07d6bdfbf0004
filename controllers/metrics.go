package controllers

import (
	"cmp"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/internal/inbox/tablestats"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/telemetry/metrics"
)

// publishMetrics passes the results of this reconcile to the metrics collector.
func (r *Reconciler) publishMetrics(s *scope, d *policy.Decision) {
	snapshot := snapshotOf(d, s.now)
	if s.DB != nil {
		snapshot.SchemaInspected = new(s.Facts.Database.Schema.Failure == nil)
	}
	// The status keeps the oldest record of the last sample. Later runs may have deleted that record, so its
	// time would fire the alert InboxPruningBehind.
	sample := s.Facts.Records.Sample
	readOldest := sample != nil && sample.Ends != nil
	if snapshot.Table != nil && !readOldest {
		snapshot.Table.Oldest = time.Time{}
	}
	m := r.memoryOf(s.Inbox)
	if s.Counters != nil {
		m.addCounters(s.Counters)
	}
	if snapshot.Table != nil && m.counters != nil {
		snapshot.Table.DeadRows = new(m.counters.Dead)
		snapshot.Table.DuplicatesAndRollbacks = new(m.abortedInserts)
	}
	r.Metrics.Set(d.Namespace, d.Name, snapshot)
}

// addCounters remembers the table's statistics, and counts the aborted inserts since the last ones.
func (m *memory) addCounters(counters *tablestats.Counters) {
	if m.counters != nil {
		m.abortedInserts += counters.AbortedInsertsSince(*m.counters)
	}
	m.counters = counters
}

// snapshotOf builds the metric values from the status.
func snapshotOf(d *policy.Decision, now time.Time) *metrics.Snapshot {
	inbox := d.MessagingInbox
	status := &d.Status
	snapshot := &metrics.Snapshot{
		Table:           tableSnapshot(status.Table),
		UndeclaredSince: instant(policy.UndeclaredSince(&inbox.Spec, status.Table)),
		Renewal:         renewalSnapshot(inbox, d.Renewal.Rule.Threshold),
		Conditions:      map[string]float64{},
		Transports:      transportSnapshots(inbox, now),
	}
	// The condition is never True without a last scan, so its transition is when the wait began.
	renewed := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionRecordsRenewed)
	if snapshot.Renewal.LastScan.IsZero() && renewed != nil {
		snapshot.Renewal.PendingSince = renewed.LastTransitionTime.Time
	}
	snapshot.ApplicationPeriod = new(inbox.Spec.Retention.GetApplicationPeriod())
	if evaluated := status.Retention; evaluated != nil {
		snapshot.Required = duration(evaluated.Required)
		snapshot.PruneAfter = duration(evaluated.PruneAfter)
	}
	for i := range status.Conditions {
		snapshot.Conditions[status.Conditions[i].Type] = statusNumber(status.Conditions[i].Status)
	}
	for _, w := range status.Warnings {
		snapshot.Warnings = append(snapshot.Warnings, metrics.Warning{Reason: w.Reason, Critical: w.Critical})
	}
	if pruning := status.Pruning; pruning != nil {
		snapshot.Pruning = metrics.Pruning{
			RowsDeleted: pruning.RowsDeleted, NextRun: instant(pruning.NextRun), BehindSince: instant(pruning.BehindSince),
		}
		if run := pruning.LastRun; run != nil {
			snapshot.Pruning.LastEnd = run.CompletedAt.Time
			snapshot.Pruning.LastCutoff = instant(run.Cutoff)
			snapshot.Pruning.LastDuration = duration(run.Duration)
		}
	}
	return snapshot
}

func renewalSnapshot(inbox *v1alpha1.MessagingInbox, threshold time.Duration) metrics.Renewal {
	status := inbox.Status.Renewal
	if status == nil {
		return metrics.Renewal{}
	}
	// A scan is overdue after 2h15m by default, which tolerates one failed hourly run. Like the threshold, that
	// time shrinks with maxDowntime.
	interval := max(threshold*3/16, time.Second)
	renewal := metrics.Renewal{
		LastScan: instant(status.LastScan),
		Deadline: instant(status.Deadline),
		Interval: &interval,
	}
	// A scheduled pause is expected if it ends before the deadline. Looking ahead by half an interval
	// tolerates the failure of the last runs before the pause.
	if half := interval / 2; status.LastScan != nil {
		ticks := policy.Schedule(inbox)
		if due := ticks.Next(renewal.LastScan.Add(half)).Add(half); status.Deadline == nil || due.Before(renewal.Deadline) {
			renewal.Interval = new(due.Sub(renewal.LastScan))
		}
	}
	if scan := lastScanResult(&inbox.Status); scan != nil {
		renewal.Records = new(scan.RecordsRenewed)
	}
	return renewal
}

func lastScanResult(status *v1alpha1.MessagingInboxStatus) *v1alpha1.ScanResult {
	if status.Pruning == nil || status.Pruning.LastRun == nil {
		return nil
	}
	return status.Pruning.LastRun.Scan
}

func tableSnapshot(table *v1alpha1.TableStatus) *metrics.Table {
	if table == nil {
		return nil
	}
	return &metrics.Table{Bytes: table.Bytes, Rows: table.Rows, Oldest: instant(table.OldestRecord)}
}

func transportSnapshots(inbox *v1alpha1.MessagingInbox, now time.Time) []metrics.Transport {
	failures := map[v1alpha1.TransportName]bool{}
	for i := range inbox.Spec.Transports {
		failures[inbox.Spec.Transports[i].FailureTransport] = true
	}
	scan := cmp.Or(lastScanResult(&inbox.Status), &v1alpha1.ScanResult{})
	renewal := cmp.Or(inbox.Status.Renewal, &v1alpha1.RenewalStatus{})
	oldestScanned := oldestScannedMessages(&inbox.Spec, scan)
	snapshots := make([]metrics.Transport, 0, len(inbox.Status.Transports))
	for i := range inbox.Status.Transports {
		status := &inbox.Status.Transports[i]
		name := v1alpha1.TransportName(status.Name)
		snapshot := metrics.Transport{Name: status.Name, Window: duration(status.Window)}
		if oldest := oldestScanned[name]; oldest != nil && failures[name] {
			snapshot.OldestFailedAge = new(max(0, now.Sub(oldest.Time)))
		}
		// An outbox's age must not grow between scans, because the relay has probably published the message.
		for _, outbox := range renewal.Outboxes {
			if outbox.Transport == status.Name {
				snapshot.OutboxWaiting = new(outbox.Waiting)
				snapshot.OutboxOverdue = new(outbox.Overdue.Duration)
			}
		}
		snapshots = append(snapshots, snapshot)
	}
	return snapshots
}

// oldestScannedMessages maps each scanned transport to the time of its oldest message, or to nil if
// the scan reported no message. The spec may omit the queue name of a Doctrine transport. If no
// scanned queue matches such a transport, it gets the oldest message of the queues that match no
// transport.
func oldestScannedMessages(
	spec *v1alpha1.MessagingInboxSpec, scan *v1alpha1.ScanResult,
) map[v1alpha1.TransportName]*metav1.Time {
	declared := map[string]bool{"default": true} // Symfony's queue_name for a work queue
	for i := range spec.Transports {
		declared[scannedQueueName(&spec.Transports[i])] = true
	}
	type queueKey struct {
		name     string
		isStream bool
	}
	byQueue := map[queueKey]*metav1.Time{}
	var oldestUndeclared *metav1.Time
	for _, queue := range scan.Queues { // oldest first
		key := queueKey{name: queue.Queue, isStream: queuesource.Parse(queue.Source).IsStream()}
		byQueue[key] = cmp.Or(byQueue[key], queue.OldestMessage)
		if !declared[queue.Queue] {
			oldestUndeclared = cmp.Or(oldestUndeclared, queue.OldestMessage)
		}
	}
	oldest := map[v1alpha1.TransportName]*metav1.Time{}
	for _, t := range policy.ScannedTransports(spec) {
		oldest[t.Name] = byQueue[queueKey{name: scannedQueueName(t), isStream: t.Type == v1alpha1.TransportRedis}]
		namesQueue := t.Queue != nil && t.Queue.Name != ""
		if t.Type == v1alpha1.TransportDoctrine && !namesQueue {
			oldest[t.Name] = cmp.Or(oldest[t.Name], oldestUndeclared)
		}
	}
	return oldest
}

// scannedQueueName returns the expected ScannedQueue.Queue of a transport.
func scannedQueueName(t *v1alpha1.Transport) string {
	if t.Type == v1alpha1.TransportDoctrine && t.Queue != nil && t.Queue.Name != "" {
		return t.Queue.Name
	}
	return string(t.Name)
}

func statusNumber(status metav1.ConditionStatus) float64 {
	switch status {
	case metav1.ConditionTrue:
		return 1
	case metav1.ConditionFalse:
		return 0
	default:
		return -1
	}
}

func instant(t *metav1.Time) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.Time
}

func duration(d *v1alpha1.CompactDuration) *time.Duration {
	if d == nil {
		return nil
	}
	return &d.Duration
}
