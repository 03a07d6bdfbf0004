package redelivery

import (
	"slices"
	"time"
)

// This file turns scans into a safe cutoff. It uses three durations of RenewalPolicy:
//
//   - Interval: the longest regular time between two scans. A longer pause is a gap.
//   - Threshold: the age from which a scan renews the record of a waiting message.
//   - Hold: how long a message can be on its way through a broker or a worker, where no scan sees it.
//     With OneSnapshot, a scan reads all queues at once from one table, so Hold is only minutes.
//
// A message that can still be redelivered was in a scanned queue at most Hold ago. A scan saw it there
// at most Interval before that, and left its record at most Threshold old. No older record is needed.
//
// Before the first scan, nothing renewed records, so a message on its way can have a record of any age.
// The same is true after a restore, a change of the queues, an unreadable message or a clock that was
// set back. Each starts "a hold": the safe cutoff does not advance for at least the duration Hold. The
// exception is a spec that declares how long failed messages may wait (maxAge); see safeCutoff.
//
// For example, take hourly scans and about the defaults for RabbitMQ: a Hold of 40h, an Interval of 2h
// and a Threshold of 12h. The safe cutoff then trails each scan by their sum, the Lag of 54h.
//
//	Scan        Safe cutoff   Why
//	Mon 00:00   none          The first scan starts a hold until Tue 16:00.
//	Tue 15:00   none          A message that left its queue before Mon 00:00 can still be redelivered.
//	Tue 16:00   Sun 10:00     The hold has passed, and the cutoff is 54h before the scan.
//	Fri 00:00   Tue 18:00     Still 54h. Then the scans stop for a day, which is a gap.
//	Sat 00:00   Tue 18:00     78h, which is 54h plus the gap: a message may have waited through it.
//	Sun 15:00   Thu 09:00     Still 78h.
//	Sun 16:00   Fri 10:00     54h again, because the gap ended 40h ago.
//
// A run deletes a record only if it is older than both the safe cutoff and the retention.

// maxGaps limits the size of a ScanState.
const maxGaps = 6

// Scan is a scan that read every queue and renewed the record of every message with a readable id.
type Scan struct {
	// Start and End are read from the database's clock.
	Start, End time.Time
	// ExceedsMaxAge reports that the scan saw a message older than a declared maxAge.
	ExceedsMaxAge bool
	// Unreadable reports that the scan saw a message without a readable id that is neither ignored
	// nor covered by a maxAge, or that it could not read an undeclared table or find a stream.
	Unreadable bool
	// Ignored reports that the scan saw a young message without a readable id in a work queue. The window
	// covers such a message like one in a queue that is not scanned.
	Ignored bool
	// IgnoredAge is how long the oldest ignored message has been in its queue.
	IgnoredAge time.Duration
	// UndeclaredTable reports that the scan found a queue table that the spec does not declare. Such a
	// table has no maxAge, and a message can move unseen between it and a declared table.
	UndeclaredTable bool
}

// Gap runs from the start of one scan to the end of the next, if that is longer than the interval.
// A message can wait in a queue for all of that time without a renewal.
type Gap struct {
	Start, End time.Time
	// Length is End minus Start. If the Gap stands for several joined ones, it is the longest of them.
	Length time.Duration
}

// ScanState is the accumulated result of the scans of a set of queues. The zero value means that no
// scan has completed.
type ScanState struct {
	// LastScan is the start of the last scan.
	LastScan time.Time
	// SafeCutoff is the timestamp below which records are no longer needed. If zero, any record may
	// be needed.
	SafeCutoff time.Time
	// HoldUntil is the earliest time at which a scan advances SafeCutoff again. It is set while a
	// needed record can have any age; see startsHold.
	HoldUntil time.Time
	// LastUnreadable is the start of the last scan with Scan.Unreadable.
	LastUnreadable time.Time
	// LastIgnored is the start of the last scan with Scan.Ignored or Scan.UndeclaredTable. It is set only
	// while that scan keeps the cutoff from relying on OneSnapshot.
	LastIgnored time.Time
	// LastLate is the start of the last scan that missed its deadline.
	LastLate time.Time
	// Gaps are the gaps that still affect the cutoff, oldest first.
	Gaps []Gap
	// Restart reports that the scans read other queues, or that records were restored since. The next scan
	// starts a hold like a first scan, but must still meet the deadline.
	Restart bool
}

// LastScanUnreadable reports whether the last scan had Scan.Unreadable set. It is true before the first scan.
func (s ScanState) LastScanUnreadable() bool { return !s.LastUnreadable.Before(s.LastScan) }

