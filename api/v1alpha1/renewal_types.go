package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// RenewalStatus is the result of all scans of the queues.
type RenewalStatus struct {
	// lastScan is the start of the last scan that renewed the records of all readable messages.
	// +optional
	LastScan *metav1.Time `json:"lastScan,omitempty"`
	// deadline is the time by which the next scan must complete. After it, Symfony's garbage
	// collection can delete a needed record. It is unset if no scan could be in time, as during a
	// critical ForeignPurge warning.
	// +optional
	Deadline *metav1.Time `json:"deadline,omitempty"`
	// lastLateScan is the last scan that missed its deadline. Messages that failed before it may
	// have lost their records.
	// +optional
	LastLateScan *metav1.Time `json:"lastLateScan,omitempty"`
	// outboxes are the outboxes as of the last run that scanned, most overdue first.
	// +optional
	// +listType=atomic
	Outboxes []ScannedOutbox `json:"outboxes,omitempty"`
}

// ScanResult describes the scan of one run.
type ScanResult struct {
	// recordsRenewed is the number of records that the run renewed.
	RecordsRenewed int64 `json:"recordsRenewed"`
	// startedAt is the start of the scan by the database's clock. It is unset if the scan failed.
	// +optional
	StartedAt *metav1.Time `json:"startedAt,omitempty"`
	// missedDeadline is the deadline of the scan, if the run found that it had passed.
	// +optional
	MissedDeadline *metav1.Time `json:"missedDeadline,omitempty"`
	// problem explains why the scan failed.
	// +optional
	Problem string `json:"problem,omitempty"`
	// unreadable is the number of unreadable messages, undeclared tables and missing streams, if they are the only problem.
	// +optional
	Unreadable int64 `json:"unreadable,omitempty"`
	// queues are the scanned queues with the oldest messages.
	// +optional
	// +listType=atomic
	Queues []ScannedQueue `json:"queues,omitempty"`
	// outboxes are the outboxes that the run could read, most overdue first.
	// +optional
	// +listType=atomic
	Outboxes []ScannedOutbox `json:"outboxes,omitempty"`
}

// ScannedOutbox describes an outbox at the time of the scan.
type ScannedOutbox struct {
	// transport is the name of the outbox.
	Transport string `json:"transport"`
	// waiting is the number of messages that were due and not yet published.
	Waiting int64 `json:"waiting"`
	// overdue is how long the oldest of those messages had been due.
	Overdue CompactDuration `json:"overdue"`
}

// ScannedQueue describes the messages of one queue.
type ScannedQueue struct {
	// source is the table or stream that was scanned.
	Source string `json:"source"`
	// queue is the queue_name in a table, or the transport of a stream. It is unset for an empty source.
	// +optional
	Queue string `json:"queue,omitempty"`
	// messages is the number of messages.
	Messages int64 `json:"messages"`
	// withoutID is the number of those messages that are known to have no id, and so no record.
	// +optional
	WithoutID int64 `json:"withoutID,omitempty"`
	// oldestMessage is when the oldest message entered the queue.
	// +optional
	OldestMessage *metav1.Time `json:"oldestMessage,omitempty"`
}
