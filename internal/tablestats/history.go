package tablestats

import "time"

// Limits of what is concluded from two looks.
const (
	// minVanishedAge is the age below which a missing record is ignored: the records of drills
	// exist for some seconds only.
	minVanishedAge = 10 * time.Minute
	// clockSlack is how much an application's clock may differ from the database's.
	clockSlack = 5 * time.Minute
	// forgetAfter is how long a finding is kept without confirmation. It is longer than a week,
	// because some applications prune weekly.
	forgetAfter = 8 * 24 * time.Hour
	// firstGrowth is the shortest measured time from which growth per day is extrapolated.
	firstGrowth = time.Hour
	day         = 24 * time.Hour
)

// Sample is one look at the table.
type Sample struct {
	Counters
	Ages
	// Quiet says that no Job of the operator is working on the table and that the statistics
	// of the last one have arrived. Only such looks are compared.
	Quiet bool
	// Pruned is the number of rows that the operator has deleted so far.
	Pruned int64
	// PrunedKnown is false when a run since the last look deleted an unknown number of rows,
	// because its pod died or a transaction was tried again.
	PrunedKnown bool
	// Drilled says that the operator drilled the table since the last look. The numbers of this
	// interval are ignored, because they include the drill's inserts, redeliveries and
	// deletions.
	Drilled bool
	// Cutoffs of the operator's runs, of all resources of the table.
	Cutoffs []Cutoff
	// Retention is how long a record should stay: the shortest of the operator's retention, the
	// application's declared one, and those of others that may prune the table.
	Retention time.Duration
	// Check says which records of the last look are still there.
	Check CanaryCheck
	// Protected is the age below which nobody may delete a proof: the required window with its
	// margin, or the retention if that is shorter.
	Protected time.Duration
	// Window is how late a message can come back, counted from its handling; nil: unbounded.
	Window *time.Duration
	// Acknowledged is the ID of the loss that a person has acknowledged.
	Acknowledged string
}

// History is the last look and what was learned since the first one. A manager needs nothing else
// to continue after a restart.
type History struct {
	// Last are the counters of the last look. Its sizes are not used.
	Last Counters
	// Oldest record at the last look; nil: none, or not known.
	Oldest *time.Time
	// OldestKey is the key of that record.
	OldestKey Key
	// Pruned, Retention and Protected of the last look.
	Pruned               int64
	Retention, Protected time.Duration
	// ForeignDeletes is how many rows were deleted by anybody else than the operator.
	ForeignDeletes int64
	// DuplicatesAndRollbacks counts inserts that the unique key refused or that were rolled back.
	DuplicatesAndRollbacks int64
	// DayStart is the start of the day that is being measured, Added the number of rows added
	// since then.
	DayStart time.Time
	Added    int64
	// GrowthPerDay is the number of rows added in the last whole day, rounded. Within the first
	// day it is extrapolated; in the first hour it is nil.
	GrowthPerDay *int64
	// Extrapolated says that GrowthPerDay was computed from less than a day.
	Extrapolated bool
	// Vanished describes records that somebody deleted too early; nil: none.
	Vanished *Vanishing
	// Canaries must still be there at the next look.
	Canaries []Canary
	// Lost describes proofs that are missing while their messages can come back; nil: none.
	Lost *Loss
}

// Vanishing describes records that were deleted before the retention.
type Vanishing struct {
	// Age is the smallest known upper bound of a vanished record's age: the observed retention
	// is at most this.
	Age time.Duration
	// SeenAt is when it was last observed, by the database's clock.
	SeenAt time.Time
}

// Advance adds a look to the history. If the history is nil, the look is its first one. A look
// that is not quiet is only used to find missing records.
func Advance(history *History, look Sample) *History {
	if history == nil {
		if !look.Quiet {
			return nil
		}
		return &History{
			Last: look.Counters, Oldest: look.Oldest, OldestKey: look.OldestKey, Pruned: look.Pruned,
			Retention: look.Retention, Protected: look.Protected, DayStart: look.Clock, Canaries: look.Check.Next,
		}
	}
	since := between(history.Last, look.Counters)
	lost := losses(history, since, look)
	if !look.Quiet {
		return history.withLoss(lost, look)
	}
	if look.Drilled {
		since = interval{}
	}
	next := *history
	next.Last, next.Oldest, next.Pruned, next.Retention, next.Protected = look.Counters, look.Oldest, look.Pruned, look.Retention, look.Protected
	next.OldestKey = look.OldestKey
	next.DuplicatesAndRollbacks += since.aborted
	if look.PrunedKnown {
		next.ForeignDeletes += max(0, since.deleted-(look.Pruned-history.Pruned))
	}
	next.grow(since, look.Clock)
	next.Vanished = history.Vanished
	// A new loss also explains the records that vanished since the look before it.
	if next.Lost = lost; lost == nil || lost.FoundAt.Before(history.Last.Clock.Truncate(time.Second)) {
		next.Vanished = vanishing(history, look)
	}
	if look.Check.Known {
		next.Canaries = look.Check.Next
	}
	return &next
}