// Advance returns the state after a scan. If the window is unbounded, it returns the zero state.
func (p RenewalPolicy) Advance(previous ScanState, scan Scan) ScanState {
	if p.Lag == 0 {
		return ScanState{}
	}
	// The hold and the cutoff use the effective policy, whose durations this scan's findings may have
	// lengthened. p still decides whether the scan is late, because its deadline was published before the
	// scan, and whether the snapshot is suspended, because the effective policy then lacks OneSnapshot.
	next := p.recordScan(previous, scan)
	effective := p.effectivePolicy(previous, scan)

	if startsHold(previous, scan) {
		next.HoldUntil = scan.End.Add(effective.holdLength(next))
	} else {
		next.HoldUntil = p.pendingHold(previous, scan)
		if effective.holdHasPassed(next, scan) {
			next.HoldUntil = time.Time{}
		}
	}
	next.Gaps = effective.relevantGaps(next)
	next.SafeCutoff = effective.safeCutoff(next, scan)
	if p.snapshotSuspended(previous, scan) {
		next.LastIgnored = effective.lastIgnored(next, scan)
	}
	return next
}

// recordScan returns a state with the facts of the scan: its time, the gap before it, and whether it
// was late or saw an unreadable message. The state has the previous safe cutoff, and no hold.
func (p RenewalPolicy) recordScan(previous ScanState, scan Scan) ScanState {
	next := ScanState{
		LastScan:       scan.Start,
		SafeCutoff:     previous.SafeCutoff,
		LastUnreadable: previous.LastUnreadable,
		LastLate:       previous.LastLate,
		LastIgnored:    previous.LastIgnored,
		Gaps:           slices.Clone(previous.Gaps),
	}
	if !p.OneSnapshot {
		next.LastIgnored = time.Time{}
	}
	if scan.Unreadable {
		next.LastUnreadable = scan.Start
	}
	if previous.LastScan.IsZero() {
		return next
	}

	if clockSetBack(previous, scan) {
		// Times in the future would keep their effect until the clock had caught up.
		next.Gaps = slices.DeleteFunc(next.Gaps, func(g Gap) bool { return g.End.After(scan.End) })
		next.LastUnreadable = Earlier(next.LastUnreadable, scan.Start)
		next.LastLate = Earlier(next.LastLate, scan.Start)
		return next
	}

	if pause := scan.End.Sub(previous.LastScan); pause > p.Interval {
		next.Gaps = append(next.Gaps, Gap{Start: previous.LastScan, End: scan.End, Length: pause})
		if p.ApplicationPeriod > 0 && scan.End.After(p.Deadline(previous, p.ApplicationPeriod)) {
			next.LastLate = scan.Start
		}
	}
	return next
}

func clockSetBack(previous ScanState, scan Scan) bool { return scan.Start.Before(previous.LastScan) }

// bypassesSnapshot reports whether the scan found a way for a message to move without being renewed.
func (scan Scan) bypassesSnapshot() bool { return scan.Ignored || scan.UndeclaredTable }

// snapshotSuspended reports whether the short hold of OneSnapshot does not apply, because of this scan
// or a recent one. That hold relies on the renewal of every message in every queue. An ignored message
// is not renewed, and may have left a failure queue before the first scan or between two scans.
func (p RenewalPolicy) snapshotSuspended(previous ScanState, scan Scan) bool {
	return p.OneSnapshot && (scan.bypassesSnapshot() || !previous.LastIgnored.IsZero())
}

// effectivePolicy returns the policy from which this scan's hold and cutoff follow.
func (p RenewalPolicy) effectivePolicy(previous ScanState, scan Scan) RenewalPolicy {
	effective := p
	if p.snapshotSuspended(previous, scan) {
		effective = p.WithoutSnapshot()
	}
	// An ignored message may prove to be stuck, or in an undeclared failure queue. It can have used the whole
	// window to get there, so its record must stay until the message is too old to be ignored.
	effective.Lag += scan.IgnoredAge
	effective.Hold += scan.IgnoredAge
	if effective.Declared > 0 {
		effective.Declared += scan.IgnoredAge
	}
	return effective
}

// startsHold reports whether a needed record can have any age at this scan.
func startsHold(previous ScanState, scan Scan) bool {
	if previous.LastScan.IsZero() || previous.Restart || clockSetBack(previous, scan) {
		return true
	}
	// The previous scan's unreadable message may have stayed in its queue until just before this scan.
	return scan.Unreadable || previous.LastScanUnreadable()
}

// holdLength returns the length of a hold that starts now.
func (p RenewalPolicy) holdLength(state ScanState) time.Duration {
	if state.LastUnreadable.IsZero() {
		return p.Hold
	}
	// The unreadable message can fail again, which restarts its maxAge.
	return max(p.Hold, p.Declared)
}

// pendingHold returns the end of the hold that an earlier scan started, or the zero time. If this scan
// suspends the snapshot, a pending short hold becomes a long one.
func (p RenewalPolicy) pendingHold(previous ScanState, scan Scan) time.Time {
	newlySuspended := p.snapshotSuspended(previous, scan) && previous.LastIgnored.IsZero()
	if newlySuspended && !previous.HoldUntil.IsZero() {
		return Later(previous.HoldUntil, scan.End.Add(p.WithoutSnapshot().Hold))
	}
	return previous.HoldUntil
}

// holdHasPassed reports whether the scan ends the hold. Time that a message may have spent in a queue
// without being renewed does not count towards the hold.
func (p RenewalPolicy) holdHasPassed(state ScanState, scan Scan) bool {
	unrenewedWait := p.longestUnscannedWait(state) + scan.IgnoredAge
	return !scan.Start.Before(state.HoldUntil.Add(unrenewedWait))
}

