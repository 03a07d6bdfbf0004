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

// scannedByOtherLease reports whether another lease has scanned all sources in time since previous, the
// start of the last scan of a manifest's lease. It is false for the lease of a deployed resource.
//
// A lease does not store its first scan, so a pause before the other lease began goes unreported, as it
// would in a new installation. Verdicts allow for that pause; see Completeness.
func (s Set) scannedByOtherLease(id string, sources []queuestate.Source, previous time.Time, p redelivery.RenewalPolicy) bool {
	isManifest := len(s.rowsOf(id, kindManifest)) > 0
	if !isManifest || len(sources) == 0 {
		return false
	}
	return slices.ContainsFunc(s.rows, func(r row) bool {
		if r.kind != kindScan || r.lease == id || !s.scannedTables(r.lease, sources) {
			return false
		}
		theirs := s.storedScan(r.lease).state
		missedMeanwhile := theirs.LastMissed().After(previous)
		overdue := s.Now.After(p.Deadline(theirs, p.ApplicationPeriod))
		return !missedMeanwhile && !overdue
	})
}

// scannedTables reports whether all sources are tables of the inbox's database that the lease's last scan read.
func (s Set) scannedTables(id string, sources []queuestate.Source) bool {
	for _, source := range sources {
		if !source.InInboxDatabase() || !s.Scanned(id, source) {
			return false
		}
	}
	return true
}