// withLoss is the history after a look that is not quiet: its numbers do not change. The canaries
// are replaced, so that a loss is found only once.
func (h *History) withLoss(lost *Loss, look Sample) *History {
	if sameLoss(h.Lost, lost) {
		return h
	}
	next := *h
	next.Lost = lost
	if look.Check.Known {
		next.Canaries = look.Check.Next
	}
	return &next
}

// grow measures whole days, because most traffic varies with the time of day. During the first
// day it extrapolates, but only when rows were added, so that an idle table shows no change.
func (h *History) grow(since interval, now time.Time) {
	h.Added += since.added
	elapsed := now.Sub(h.DayStart)
	wholeDay := elapsed >= day
	firstDay := h.GrowthPerDay == nil || h.Extrapolated
	if !wholeDay && (!firstDay || elapsed < firstGrowth || since.added == 0) {
		return
	}
	perDay := Round(int64(float64(h.Added) * float64(day) / float64(elapsed)))
	h.GrowthPerDay, h.Extrapolated = &perDay, !wholeDay
	if wholeDay {
		h.DayStart, h.Added = now, 0
	}
}

// ProjectedBytes is the size of the table with its indexes when it holds the growth of a whole
// retention, at its present bytes per row, rounded. Nil when the growth is not known or the table
// has no row.
func (h *History) ProjectedBytes(rows, bytes int64) *int64 {
	return h.grownBytes(h.Retention, rows, bytes)
}

// GrowthBytesPerDay is GrowthPerDay in bytes of the table with its indexes, at its present
// bytes per row, rounded. Nil when the growth is not known or the table has no row.
func (h *History) GrowthBytesPerDay(rows, bytes int64) *int64 {
	return h.grownBytes(day, rows, bytes)
}

func (h *History) grownBytes(within time.Duration, rows, bytes int64) *int64 {
	if h.GrowthPerDay == nil || rows <= 0 {
		return nil
	}
	grown := float64(*h.GrowthPerDay) * (float64(within) / float64(day)) * (float64(bytes) / float64(rows))
	rounded := Round(int64(min(grown, maxProjection)))
	return &rounded
}

// maxProjection is an exbibyte: larger than any table, and far from an overflow.
const maxProjection = 1 << 60

// SaveInterval is the age at which a saved history is replaced while the table changes.
const SaveInterval = time.Hour

// WorthSaving says whether h should replace the saved history: something was found, a count changed in its
// two leading digits, or the table changed and the saved history is an hour old. A restart loses at most an
// hour of precision, because PostgreSQL's counters go on.
func (h *History) WorthSaving(saved *History) bool {
	switch {
	case saved == nil || saved.Last.Table != h.Last.Table:
		return true
	case !sameVanishing(saved.Vanished, h.Vanished), !sameLoss(saved.Lost, h.Lost):
		return true
	case len(saved.Canaries) == 0 && len(h.Canaries) > 0:
		return true
	case Round(saved.DuplicatesAndRollbacks) != Round(h.DuplicatesAndRollbacks),
		Round(saved.ForeignDeletes) != Round(h.ForeignDeletes):
		return true
	case h.GrowthPerDay != nil && (saved.GrowthPerDay == nil || *saved.GrowthPerDay != *h.GrowthPerDay):
		return true
	}
	unchanged := saved.Last.Inserted == h.Last.Inserted && saved.Last.Deleted == h.Last.Deleted &&
		saved.Pruned == h.Pruned && saved.Retention == h.Retention && saved.Protected == h.Protected &&
		sameInstant(saved.Oldest, h.Oldest)
	return !unchanged && h.Last.Clock.Sub(saved.Last.Clock) >= SaveInterval
}

func sameInstant(a, b *time.Time) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Equal(*b)
}

func sameLoss(a, b *Loss) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.ID == b.ID && a.Cause == b.Cause && a.Acknowledged == b.Acknowledged
}

// sameVanishing does not compare SeenAt: the hourly save keeps it recent enough.
func sameVanishing(a, b *Vanishing) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Age == b.Age
}
