package lease

import (
	"crypto/rand"
	"slices"
	"time"
)

const (
	// LongPause is the Rule.MaxPause of Symfony's default retention with the default windows. A longer pause
	// is reported whatever the manifest declares, because the declaration may be wrong.
	LongPause = 112 * time.Hour
	// staleAfter is how long an expired row stays, so that a paused manifest finds its last scan.
	staleAfter = 7 * 24 * time.Hour
)

// Set holds all lease rows of a table.
type Set struct {
	// Now is the database's clock when the rows were read.
	Now  time.Time
	Rows []Row
}

// Result describes a recorded scan.
type Result struct {
	// Row is the row to store.
	Row Row
	// Continued reports that the row had a mark before the scan, and still has one.
	Continued bool
	// MissedDeadline is the deadline of the scan if it has passed, or zero.
	MissedDeadline time.Time
	// PausedSince is the previous scan if it is over LongPause ago and no deadline was missed, or zero.
	PausedSince time.Time
}

// Apply returns the result of a scan that has just ended.
func (s Set) Apply(rule Rule, scan Scan) Result {
	key := KeyOf(rule, scan)
	result := Result{Row: Row{Key: key}}
	if !key.Scans() {
		return result
	}
	result.MissedDeadline = s.missedDeadline(rule, key.Queues)
	if result.MissedDeadline.IsZero() {
		result.PausedSince = s.pausedSince(key.Queues)
	}
	if rule.refused() {
		return result
	}

	earlier := s.marks(key)
	result.Row.Marks = earlier.after(rule, scan, s.Now)
	result.Continued = !earlier.LastEnded.IsZero() && scan.isComplete()

	result.Row.Since = scan.Start
	inTime := result.MissedDeadline.IsZero() && result.PausedSince.IsZero()
	clockWasSetBack := slices.ContainsFunc(s.withKey(key), s.isFromFuture)
	isUnbroken := inTime && !clockWasSetBack && len(scan.UnreadSources) == 0
	if since := s.LastRow(key.Queues).Since; isUnbroken && !since.IsZero() {
		result.Row.Since = since
	}
	return result
}

// marks returns the marks of a key. There are none if a restore has added a second row, or if the clock
// was set back.
func (s Set) marks(key Key) Marks {
	rows := s.withKey(key)
	if len(rows) != 1 || s.isFromFuture(rows[0]) {
		return Marks{}
	}
	return rows[0].Marks
}

func (s Set) withKey(key Key) []Row {
	return slices.DeleteFunc(slices.Clone(s.Rows), func(r Row) bool { return r.Key != key })
}

// LastRow returns the last written row of the queues, or the zero Row. Its Since is zero if the row cannot
// show an unbroken series of scans: its run was refused, or a restore has added a second row.
func (s Set) LastRow(queues string) Row {
	last := s.lastWritten(func(r Row) bool { return r.Queues == queues })
	isDuplicated := slices.ContainsFunc(s.Rows, func(r Row) bool { return r.Queues == queues && len(s.withKey(r.Key)) > 1 })
	if isDuplicated {
		last.Since = time.Time{}
	}
	return last
}

// LastScan returns the time of the last scan of any queues, or zero.
func (s Set) LastScan() time.Time { return s.lastWritten(Row.Scans).Written }

// lastWritten ignores rows from the future. If no run overwrites such a row, it would hide every later scan.
func (s Set) lastWritten(matches func(Row) bool) (last Row) {
	for _, r := range s.Rows {
		if matches(r) && !s.isFromFuture(r) && r.Written.After(last.Written) {
			last = r
		}
	}
	return last
}

func (s Set) isFromFuture(r Row) bool { return r.Written.After(s.Now) }

