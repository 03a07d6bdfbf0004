package redelivery

import (
	"slices"
	"time"
)

// maxThreshold limits renewal to two rewrites of a record per day.
const maxThreshold = 12 * time.Hour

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

// NewScans derives the scan settings from maxDowntime. Threshold and Interval are both added to the window.
// They shrink with maxDowntime, so that a window of minutes does not grow by hours.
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
			t := &transports[i]
			receivesFailures := w.Counts() && slices.Contains(w.FailureTransports, t.Name)
			if t.Scanned && receivesFailures {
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
	r.Scans = scans
	r.inMemory = inMemory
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
	// that retention is unbounded, or longer than package policy lets a lease claim.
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
	separate := p
	separate.OneSnapshot = false
	separate.Lag = max(p.Lag, p.LagWithoutSnapshot)
	separate.Hold = max(p.Hold, separate.Lag-p.Threshold-p.Interval)
	return separate
}
