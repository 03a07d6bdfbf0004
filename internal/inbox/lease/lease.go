// Package lease implements retention leases: rows in the inbox table that state which records a
// MessagingInbox still needs. Because the leases are in the table, Jobs, the CLI and other
// resources, in any cluster, can all honor them.
//
// A lease has two parts. The manager publishes the required retention of each transport. Pruning runs
// store the state of their queue scans, which includes the safe cutoff: the time before which no
// record is needed any more. A lease that is no longer refreshed expires.
//
// The package does no I/O; see package leasetable.
package lease

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// TransportName is the reserved transport name of lease rows.
const TransportName = "messaginginbox.lease"

// Unbounded is the required retention of a resource whose redelivery window has no bound.
const Unbounded = time.Duration(math.MaxInt64)

const (
	day = 24 * time.Hour
	// refreshInterval is the age at which an unchanged lease is written again.
	refreshInterval = day
	// gracePeriod is added to the lifetime of every lease. It covers the day until the next refresh is
	// due, and another day during which refreshes may fail.
	gracePeriod = 2 * day
	// scanLifetime is the minimum lifetime of a lease with scanned queues, whose messages can wait
	// far longer than the required retention.
	scanLifetime = 30 * day
	maxLifetime  = 363 * day
)

// ID returns the lease id of a resource: ten hexadecimal digits. It hashes the namespace's UID, which
// differs between clusters, and the resource's name. It does not use the resource's UID, so a
// recreated resource inherits its predecessor's lease.
func ID(namespaceUID, name string) string { return digest(10, namespaceUID, name) }

// ValidID reports whether id has the format of a lease id.
func ValidID(id string) bool { return len(id) == 10 && strings.Trim(id, "0123456789abcdef") == "" }

// Lease is the retention that one resource requires for the records of one transport.
type Lease struct {
	// ID identifies the resource.
	ID string `json:"id"`
	// Retention is the required retention, or Unbounded.
	Retention time.Duration `json:"retention"`
	// Expires is when the lease ends unless it is refreshed.
	Expires time.Time `json:"expires"`
	// Transport is the TransportDigest of the transport.
	Transport string `json:"-"`
}

// Exceeds reports whether the lease requires more than retention. It ignores a difference of less
// than a second, because a lease's retention is rounded up to whole seconds when it is stored.
func (l Lease) Exceeds(retention time.Duration) bool { return l.Retention-time.Second >= retention }

// Set is the content of all lease rows of a table.
type Set struct {
	// Now is the database's clock when the rows were read.
	Now time.Time
	// RowIDs are the message ids of the rows, including unreadable ones.
	RowIDs []string
	// Versions has one string per row, which changes when the row is rewritten. It is the parameter of
	// the condition that leasetable.Table.Changed returns.
	Versions []string

	rows []row
}

// MaxRows is the most lease rows that a table may have. A Set with more is unreadable.
const MaxRows = 10_000

// Add adds a row that was read from the table.
func (s *Set) Add(id, version string, written time.Time) {
	s.RowIDs, s.Versions = append(s.RowIDs, id), append(s.Versions, version)
	if r, ok := parseRow(id, written); ok {
		s.rows = append(s.rows, r)
	}
}

// Retention returns the longest bounded retention of the lease, or 0 if it has none.
func (s Set) Retention(id string) (longest time.Duration) {
	for _, r := range s.rows {
		if r.lease == id && r.field == fieldRetention && r.retention() != Unbounded && s.Now.Before(r.expires()) {
			longest = max(longest, r.retention())
		}
	}
	return longest
}

// LastScan returns the start of the latest complete scan of any lease, or the zero time.
func (s Set) LastScan() (latest time.Time) {
	for _, r := range s.rows {
		if r.field == fieldLastScan && r.time().After(latest) {
			latest = r.time()
		}
	}
	return latest
}

// ScanState returns the queue scan state that is stored in the lease. It returns the zero state if
// the stored scans were made for a different scope (see Claim.Scope).
func (s Set) ScanState(id, scope string) redelivery.ScanState {
	return s.scanState(id, scopeDigest(scope))
}

func (s Set) scanState(id, scope string) redelivery.ScanState {
	fields, required := map[string]row{}, 0
	for _, r := range s.rows {
		if r.lease == id && r.field != fieldRetention {
			fields[r.field+r.transport] = r
		}
	}
	for _, r := range fields {
		if !r.optional() {
			required++
		}
	}
	const requiredFields = 4
	if required < requiredFields || fields[fieldScanned+noTransport].scope() != scope {
		return redelivery.ScanState{}
	}
	at := func(field string, index int) time.Time { return fields[field+indexDigits(index)].time() }
	state := redelivery.ScanState{
		LastScan:       at(fieldLastScan, 0),
		SafeCutoff:     at(fieldSafeCutoff, 0),
		HoldUntil:      at(fieldHoldUntil, 0),
		LastUnreadable: at(fieldLastUnreadable, 0),
		LastLate:       at(fieldLastLate, 0),
		LastIgnored:    at(fieldLastIgnored, 0),
	}
	for i := 0; !at(fieldGapEnd, i).IsZero(); i++ {
		state.Gaps = append(state.Gaps, redelivery.Gap{
			Start: at(fieldGapStart, i), End: at(fieldGapEnd, i), Length: at(fieldGapLength, i).Sub(time.Unix(0, 0)),
		})
	}
	return state
}

