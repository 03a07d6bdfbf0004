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
	"github.com/messaginginbox/operator/internal/redelivery"
)

// checkBeforeRetry is the next step for a failed message that may have no record.
const checkBeforeRetry = "Check failed messages with inbox audit --list before a retry."

// failedMessagesMayPredate reports whether a scanned failure queue may still hold a message that was
// there at the given time. Only an empty queue rules that out, because created_at restarts at each
// retry.
func (r *Resource) failedMessagesMayPredate(instant time.Time, scan *v1alpha1.ScanResult) bool {
	if !Renews(&r.Spec, r.State.QueueTables) {
		return false
	}
	last := cmp.Or(r.Status.Renewal, &v1alpha1.RenewalStatus{}).LastScan
	stale := last == nil || last.Time.Before(instant)
	return stale || failedMessagesMayWait(&r.Spec, scan)
}

// failedMessagesMayWait reports whether the scan failed, or found a message that can have a record
// outside the work queues that the spec names.
func failedMessagesMayWait(spec *v1alpha1.MessagingInboxSpec, scan *v1alpha1.ScanResult) bool {
	if scan == nil || scan.Problem != "" {
		return true
	}
	failureTransports := slices.Concat(slices.Collect(maps.Values(FailureTransports(spec)))...)
	workTables := map[string]string{} // by queue name, which another table can use too
	for i := range spec.Transports {
		t := &spec.Transports[i]
		named := t.Type == v1alpha1.TransportDoctrine && t.Queue != nil && t.Queue.Name != ""
		if named && isInScannedTable(spec, t) && !slices.Contains(failureTransports, string(t.Name)) {
			workTables[t.Queue.Name] = doctrineTable(t)
		}
	}
	return slices.ContainsFunc(scan.Queues, func(q v1alpha1.ScannedQueue) bool {
		table, _, _ := strings.Cut(q.Source, " at ") // A source is NAME or "NAME at SERVER".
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
			Message: fmt.Sprintf("The records of waiting messages had to be renewed by %s, and were not. "+
				"Symfony may be deleting them, so a retry can handle a message twice. "+
				"The condition RecordsRenewed has the next step.", instantText(status.Deadline.Time)),
		}
	case status.LastLateScan != nil:
		id := eventID("late", status.LastLateScan.Time)
		return &v1alpha1.Warning{
			Reason: v1alpha1.ReasonRenewalOverdue, ID: id,
			Message: fmt.Sprintf("Renewal resumed late, at %s. Symfony may have deleted records of failed messages by then, "+
				"so a retry can handle a message twice. %s %s",
				instantText(status.LastLateScan.Time), checkBeforeRetry, r.untilDrained(id)),
		}
	}
	return nil
}

// untilDrained says when a warning ends that lasts while failed messages wait.
func (r *Resource) untilDrained(id string) string {
	return "The warning ends when the failure queues are empty, including delayed retries." +
		r.offerAcknowledge(" To end it sooner, run: %s", id)
}

// oldMessagesNote describes messages that may have lost their records before renewal began. Nothing can
// restore those records, so this is no warning.
const oldMessagesNote = "Symfony may have deleted the records of old waiting messages before renewal began. " + checkBeforeRetry

// recordsProtected extends RecordsProtected with oldMessagesNote.
func (e *evaluation) recordsProtected() metav1.Condition {
	protected := RecordsProtected(e.Status.Warnings)
	neverConnected := e.Status.Schema == nil // updateSchema sets it, and keeps it during an outage.
	switch {
	case protected.Status != metav1.ConditionTrue:
	case neverConnected:
		return isUnknown(protected.Type, v1alpha1.ReasonNotInspected, "The records were not inspected.")
	case e.foundOldMessages():
		protected.Message = oldMessagesNote
	}
	return protected
}

// updateFirstScan sets State.FirstScan, and emits oldMessagesNote as an event for that scan only.
func (e *evaluation) updateFirstScan() {
	if !e.State.FirstScan.IsZero() || e.successfulScan() == nil {
		return
	}
	if renewal := e.Status.Renewal; renewal != nil && renewal.LastScan != nil {
		e.State.FirstScan = renewal.LastScan.UTC()
	}
	if e.foundOldMessages() {
		e.Events = append(e.Events, Event{Reason: "OldMessages", Action: "Scan", Message: oldMessagesNote})
	}
}

// successfulScan returns the last scan, or nil if there was none or it failed.
func (e *evaluation) successfulScan() *v1alpha1.ScanResult {
	if scan := e.evidence().Scan; scan != nil && !scanFailed(scan) {
		return scan
	}
	return nil
}

// foundOldMessages reports whether the last scan found a message whose record could have expired before
// renewal began.
func (e *evaluation) foundOldMessages() bool {
	scan := e.successfulScan()
	if scan == nil || e.facts.Standalone { // A check cannot tell when renewal began.
		return false
	}
	renewalStart := cmp.Or(e.State.FirstScan, e.clock)
	// A longer applicationPeriod is usually set together with the installation.
	collectedAfter := min(e.Spec.Retention.ApplicationPeriod.Duration(), redelivery.DefaultInboxRetention)
	return foundMessageBefore(scan, renewalStart.Add(-collectedAfter))
}

// scanFailed reports whether a scan has a problem other than unreadable messages, which have their own
// warning.
func scanFailed(scan *v1alpha1.ScanResult) bool { return scan.Problem != "" && scan.Unreadable == 0 }

// foundMessageBefore reports whether a queue has messages with an id, and a message from before the instant.
func foundMessageBefore(scan *v1alpha1.ScanResult, instant time.Time) bool {
	return slices.ContainsFunc(scan.Queues, func(q v1alpha1.ScannedQueue) bool {
		return q.Messages > q.WithoutID && q.OldestMessage != nil && q.OldestMessage.Time.Before(instant)
	})
}

// unreadableMessages warns about messages, tables or streams whose records cannot be renewed. Runs
// keep these records, but Symfony does not.
func unreadableMessages(scan *v1alpha1.ScanResult) *v1alpha1.Warning {
	if scan == nil || scan.Unreadable == 0 {
		return nil
	}
	return &v1alpha1.Warning{
		Reason: v1alpha1.ReasonUnreadableMessages, Subject: displayText(scan.FirstUnreadable),
		Message: "Pruning is on hold, and Symfony will delete the records that the scan cannot renew: " + scan.Problem + ".",
	}
}
