package redelivery

import (
	"slices"
	"time"
)

const (
	// maxThreshold limits renewal to two rewrites of a record per day.
	maxThreshold = 12 * time.Hour
	// maxGaps limits the size of a ScanState.
	maxGaps = 6
)

// Scans describes how the scanned queues are read. The zero value means that no queue is scanned.
type Scans struct {
	// Interval is the time from the start of one scan to the end of the next that the window allows
	// for. It does not depend on the schedule. A longer time is a Gap.
	Interval time.Duration
	// Threshold is the age at which the record of a waiting message is renewed.
	Threshold time.Duration
	// OneSnapshot reports that every queue, work queues included, is in one scanned table.
	OneSnapshot bool
}

// NewScans derives the scan settings. The threshold and the interval scale with the
// tolerated downtime, so that short windows stay short.
func NewScans(maxDowntime time.Duration, oneSnapshot bool) Scans {
	threshold := min(maxThreshold, maxDowntime/2)
	interval := max(threshold*3/16, time.Second) // 2h15m by default
	return Scans{Interval: interval, Threshold: threshold, OneSnapshot: oneSnapshot}
}

// RequireWithRenewal is like Require but accounts for scanned transports. Windows start at a
// record's last renewal, and a scanned failure transport needs no MaxAge and no limit on its retries.
func RequireWithRenewal(transports []Transport, scans Scans) Requirement {
	transports = slices.Clone(transports)
	for _, w := range Routes(transports) {
		for i := range transports {
			if t := &transports[i]; t.Scanned && w.Counts() && slices.Contains(w.FailureTransports, t.Name) {
				t.scanInterval = scans.Interval
			}
		}
	}
	windows := windowsOf(transports)

	var inMemory time.Duration
	for i, t := range transports {
		inMemory = max(inMemory, UntilCommit(t.MaxHandlerTime.or(DefaultMaxHandlerTime).Value))
		w := &windows[i]
		if !w.Counts() {
			continue
		}
		if !scans.OneSnapshot {
			w.add(t, Term{Name: TermRedispatch}, known(byDefault(w.unseenRoute(windows))))
		}
		w.add(t, Term{Name: TermRenewal}, known(byDefault(w.renewalDelay(scans))))
	}
	r := requirementOf(windows)
	r.Scans, r.inMemory = scans, inMemory
	if scans.OneSnapshot {
		scans.OneSnapshot = false
		r.requiredWithoutSnapshot = RequireWithRenewal(transports, scans).Required
	}
	return r
}

// renewalDelay returns the threshold plus two scan intervals. A message can remain queued for one
// interval after the last scan that saw it, and the safe cutoff must stay valid for a second
// interval. With one snapshot, scans miss no queued message, so a TermScanInterval in the window
// already covers the first interval.
func (w Window) renewalDelay(scans Scans) time.Duration {
	if scans.OneSnapshot && w.sumOf(TermScanInterval) > 0 {
		return add(scans.Threshold, scans.Interval)
	}
	return add(scans.Threshold, multiply(scans.Interval, 2))
}

// sumOf returns the sum of the terms with these names.
func (w Window) sumOf(termNames ...string) time.Duration {
	var sum time.Duration
	for _, term := range w.Terms {
		if slices.Contains(termNames, term.Name) {
			sum += term.Value
		}
	}
	return sum
}

// unseenRoute returns the longest time that a message can spend on another route before it reaches
// w. A message can fail there, enter a scanned failure transport and be redispatched to w between
// two scans, so that its record is never renewed.
func (w Window) unseenRoute(windows []Window) time.Duration {
	var result time.Duration
	for _, other := range windows {
		if !other.Counts() || other.sumOf(TermScanInterval) == 0 {
			continue
		}
		// Omit the time in unscanned failure transports. Their maxAge includes redispatches, so the
		// earlier window already covers that time.
		route := other.sum() - other.sumOf(TermFailureStay, TermRedispatch, TermRenewal)
		for _, once := range []string{TermDowntime, TermReplay} { // These count once, with the larger value.
			route -= min(other.sumOf(once), w.sumOf(once))
		}
		result = max(result, route)
	}
	return result
}

