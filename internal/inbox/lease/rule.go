// Package lease decides which records a run may delete. It does no I/O; see package leasetable.
//
// The lease row is a retention lease: until it expires, runs keep the records that it protects. It locks
// nothing, and is not a Kubernetes Lease.
//
// A scan renews the records of the messages that it sees, but it cannot see a message that is on a trip
// through a broker or a worker. A mark is a scan that starts at least one spacing after the previous mark
// ended. The spacing is longer than a trip, so one trip hides a message from at most one mark.
//
// We assume that a message makes at most two trips in a row without being seen. Of three marks, one has
// then seen it, or a scan between them has. So no record from before the first of them is needed. The
// rule does not depend on the schedule: a pause only postpones the next mark.
//
// Each run stores its marks in one row of the inbox table. It calls Set.Apply and Set.Writes after its
// scan, and Set.Limit before it deletes. docs/development/leases.md has an example.
package lease

import (
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// Rule holds the durations that a manifest gives the rule.
type Rule struct {
	// Required is the required retention. It is 0 if the manifest's retention is refused.
	Required time.Duration `json:"required,omitempty"`
	// RequiredByMaxAge is the retention that would be required without renewal, from the declared maxAge.
	// It is 0 unless the manifest's retention covers it.
	RequiredByMaxAge time.Duration `json:"requiredByMaxAge,omitempty"`
	// Threshold is the age at which a scan renews the record of a waiting message.
	Threshold time.Duration `json:"threshold,omitempty"`
	// SnapshotSpacing is the spacing between snapshots: twice maxHandlerTime plus the margin. It is 0
	// unless every transport is in one scanned Doctrine table.
	SnapshotSpacing time.Duration `json:"snapshotSpacing,omitempty"`
	// MaxPause is how long scans may pause before Symfony deletes a needed record. If 0, no scan is late.
	MaxPause time.Duration `json:"maxPause,omitempty"`
}

// Spacing returns the least time between two marks. It exceeds the longest trip by at least one threshold.
func (r Rule) Spacing() time.Duration { return roundUp(r.Required) - r.Threshold }

// Keep returns the age below which no run of any manifest may delete a record.
func (r Rule) Keep() time.Duration {
	if r.refused() {
		return 0
	}
	return roundUp(max(r.Required, r.RequiredByMaxAge))
}

// roundUp keeps the row's key the same after a small change of the window. It leaves a retention of
// seconds unchanged, which rounding would multiply.
func roundUp(retention time.Duration) time.Duration {
	if retention < time.Minute {
		return retention
	}
	return redelivery.RoundUp(retention)
}

// refused reports whether the manifest's retention is refused. Such a manifest may be a trial or a typo,
// so its row must bind no other run.
func (r Rule) refused() bool { return r.Required == 0 }

// Scan is a scan that has renewed the record of every readable message. A failed scan is never stored.
// The zero Scan stands for a run that has nothing to scan.
type Scan struct {
	// Start is the database's time before the first queue was read.
	Start time.Time
	// Sources are the tables and streams that the scan has read.
	Sources []string
	// UnreadSources are the streams that are missing, and the tables that cannot be read.
	UnreadSources []string
	// Unreadable reports a message without a readable id, whose record may be needed for any length of time.
	Unreadable bool
	// Tolerated reports a message without a readable id that maxDowntime or maxAge covers.
	Tolerated bool
}

// isComplete reports whether the scan has renewed every record that only renewal protects.
func (s Scan) isComplete() bool { return !s.Unreadable && len(s.UnreadSources) == 0 }

// isSnapshot reports whether only a copy in a worker's memory can have escaped a complete scan.
func (s Scan) isSnapshot(rule Rule) bool {
	inOneTable := rule.SnapshotSpacing > 0 && len(s.Sources) == 1
	return inOneTable && !s.Tolerated
}
