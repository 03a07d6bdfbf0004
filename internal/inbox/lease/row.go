package lease

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// idFormat is a row's message id. The suffix is random, so that a restored row collides with no later one.
	// Rows outlive upgrades, so raise the version if the form or the meaning of a field changes. Every version
	// must retain " keep=%s ", which the other versions read.
	idFormat   = "v1 queues=%s keep=%s spacings=%s since=%s marks=%s %s %s ended=%s snapshots=%t #%s"
	timeFormat = "20060102T150405Z"
	// none is the digest of nothing.
	none = "none"
)

// Key identifies a row. It says what was scanned and under which rule, but not by whom.
type Key struct {
	// Queues is the Digest of the sources.
	Queues string
	// Keep is Rule.Keep.
	Keep time.Duration
	// Spacings is a digest of both spacings, so that no manifest can use the closer marks of another.
	// It is empty in a row of another version, so that no run takes such a row for its own.
	Spacings string
}

// KeyOf returns the key of the row that stores a scan.
func KeyOf(rule Rule, scan Scan) Key {
	key := Key{Queues: Digest(slices.Concat(scan.Sources, scan.UnreadSources)...), Keep: rule.Keep(), Spacings: none}
	if key.Scans() && !rule.refused() {
		key.Spacings = Digest("spacing "+rule.Spacing().String(), "snapshots "+rule.SnapshotSpacing.String())
	}
	return key
}

// Scans reports whether the runs that write the row scan any queue.
func (k Key) Scans() bool { return k.Queues != none }

// Digest returns a short text that identifies a set of names, whatever their order.
func Digest(names ...string) string {
	if len(names) == 0 {
		return none
	}
	set := slices.Compact(slices.Sorted(slices.Values(names)))
	return fmt.Sprintf("%.4x", sha256.Sum256(fmt.Appendf(nil, "%q", set)))
}

// Row is a row of the inbox table under a reserved transport name.
type Row struct {
	// ID and Written are the columns message_id and handled_at. The id encodes the other fields.
	ID      string
	Written time.Time

	Key
	Marks
	// Since is the start of the present series of scans, or zero. Only the audit relies on it.
	Since time.Time
}

// Expires returns when the row's Keep stops binding, unless the row is written again.
func (r Row) Expires() time.Time { return r.Written.Add(r.Keep) }

// NewID encodes the row. It rounds the cutoffs down and the other times up, which is the cautious direction.
func (r Row) NewID() string {
	down := func(t time.Time) string { return t.UTC().Format(timeFormat) }
	up := func(t time.Time) string { return down(t.Add(time.Second - 1)) }
	return fmt.Sprintf(idFormat, r.Queues, r.Keep, r.Spacings, up(r.Since),
		down(r.Cutoffs[0]), down(r.Cutoffs[1]), down(r.Cutoffs[2]), up(r.LastEnded), r.Snapshots, rand.Text()[:8])
}

// Decode is the inverse of NewID. An id of another version or format gives a row without a scan or marks.
// Its Keep binds if it can be read.
func Decode(id string, written time.Time) Row {
	keep, err := readKeep(id)
	keepOnly := Row{ID: id, Written: written, Key: Key{Queues: none, Keep: keep}}
	if err != nil {
		return keepOnly
	}
	row := keepOnly
	var skipped string
	var times [5]string
	_, err = fmt.Sscanf(id, idFormat, &row.Queues, &skipped, &row.Spacings,
		&times[0], &times[1], &times[2], &times[3], &times[4], &row.Snapshots, &skipped)
	if err != nil {
		return keepOnly
	}
	for i, field := range []*time.Time{&row.Since, &row.Cutoffs[0], &row.Cutoffs[1], &row.Cutoffs[2], &row.LastEnded} {
		if *field, err = time.Parse(timeFormat, times[i]); err != nil {
			return keepOnly
		}
	}
	return row
}

// readKeep returns the keep in an id of any version, or 0 and an error.
func readKeep(id string) (time.Duration, error) {
	_, rest, _ := strings.Cut(id, " keep=")
	keep, _, _ := strings.Cut(rest, " ")
	return time.ParseDuration(keep)
}

// KeepPattern returns a pattern for SQL's LIKE that matches the ids of the rows with this Keep.
func KeepPattern(keep time.Duration) string { return "% keep=" + keep.String() + " %" }
