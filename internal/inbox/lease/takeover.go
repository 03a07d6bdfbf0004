package lease

import (
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Cron and the operator can take turns, and a manifest can be renamed. The CLI therefore asks whether
// the queues were scanned, not who scanned them. Another lease's scan counts only for tables of the
// inbox's database, because a host name can mean another server in another cluster.
//
// This file affects only what the CLI reports. A hold, a cutoff and a verdict rest on a lease's own scans.

// LastRenewal finds each source's latest scan, in the lease id or in another lease, and returns the
// earliest of these times. Sources that were never scanned are ignored. If all are, the time is zero.
func (s Set) LastRenewal(id string, sources []queuestate.Source) time.Time {
	own := s.storedScan(id).state.LastScan
	var oldest time.Time
	for _, source := range sources {
		last := own
		if source.InInboxDatabase() {
			last = later(own, s.LastScan(source))
		}
		if last.IsZero() {
			continue
		}
		if oldest.IsZero() || last.Before(oldest) {
			oldest = last
		}
	}
	if oldest.IsZero() {
		return own
	}
	return oldest
}

// scannedByOtherLeases reports whether other leases have scanned all sources in time since the last scan
// of a manifest's lease, whose state is own. It is false for the lease of a deployed resource.
func (s Set) scannedByOtherLeases(id string, sources []queuestate.Source, own redelivery.ScanState, p redelivery.RenewalPolicy) bool {
	isManifest := len(s.rowsOf(id, kindManifest)) > 0
	if !isManifest || own.LastScan.IsZero() {
		return false
	}
	ownDeadline := p.Deadline(own, p.ApplicationPeriod)
	for _, source := range sources {
		if !source.InInboxDatabase() || s.Now.After(s.extendDeadline(ownDeadline, id, source, p)) {
			return false
		}
	}
	return len(sources) > 0
}

// extendDeadline returns the deadline for the next scan of a source, after the scans of leases other than
// ownID. Such a lease extends the deadline only if it began to scan the source before the deadline.
func (s Set) extendDeadline(deadline time.Time, ownID string, source queuestate.Source, p redelivery.RenewalPolicy) time.Time {
	name := sourceRow(source).source()
	var others []row
	for _, r := range s.rows {
		if r.lease != ownID && r.source() == name && !r.first.IsZero() {
			others = append(others, r)
		}
	}
	slices.SortFunc(others, func(a, b row) int { return a.first.Compare(b.first) })
	for _, r := range others {
		if theirs := s.storedScan(r.lease); theirs.intact && !r.first.After(deadline) {
			deadline = later(deadline, p.Deadline(theirs.state, p.ApplicationPeriod))
		}
	}
	return deadline
}

// scannedSince returns the time since which the lease has scanned a source without missing a deadline.
// next is the state that replaces this one.
func (stored storedScan) scannedSince(source row, next redelivery.ScanState) time.Time {
	isLate := next.LastLate.After(stored.state.LastLate)
	if !stored.intact || isLate {
		return next.LastScan
	}
	for _, r := range stored.rows {
		if r.source() == source.source() && !r.first.IsZero() {
			return r.first
		}
	}
	return next.LastScan
}
