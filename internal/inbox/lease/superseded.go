package lease

import "slices"

// superseded reports whether we, the writer of lease ownID, may ignore the safe cutoff of another lease's
// claim. That permits deletion, so every doubt answers false. The claim's retention binds regardless.
//
// Nothing advances the cutoff of a renamed or suspended resource, which would stop pruning for
// as long as its lease lasts. The cutoff protects only the messages in that lease's queues. If we scan
// all of them, our own cutoff protects the same messages.
func (s Set) superseded(claim row, ownID string) bool {
	if s.Scanning(claim.lease) || !s.claimsQueues(ownID) {
		return false
	}
	theirs := s.storedScan(claim.lease)
	ours := s.storedScan(ownID)
	knownFromTheirScan := theirs.listsAllQueues(claim.scope)
	knownFromOurScan := ours.coversScopeLocally(claim.scope)
	return (knownFromTheirScan || knownFromOurScan) && ours.readAllSourcesOf(theirs)
}

// Scanning reports whether the lease has stored a scan that started in the last 25 hours.
func (s Set) Scanning(id string) bool {
	return slices.ContainsFunc(s.rowsOf(id, kindScan), func(r row) bool { return s.Now.Sub(r.last) <= abandonedAfter })
}

// claimsQueues reports whether the lease has a fresh claim with scanned queues. Without one, its scan
// state is a leftover, and no cutoff of its own limits its DELETE.
func (s Set) claimsQueues(id string) bool {
	return slices.ContainsFunc(s.rowsOf(id, kindClaim), func(r row) bool { return r.scope != "" && s.fresh(r) })
}

// listsAllQueues reports whether this scan state names every queue of its lease's claim. Its sources are
// the queue tables and streams that the scan read.
func (stored storedScan) listsAllQueues(claimScope string) bool {
	// A spec that changed after its last scan may have queues that no scan has listed.
	scannedForClaim := slices.ContainsFunc(stored.rows, func(r row) bool { return r.scope == claimScope })
	if !scannedForClaim || len(stored.sources) == 0 || stored.lacksRows() {
		return false
	}
	// A scan that could not read a queue omits that queue from its sources, and is marked as unreadable.
	// An equal scope is no substitute: it names Secrets, which can lead to other servers.
	return !stored.state.LastScanUnreadable()
}

// lacksRows reports whether a scan wrote more rows than are left, as after the removal of unparsable rows.
func (stored storedScan) lacksRows() bool {
	left := map[string]int{} // by write
	for _, r := range stored.rows {
		left[r.suffix]++
	}
	return slices.ContainsFunc(stored.rows, func(r row) bool { return r.kind == kindScan && left[r.suffix] < r.count })
}

// coversScopeLocally reports whether this scan read every queue of a scope, and all of them are tables of the
// inbox's database. It stands in for the scan of a lease that has never scanned that scope. An equal scope
// alone is not enough: it names Secrets, which can lead to other servers in another namespace.
func (stored storedScan) coversScopeLocally(scope string) bool {
	readEveryQueue := stored.intact && len(stored.sources) > 0 && !stored.state.LastScanUnreadable()
	readElsewhere := slices.ContainsFunc(stored.rows, func(r row) bool { return r.elsewhere != "" })
	return stored.scope == scope && readEveryQueue && !readElsewhere
}

// readAllSourcesOf reports whether this scan read every source of another scan. Only tables of the
// inbox's database can be compared, because a host name can mean another server in another cluster.
func (stored storedScan) readAllSourcesOf(other storedScan) bool {
	for _, r := range other.rows {
		if r.kind != kindSource {
			continue
		}
		inInboxDatabase := r.table != ""
		if !inInboxDatabase || !slices.Contains(stored.sources, r.table) {
			return false
		}
	}
	return true
}
