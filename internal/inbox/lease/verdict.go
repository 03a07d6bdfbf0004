package lease

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Deletion describes the records that a resource or a run wants to delete.
type Deletion struct {
	// ID is the caller's own lease id.
	ID string
	// Transports are the transports whose records are deleted. If nil, all are.
	Transports []string
	// Retention is the age from which records are deleted.
	Retention time.Duration
}

// Verdict is the result of comparing a Deletion with all leases.
type Verdict struct {
	// Unreadable reports rows that this version cannot parse, or more rows than it reads.
	Unreadable bool
	// UnreadableID is the id of a lease with such a row. It is empty if no such row starts with an id.
	UnreadableID string
	// Blocking is the longest lease that requires more than the retention, or nil. It postpones
	// deletion, or forbids it if it is Unbounded. It may be the caller's own lease, as when the
	// resource's window has grown since the run was configured.
	Blocking *Lease
	// SafeCutoff is the earliest safe cutoff of the other leases that share a transport, and HeldBy
	// is the id of that lease. If HeldBy is empty, no such lease has a cutoff. The cutoff of a lease
	// that has stopped scanning does not count if the caller scans its queues.
	SafeCutoff time.Time
	HeldBy     string
	// Others are the unexpired leases of other resources, longest retention first.
	Others []Lease
	// Expired are the message ids of expired rows.
	Expired []string
}

// Evaluate compares a deletion with all leases.
func (s Set) Evaluate(d Deletion) Verdict { return s.evaluate(d, s.rows) }

// evaluate compares a deletion with the claims among rows.
func (s Set) evaluate(d Deletion, rows []row) Verdict {
	v := Verdict{Unreadable: s.unreadable(), UnreadableID: s.unreadableID()}
	deleted := map[string]bool{}
	for _, name := range d.Transports {
		deleted[RowName(name)] = true
	}
	for _, r := range rows {
		if s.expired(r) {
			v.Expired = append(v.Expired, r.id())
			continue
		}
		if r.kind != kindClaim {
			continue
		}
		l := Lease{ID: r.lease, Retention: r.retention, Expires: r.expires(), Transport: r.transport}
		if l.ID != d.ID {
			v.Others = append(v.Others, l)
		}
		sharesTransport := d.Transports == nil || deleted[r.transport]
		if !sharesTransport {
			continue
		}
		if l.Exceeds(d.Retention) {
			v.addBlocking(l)
		}
		if s.cutoffBinds(r, d.ID) {
			v.addCutoff(l.ID, s.cutoffOf(r))
		}
	}
	slices.SortFunc(v.Others, func(a, b Lease) int {
		return cmp.Or(cmp.Compare(b.Retention, a.Retention), cmp.Compare(a.ID, b.ID), b.Expires.Compare(a.Expires))
	})
	return v
}

// cutoffBinds reports whether the writer of lease ownID must honor the safe cutoff of a claim.
func (s Set) cutoffBinds(claim row, ownID string) bool {
	hasQueues := claim.scope != ""
	return claim.lease != ownID && hasQueues && !s.superseded(claim, ownID)
}

// cutoffOf returns the safe cutoff of a claim. It is the zero time, which keeps every record, unless the
// lease's last scan was made for the claim's scope.
func (s Set) cutoffOf(claim row) time.Time {
	stored := s.storedScan(claim.lease)
	return stored.stateIf(stored.scope == claim.scope).SafeCutoff
}

// addBlocking keeps the lease with the longest retention.
func (v *Verdict) addBlocking(l Lease) {
	if v.Blocking == nil || l.Retention > v.Blocking.Retention {
		v.Blocking = &l
	}
}

// addCutoff keeps the earliest cutoff.
func (v *Verdict) addCutoff(id string, cutoff time.Time) {
	if v.HeldBy == "" || cutoff.Before(v.SafeCutoff) {
		v.SafeCutoff = cutoff
		v.HeldBy = id
	}
}

// Covers reports whether another resource has a lease on the transport.
func (v Verdict) Covers(transport string) bool {
	return slices.ContainsFunc(v.Others, func(l Lease) bool { return l.Transport == RowName(transport) })
}

// Refusal explains why the deletion is not allowed, or returns "" if it is. A bounded Blocking
// lease is no reason: the caller must keep records for its retention instead.
func (v Verdict) Refusal(d Deletion) string {
	l := v.Blocking
	switch {
	case v.Unreadable:
		return UnreadableRefusal(v.UnreadableID, "FILE")
	case l == nil || l.Retention != Unbounded:
		return ""
	case l.ID == d.ID:
		return fmt.Sprintf("The resource's own lease %s has an unbounded window. "+
			"Check the RetentionSafe condition if the next run is refused too.", l.ID)
	default:
		return fmt.Sprintf("Lease %s of another MessagingInbox, which expires at %s, has an unbounded window for a shared "+
			"transport. If that resource still exists, fix its RetentionSafe; otherwise see the warning AbandonedLease, "+
			"which appears 25 hours after the lease's last refresh.", l.ID, l.Expires.UTC().Format(time.RFC3339))
	}
}

// UnreadableRefusal explains an unreadable Verdict. id is its UnreadableID, and manifest is the file
// name for the command.
func UnreadableRefusal(id, manifest string) string {
	const fact = "The table has rows under the transport name " + TransportName + " that this version cannot read. "
	if id == "" {
		return fact + "Upgrade to the newest version that uses this table."
	}
	return fact + fmt.Sprintf("If a newer version still uses this table, upgrade to it. If it was rolled back, "+
		"run inbox release-lease %s -f %s once the rows are 25 hours old. That also releases the lease if it is abandoned.", id, manifest)
}
