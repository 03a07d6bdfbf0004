package policy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// checkBeforeRetry is the next step for a failed message that may have no record.
const checkBeforeRetry = "Check failed messages with inbox audit --list before a retry."

// failedMessagesMayPredate reports whether a scanned failure queue may still hold a message that was
// there at the given time. Only an empty queue rules that out, because created_at restarts at each
// retry.
func (r *Resource) failedMessagesMayPredate(instant time.Time, scan *v1alpha1.ScanResult) bool {
	if !renews(&r.Spec, r.State.QueueTables) {
		return false
	}
	last := cmp.Or(r.Status.Renewal, &v1alpha1.RenewalStatus{}).LastScan
	// An active run may have stored its scan in the lease, while scan is still the one before.
	stale := last == nil || last.Time.Before(instant) || r.State.PruneJobs.Active()
	return stale || failedMessagesMayWait(&r.Spec, scan)
}

// failedMessagesMayWait reports whether the scan is incomplete, or found a message that can have a record
// outside the work queues that the spec names.
func failedMessagesMayWait(spec *v1alpha1.MessagingInboxSpec, scan *v1alpha1.ScanResult) bool {
	if scan == nil || scan.Problem != "" {
		return true
	}
	failureTransports := slices.Concat(slices.Collect(maps.Values(FailureTransports(spec)))...)
	workTables := map[string]string{} // by queue name, which another table can use too
	for i := range spec.Transports {
		t := &spec.Transports[i]
		named := t.Type == v1alpha1.TransportDoctrine && t.Observe != nil && t.Observe.Queue != ""
		if named && isInScannedTable(spec, t) && !slices.Contains(failureTransports, string(t.Name)) {
			workTables[t.Observe.Queue] = doctrineTable(t)
		}
	}
	return slices.ContainsFunc(scan.Queues, func(q v1alpha1.ScannedQueue) bool {
		table := queuestate.ParseSource(q.Source).Name
		work, named := workTables[q.Queue]
		return q.Messages > q.WithoutID && (!named || !strings.HasSuffix("."+table, "."+work))
	})
}

// renewalOverdue warns while the deadline is missed, and afterwards while messages wait whose records
// Symfony may have deleted meanwhile.
func (r *Resource) renewalOverdue(f warningEvidence) *v1alpha1.Warning {
	switch status := r.Status.Renewal; {
	case status == nil:
		return nil
	case status.Deadline != nil && f.Now.After(status.Deadline.Time):
		return &v1alpha1.Warning{
			Reason: v1alpha1.ReasonRenewalOverdue, Critical: true,
			Message: fmt.Sprintf("Renewal was due at %s, so Symfony may be deleting records of waiting messages until "+
				"a scan completes. See the condition RecordsRenewed.", instantText(status.Deadline.Time)),
		}
	case status.LastLateScan != nil:
		id := eventID("late", status.LastLateScan.Time)
		return &v1alpha1.Warning{
			Reason: v1alpha1.ReasonRenewalOverdue, ID: id,
			Message: fmt.Sprintf("Renewal resumed late, at %s, so failed messages may have lost their records. %s",
				instantText(status.LastLateScan.Time), r.untilDrained(id)),
		}
	}
	return nil
}

// untilDrained ends the message of a warning that lasts while failed messages wait.
func (r *Resource) untilDrained(id string) string {
	return fmt.Sprintf("The warning ends when the failure queues are empty, delayed retries included%s. %s",
		r.offerAcknowledge(", or with %s", id), checkBeforeRetry)
}

// recordsProtected extends RecordsProtected with messages that may have lost their records before renewal
// began. Nothing can restore those records, so this is no warning, and only the first scan emits an event.
func (e *evaluation) recordsProtected() metav1.Condition {
	protected, scan := RecordsProtected(e.Status.Warnings), e.evidence().Scan
	first, isNew := e.State.FirstScan, e.State.FirstScan.IsZero()
	switch renewal, leases := e.Status.Renewal, e.facts.Leases.Current; {
	case scan == nil || scan.Problem != "" && scan.Unreadable == 0:
		return protected
	case e.facts.Standalone && leases != nil && len(leases.RowIDs) == 0: // Nothing has renewed records yet.
		first = e.clock
	case isNew && !e.facts.Standalone && renewal != nil && renewal.LastScan != nil:
		first = renewal.LastScan.UTC()
		e.State.FirstScan = first
	}
	// A longer applicationPeriod is usually set together with the installation.
	expired := first.Add(-min(e.Spec.Retention.ApplicationPeriod.Duration(), redelivery.DefaultInboxRetention))
	if !slices.ContainsFunc(scan.Queues, func(q v1alpha1.ScannedQueue) bool {
		return q.Messages > q.WithoutID && q.OldestMessage != nil && q.OldestMessage.Time.Before(expired)
	}) {
		return protected
	}
	note := "Symfony may have deleted the records of old waiting messages before renewal began. " + checkBeforeRetry
	if isNew {
		e.Events = append(e.Events, Event{Reason: "OldMessages", Action: "Scan", Message: note})
	}
	if protected.Status == metav1.ConditionTrue {
		protected.Message = note
	}
	return protected
}

// unreadableMessages warns about messages, tables or streams whose records cannot be renewed. The
// safe cutoff protects these records from pruning, but not from Symfony.
func unreadableMessages(scan *v1alpha1.ScanResult) *v1alpha1.Warning {
	if scan == nil || scan.Unreadable == 0 {
		return nil
	}
	return &v1alpha1.Warning{
		Reason: v1alpha1.ReasonUnreadableMessages, Subject: displayText(scan.FirstUnreadable),
		Message: "Pruning is on hold, and Symfony will delete the records that the scan cannot renew: " + scan.Problem + ".",
	}
}