// RenewalPolicy holds the durations from which Advance computes the safe cutoff, the timestamp
// before which records may be deleted.
type RenewalPolicy struct {
	// Interval, Threshold and OneSnapshot are copied from Scans.
	Interval    time.Duration `json:"interval"`
	Threshold   time.Duration `json:"threshold"`
	OneSnapshot bool          `json:"oneSnapshot,omitempty"`
	// Lag is how far the safe cutoff trails the start of a scan. It is the greatest age that a
	// required record can have if scans were at most Interval apart. If 0, the window is unbounded and
	// the cutoff never advances.
	Lag time.Duration `json:"lag,omitempty"`
	// Hold is how long a message that a scan missed can remain outside the scanned queues.
	Hold time.Duration `json:"hold,omitempty"`
	// LagWithoutSnapshot is what Lag would be without OneSnapshot. It is set only with OneSnapshot.
	LagWithoutSnapshot time.Duration `json:"lagWithoutSnapshot,omitempty"`
	// Declared is the retention required without renewal, based on the declared maxAge. It is 0 if
	// that retention is unbounded or exceeds the effective retention.
	Declared time.Duration `json:"declared,omitempty"`
	// ApplicationPeriod is the retention by which Advance recognizes a late scan. If 0, no scan is late.
	ApplicationPeriod time.Duration `json:"applicationPeriod,omitempty"`
}

// RenewalPolicy returns the policy for a result of RequireWithRenewal. Declared and
// ApplicationPeriod are left unset.
func (r Requirement) RenewalPolicy(marginPercent int64) RenewalPolicy {
	p := RenewalPolicy{Interval: r.Scans.Interval, Threshold: r.Scans.Threshold, OneSnapshot: r.Scans.OneSnapshot}
	required, bounded := r.WithMargin(marginPercent)
	if !bounded {
		return p
	}
	p.Lag = required - p.Interval // The cutoff must stay valid for one interval, until the next scan.
	p.Hold = p.Lag - p.Threshold - p.Interval
	if r.Scans.OneSnapshot { // a scan can miss only a copy in a worker's memory
		inMemory, _ := Requirement{Bounded: true, Required: r.inMemory}.WithMargin(marginPercent)
		p.Hold = min(p.Hold, inMemory)
		unseen, _ := Requirement{Bounded: true, Required: r.requiredWithoutSnapshot}.WithMargin(marginPercent)
		p.LagWithoutSnapshot = unseen - p.Interval
	}
	return p
}

// WithoutSnapshot returns the policy that would apply if scans did not read the work queues.
func (p RenewalPolicy) WithoutSnapshot() RenewalPolicy {
	p.OneSnapshot, p.Lag = false, max(p.Lag, p.LagWithoutSnapshot)
	p.Hold = max(p.Hold, p.Lag-p.Threshold-p.Interval)
	return p
}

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
	// UndeclaredTable reports that the scan found a queue table that no transport declares. No maxAge
	// applies to that table, and a message can move unseen between it and the declared table.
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
	// needed record can have any age: after the first scan, and after an unreadable message.
	HoldUntil time.Time
	// LastUnreadable is the start of the last scan with Scan.Unreadable.
	LastUnreadable time.Time
	// LastIgnored is the start of the last scan with Scan.Ignored or Scan.UndeclaredTable, while that
	// scan keeps the cutoff from relying on OneSnapshot.
	LastIgnored time.Time
	// LastLate is the start of the last scan that missed its deadline.
	LastLate time.Time
	// Gaps are the gaps that still affect the cutoff, oldest first.
	Gaps []Gap
	// Restart reports that the scans read other queues, or that records were restored since. The next scan
	// starts a hold like a first scan, but must still meet the deadline.
	Restart bool
}

// Advance returns the state after a scan.
func (p RenewalPolicy) Advance(state ScanState, scan Scan) ScanState {
	if p.Lag == 0 {
		return ScanState{}
	}
	outsideSnapshot := scan.Ignored || scan.UndeclaredTable
	if !p.OneSnapshot || !outsideSnapshot && state.LastIgnored.IsZero() {
		state.LastIgnored = time.Time{}
		return p.advance(state, scan, p)
	}
	// The short hold of OneSnapshot relies on renewal in work queues. An ignored message is not renewed,
	// and may have left a failure queue before the first scan, during a gap or between two scans.
	unseen := p.WithoutSnapshot()
	if state.LastIgnored.IsZero() && !state.HoldUntil.IsZero() {
		state.HoldUntil = later(state.HoldUntil, scan.End.Add(unseen.Hold))
	}
	if outsideSnapshot || state.LastIgnored.After(scan.Start) { // The clock may have been set back.
		state.LastIgnored = scan.Start
	}
	state = unseen.advance(state, scan, p)
	if state.HoldUntil.IsZero() && state.LastIgnored.Before(unseen.earliestDeparture(state)) {
		state.LastIgnored = time.Time{}
	}
	return state
}

