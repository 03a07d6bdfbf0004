package policy

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// tableStatus returns the table's statistics, or nil if the table was never read. Without a sample, the
// stored statistics stay.
func tableStatus(in *inputs, transports []v1alpha1.TransportStatus) *v1alpha1.TableStatus {
	records := &in.facts.Records
	if in.stored.Table == nil && records.Sample == nil && records.Transports == nil {
		return nil
	}
	table := *cmp.Or(in.stored.Table, &v1alpha1.TableStatus{})
	if sample := records.Sample; sample != nil {
		table.Rows = sample.Rows
		table.Bytes = sample.Bytes
	}
	hasTransportIndex := records.ends() != nil
	// Without Symfony's index, the query of the transports skips those that had a record before.
	if hasTransportIndex && records.TableIsEmpty() {
		table.Rows = 0 // PostgreSQL's estimate includes the lease rows.
	}
	// Without the index, the followed records are not updated. The time is then omitted until they are.
	if records.Sample != nil && !hasTransportIndex {
		table.OldestRecord = nil
	} else if hasTransportIndex || table.OldestRecord != nil {
		table.OldestRecord = oldestRecord(transports)
	}
	table.UncoveredTransports = uncoveredTransports(in)
	return &table
}

// oldestRecord returns the time of the oldest record of the covered transports, or nil.
func oldestRecord(transports []v1alpha1.TransportStatus) *metav1.Time {
	var oldest *metav1.Time
	for _, t := range transports {
		if t.Oldest != nil && (oldest == nil || t.Oldest.HandledAt.Before(oldest)) {
			oldest = &t.Oldest.HandledAt
		}
	}
	return oldest
}

// lossDetectionNote explains why lost records cannot be detected, or returns "".
func (f RecordFacts) lossDetectionNote() string {
	const undetected = "Lost records cannot be detected: "
	switch {
	case f.SampleFailure != nil:
		return undetected + f.SampleFailure.Message
	case f.Sample != nil && f.Sample.Ends == nil:
		return undetected + "the table needs Symfony's index on (consumer, handled_at)."
	default:
		return ""
	}
}
