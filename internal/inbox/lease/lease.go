// Package lease implements retention leases: rows in the inbox table that state which records a
// MessagingInbox still needs. Because the leases are in the table, Jobs, the CLI and other
// resources, in any cluster, can all honor them.
//
// A lease has two parts. The manager, or inbox prune, publishes the required retention of each
// transport. Pruning runs store the state of their queue scans, which includes the safe cutoff: the
// time before which no record is needed any more. A lease that is no longer refreshed expires.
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

	"github.com/messaginginbox/operator/internal/broker/queuestate"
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
	// Transport is the RowName of the transport. It is not encoded, because it may belong to another namespace.
	Transport string `json:"-"`
}

// Exceeds reports whether the lease requires more than retention. It ignores a difference of less
// than a second, because a lease's retention is rounded up to whole seconds when it is stored.
func (l Lease) Exceeds(retention time.Duration) bool { return l.Retention-time.Second >= retention }

// Set is the content of all lease rows of a table.
type Set struct {
	// Now is the database's clock when the rows were read.
	Now time.Time
	// FileNode identifies the files of the table or of its partitions. TRUNCATE and a restore change it.
	FileNode string
	// RowIDs are the message ids of the rows, including unreadable ones. Every write changes the id of
	// its row. They are the parameter of the condition that leasetable.Table.Changed returns.
	RowIDs []string

	rows []row
}

const (
	// MaxRows is the most lease rows that a table may have. A Set with more is unreadable.
	MaxRows = 10_000
	// MaxIDLength is the length of Symfony's id column. A row with a longer id is unreadable.
	MaxIDLength = 190
)

// Add adds a row that was read from the table.
func (s *Set) Add(id string, written time.Time) {
	s.RowIDs = append(s.RowIDs, id)
	if r, ok := parseRow(id, written); ok {
		s.rows = append(s.rows, r)
	}
}

func (s Set) unreadable() bool { return len(s.RowIDs) > min(len(s.rows), MaxRows) }

// rowsOf returns the lease's rows of the given kinds.
func (s Set) rowsOf(id string, kinds ...string) (rows []row) {
	for _, r := range s.rows {
		if r.lease == id && slices.Contains(kinds, r.kind) {
			rows = append(rows, r)
		}
	}
	return rows
}

// Retention returns the longest bounded retention of the lease, or 0 if it has none.
func (s Set) Retention(id string) (longest time.Duration) {
	for _, r := range s.rowsOf(id, kindClaim) {
		if r.retention != Unbounded && s.Now.Before(r.expires()) {
			longest = max(longest, r.retention)
		}
	}
	return longest
}

// LastScan returns the latest start of a scan that read the source, in any lease, or the zero time.
func (s Set) LastScan(source queuestate.Source) (latest time.Time) {
	for _, r := range s.rows {
		if r.kind == kindScan && s.Scanned(r.lease, source) {
			latest = later(latest, r.last)
		}
	}
	return latest
}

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
	// Provisional reports that Retention may still be too low, because some transports have not been
	// probed yet. A provisional claim never lowers the stored retention.
	Provisional bool
	// Lost is when a loss of records was last detected, in whole seconds, or zero. It moves "complete since" forward.
	Lost time.Time
	// Standalone reports that a run publishes the claim of a manifest. A manifest has no status, so its
	// lease remembers the previous retention and scope.
	Standalone bool
}

// Outdated reports whether the claim must be published: it has changed, exists twice, or is due for a refresh.
// A standalone claim is always due, because the next run may be a day away.
func (s Set) Outdated(c Claim) bool {
	return c.Standalone || slices.ContainsFunc(c.Transports, func(transport string) bool {
		stored, wanted := s.claimRows(c, transport)
		return len(stored) != 1 || stored[0].retention != wanted.retention || stored[0].scope != wanted.scope ||
			c.Lost.After(stored[0].lost) || s.Now.Sub(stored[0].written) >= refreshInterval
	})
}

// claimRows returns the stored rows of a claim for one transport, and the row that replaces them. If a
// restore has added a row, the longest bounded retention is kept.
func (s Set) claimRows(c Claim, transport string) (stored []row, wanted row) {
	wanted = row{kind: kindClaim, transport: RowName(transport), retention: roundUp(c.Retention), scope: scopeDigest(c.Scope)}
	stored = slices.DeleteFunc(s.rowsOf(c.ID, kindClaim), func(r row) bool { return r.transport != wanted.transport })
	wanted.lost = c.Lost
	for _, r := range stored {
		wanted.lost = later(wanted.lost, r.lost)
		until := cmp.Or(r.until, s.Now.Add(r.retention))
		switch {
		case r.retention <= wanted.retention || r.retention == Unbounded && !c.Provisional:
		case c.Standalone && s.Now.Before(until) && s.Now.Before(r.expires()) && r.retention != Unbounded:
			wanted.retention, wanted.until = r.retention, until
		case c.Provisional || len(stored) > 1:
			wanted.retention, wanted.until = r.retention, time.Time{}
		}
	}
	return stored, wanted
}

// Contested reports whether a standalone claim brings back a scope that was replaced in the last two
// days. Manifests that share a lease do that in turn, and an edit does not, unless it is reverted.
func (s Set) Contested(c Claim) bool {
	return c.Standalone && slices.ContainsFunc(s.rowsOf(c.ID, kindReplaced), func(r row) bool {
		return r.scope == scopeDigest(c.Scope) && s.Now.Sub(r.written) < gracePeriod
	})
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
	// is the id of that lease. If HeldBy is empty, no such lease has a cutoff. The cutoff of an abandoned
	// lease does not count if the caller scans its queues.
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
	v := Verdict{Unreadable: s.unreadable()}
	shared := map[string]bool{}
	for _, name := range d.Transports {
		shared[RowName(name)] = true
	}
	for _, r := range rows {
		if !s.Now.Before(r.expires()) {
			v.Expired = append(v.Expired, r.id())
		} else if r.kind == kindClaim {
			v.add(s, r, d, d.Transports == nil || shared[r.transport])
		}
	}
	slices.SortFunc(v.Others, func(a, b Lease) int {
		return cmp.Or(cmp.Compare(b.Retention, a.Retention), cmp.Compare(a.ID, b.ID), b.Expires.Compare(a.Expires))
	})
	return v
}

func (v *Verdict) add(s Set, r row, d Deletion, shared bool) {
	l := Lease{ID: r.lease, Retention: r.retention, Expires: r.expires(), Transport: r.transport}
	if l.ID != d.ID {
		v.Others = append(v.Others, l)
	}
	if !shared {
		return
	}
	if l.Exceeds(d.Retention) && (v.Blocking == nil || l.Retention > v.Blocking.Retention) {
		v.Blocking = &l
	}
	if l.ID != d.ID && r.scope != "" && !s.superseded(r, d.ID) {
		stored := s.storedScan(l.ID)
		if cutoff := stored.stateIf(stored.scope == r.scope).SafeCutoff; v.HeldBy == "" || cutoff.Before(v.SafeCutoff) {
			v.SafeCutoff, v.HeldBy = cutoff, l.ID
		}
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