// advance applies the rules of p. published is the policy whose deadline the scan had to meet.
func (p RenewalPolicy) advance(state ScanState, scan Scan, published RenewalPolicy) ScanState {
	// An ignored message may prove to be stuck, or in an undeclared failure queue. It can have used the whole
	// window to get there, so its record must stay until the message is too old to be ignored.
	p.Lag, p.Hold = p.Lag+scan.IgnoredAge, p.Hold+scan.IgnoredAge
	if p.Declared > 0 {
		p.Declared += scan.IgnoredAge
	}
	// An unreadable message may have stayed in its queue until just before the next scan.
	hold := state.LastScan.IsZero() || state.Restart || scan.Unreadable || !state.LastUnreadable.Before(state.LastScan)
	state.Gaps = slices.Clone(state.Gaps)
	switch {
	case state.LastScan.IsZero():
	case scan.Start.Before(state.LastScan): // The clock was set back.
		hold = true
		state.Gaps = slices.DeleteFunc(state.Gaps, func(g Gap) bool { return g.End.After(scan.End) })
		state.LastUnreadable, state.LastLate = earlier(state.LastUnreadable, scan.Start), earlier(state.LastLate, scan.Start)
	case scan.End.Sub(state.LastScan) > p.Interval:
		if p.ApplicationPeriod > 0 && scan.End.After(published.Deadline(state, p.ApplicationPeriod)) {
			state.LastLate = scan.Start
		}
		state.Gaps = append(state.Gaps, Gap{Start: state.LastScan, End: scan.End, Length: scan.End.Sub(state.LastScan)})
	}
	state.LastScan, state.Restart = scan.Start, false
	if scan.Unreadable {
		state.LastUnreadable = scan.Start
	}
	if hold {
		state.HoldUntil = scan.End.Add(p.Hold)
		if !state.LastUnreadable.IsZero() { // The message can fail again, which restarts its maxAge.
			state.HoldUntil = scan.End.Add(max(p.Hold, p.Declared))
		}
	} else if !scan.Start.Add(-p.longestUnscannedWait(state) - scan.IgnoredAge).Before(state.HoldUntil) {
		state.HoldUntil = time.Time{}
	}
	left := p.earliestDeparture(state)
	state.Gaps = limitGaps(slices.DeleteFunc(state.Gaps, func(g Gap) bool { return !g.End.After(left) }))
	state.SafeCutoff = p.safeCutoff(state, scan)
	return state
}

func (p RenewalPolicy) safeCutoff(state ScanState, scan Scan) time.Time {
	// This limit moves the cutoff backwards if the window has grown, even during a hold. It includes
	// Declared, because the record of a message without a readable id is never renewed.
	limit := scan.Start.Add(-max(p.Lag, p.Declared))
	switch {
	case state.HoldUntil.IsZero():
		return earlier(limit, p.oldestRequired(state))
	case p.Declared > 0 && !scan.ExceedsMaxAge && !scan.UndeclaredTable && state.LastUnreadable.IsZero():
		return limit
	default:
		return earlier(limit, state.SafeCutoff)
	}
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
			seen = earlier(seen, later(g.Start, left.Add(-g.Length)))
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
	collected := later(p.oldestRequired(state), state.LastLate.Add(-p.Threshold)).Add(applicationPeriod)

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
	return earlier(collected, state.LastScan.Add(max(p.Interval, longestGap)))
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

// UnreadableAdvice is the next step for a message without a readable id. It does not suggest removal,
// because the message may be a healthy one in an outbox or in a work queue.
const UnreadableAdvice = "If that is a work queue, set observe.queue on each failure transport and outbox; " +
	"otherwise run inbox audit --list"
