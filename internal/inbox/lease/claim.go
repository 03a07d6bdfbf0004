package lease

import (
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// Claim is the part of a lease that the manager or inbox prune publishes.
type Claim struct {
	// ID is the lease id.
	ID string
	// Transports are the covered transports. The lease of a transport that is no longer listed
	// remains until it expires, because its messages can still be redelivered.
	Transports []string
	// Retention is the required retention, or Unbounded.
	Retention time.Duration
	// Scope identifies the scanned queues and the transports whose records are renewed. If empty,
	// nothing is scanned and the lease has no safe cutoff.
	Scope string
	// Provisional reports that Retention may still be too low, because the writer lacks the state of
	// earlier specs. A provisional claim never lowers the stored retention.
	Provisional bool
	// Lost is when a loss of records was last detected, in whole seconds, or zero. See Completeness.
	Lost time.Time
	// Standalone reports that a run publishes the claim of a manifest. A manifest has no status, so its
	// lease remembers the previous retention and scope.
	Standalone bool
	// DropPrevious reports that a person has declared the longer stored retention a mistake, so that
	// it is replaced at once. It does not lower the retention if the claim is provisional.
	DropPrevious bool
}

// Previous is the longer retention that an earlier version of a manifest required.
type Previous struct {
	Retention time.Duration
	// Until is when the retention ends.
	Until time.Time
	// IsNew reports that this is the first run since the retention was lowered.
	IsNew bool
}

// PreviousRetention returns the longest stored retention that outlasts a standalone claim, or nil.
func (s Set) PreviousRetention(c Claim) (longest *Previous) {
	for _, transport := range c.Transports {
		stored, wanted := s.claimRows(c, transport)
		if wanted.until.IsZero() {
			continue
		}
		if longest == nil || wanted.retention > longest.Retention {
			isStored := slices.ContainsFunc(stored, func(r row) bool { return r.until.Equal(wanted.until) })
			longest = &Previous{Retention: wanted.retention, Until: wanted.until, IsNew: !isStored}
		}
	}
	return longest
}

// Outdated reports whether the claim must be published: it has changed, exists twice, or is due for a refresh.
// A standalone claim is always due, because the next run may be a day away.
func (s Set) Outdated(c Claim) bool {
	if c.Standalone {
		return true
	}
	return slices.ContainsFunc(c.Transports, func(transport string) bool { return s.claimOutdated(c, transport) })
}

func (s Set) claimOutdated(c Claim, transport string) bool {
	stored, wanted := s.claimRows(c, transport)
	if len(stored) != 1 {
		return true
	}
	current := stored[0]
	changed := current.retention != wanted.retention || current.scope != wanted.scope
	newLoss := c.Lost.After(current.lost)
	refreshDue := s.Now.Sub(current.written) >= refreshInterval
	return changed || newLoss || refreshDue
}

// claimRows returns the stored rows of a claim for one transport, and the row that replaces them. There
// is one stored row, except before the first write and after a restore that has added another.
//
// The new row has the longest of the claim's retention and the stored retentions that must be kept.
// It also keeps the time of the latest loss.
func (s Set) claimRows(c Claim, transport string) (stored []row, wanted row) {
	wanted = row{
		kind:      kindClaim,
		transport: RowName(transport),
		retention: roundUp(c.Retention),
		scope:     scopeDigest(c.Scope),
		lost:      c.Lost,
	}
	stored = slices.DeleteFunc(s.rowsOf(c.ID, kindClaim), func(r row) bool { return r.transport != wanted.transport })
	duplicated := len(stored) > 1
	for _, r := range stored {
		wanted.lost = redelivery.Later(wanted.lost, r.lost)
		if keep, until := s.keepsRetention(c, r, duplicated); keep && r.retention > wanted.retention {
			wanted.retention = r.retention
			wanted.until = until
		}
	}
	return stored, wanted
}

// keepsRetention reports whether the retention of a stored row must survive a claim that asks for less.
// If until is not zero, it is the time to store as the end of that retention.
func (s Set) keepsRetention(c Claim, stored row, duplicated bool) (keep bool, until time.Time) {
	if c.DropPrevious && !c.Provisional {
		return false, time.Time{}
	}

	// An unbounded retention has no end to wait for. The first claim that is not provisional replaces it.
	if stored.retention == Unbounded {
		return c.Provisional, time.Time{}
	}

	// Messages that were sent under the longer window can be redelivered for that long after the change.
	// The manager tracks this in the resource's status. A manifest has only its lease.
	if c.Standalone {
		end := stored.until
		if end.IsZero() { // This is the first claim that asks for less.
			end = s.Now.Add(stored.retention)
		}
		if s.Now.Before(end) && !s.expired(stored) {
			return true, end
		}
	}

	// A provisional claim may be too low. Of duplicates, we cannot tell which one is current.
	return c.Provisional || duplicated, time.Time{}
}

// Contested reports whether a standalone claim brings back a scope that was replaced in the last two
// days. Two manifests that share a lease keep replacing each other's scope. An edit brings a scope
// back only if it is reverted.
func (s Set) Contested(c Claim) bool {
	if !c.Standalone {
		return false
	}
	return slices.ContainsFunc(s.rowsOf(c.ID, kindReplaced), func(r row) bool {
		return r.scope == scopeDigest(c.Scope) && s.Now.Sub(r.written) < gracePeriod
	})
}
