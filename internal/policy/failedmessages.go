package policy

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// checkBeforeRetry is the next step for a failed message that may have no record.
const checkBeforeRetry = "Check failed messages with inbox audit --list before a retry."

// failedMessagesMayPredate reports whether a scanned failure queue may still hold a message that was
// there at the given time. Only an empty queue rules that out, because created_at restarts at each
// retry. renewal is nil if no queue is scanned.
func failedMessagesMayPredate(
	spec *v1alpha1.MessagingInboxSpec, renewal *v1alpha1.RenewalStatus, scan *v1alpha1.ScanResult, instant time.Time,
) bool {
	if renewal == nil {
		return false
	}
	stale := renewal.LastScan == nil || renewal.LastScan.Time.Before(instant)
	return stale || failedMessagesMayWait(spec, scan)
}

// failedMessagesMayWait reports whether the scan failed, or found a message that can have a record
// outside the work queues that the spec names.
func failedMessagesMayWait(spec *v1alpha1.MessagingInboxSpec, scan *v1alpha1.ScanResult) bool {
	if scan == nil || scan.Problem != "" {
		return true
	}
	failureTransports := slices.Concat(slices.Collect(maps.Values(FailureTransports(spec)))...)
	onRoutes := TransportsOnRoutes(spec)
	others := slices.Clone(scan.Queues)
	for i := range spec.Transports {
		t := &spec.Transports[i]
		// A transport that is off every route may be a former failure queue.
		isWorkQueue := slices.Contains(onRoutes, string(t.Name)) && !slices.Contains(failureTransports, string(t.Name))
		if isWorkQueue && isInScannedTable(spec, t) {
			others = slices.DeleteFunc(others, func(q v1alpha1.ScannedQueue) bool { return isQueueOf(t, q) })
		}
	}
	return slices.ContainsFunc(others, func(q v1alpha1.ScannedQueue) bool { return q.Messages > q.WithoutID })
}

// isQueueOf reports whether a scanned queue is known to be the queue of the transport.
func isQueueOf(t *v1alpha1.Transport, q v1alpha1.ScannedQueue) bool {
	source := queuesource.Parse(q.Source)
	if t.Type == v1alpha1.TransportRedis {
		return source.IsStream() && q.Queue == string(t.Name)
	}
	namesQueue := t.Queue != nil && t.Queue.Name != ""
	inItsTable := strings.HasSuffix("."+source.Name, "."+doctrineTable(t))
	return namesQueue && inItsTable && q.Queue == t.Queue.Name
}

// remainingLateScan returns the last late scan, unless it was acknowledged or can no longer affect a message.
func remainingLateScan(in *inputs, recorded *v1alpha1.RenewalStatus, scan *v1alpha1.ScanResult) *metav1.Time {
	late := recorded.LastLateScan
	if late == nil || acknowledged(in.inbox, lateScanID(late)) {
		return nil
	}
	if !failedMessagesMayPredate(in.spec, recorded, scan, late.Time) {
		return nil
	}
	return late
}

func lateScanID(late *metav1.Time) string { return eventID("late", late.Time) }

// renewalOverdue warns while the deadline is missed, and afterwards while messages wait whose records
// Symfony may have deleted meanwhile.
func renewalOverdue(in *inputs, status *v1alpha1.RenewalStatus) *v1alpha1.Warning {
	switch {
	case status == nil:
		return nil
	case missedDeadline(status, in.earliest):
		return &v1alpha1.Warning{
			Reason: v1alpha1.ReasonRenewalOverdue, Critical: true,
			Message: fmt.Sprintf("The records of waiting messages had to be renewed by %s, and were not. "+
				"Symfony may be deleting them, so a retry can handle a message twice. "+
				"The condition RecordsRenewed has the next step.", instantText(status.Deadline.Time)),
		}
	case status.LastLateScan != nil:
		id := lateScanID(status.LastLateScan)
		return &v1alpha1.Warning{
			Reason: v1alpha1.ReasonRenewalOverdue, ID: id,
			Message: fmt.Sprintf("Renewal resumed late, at %s. Symfony may have deleted records of failed messages by then, "+
				"so a retry can handle a message twice. %s %s",
				instantText(status.LastLateScan.Time), checkBeforeRetry, untilDrained(in.inbox, id)),
		}
	}
	return nil
}

// untilDrained says when a warning ends that lasts while failed messages wait.
func untilDrained(inbox *v1alpha1.MessagingInbox, id string) string {
	return "The warning ends when the failure queues are empty, including delayed retries. " +
		"To end it sooner, run: " + acknowledgeCommand(inbox, id)
}

// oldMessagesNote describes messages that may have lost their records before renewal began. Nothing can
// restore those records, so this is no warning.
const oldMessagesNote = "Symfony may have deleted the records of old waiting messages before renewal began. " + checkBeforeRetry

// recordsProtected extends RecordsProtected with oldMessagesNote. It is Unknown before the first
// connection and in inbox check, because neither state can show a loss.
func recordsProtected(in *inputs, warnings []v1alpha1.Warning, schema *v1alpha1.SchemaStatus, scan *v1alpha1.ScanResult) metav1.Condition {
	protected := RecordsProtected(warnings)
	neverConnected := schema == nil // It stays during an outage.
	switch {
	case protected.Status != metav1.ConditionTrue:
	case neverConnected:
		return isUnknown(protected.Type, v1alpha1.ReasonNotInspected, "The records were not inspected.")
	case in.facts.Standalone: // Finding a loss requires the status of an earlier reconcile.
		return isUnknown(protected.Type, v1alpha1.ReasonNotInspected, "The check does not look for lost records.")
	case foundOldMessages(in, scan):
		protected.Message = oldMessagesNote
	}
	return protected
}

// firstScanEvents returns oldMessagesNote as an event, if the resource's first scan has just found such messages.
func firstScanEvents(in *inputs, renewal *v1alpha1.RenewalStatus, scan *v1alpha1.ScanResult) []Event {
	hasScan := func(status *v1alpha1.RenewalStatus) bool { return status != nil && status.LastScan != nil }
	isFirstScan := hasScan(renewal) && !hasScan(in.stored.Renewal)
	if !isFirstScan || !foundOldMessages(in, scan) {
		return nil
	}
	return []Event{{Reason: "OldMessages", Action: "Scan", Message: oldMessagesNote}}
}

// foundOldMessages reports whether the last scan found a message whose record could have expired before
// renewal began, which it does when the resource is created.
func foundOldMessages(in *inputs, scan *v1alpha1.ScanResult) bool {
	if scan == nil || scanFailed(scan) {
		return false
	}
	// A longer applicationPeriod is usually set together with the installation.
	collectedAfter := min(in.spec.Retention.GetApplicationPeriod(), redelivery.DefaultInboxRetention)
	return foundMessageBefore(scan, in.inbox.CreationTimestamp.Add(-collectedAfter))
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
		Reason:  v1alpha1.ReasonUnreadableMessages,
		Message: "Pruning is on hold, and Symfony will delete the records that the scan cannot renew: " + scan.Problem + ".",
	}
}
