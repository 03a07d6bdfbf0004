package lease

import (
	"slices"
	"sync"
	"time"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// A scan stores one row of kindComplete for each transport. The row is the evidence for the verdict
// not-handled, and has two times:
//
//   - since: every waiting message that was handled from this time on still has its record.
//   - deadline: until this time, the row also vouches for messages that are handled after the scan. It
//     is zero if the scan found no recent record of the transport, because Symfony's inbox may then be off.

// Completeness is the input from which a scan derives these rows. The zero value stores none.
type Completeness struct {
	// Transports are the transports that record every handled message.
	Transports []string
	// Policy is that of the scan.
	Policy redelivery.RenewalPolicy
	// Collected is the age from which Symfony is assumed to delete a record that is not renewed, and
	// Pruned is the age from which runs do.
	Collected, Pruned time.Duration
	// Oldest returns the time of the oldest recent record of each transport that is known to have one. A
	// record is recent if it is younger than Collected; an older one does not show that the inbox is still
	// on. Oldest is called at most once.
	Oldest func() map[string]time.Time
}

// deadline returns when the next scan is due, or the zero time if no schedule could renew records before
// Symfony deletes them.
func (c Completeness) deadline(state redelivery.ScanState) time.Time {
	if !c.canRenewInTime() {
		return time.Time{}
	}
	return c.Policy.Deadline(state, c.Collected)
}

func (c Completeness) canRenewInTime() bool { return c.Policy.Lag > 0 && c.Collected > c.Policy.Lag }

// lifetime returns the age up to which a record is safe without renewal.
func (c Completeness) lifetime() time.Duration {
	if !c.canRenewInTime() {
		return min(c.Collected, c.Pruned)
	}
	// A message that this scan has missed must keep its record until a later scan sees it.
	untilSeen := c.Policy.Hold + c.Policy.Interval
	return min(c.Collected-untilSeen, c.Pruned)
}

// completeRows returns the rows of a scan that has read these sources and resulted in this state.
func (s Set) completeRows(id string, sources []dsn.Source, state redelivery.ScanState, c Completeness) (rows []row) {
	oldestRecords := sync.OnceValue(c.Oldest)
	previousScan := s.storedScan(id).state.LastScan
	for _, transport := range slices.Compact(slices.Sorted(slices.Values(c.Transports))) {
		next := row{kind: kindComplete, transport: RowName(transport), since: s.storedSince(transport), node: s.FileNode}
		oldest, hasRecord := oldestRecords()[transport]
		if hasRecord {
			next.deadline = c.deadline(state)
		}
		if !hasRecord || oldest.After(s.Now) {
			oldest = s.Now
		}

		// Without a recent record from before the previous scan, Symfony's inbox may have been off since that scan.
		inboxWasOn := hasRecord && !oldest.After(previousScan)
		// This is false for a first scan, a late scan or a new source.
		continuesPreviousScan := s.leaseVouchesFor(id, transport, sources...)
		if !inboxWasOn || !continuesPreviousScan {
			// Only the present records are evidence: those from the oldest one on that cannot have expired.
			notExpired := s.Now.Add(-c.lifetime())
			next.since = redelivery.Later(next.since, redelivery.Later(oldest, notExpired))
		}
		rows = append(rows, next)
	}
	return rows
}

// CompleteSince returns the time from which the records of a transport are complete. It returns the
// zero time if the table has no lease, and the present if the leases do not tell.
func (s Set) CompleteSince(transport string) time.Time {
	switch {
	case len(s.RowIDs) == 0:
		return time.Time{}
	case s.unreadable(), !s.hasCompleteRow(transport):
		return s.Now
	}
	return s.storedSince(transport)
}

// storedSince returns the latest "complete since" of the transport in any lease, moved past a reported
// loss or a restore. A transport without a row takes the latest time of the others, which may stem from
// a restore.
func (s Set) storedSince(transport string) time.Time {
	var since, lost time.Time
	useOtherTransports := !s.hasCompleteRow(transport)
	for _, r := range s.rows {
		lost = redelivery.Later(lost, r.lost)
		counts := useOtherTransports || r.transport == RowName(transport)
		if r.kind == kindComplete && counts {
			since = redelivery.Later(since, r.since)
		}
	}
	if s.showsRestoreAfter(since) {
		since = redelivery.Later(since, s.Now)
	}
	return redelivery.Later(since, lost)
}

// showsRestoreAfter reports whether the table may have been emptied or restored after since.
//
// There are two signs. TRUNCATE and a restore into a new table change the table's files, so a row names
// other files than the table has now. A restore into the existing table leaves a lease's scan state twice.
//
// The rows of all leases are checked, because a restore duplicates only a lease that was written after the
// dump. The next scan moves since to the present. A former writer's rows still show the signs after that,
// so rows that are older than since are ignored.
func (s Set) showsRestoreAfter(since time.Time) bool {
	return slices.ContainsFunc(s.rows, func(r row) bool {
		// The row that supplied since always counts, even if a clock has moved back since its write.
		isOlder := since.After(redelivery.Later(r.written, r.since))
		if r.kind != kindComplete || isOlder {
			return false
		}
		filesChanged := r.node != s.FileNode
		return filesChanged || !s.storedScan(r.lease).intact
	})
}

func (s Set) hasCompleteRow(transport string) bool {
	return slices.ContainsFunc(s.rows, func(r row) bool { return r.kind == kindComplete && r.transport == RowName(transport) })
}

// VouchesFor reports whether some lease vouches for the records of a transport's messages in a source: its
// last scan read the source, and found that the inbox records the transport.
func (s Set) VouchesFor(transport string, source dsn.Source) bool {
	return slices.ContainsFunc(s.rows, func(r row) bool { return r.kind == kindScan && s.leaseVouchesFor(r.lease, transport, source) })
}

// leaseVouchesFor reports whether the lease's last scan read all the sources, and its row for the transport
// has not reached its deadline. It checks the clock, because an operator that is gone records no late scan.
// Without a source, it is false.
func (s Set) leaseVouchesFor(id, transport string, sources ...dsn.Source) bool {
	missedSource := slices.ContainsFunc(sources, func(source dsn.Source) bool { return !s.Scanned(id, source) })
	if len(sources) == 0 || missedSource {
		return false
	}
	return slices.ContainsFunc(s.rowsOf(id, kindComplete), func(r row) bool {
		return r.transport == RowName(transport) && s.Now.Before(r.deadline)
	})
}
