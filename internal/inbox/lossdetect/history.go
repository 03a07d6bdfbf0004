package lossdetect

import (
	"time"
)

// Thresholds for comparing samples.
const (
	// minPurgeAge is the age below which a missing record is ignored, because drills delete
	// their records within seconds.
	minPurgeAge = 10 * time.Minute
	// clockSlack is how much an application's clock may differ from the database's.
	clockSlack = 5 * time.Minute
	// youngCanary is the replication lag that is tolerated in a failover. A younger canary may not have
	// reached the promoted replica, so its absence is not reported as a loss.
	youngCanary = 10 * time.Minute
	// forgetAfter is how long an EarlyPurge is reported after it was last observed. It is longer than a
	// week, because some applications prune weekly.
	forgetAfter = 8 * 24 * time.Hour
)

// Sample is one measurement of the table.
type Sample struct {
	Counters
	Ages
	// Covered are the transports that the resource declares with an inbox.
	Covered []string
	// PruningIdle is true if the resource has no active pruning Job, so that Cutoff covers all of
	// its deletions.
	PruningIdle bool
	// Cutoff is that of the resource's last pruning run, or zero.
	Cutoff Cutoff
	// Retention is the expected lifetime of a record: the age below which neither the resource nor the
	// application deletes it, or Protected if another resource shares the table.
	Retention time.Duration
	// CanaryMaxAge applies if the table was emptied or replaced: a missing canary that is younger than this
	// then counts as a loss, even if it is older than Protected. It is at most Retention.
	CanaryMaxAge time.Duration
	// Check reports which canaries of the last sample still exist.
	Check CanaryCheck
	// Protected is the age below which no record may be deleted: the required window plus its
	// margin, or the retention if that is shorter.
	Protected time.Duration
}

// History holds the last sample and the accumulated results. It is sufficient to resume after a
// manager restart.
type History struct {
	// Last holds the counters of the last sample.
	Last Counters `json:"last,omitzero"`
	// Oldest is the time of the oldest record in the last sample, or nil if there is no known
	// record.
	Oldest *time.Time `json:"oldest,omitzero"`
	// OldestRecords holds the oldest record of each of the 24 most recently used covered transports.
	OldestRecords []Canary `json:"oldestRecords,omitempty"`
	// Retention, CanaryMaxAge and Protected are copied from the last sample.
	Retention    time.Duration `json:"retention,omitzero"`
	CanaryMaxAge time.Duration `json:"canaryMaxAge,omitzero"`
	Protected    time.Duration `json:"protected,omitzero"`
	// DuplicatesAndRollbacks counts inserts that the unique key refused or that were rolled back. It is
	// a metric and is not saved.
	DuplicatesAndRollbacks int64 `json:"-"`
	// EarlyPurge is set if records were deleted before their retention ended.
	EarlyPurge *EarlyPurge `json:"earlyPurge,omitzero"`
	// Canaries are the records that the next sample must find.
	Canaries []Canary `json:"canaries,omitzero"`
	// Lost is set if records went missing while their messages could be redelivered. It stays until
	// the caller removes it with WithoutLoss.
	Lost *Loss `json:"lost,omitzero"`
}

// EarlyPurge describes records that were deleted before the retention.
type EarlyPurge struct {
	// Age is the smallest known upper bound of a vanished record's age: the observed retention
	// is at most this.
	Age time.Duration `json:"age,omitzero"`
	// Transport is the transport of that record.
	Transport string `json:"transport,omitzero"`
	// ByCanaries is true if missing canaries showed the purge, and false if only the oldest record did.
	ByCanaries bool `json:"byCanaries,omitzero"`
	// SeenAt is when it was last observed, by the database's clock.
	SeenAt time.Time `json:"seenAt,omitzero"`
}

// Advance returns the history with the sample added. A sample that was taken while a Job was active
// (see Sample.PruningIdle) is used only to check the canaries, and cannot start a new history.
func Advance(history *History, sample Sample) *History {
	if history == nil {
		if !sample.PruningIdle {
			return nil
		}
		return &History{
			Last: sample.Counters, Oldest: sample.Oldest, OldestRecords: sample.followed(),
			Retention: sample.Retention, CanaryMaxAge: sample.CanaryMaxAge, Protected: sample.Protected, Canaries: sample.Check.Next,
		}
	}
	lost := openLoss(history, sample)
	if !sample.PruningIdle {
		return history.withLoss(lost, sample)
	}
	next := *history
	next.Last = sample.Counters
	next.Oldest = sample.Oldest
	next.OldestRecords = sample.followed()
	next.Retention = sample.Retention
	next.CanaryMaxAge = sample.CanaryMaxAge
	next.Protected = sample.Protected
	next.DuplicatesAndRollbacks += abortedInserts(history.Last, sample.Counters)
	next.Lost = lost
	next.EarlyPurge = detectEarlyPurge(history, sample)
	if sample.Check.Known {
		next.Canaries = sample.Check.Next
	}
	return &next
}

