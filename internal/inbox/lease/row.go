package lease

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// A lease is stored as one row per field. The row's message id has 32 hexadecimal digits:
//
//	prefix (3), field (1), value (12), transport digest (6), lease id (10)
//
// The numbers in parentheses count digits. The row's handled-at column holds the time when the row
// was last written, always in UTC.
const (
	prefix     = "1b0"
	rowPattern = "^" + prefix + "([1-9ab])([0-9a-f]{12})([0-9a-f]{6})([0-9a-f]{10})$"

	fieldRetention  = "1" // seconds (8) and scope (4); one row per transport
	fieldScanned    = "2" // digest of the scanned sources (8) and scope (4)
	fieldLastScan   = "3" // Unix time, as are the next six; 0 is the zero time
	fieldSafeCutoff = "4"
	fieldHoldUntil  = "5"
	// The following fields are absent until they are first set.
	fieldLastUnreadable = "6"
	fieldLastLate       = "7"
	fieldGapStart       = "8" // three rows per gap, with the gap's index as the transport digest
	fieldGapEnd         = "9"
	fieldGapLength      = "a" // seconds
	fieldLastIgnored    = "b" // Unix time

	noTransport      = "000000"
	noScope          = "0000"
	noTime           = "000000000000"
	unboundedSeconds = 1<<32 - 1
)

var rowFormat = regexp.MustCompile(rowPattern)

// row is one field of a lease.
type row struct {
	field, value, transport, lease string
	written                        time.Time
}

func parseRow(id string, written time.Time) (row, bool) {
	parts := rowFormat.FindStringSubmatch(id)
	if parts == nil {
		return row{}, false
	}
	return row{field: parts[1], value: parts[2], transport: parts[3], lease: parts[4], written: written}, true
}

func (r row) id() string { return prefix + r.field + r.value + r.transport + r.lease }

// key identifies the row regardless of its value. Unlike id, it stays the same when the row is
// updated.
func (r row) key() string { return r.field + r.transport + r.lease }

func (r row) optional() bool { return r.field >= fieldLastUnreadable }

func (r row) scope() string { return r.value[8:] }

func (r row) retention() time.Duration {
	seconds, _ := strconv.ParseInt(r.value[:8], 16, 64) // validated by rowFormat
	if seconds == unboundedSeconds {
		return Unbounded
	}
	return time.Duration(seconds) * time.Second
}

func (r row) time() time.Time {
	seconds, _ := strconv.ParseInt(r.value, 16, 64) // validated by rowFormat
	if seconds == 0 {
		return time.Time{}
	}
	return time.Unix(seconds, 0).UTC()
}

func (r row) expires() time.Time {
	lifetime := min(r.retention(), maxLifetime)
	switch {
	case r.field != fieldRetention:
		lifetime = scanLifetime
	case r.scope() != noScope:
		lifetime = max(lifetime, scanLifetime)
	}
	return r.written.Add(lifetime + gracePeriod)
}

// retentionRow returns the row that stores a transport's required retention, rounded up to whole
// seconds.
func retentionRow(id, transport string, retention time.Duration, scope string) row {
	seconds := int64(0)
	if retention > 0 {
		seconds = min(int64((retention-1)/time.Second)+1, unboundedSeconds)
	}
	value := fmt.Sprintf("%08x", seconds) + scopeDigest(scope)
	return row{field: fieldRetention, value: value, transport: TransportDigest(transport), lease: id}
}

// scanRows returns the rows that store a scan state. Times are rounded to whole seconds in the
// direction that keeps records longer: the ends of holds and gaps up, the others down.
func scanRows(id, scope string, sources []string, state redelivery.ScanState) []row {
	const up = time.Second - 1
	field := func(name string, index int, t time.Time) row {
		return row{field: name, value: fmt.Sprintf("%012x", max(t.Unix(), 0)), transport: indexDigits(index), lease: id}
	}
	scanned := digest(8, append([]string{scope}, sources...)...) + scopeDigest(scope)
	rows := []row{
		{field: fieldScanned, value: scanned, transport: noTransport, lease: id},
		field(fieldLastScan, 0, state.LastScan),
		field(fieldSafeCutoff, 0, state.SafeCutoff),
		field(fieldHoldUntil, 0, state.HoldUntil.Add(up)),
		field(fieldLastUnreadable, 0, state.LastUnreadable),
		field(fieldLastLate, 0, state.LastLate),
		field(fieldLastIgnored, 0, state.LastIgnored),
	}
	for i, gap := range state.Gaps {
		rows = append(rows, field(fieldGapStart, i, gap.Start), field(fieldGapEnd, i, gap.End.Add(up)),
			field(fieldGapLength, i, time.Unix(0, 0).Add(gap.Length+up)))
	}
	return slices.DeleteFunc(rows, func(r row) bool { return r.optional() && r.value == noTime })
}

func indexDigits(index int) string { return fmt.Sprintf("%06x", index) }

// TransportDigest returns the short hash that identifies a transport in a lease. If two names
// collide, a lease on either applies to both.
func TransportDigest(name string) string { return digest(len(noTransport), name) }

func scopeDigest(scope string) string {
	if scope == "" {
		return noScope
	}
	return max(digest(len(noScope), scope), "0001")
}

func digest(digits int, parts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return hex.EncodeToString(sum[:])[:digits]
}