// relevantGaps returns the gaps that still affect the cutoff.
func (p RenewalPolicy) relevantGaps(state ScanState) []Gap {
	left := p.earliestDeparture(state)
	gaps := slices.DeleteFunc(slices.Clone(state.Gaps), func(g Gap) bool { return !g.End.After(left) })
	return limitGaps(gaps)
}

// safeCutoff returns the new safe cutoff. state.SafeCutoff is the previous one.
func (p RenewalPolicy) safeCutoff(state ScanState, scan Scan) time.Time {
	// This limit moves the cutoff backwards if the window has grown, even during a hold. It includes
	// Declared, because the record of a message without a readable id is never renewed.
	limit := scan.Start.Add(-max(p.Lag, p.Declared))
	if state.HoldUntil.IsZero() {
		return Earlier(limit, p.oldestRequired(state))
	}

	// During a hold, the cutoff advances only if the declared maxAge bounds the window without renewal.
	maxAgeContradicted := scan.ExceedsMaxAge || scan.UndeclaredTable || !state.LastUnreadable.IsZero()
	if p.Declared > 0 && !maxAgeContradicted {
		return limit
	}
	return Earlier(limit, state.SafeCutoff)
}

// lastIgnored returns the new LastIgnored while the snapshot is suspended. The zero time ends the
// suspension: no hold is pending, and no message that bypassed the snapshot can still be redelivered.
func (p RenewalPolicy) lastIgnored(state ScanState, scan Scan) time.Time {
	if scan.bypassesSnapshot() {
		return scan.Start
	}
	last := Earlier(state.LastIgnored, scan.Start) // The clock may have been set back.
	if state.HoldUntil.IsZero() && last.Before(p.earliestDeparture(state)) {
		return time.Time{}
	}
	return last
}

// longestUnscannedWait returns how long a message that the last scan missed can have waited in a queue between
// two scans, in addition to Hold. Only one such stay is assumed to be longer than the interval.
func (p RenewalPolicy) longestUnscannedWait(state ScanState) (longest time.Duration) {
	if p.OneSnapshot { // Only the last scan can have missed the message.
		return 0
	}
	for _, g := range state.Gaps {
		if g.End.After(state.LastScan.Add(-p.Hold)) {
			longest = max(longest, g.Length)
		}
	}
	return longest
}

// earliestDeparture returns the earliest time at which a message that can still be redelivered left the queue
// in which a scan last saw it.
func (p RenewalPolicy) earliestDeparture(state ScanState) time.Time {
	return state.LastScan.Add(-p.Hold).Add(-p.longestUnscannedWait(state))
}

// oldestRequired returns the earliest timestamp of a needed record: the start of the last scan that
// ended before earliestDeparture, minus the threshold.
func (p RenewalPolicy) oldestRequired(state ScanState) time.Time {
	left := p.earliestDeparture(state)
	seen := left.Add(-p.Interval)
	for _, g := range state.Gaps {
		if g.End.After(left) {
			seen = Earlier(seen, Later(g.Start, left.Add(-g.Length)))
		}
	}
	return seen.Add(-p.Threshold)
}

// limitGaps joins the two shortest neighbors if there are too many gaps. That only keeps records
// longer.
func limitGaps(gaps []Gap) []Gap {
	if len(gaps) <= maxGaps {
		return gaps
	}
	joined := func(i int) Gap {
		return Gap{Start: gaps[i].Start, End: gaps[i+1].End, Length: max(gaps[i].Length, gaps[i+1].Length)}
	}
	shortest := 0
	for i := range len(gaps) - 1 {
		if joined(i).Length < joined(shortest).Length {
			shortest = i
		}
	}
	return slices.Replace(gaps, shortest, shortest+2, joined(shortest))
}

// Deadline returns the time by which the next scan must complete, so that the application's
// garbage collection cannot delete a needed record. It does not cover messages that left their
// queue before the first scan or before a late one. state.LastScan must be set.
func (p RenewalPolicy) Deadline(state ScanState, applicationPeriod time.Duration) time.Time {
	collected := Later(p.oldestRequired(state), state.LastLate.Add(-p.Threshold)).Add(applicationPeriod)

	// A scan that ends a gap does not move oldestRequired past that gap until Hold has passed. Until
	// then, and for one more scan, a record can be as old as both that gap and an earlier one.
	earlierGap := p.Interval
	for _, g := range state.Gaps {
		onlyForIgnored := p.OneSnapshot && !g.End.After(p.earliestDeparture(state))
		if !g.Start.Before(state.LastLate) && !onlyForIgnored {
			earlierGap = max(earlierGap, g.Length)
		}
	}
	longestGap := applicationPeriod - p.Threshold - earlierGap - p.Hold - p.Interval
	return Earlier(collected, state.LastScan.Add(max(p.Interval, longestGap)))
}

// Earlier returns the earlier of two times.
func Earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