// clearUnused appends the lease's stored optional rows that are not among rows, with the zero time.
// They are not deleted, because renewal must work without the DELETE privilege.
func (s Set) clearUnused(id string, rows []row) []row {
	for _, stored := range s.rows {
		if stored.lease == id && stored.optional() &&
			!slices.ContainsFunc(rows, func(r row) bool { return r.key() == stored.key() }) {
			stored.value = noTime
			rows = append(rows, stored)
		}
	}
	return rows
}

func (s Set) find(like row) (row, bool) {
	if i := slices.IndexFunc(s.rows, func(r row) bool { return r.key() == like.key() }); i >= 0 {
		return s.rows[i], true
	}
	return row{}, false
}

// Claim is the part of a lease that the manager publishes.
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
	// Provisional reports that Retention may still be too low, because some transports have not been
	// probed yet. A provisional claim never lowers the stored retention.
	Provisional bool
}

// Outdated reports whether the claim must be published: it has changed, or is due for a refresh.
func (s Set) Outdated(c Claim) bool {
	return slices.ContainsFunc(s.rowsFor(c), func(wanted row) bool {
		stored, found := s.find(wanted)
		return !found || stored.value != wanted.value || s.Now.Sub(stored.written) >= refreshInterval
	})
}

func (s Set) rowsFor(c Claim) []row {
	var rows []row
	for _, transport := range c.Transports {
		wanted := retentionRow(c.ID, transport, c.Retention, c.Scope)
		if stored, found := s.find(wanted); found && c.Provisional && stored.retention() > c.Retention {
			wanted = retentionRow(c.ID, transport, stored.retention(), c.Scope)
		}
		if !slices.Contains(rows, wanted) {
			rows = append(rows, wanted)
		}
	}
	return rows
}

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
	// Blocking is the longest lease that requires more than the retention, or nil. It postpones
	// deletion, or forbids it if it is Unbounded. It may be the caller's own lease, as when the
	// resource's window has grown since the run was configured.
	Blocking *Lease
	// SafeCutoff is the earliest safe cutoff of the other leases that share a transport, and HeldBy
	// is the id of that lease. If HeldBy is empty, no such lease has a cutoff.
	SafeCutoff time.Time
	HeldBy     string
	// Others are the unexpired leases of other resources, longest retention first.
	Others []Lease
	// Expired are the message ids of expired rows.
	Expired []string
}

// Evaluate compares a deletion with all leases.
func (s Set) Evaluate(d Deletion) Verdict {
	v := Verdict{Unreadable: len(s.RowIDs) > min(len(s.rows), MaxRows)}
	shared := map[string]bool{}
	for _, name := range d.Transports {
		shared[TransportDigest(name)] = true
	}
	for _, r := range s.rows {
		if !s.Now.Before(r.expires()) {
			v.Expired = append(v.Expired, r.id())
		} else if r.field == fieldRetention {
			v.add(s, r, d, d.Transports == nil || shared[r.transport])
		}
	}
	slices.SortFunc(v.Others, func(a, b Lease) int {
		return cmp.Or(cmp.Compare(b.Retention, a.Retention), cmp.Compare(a.ID, b.ID), b.Expires.Compare(a.Expires))
	})
	return v
}

func (v *Verdict) add(s Set, r row, d Deletion, shared bool) {
	l := Lease{ID: r.lease, Retention: r.retention(), Expires: r.expires(), Transport: r.transport}
	if l.ID != d.ID {
		v.Others = append(v.Others, l)
	}
	if !shared {
		return
	}
	if l.Exceeds(d.Retention) && (v.Blocking == nil || l.Retention > v.Blocking.Retention) {
		v.Blocking = &l
	}
	if l.ID != d.ID && r.scope() != noScope {
		if cutoff := s.scanState(l.ID, r.scope()).SafeCutoff; v.HeldBy == "" || cutoff.Before(v.SafeCutoff) {
			v.SafeCutoff, v.HeldBy = cutoff, l.ID
		}
	}
}

// Covers reports whether another resource has a lease on the transport.
func (v Verdict) Covers(transport string) bool {
	return slices.ContainsFunc(v.Others, func(l Lease) bool { return l.Transport == TransportDigest(transport) })
}

// Refusal explains why the deletion is not allowed, or returns "" if it is. A bounded Blocking
// lease is no reason: the caller must keep records for its retention instead.
func (v Verdict) Refusal(d Deletion) string {
	l := v.Blocking
	switch {
	case v.Unreadable:
		return fmt.Sprintf("The table has rows under the transport name %s that this version cannot read. "+
			"Upgrade to the newest operator version that uses this table.", TransportName)
	case l == nil || l.Retention != Unbounded:
		return ""
	case l.ID == d.ID:
		return fmt.Sprintf("The resource's own lease %s has an unbounded window. "+
			"Check the RetentionSafe condition if the next run is refused too.", l.ID)
	default:
		return fmt.Sprintf("Lease %s of another MessagingInbox, which expires at %s, has an unbounded window for a shared "+
			"transport. Fix RetentionSafe of that resource.", l.ID, l.Expires.UTC().Format(time.RFC3339))
	}
}
