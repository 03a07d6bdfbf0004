package redelivery

import (
	"slices"
	"time"
)

// maxThreshold limits renewal to two rewrites of a record per day.
const maxThreshold = 12 * time.Hour

// Scans describes how the scanned queues are read. The zero value means that no queue is scanned.
type Scans struct {
	// Interval is the longest time from the start of one complete scan to the end of the next. If
	// scans are further apart, there is a gap, during which records may have missed their renewal.
	Interval time.Duration
	// Threshold is the age at which the record of a waiting message is renewed.
	Threshold time.Duration
	// OneSnapshot reports that every queue, work queues included, is in one scanned table.
	OneSnapshot bool
}

// NewScans derives the scan settings from the time between two runs. The threshold and the
// allowance for late runs scale with the tolerated downtime, so that short windows stay short.
func NewScans(period, maxDowntime time.Duration, oneSnapshot bool) Scans {
	threshold := min(maxThreshold, maxDowntime/2)
	return Scans{Interval: add(period, max(period/2, threshold/6)), Threshold: threshold, OneSnapshot: oneSnapshot}
}

// RequireWithRenewal is like Require but accounts for scanned transports. Windows start at a
// record's last renewal, and a scanned failure transport needs no MaxAge.
func RequireWithRenewal(transports []Transport, scans Scans) Requirement {
	transports = slices.Clone(transports)
	for i := range transports {
		transports[i].scanInterval = scans.Interval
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
	for _, earlier := range windows {
		if !earlier.Counts() || earlier.sumOf(TermScanInterval) == 0 {
			continue
		}
		// Omit the time in unscanned failure transports. Their maxAge includes redispatches, so the
		// earlier window already covers that time.
		route := earlier.sum() - earlier.sumOf(TermFailureStay, TermRedispatch, TermRenewal)
		for _, once := range []string{TermDowntime, TermReplay} { // These count once, with the larger value.
			route -= min(earlier.sumOf(once), w.sumOf(once))
		}
		result = max(result, route)
	}
	return result
}

// RenewalPolicy holds the durations from which Advance computes the safe cutoff, the timestamp
// before which records may be deleted.
type RenewalPolicy struct {
	// Interval and Threshold are copied from Scans.
	Interval  time.Duration `json:"interval"`
	Threshold time.Duration `json:"threshold"`
	// Lag is how far the safe cutoff trails the start of a scan. It is the greatest age that a
	// required record can have if scans were at most Interval apart. If 0, the window is unbounded and
	// the cutoff never advances.
	Lag time.Duration `json:"lag,omitempty"`
	// Hold is how long a message that a scan missed can remain outside the scanned queues. After a
	// late scan, the safe cutoff is held back for this long.
	Hold time.Duration `json:"hold,omitempty"`
	// Declared is the retention required without renewal, based on the declared maxAge. It is 0 if
	// that retention is unbounded or exceeds the effective retention.
	Declared time.Duration `json:"declared,omitempty"`
}

// RenewalPolicy returns the policy for a result of RequireWithRenewal. Declared is left unset.
func (r Requirement) RenewalPolicy(marginPercent int64) RenewalPolicy {
	p := RenewalPolicy{Interval: r.Scans.Interval, Threshold: r.Scans.Threshold}
	required, bounded := r.WithMargin(marginPercent)
	if !bounded {
		return p
	}
	p.Lag = required - p.Interval // The cutoff must stay valid for one interval, until the next scan.
	p.Hold = p.Lag - p.Threshold - p.Interval
	if r.Scans.OneSnapshot { // a scan can miss only a copy in a worker's memory
		p.Hold, _ = Requirement{Bounded: true, Required: r.inMemory}.WithMargin(marginPercent)
	}
	return p
}

// Scan is a complete scan: every queue was read, and every matching record was renewed.
type Scan struct {
	// Start and End are read from the database's clock.
	Start, End time.Time
	// ExceedsMaxAge reports that the scan saw a message older than a declared maxAge.
	ExceedsMaxAge bool
}

// ScanState is the accumulated result of the complete scans of a set of queues. The zero value
// means that no scan has completed.
type ScanState struct {
	// LastScan is the start of the last complete scan.
	LastScan time.Time
	// SafeCutoff is the timestamp below which records are no longer needed. If zero, any record may
	// be needed.
	SafeCutoff time.Time
	// HoldUntil is the time from which a scan advances SafeCutoff again. If zero, there is no hold.
	HoldUntil time.Time
}

// Advance returns the state after a complete scan.
func (p RenewalPolicy) Advance(state ScanState, scan Scan) ScanState {
	if p.Lag == 0 {
		return ScanState{}
	}
	// During a gap, a message may have left a queue without its record being renewed.
	gap := scan.End.Sub(state.LastScan) > p.Interval || scan.Start.Before(state.LastScan)
	state.LastScan = scan.Start
	if gap {
		state.HoldUntil = scan.End.Add(p.Hold)
	} else if !scan.Start.Before(state.HoldUntil) {
		state.HoldUntil = time.Time{}
	}
	if p.Declared > 0 && !scan.ExceedsMaxAge {
		state.SafeCutoff = later(state.SafeCutoff, scan.Start.Add(-p.Declared))
	}
	// The cutoff moves backwards if the window has grown, even during a hold. It trails by Declared
	// too, because the record of a message without a readable id is never renewed.
	if cutoff := scan.Start.Add(-max(p.Lag, p.Declared)); state.HoldUntil.IsZero() || cutoff.Before(state.SafeCutoff) {
		state.SafeCutoff = cutoff
	}
	return state
}

// Deadline returns the time by which the next scan must complete, so that the application's
// garbage collection cannot delete a needed record. It does not cover messages that left their
// queue before the first scan. state.LastScan must be set.
//
// If the safe cutoff is unset or may derive from a declared maxAge, the deadline is based on the
// last scan. Such a deadline can be too late if scans are interrupted again before state.HoldUntil.
func (p RenewalPolicy) Deadline(state ScanState, applicationPeriod time.Duration) time.Time {
	cutoff := state.SafeCutoff
	if cutoff.IsZero() || p.Declared > 0 {
		cutoff = state.LastScan.Add(-p.Lag)
	}
	collected := cutoff.Add(applicationPeriod)
	withoutGap := state.LastScan.Add(p.Interval)
	if collected.Before(withoutGap) {
		return collected
	}
	// A scan that completes after withoutGap starts a hold. The application must not delete the
	// records until that hold has ended and one more scan has completed.
	return later(withoutGap, collected.Add(-p.Hold).Add(-p.Interval))
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
