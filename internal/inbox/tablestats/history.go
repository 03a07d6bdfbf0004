package tablestats

import (
	"time"
)

// Thresholds for comparing samples.
const (
	// minVanishedAge is the age below which a missing record is ignored, because drills delete
	// their records within seconds.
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

// Sample is one measurement of the table.
type Sample struct {
	Counters
	Ages
	// Quiet is true if no operator Job is active on the table and the last Job's statistics have
	// been flushed. Counters are compared only between quiet samples.
	Quiet bool
	// Pruned is the number of rows that the operator has deleted so far.
	Pruned int64
	// PrunedKnown is false if a run since the last sample deleted an unknown number of rows,
	// because its pod died or a transaction was retried.
	PrunedKnown bool
	// Drilled reports that the operator drilled the table since the last sample. The numbers of this
	// interval are ignored, because they include the drill's inserts, redeliveries and
	// deletions.
	Drilled bool
	// Cutoffs are the pruning cutoffs of all resources that share the table.
	Cutoffs []Cutoff
	// Retention is the expected lifetime of a record: the shortest retention of this resource, the
	// application and any other resource that may prune the table.
	Retention time.Duration
	// Check reports which canaries of the last sample still exist.
	Check CanaryCheck
	// Protected is the age below which no record may be deleted: the required window plus its
	// margin, or the retention if that is shorter.
	Protected time.Duration
	// Window is how long after handling a message can be redelivered. If nil, it is unbounded.
	Window *time.Duration
	// Acknowledged is the ID of the loss that the user has acknowledged.
	Acknowledged string
}

// History holds the last sample and the accumulated results. It is sufficient to resume after a
// manager restart.
type History struct {
	// Last holds the counters of the last sample. The sizes are unused.
	Last Counters
	// Oldest is the time of the oldest record in the last sample, or nil if there is no known
	// record.
	Oldest *time.Time
	// OldestKey is the key of that record.
	OldestKey Key
	// Pruned, Retention and Protected of the last sample.
	Pruned               int64
	Retention, Protected time.Duration
	// ForeignDeletes counts rows deleted by clients other than the operator.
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
	// Extrapolated reports that GrowthPerDay was computed from less than a day.
	Extrapolated bool
	// Vanished is set if records were deleted before their retention ended.
	Vanished *Vanishing
	// Canaries are the records that the next sample must find.
	Canaries []Canary
	// Lost is set if records are missing while their messages can still be redelivered.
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

// Advance returns the history with the sample added. A nil history starts at the first quiet
// sample. Other samples are used only for loss detection.
func Advance(history *History, sample Sample) *History {
	if history == nil {
		if !sample.Quiet {
			return nil
		}
		return &History{
			Last: sample.Counters, Oldest: sample.Oldest, OldestKey: sample.OldestKey, Pruned: sample.Pruned,
			Retention: sample.Retention, Protected: sample.Protected, DayStart: sample.Clock, Canaries: sample.Check.Next,
		}
	}
	since := between(history.Last, sample.Counters)
	lost := openLoss(history, since, sample)
	if !sample.Quiet {
		return history.withLoss(lost, sample)
	}
	if sample.Drilled {
		since = interval{}
	}
	next := *history
	next.Last, next.Oldest, next.Pruned, next.Retention, next.Protected = sample.Counters, sample.Oldest, sample.Pruned,
		sample.Retention, sample.Protected
	next.OldestKey = sample.OldestKey
	next.DuplicatesAndRollbacks += since.aborted
	if sample.PrunedKnown {
		next.ForeignDeletes += max(0, since.deleted-(sample.Pruned-history.Pruned))
	}
	next.grow(since, sample.Clock)
	next.Vanished = history.Vanished
	// Do not report the records of a new loss as an early purge too.
	if next.Lost = lost; lost == nil || lost.FoundAt.Before(history.Last.Clock.Truncate(time.Second)) {
		next.Vanished = detectEarlyPurge(history, sample)
	}
	if sample.Check.Known {
		next.Canaries = sample.Check.Next
	}
	return &next
}

// withLoss updates the loss but not the counters. It replaces the canaries, so that each loss is
// detected only once.
func (h *History) withLoss(lost *Loss, sample Sample) *History {
	if sameLoss(h.Lost, lost) {
		return h
	}
	next := *h
	next.Lost = lost
	if sample.Check.Known {
		next.Canaries = sample.Check.Next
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

// ProjectedBytes estimates the size of the table and its indexes after one full retention period,
// at the current bytes per row. It returns nil if the growth is unknown or the table is empty.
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

// WorthSaving reports whether h should replace the saved history: a finding changed, a count
// changed in its two leading digits, or the table changed and the saved history is an hour old.
// PostgreSQL's counters are cumulative, so a restart costs at most an hour of precision.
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

// interval holds the changes to the table between two samples.
type interval struct {
	// known is false if the counters are not comparable, because the statistics were reset, the
	// table was replaced, or the server restarted or failed over.
	known bool
	// deleted records, including deletions that were rolled back.
	deleted int64
	// added records were inserted and committed. After a recount, all inserts count as added.
	added int64
	// aborted inserts were refused by the unique key or rolled back with their handler. The table's
	// counters cannot tell the two apart. The number is unknown, and 0, after a recount.
	aborted int64
}

// between derives an interval from two readings of the counters. An UPDATE changes none of the
// counters used here, so renewals do not count.
func between(before, after Counters) interval {
	if before.Table != after.Table ||
		!sameInstant(before.StatsReset, after.StatsReset) || !sameInstant(before.ServerStart, after.ServerStart) ||
		after.Inserted < before.Inserted || after.Deleted < before.Deleted || after.Recounts < before.Recounts {
		return interval{}
	}
	inserted, deleted := after.Inserted-before.Inserted, after.Deleted-before.Deleted
	var aborted int64
	// VACUUM, ANALYZE and TRUNCATE overwrite the live count.
	if before.Recounts == after.Recounts && before.Files == after.Files {
		aborted = min(max(inserted-deleted-(after.Live-before.Live), 0), inserted)
	}
	leasesAdded, leasesDeleted := max(after.Leases-before.Leases, 0), max(before.Leases-after.Leases, 0)
	return interval{
		known:   true,
		deleted: max(deleted-leasesDeleted, 0),
		added:   max(inserted-aborted-leasesAdded, 0),
		aborted: aborted,
	}
}

// Reread returns the history to use after the declared time zone has changed. It clears the oldest
// time, which shifts with the zone and would suggest a deletion.
func (h *History) Reread() *History {
	if h == nil || h.Oldest == nil {
		return h
	}
	next := *h
	next.Oldest = nil
	return &next
}

// Round rounds a positive number to its two leading digits, so that a status that shows it does
// not change with every record.
func Round(n int64) int64 {
	unit := int64(1)
	for n/unit >= 100 {
		unit *= 10
	}
	if n > (1<<63-1)-unit {
		return n / unit * unit
	}
	return (n + unit/2) / unit * unit
}
