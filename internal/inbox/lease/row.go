package lease

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A lease is stored as rows whose message ids have this form, in at most 190 characters:
//
//	<lease id> <kind> key=value ... #<suffix>
//
// Unset values are omitted. The suffix is random and changes with every write, so a restored row
// never has the key of a row that was written since the dump. The row's handled-at column holds the
// time of the write, always in UTC. The package comment describes the kinds.
const (
	kindClaim    = "claim"
	kindManifest = "manifest"
	kindReplaced = "replaced"
	kindUnused   = "unused"

	// The rows of the following kinds form a scan state, and share the suffix of its write.
	kindScan     = "scan"
	kindSeen     = "seen" // absent until one of its times is set
	kindGap      = "gap"
	kindSource   = "source"
	kindComplete = "complete"
)

// row is one row of a lease. Its kind determines which fields are stored.
type row struct {
	lease, kind, suffix string
	written             time.Time

	transport, scope string // from RowName and scopeDigest
	retention        time.Duration
	lost             time.Time
	until            time.Time // the end of a retention that a standalone claim no longer requires

	count                     int // of the rows of the scan state
	last, cutoff, hold        time.Time
	unreadable, ignored, late time.Time
	index                     int // of the gap
	start, end                time.Time
	length                    time.Duration
	table, elsewhere          string // a source is a table of the inbox's database, or is elsewhere
	since, deadline           time.Time
	node                      string // Set.FileNode at the write
}

// field is a key and a pointer to its value.
type field struct {
	key   string
	value any
}

// fields returns the stored fields in order, or nil if the kind is unknown.
func (r *row) fields() []field {
	switch r.kind {
	case kindClaim:
		return []field{
			{"transport", &r.transport}, {"retention", &r.retention}, {"until", &r.until}, {"scope", &r.scope}, {"lost", &r.lost},
		}
	case kindManifest, kindReplaced:
		return []field{{"scope", &r.scope}}
	case kindScan:
		return []field{{"scope", &r.scope}, {"last", &r.last}, {"cutoff", &r.cutoff}, {"hold", &r.hold}, {"rows", &r.count}}
	case kindSeen:
		return []field{{"unreadable", &r.unreadable}, {"ignored", &r.ignored}, {"late", &r.late}}
	case kindGap:
		return []field{{"number", &r.index}, {"start", &r.start}, {"end", &r.end}, {"length", &r.length}}
	case kindSource:
		return []field{{"table", &r.table}, {"elsewhere", &r.elsewhere}}
	case kindComplete:
		return []field{{"transport", &r.transport}, {"since", &r.since}, {"deadline", &r.deadline}, {"node", &r.node}}
	case kindUnused:
		return []field{}
	}
	return nil
}

// String returns the value's text, or "" if it is unset. Times are rounded down to whole seconds.
func (f field) String() string {
	switch v := f.value.(type) {
	case *string:
		return *v
	case *int:
		return strconv.Itoa(*v)
	case *time.Duration:
		if *v == Unbounded {
			return "unbounded"
		}
		return v.String()
	case *time.Time:
		if !v.Truncate(time.Second).IsZero() {
			return v.UTC().Format(time.RFC3339)
		}
	}
	return ""
}

// set parses the value. It ignores errors, because parseRow compares the result with the text.
func (f field) set(text string) {
	switch v := f.value.(type) {
	case *string:
		*v = text
	case *int:
		*v, _ = strconv.Atoi(text)
	case *time.Duration:
		*v, _ = time.ParseDuration(text)
		if text == "unbounded" {
			*v = Unbounded
		}
	case *time.Time:
		*v, _ = time.Parse(time.RFC3339, text)
	}
}

func (r row) id() string {
	words := []string{r.lease, r.kind}
	for _, f := range r.fields() {
		if text := f.String(); text != "" {
			words = append(words, f.key+"="+text)
		}
	}
	return strings.Join(append(words, "#"+r.suffix), " ")
}

var rowFormat = regexp.MustCompile(`^([0-9a-f]{10}) ([a-z]+)( .*)? #(\w+)$`)

// parseRow accepts only an id that this version would write in the same way. An unknown kind or key
// may come from a later version, and may protect records.
func parseRow(id string, written time.Time) (row, bool) {
	parts := rowFormat.FindStringSubmatch(id)
	if parts == nil || len(id) > MaxIDLength {
		return row{}, false
	}
	r := row{lease: parts[1], kind: parts[2], suffix: parts[4], written: written}
	for _, f := range r.fields() {
		_, rest, _ := strings.Cut(parts[3], " "+f.key+"=")
		text, _, _ := strings.Cut(rest, " ")
		f.set(text)
	}
	return r, r.fields() != nil && r.id() == id
}

// expires returns when the row ends unless it is written again.
func (r row) expires() time.Time {
	lifetime := min(r.retention, maxLifetime)
	if r.kind != kindClaim || r.scope != "" {
		lifetime = max(lifetime, scanLifetime)
	}
	return r.written.Add(lifetime + gracePeriod)
}

// roundUp rounds a duration up to whole seconds.
func roundUp(d time.Duration) time.Duration {
	if d > Unbounded-time.Second {
		return Unbounded
	}
	return (d + time.Second - 1).Truncate(time.Second)
}

// safeName leaves room for the longest claim within MaxIDLength.
var safeName = regexp.MustCompile(`^[\w.-]{1,48}$`)

// RowName returns the name of a transport or table as a lease stores it: unchanged, or as a digest if
// it is long or has unusual characters.
func RowName(name string) string {
	if safeName.MatchString(name) {
		return name
	}
	return "sha256:" + digest(16, name)
}

func scopeDigest(scope string) string {
	if scope == "" {
		return ""
	}
	return digest(12, scope)
}

func digest(digits int, parts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return hex.EncodeToString(sum[:])[:digits]
}