// withLoss handles a sample that was taken while a Job was active: it updates the findings but not the
// counters. It replaces the canaries after a loss, so that each loss is detected only once. It also
// replaces them if Jobs have been active for over an hour, because the canaries would otherwise all
// expire.
func (h *History) withLoss(lost *Loss, sample Sample) *History {
	if sameLoss(h.Lost, lost) && sample.Clock.Sub(h.Last.Clock) <= time.Hour {
		return h
	}
	next := *h
	next.Lost = lost
	next.EarlyPurge = detectEarlyPurge(h, sample)
	if sample.Check.Known {
		next.Canaries = sample.Check.Next
	}
	return &next
}

// saveInterval is the age at which a saved history is replaced while the table changes.
const saveInterval = time.Hour

// NeedsSaving reports whether h should replace the saved history: a finding changed, or the
// table changed and the saved history is an hour old.
func (h *History) NeedsSaving(saved *History) bool {
	switch {
	case saved == nil || saved.Last.Table != h.Last.Table:
		return true
	case !sameEarlyPurge(saved.EarlyPurge, h.EarlyPurge), !sameLoss(saved.Lost, h.Lost):
		return true
	case len(saved.Canaries) == 0 && len(h.Canaries) > 0:
		return true
	}
	rowsChanged := saved.Last.Inserted != h.Last.Inserted || saved.Last.Deleted != h.Last.Deleted ||
		!sameInstant(saved.Oldest, h.Oldest)
	periodsChanged := saved.Retention != h.Retention || saved.CanaryMaxAge != h.CanaryMaxAge || saved.Protected != h.Protected
	changed := rowsChanged || periodsChanged
	return changed && h.Last.Clock.Sub(saved.Last.Clock) >= saveInterval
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
	return a.ID == b.ID && a.Cause == b.Cause
}

// sameEarlyPurge does not compare SeenAt: the hourly save keeps it recent enough.
func sameEarlyPurge(a, b *EarlyPurge) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Age == b.Age && a.Transport == b.Transport
}

// abortedInserts counts the inserts between two readings that the unique key refused or that were
// rolled back with their handler; the counters cannot tell the two apart. An UPDATE changes none of
// the counters used here, so renewals do not count. It returns 0 if the readings are not comparable.
func abortedInserts(before, after Counters) int64 {
	inserted := after.Inserted - before.Inserted
	deleted := after.Deleted - before.Deleted
	if before.Table != after.Table || inserted < 0 || deleted < 0 {
		return 0
	}
	statsReset := !sameInstant(before.StatsReset, after.StatsReset)
	restarted := !sameInstant(before.ServerStart, after.ServerStart)
	// VACUUM, ANALYZE and TRUNCATE overwrite the live count.
	recounted := before.Recounts != after.Recounts || before.Files != after.Files
	if statsReset || restarted || recounted {
		return 0
	}
	committed := after.Live - before.Live + deleted
	return min(max(inserted-committed, 0), inserted)
}

// AfterDrop records that the table was dropped. It keeps the canaries, so that the loss is cleared
// if the table is restored with them.
func (h *History) AfterDrop(now time.Time, protected time.Duration) *History {
	if h.Lost != nil && h.Lost.Cause == CauseDropped {
		return h
	}
	next := *h
	from := now.Add(-protected)
	if h.Oldest != nil {
		from = later(from, *h.Oldest)
	}
	if h.Lost != nil {
		from = earlier(from, h.Lost.From)
	}
	next.Lost = newLoss(now, from, now, CauseDropped)
	return &next
}

// WithoutLoss returns the history after its loss has ended. It returns nil if the table is still
// missing, because the canaries would otherwise report the same loss in the next table.
func (h *History) WithoutLoss() *History {
	if h.Lost.Cause == CauseDropped {
		return nil
	}
	next := *h
	next.Lost = nil
	return &next
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
