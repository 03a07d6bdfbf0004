package lease

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/broker/dsn"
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

	rows       []row
	unparsable []unparsableRow
}

// unparsableRow is a row that starts with a lease id, but that this version cannot parse.
type unparsableRow struct {
	id, lease string
	written   time.Time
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
		return
	}
	if lease, _, _ := strings.Cut(id, " "); ValidID(lease) {
		s.unparsable = append(s.unparsable, unparsableRow{id: id, lease: lease, written: written})
	}
}

// unreadable reports whether the table has a row that could not be parsed, or too many rows.
func (s Set) unreadable() bool { return len(s.RowIDs) > len(s.rows) || len(s.RowIDs) > MaxRows }

// unreadableID returns the lowest id of a lease that has an unparsable row, or "".
func (s Set) unreadableID() (lowest string) {
	for _, r := range s.unparsable {
		if lowest == "" || r.lease < lowest {
			lowest = r.lease
		}
	}
	return lowest
}

// expired reports whether a row has outlived its last write by its lifetime.
func (s Set) expired(r row) bool { return !s.Now.Before(r.expires()) }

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
		if r.retention != Unbounded && !s.expired(r) {
			longest = max(longest, r.retention)
		}
	}
	return longest
}

// LastScan returns the latest start of a scan that read the source, in any lease, or the zero time.
func (s Set) LastScan(source dsn.Source) (latest time.Time) {
	for _, r := range s.rows {
		if r.kind == kindScan && s.Scanned(r.lease, source) {
			latest = redelivery.Later(latest, r.last)
		}
	}
	return latest
}
