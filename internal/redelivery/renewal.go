package redelivery

import (
	"slices"
	"time"
)

// maxThreshold limits renewal to two rewrites of a record per day.
const maxThreshold = 12 * time.Hour

// Scans describes how the scanned queues are read. The zero value means that none is scanned.
type Scans struct {
	// Interval is the longest time from the start of one complete scan to the end of the next.
	// A longer time is a gap.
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

// RequireWithRenewal is Require for transports of which some are scanned. A window then counts
// from a record's last renewal, and a scanned failure transport needs no MaxAge.
func RequireWithRenewal(transports []Transport, scans Scans) Requirement {
	transports = slices.Clone(transports)
	for i := range transports {
		transports[i].scanInterval = scans.Interval
	}
	windows := windowsOf(transports)

	// A message can be redispatched before any scan has seen it, and then travels a second route.
	var redispatch, inMemory time.Duration
	for i, w := range windows {
		if w.Counts() && !scans.OneSnapshot {
			redispatch = max(redispatch, w.unseenRoute())
		}
		inMemory = max(inMemory, UntilCommit(transports[i].MaxHandlerTime.or(DefaultMaxHandlerTime).Value))
	}
	for i := range windows {
		if w := &windows[i]; w.Counts() {
			w.add(transports[i], Term{Name: TermRedispatch}, known(byDefault(redispatch)))
			w.add(transports[i], Term{Name: TermRenewal}, known(byDefault(add(scans.Threshold, scans.Interval))))
		}
	}
	r := requirementOf(windows)
	r.Scans, r.inMemory = scans, inMemory
	return r
}

// unseenRoute returns the time that a message needs to enter and leave the scanned failure
// transports of the window between scans, or 0 if there are none. It omits the terms that count
// only once in a message's life.
func (w Window) unseenRoute() time.Duration {
	if !slices.ContainsFunc(w.Terms, func(term Term) bool { return term.Name == TermScanInterval }) {
		return 0
	}
	var sum time.Duration
	for _, term := range w.Terms {
		if !slices.Contains([]string{TermDowntime, TermReplay, TermFailureStay, TermOutboxFailureStay}, term.Name) {
			sum += term.Value
		}
	}
	return sum
}

// RenewalPolicy holds the durations that turn scans into a safe cutoff.
type RenewalPolicy struct {
	// Interval and Threshold are those of Scans.
	Interval  time.Duration `json:"interval"`
	Threshold time.Duration `json:"threshold"`
	// Lag is the greatest age of a needed record at the start of a scan, if there was no gap.
	// If 0, the window is unbounded and the cutoff never advances.
	Lag time.Duration `json:"lag,omitempty"`
	// Hold is how long a message that a scan missed can remain outside the scanned queues.
	Hold time.Duration `json:"hold,omitempty"`
	// Declared is the required retention by declared maxAge alone. It is 0 if that is unbounded
	// or longer than the effective retention.
	Declared time.Duration `json:"declared,omitempty"`
}

// RenewalPolicy returns the policy for a result of RequireWithRenewal. Declared is left unset.
func (r Requirement) RenewalPolicy(marginPercent int64) RenewalPolicy {
	p := RenewalPolicy{Interval: r.Scans.Interval, Threshold: r.Scans.Threshold}
	required, bounded := r.WithMargin(marginPercent)
	if !bounded {
		return p
	}
	p.Lag = required - p.Interval // the last interval lasts until the next scan
	p.Hold = p.Lag - p.Threshold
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

// ScanState is the result of all complete scans of one set of queues. The zero value means that
// there was none.
type ScanState struct {
	// LastScan is the start of the last complete scan.
	LastScan time.Time
	// SafeCutoff is the time before which no record is needed. If zero, any record may be needed.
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
	// The cutoff moves backwards if the window has grown, even during a hold.
	if cutoff := scan.Start.Add(-p.Lag); state.HoldUntil.IsZero() || cutoff.Before(state.SafeCutoff) {
		state.SafeCutoff = cutoff
	}
	return state
}

// Deadline returns the time by which the next scan must complete, so that the application's
// garbage collection cannot delete a needed record. It does not cover messages that left their
// queue before the first scan. state.LastScan must be set.
func (p RenewalPolicy) Deadline(state ScanState, applicationPeriod time.Duration) time.Time {
	cutoff := state.SafeCutoff
	if cutoff.IsZero() {
		cutoff = state.LastScan.Add(-p.Lag)
	}
	collected := cutoff.Add(applicationPeriod)
	withoutGap := state.LastScan.Add(p.Interval)
	if collected.Before(withoutGap) {
		return collected
	}
	// A later scan ends a gap, and the records must then also outlast the hold.
	return later(withoutGap, collected.Add(-p.Hold))
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
