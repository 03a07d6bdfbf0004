package lossdetect

import (
	"slices"
	"time"
)

// Cause is the likely cause of a loss, inferred from the catalog. It plays no part
// in detecting the loss.
type Cause string

// Causes of a loss.
const (
	CauseDropped  Cause = "TableDropped"   // the table is gone
	CauseReplaced Cause = "TableReplaced"  // the table was recreated or swapped
	CauseEmptied  Cause = "TableTruncated" // the table has new files
	CauseDeleted  Cause = "RowsDeleted"    // another client deleted rows
	CauseUnknown  Cause = "Unknown"        // the server restarted, as after a failover or a restore
)

// Loss describes records that are missing although their messages can still be redelivered.
type Loss struct {
	// ID identifies this loss.
	ID string `json:"id,omitzero"`
	// FoundAt is when it was found, by the database's clock.
	FoundAt time.Time `json:"foundAt,omitzero"`
	// From and To bound the handling times of the lost records. Some records in this range may
	// still exist.
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to,omitzero"`
	// Cause is the likely cause.
	Cause Cause `json:"cause,omitzero"`
}

// Until returns the latest time at which an affected message can be redelivered, given the
// redelivery window.
func (l *Loss) Until(window time.Duration) time.Time { return l.To.Add(window) }

// newLoss rounds times to whole seconds, the precision of the status.
func newLoss(foundAt, from, to time.Time, cause Cause) *Loss {
	return &Loss{
		ID: lossID(foundAt), FoundAt: foundAt.Truncate(time.Second),
		From: from.Truncate(time.Second), To: to.Add(time.Second - 1).Truncate(time.Second), Cause: cause,
	}
}

// lossID includes the detection time, so that a loss cannot be acknowledged in advance.
func lossID(foundAt time.Time) string { return foundAt.UTC().Format("lost-20060102-150405") }

// openLoss returns the loss to report after this sample, or nil. An earlier loss is merged into a
// new one.
func openLoss(history *History, sample Sample) *Loss {
	open := history.Lost
	found, complete := detectLoss(history, sample)
	wasDropped := open != nil && open.Cause == CauseDropped
	switch {
	case wasDropped && found == nil && complete:
		return nil // the table is back with its records
	case wasDropped:
		known := *open
		known.Cause = CauseReplaced
		return &known // already reported when the table was dropped
	case found == nil:
		return open
	case open != nil:
		// Limit From, which would otherwise never advance for a table that is emptied every night.
		oldestProtected := sample.Clock.Add(-sample.Protected).Truncate(time.Second)
		found.From = earlier(later(open.From, oldestProtected), found.From)
		found.To = later(open.To, found.To)
	}
	return found
}

// detectLoss derives a loss from the missing canaries. complete reports whether at least one canary
// was required to exist.
func detectLoss(history *History, sample Sample) (found *Loss, complete bool) {
	var due []Checked
	for _, record := range sample.Check.Checked {
		if mustBePresent(history, sample, record) {
			due = append(due, record)
		}
	}
	isGone := func(record Checked) bool { return !record.Present }
	first := slices.IndexFunc(due, isGone)
	if first < 0 {
		return nil, len(due) > 0
	}
	last := first
	for i := range due {
		if isGone(due[i]) {
			last = i
		}
	}
	from := oldestProtected(history, sample)
	to := sample.Clock
	if isContiguousLoss(due, due[first:last+1]) {
		if first > 0 {
			from = due[first-1].Handled
		}
		if last+1 < len(due) {
			to = due[last+1].Handled
		}
	}
	return newLoss(sample.Clock, from, to, causeOf(history, sample)), true
}

// isContiguousLoss reports whether all records in a time range appear to be missing, regardless of
// transport. due lists the canaries that must exist, and span is the part from the first missing
// canary to the last. If the loss is contiguous, the surviving canaries on either side bound it.
// Otherwise records of any age may be affected.
func isContiguousLoss(due, span []Checked) bool {
	transports := map[string]bool{}
	lost := map[string]bool{}
	for _, record := range due {
		transports[record.Transport] = true
	}
	for _, record := range span {
		if record.Present {
			return false
		}
		lost[record.Transport] = true
	}
	return len(transports) == 1 || len(lost) > 1
}

// mustBePresent reports whether the record's absence would be a loss, that is, not explained by
// expiry, pruning, a failover or the removal of its transport.
func mustBePresent(history *History, sample Sample, record Checked) bool {
	limit := min(sample.Protected, history.Protected)
	if history.Last.Table != sample.Table || history.Last.Files != sample.Files {
		// After a long pause, all canaries have left the protected period, but still show an emptied table.
		limit = max(limit, min(sample.CanaryMaxAge, history.CanaryMaxAge))
	} else if !slices.Contains(sample.Covered, record.Transport) {
		return false // The user may delete the records of a transport that has left the spec.
	}
	if sample.Clock.Sub(record.Handled)+clockSlack >= limit {
		return false
	}
	// A pruning run may have deleted the record.
	if record.Handled.Before(sample.Cutoff.Before) && slices.Contains(sample.Cutoff.Transports, record.Transport) {
		return false
	}
	// A promoted replica may lack the newest records. It also lacks their handlers' changes, so
	// handling those messages again is correct.
	otherServer := !sameInstant(history.Last.ServerStart, sample.ServerStart)
	return !otherServer || history.Last.Clock.Sub(record.Handled) >= youngCanary
}