// previousScan returns the time of the last scan of the queues. A refused run counts, because it renews.
// If the queues have no accepted row, any queues count, because they may have changed during a pause.
// It returns zero if all runs were refused: a trial is no schedule that could have paused.
//
// If the queues change and change back within seven days, a run can report a missed deadline once
// although scans went on.
func (s Set) previousScan(queues string) time.Time {
	ofQueues := func(r Row) bool { return r.Queues == queues }
	switch {
	case s.hasAccepted(ofQueues):
		return s.LastRow(queues).Written
	case s.hasAccepted(Row.Scans):
		return s.LastScan()
	default:
		return time.Time{}
	}
}

// hasAccepted reports whether a run that was not refused has written a matching row.
func (s Set) hasAccepted(matches func(Row) bool) bool {
	accepted := s.lastWritten(func(r Row) bool { return matches(r) && r.Keep > 0 })
	return !accepted.Written.IsZero()
}

// missedDeadline returns the deadline for a scan of the queues if it has passed, or else zero.
func (s Set) missedDeadline(rule Rule, queues string) time.Time {
	previous := s.previousScan(queues)
	hasDeadline := rule.MaxPause > 0 && !previous.IsZero()
	if deadline := previous.Add(rule.MaxPause); hasDeadline && s.Now.After(deadline) {
		return deadline
	}
	return time.Time{}
}

// pausedSince returns the previous scan if it is over LongPause ago, or else zero.
func (s Set) pausedSince(queues string) time.Time {
	previous := s.previousScan(queues)
	if s.Now.Sub(previous) <= LongPause {
		return time.Time{}
	}
	return previous
}

// Write stores one row under a new ID. If Replaces is empty, the row is inserted.
type Write struct{ ID, Replaces string }

// Writes returns the writes that make row the only one with its key. A duplicate is overwritten with an id
// that binds nothing, because renewal must work without the DELETE privilege.
func (s Set) Writes(row Row) []Write {
	existing := s.withKey(row.Key)
	if len(existing) == 0 {
		return []Write{{ID: row.NewID()}}
	}
	writes := []Write{{ID: row.NewID(), Replaces: existing[0].ID}}
	for _, duplicate := range existing[1:] {
		writes = append(writes, Write{ID: "duplicate #" + rand.Text()[:12], Replaces: duplicate.ID})
	}
	return writes
}

// Limit says which records the rows permit a run to delete.
type Limit struct {
	// Before is the time before which no record is needed. The zero time keeps every record.
	Before time.Time
	// KeptBy is the row whose Keep decides Before. It is nil if the run's marks do, or nothing does.
	KeptBy *Row
}

// Limit returns the limit for the run whose row has the key. Only that row binds by its marks.
func (s Set) Limit(own Key) Limit {
	byKeep := s.LimitByKeep()
	if cutoff := s.marks(own).Cutoff(); own.Scans() && cutoff.Before(byKeep.Before) {
		return Limit{Before: cutoff}
	}
	return byKeep
}

// LimitByKeep returns the limit that the longest Keep of an unexpired row sets.
func (s Set) LimitByKeep() Limit {
	limit := Limit{Before: s.Now}
	for i, row := range s.Rows {
		before := s.Now.Add(-row.Keep)
		if s.Now.Before(row.Expires()) && before.Before(limit.Before) {
			limit = Limit{Before: before, KeptBy: &s.Rows[i]}
		}
	}
	return limit
}

// IDs returns the ids of all rows. The result is never nil, which SQL would take for NULL.
func (s Set) IDs() []string {
	ids := make([]string, 0, len(s.Rows))
	for _, row := range s.Rows {
		ids = append(ids, row.ID)
	}
	return ids
}

// StaleIDs returns the ids of the rows that a run deletes: they have expired, and were last written over
// seven days ago.
func (s Set) StaleIDs() (ids []string) {
	for _, row := range s.Rows {
		expired := !s.Now.Before(row.Expires())
		if expired && s.Now.Sub(row.Written) > staleAfter {
			ids = append(ids, row.ID)
		}
	}
	return ids
}
