package lease

import (
	"slices"
	"sync"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Completeness is the input from which a scan derives each transport's "complete since": every waiting
// message that was handled from that time on still has its record. The zero value stores no such time.
type Completeness struct {
	// Transports are the transports that record every handled message.
	Transports []string
	// Policy is that of the scan.
	Policy redelivery.RenewalPolicy
	// Collected is the age from which Symfony is assumed to delete a record that is not renewed, and
	// Pruned is the age from which runs do.
	Collected, Pruned time.Duration
	// Oldest returns the time of the oldest record of each transport that is known to have one. It is
	// called at most once.
	Oldest func() map[string]time.Time
}

// completeRows returns the rows of a scan that has read these sources and resulted in this state.
func (s Set) completeRows(id string, sources []queuestate.Source, state redelivery.ScanState, c Completeness) (rows []row) {
	var deadline time.Time
	lifetime := min(c.Collected, c.Pruned)
	if p := c.Policy; p.Lag > 0 && c.Collected > p.Lag {
		deadline = p.Deadline(state, c.Collected)
		// A message that this scan has missed must keep its record until a later scan sees it.
		lifetime = min(lifetime, c.Collected-p.Hold-p.Interval)
	}
	oldest := sync.OnceValue(c.Oldest)
	previousScan := s.storedScan(id).state.LastScan
	for _, transport := range slices.Compact(slices.Sorted(slices.Values(c.Transports))) {
		since := s.storedSince(transport)
		first, found := oldest()[transport]
		if !found || first.After(s.Now) {
			first = s.Now
		}
		// renewed is false for a first scan, a late scan or a new source.
		renewed := s.renewsAll(id, transport, sources)
		// Without a record from before the previous scan, Symfony's inbox may have been off since that scan.
		inboxWasOn := found && !first.After(previousScan)
		if !renewed || !inboxWasOn {
			since = later(since, later(first, s.Now.Add(-lifetime)))
		}
		rows = append(rows, row{kind: kindComplete, transport: RowName(transport), since: since, deadline: deadline, node: s.FileNode})
	}
	return rows
}

// storedSince returns the latest "complete since" of the transport in any lease, moved past a reported
// loss, or the present if the table's files have changed since, or a restore has duplicated the scan state.
// A transport without a row takes the latest time of the others, which may stem from a restore.
func (s Set) storedSince(transport string) time.Time {
	var latest row
	var lost time.Time
	anyTransport := !s.tracks(transport)
	for _, r := range s.rows {
		lost = later(lost, r.lost)
		if r.since.After(latest.since) && (anyTransport || r.transport == RowName(transport)) {
			latest = r
		}
	}
	if latest.since.IsZero() {
		return lost
	}
	filesChanged := latest.node != s.FileNode
	duplicated := !s.storedScan(latest.lease).intact
	if filesChanged || duplicated {
		lost = later(lost, s.Now)
	}
	return later(latest.since, lost)
}

func (s Set) tracks(transport string) bool {
	return slices.ContainsFunc(s.rows, func(r row) bool { return r.kind == kindComplete && r.transport == RowName(transport) })
}

// renews reports whether a lease scans the source for the transport, and has not missed its deadline.
func (s Set) renews(id, transport string, source queuestate.Source) bool {
	return s.Scanned(id, source) && slices.ContainsFunc(s.rowsOf(id, kindComplete),
		func(r row) bool { return r.transport == RowName(transport) && s.Now.Before(r.deadline) })
}

// renewsAll reports whether there are sources, and the lease renews each for the transport.
func (s Set) renewsAll(id, transport string, sources []queuestate.Source) bool {
	for _, source := range sources {
		if !s.renews(id, transport, source) {
			return false
		}
	}
	return len(sources) > 0
}

// CompleteSince returns the time from which the records of a transport are complete. It returns the
// zero time if the table has no lease, and the present if the leases do not tell.
func (s Set) CompleteSince(transport string) time.Time {
	switch {
	case len(s.RowIDs) == 0:
		return time.Time{}
	case s.unreadable(), !s.tracks(transport):
		return s.Now
	}
	return s.storedSince(transport)
}

// Renewed reports whether some lease renews a transport's records for the messages in a source, and has
// not missed its deadline. It checks the clock, because an operator that is gone records no late scan.
func (s Set) Renewed(transport string, source queuestate.Source) bool {
	return slices.ContainsFunc(s.rows, func(r row) bool { return r.kind == kindScan && s.renews(r.lease, transport, source) })
}