// oldestProtected returns the earliest timestamp that a protected record can have.
func oldestProtected(history *History, sample Sample) time.Time {
	first := sample.Clock.Add(-sample.Protected)
	if history.Oldest != nil {
		return later(first, *history.Oldest)
	}
	return first
}

func causeOf(history *History, sample Sample) Cause {
	switch {
	case history.Last.Table != sample.Table:
		return CauseReplaced
	case !sameInstant(history.Last.ServerStart, sample.ServerStart):
		return CauseUnknown
	case history.Last.Files != sample.Files:
		return CauseEmptied
	default:
		return CauseDeleted
	}
}

// Cutoff describes the records that a pruning run may have deleted: those of Transports with a
// timestamp earlier than Before.
type Cutoff struct {
	Before     time.Time
	Transports []string
}

// detectEarlyPurge detects that another client deleted the oldest records of a covered transport before
// their retention ended. The finding lasts until records of that transport outlive the observed age, or
// for eight days after it was last confirmed.
func detectEarlyPurge(history *History, sample Sample) *EarlyPurge {
	found := history.EarlyPurge
	if found != nil && purgeEnded(found, sample) {
		found = nil
	}
	for _, oldest := range history.OldestRecords {
		if age, early := oldestDeletedEarly(history, sample, oldest); early && sample.PruningIdle {
			found = confirmPurge(found, EarlyPurge{Age: age, Transport: oldest.Transport, SeenAt: sample.Clock})
		}
	}
	for _, seen := range canaryPurges(history, sample) {
		found = confirmPurge(found, seen)
	}
	return found
}

// purgeEnded reports whether an earlier finding no longer applies.
func purgeEnded(found *EarlyPurge, sample Sample) bool {
	coveredByRetention := found.Age >= sample.Retention
	unconfirmed := sample.Clock.Sub(found.SeenAt) > forgetAfter
	removed := !slices.Contains(sample.Covered, found.Transport)
	return coveredByRetention || unconfirmed || removed || outlived(found, sample)
}

// confirmPurge merges a new observation with the earlier finding, which may be nil. Of two transports, it
// keeps the one with the lower age, because the renewal deadline follows that age.
func confirmPurge(found *EarlyPurge, seen EarlyPurge) *EarlyPurge {
	switch {
	case found == nil:
		return &seen
	case found.Transport == seen.Transport:
		seen.Age = min(seen.Age, found.Age)
		seen.ByCanaries = seen.ByCanaries || found.ByCanaries
		return &seen
	case seen.Age < found.Age:
		return &seen
	default:
		return found
	}
}

// canaryPurges returns the purges that the canaries show, even while a Job is active. A purge by age takes
// the oldest canaries of a transport, and leaves a younger one.
func canaryPurges(history *History, sample Sample) []EarlyPurge {
	if causeOf(history, sample) != CauseDeleted {
		return nil
	}
	var purges []EarlyPurge
	newestMissing := map[string]time.Time{}
	hasSurvivor := map[string]bool{}
	for _, record := range sample.Check.Checked { // oldest first
		transport := record.Transport
		if hasSurvivor[transport] || !mustBePresent(history, sample, record) {
			continue
		}
		if !record.Present {
			newestMissing[transport] = record.Handled
			continue
		}
		hasSurvivor[transport] = true
		if handled := newestMissing[transport]; !handled.IsZero() {
			purges = append(purges, EarlyPurge{Age: sample.Clock.Sub(handled), Transport: transport, ByCanaries: true, SeenAt: sample.Clock})
		}
	}
	return purges
}

// RecoveryAge returns the age that a record must reach to show that the early purges have stopped:
// 25 % more than the age at which records were purged, or the retention if that is shorter.
func (p *EarlyPurge) RecoveryAge(retention time.Duration) time.Duration {
	return min(p.Age+p.Age/4, retention)
}

// outlived reports whether a record of the purged transport has reached the RecoveryAge.
func outlived(found *EarlyPurge, sample Sample) bool {
	limit := sample.Clock.Add(-found.RecoveryAge(sample.Retention))
	if !found.ByCanaries {
		oldest, exists := sample.oldestOf(found.Transport)
		return exists && !oldest.After(limit)
	}
	// No canary may get that old, so the finding also ends with the protected period.
	return sample.Clock.Sub(found.SeenAt) > sample.Protected || slices.ContainsFunc(sample.Check.Checked,
		func(c Checked) bool { return c.Present && c.Transport == found.Transport && !c.Handled.After(limit) })
}

// oldestDeletedEarly reports whether previous, a transport's oldest record in the last sample, was deleted
// before its retention ended. It returns an upper bound on the age that the record reached.
func oldestDeletedEarly(history *History, sample Sample, previous Canary) (time.Duration, bool) {
	if !sample.Known || history.Last.Table != sample.Table {
		return 0, false
	}
	// A transport that was emptied, as in a staging reset, says nothing about the application's retention.
	oldest, exists := sample.oldestOf(previous.Transport)
	emptied := !exists || oldest.After(history.Last.Clock) || history.Last.Files != sample.Files
	if emptied {
		return 0, false
	}
	// A renewal also moves the oldest time forward, but keeps the record.
	gone := slices.Contains(sample.Check.OldestGone, previous.Transport)
	if !gone || !oldest.After(previous.Handled) {
		return 0, false
	}
	age := sample.Clock.Sub(previous.Handled)
	if age < minPurgeAge || age+clockSlack >= min(history.Retention, sample.Retention) {
		return 0, false
	}
	// A pruning run may have deleted the record.
	if previous.Handled.Before(sample.Cutoff.Before) {
		return 0, false
	}
	return age, true
}
