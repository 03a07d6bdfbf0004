package redelivery

import (
	"math/bits"
	"slices"
	"time"
)

// Requirement is the retention that a set of transports requires.
type Requirement struct {
	// Windows holds the window of each transport, in input order.
	Windows []Window
	// Bounded is false if any window that counts is unbounded. See Window.Counts.
	Bounded bool
	// Required is the largest window that counts. It is 0 if no window counts or Bounded is false.
	Required time.Duration
	// Deciding names the first transport whose window is unbounded or, failing that, equals Required.
	// Only windows that count are considered; without any, Deciding is empty.
	Deciding string
	// Undeclared lists the fields that must be declared to bound the requirement.
	Undeclared []string
}

// Require computes the window of each transport, and the retention that they require together.
func Require(transports []Transport) Requirement {
	return requirementOf(windowsOf(transports))
}

// Routes returns each transport's window without its terms, so that none is Bounded. It is much cheaper
// than Require, for callers that need only the failure transports and Window.Counts.
func Routes(transports []Transport) []Window {
	return eachRoute(transports, byName(transports), newWindow)
}

func windowsOf(transports []Transport) []Window {
	return eachRoute(transports, withLongestHandlers(transports), windowOf)
}

func eachRoute(transports []Transport, named map[string]*Transport, window func(route) Window) []Window {
	windows := make([]Window, 0, len(transports))
	auxiliary := map[string]bool{} // outboxes and failure transports are part of other windows
	for _, t := range transports {
		windows = append(windows, window(routeOf(named[t.Name], named)))
		auxiliary[t.Outbox] = true
		auxiliary[t.FailureTransport] = true
	}
	// The spec does not describe Symfony's message routing, so assume that a redispatch from any
	// transport can reach a covered transport.
	if slices.ContainsFunc(windows, func(w Window) bool { return w.Covered }) {
		for i, w := range windows {
			windows[i].Redispatches = !w.Covered && !auxiliary[w.Transport] && len(w.FailureTransports) > 0
		}
	}
	return windows
}

func requirementOf(windows []Window) Requirement {
	r := Requirement{Bounded: true, Windows: windows}
	for _, w := range windows {
		if w.Counts() {
			r.include(w)
		}
	}
	return r
}

func (r *Requirement) include(w Window) {
	r.Undeclared = appendNew(r.Undeclared, w.Undeclared...)
	if !r.Bounded {
		return
	}
	switch {
	case !w.Bounded:
		r.Bounded = false
		r.Required = 0
		r.Deciding = w.Transport
	case r.Deciding == "" || w.Duration > r.Required:
		r.Required = w.Duration
		r.Deciding = w.Transport
	}
}

// WithMargin returns the required retention plus the percentage, rounded up to a nanosecond, or
// false if it is unbounded. A negative percentage counts as 0.
func (r Requirement) WithMargin(percent int64) (time.Duration, bool) {
	high, low := bits.Mul64(unsigned(r.Required), unsigned(max(percent, 0))+100)
	low, carry := bits.Add64(low, 99, 0)
	high += carry
	if !r.Bounded || high >= 100 {
		return 0, false
	}
	total, _ := bits.Div64(high, low, 100)
	if total >= overflow {
		return 0, false
	}
	return time.Duration(total), true
}

// Recommended returns WithMargin rounded up for display, or false if it is unbounded. If the
// configured period is sufficient, the result is rounded to a smaller unit where necessary, so that
// it never appears to exceed the period.
func (r Requirement) Recommended(percent int64, period time.Duration) (time.Duration, bool) {
	total, bounded := r.WithMargin(percent)
	recommended := RoundUp(total)
	for _, step := range []time.Duration{time.Minute, time.Second, 1} {
		if total <= period && period < recommended {
			recommended = roundedUp(total, step)
		}
	}
	if !bounded || recommended == overflow {
		return 0, false
	}
	return recommended, true
}

// RoundUp rounds d up to whole hours, or to whole minutes if d is less than a day.
func RoundUp(d time.Duration) time.Duration {
	if d < 24*time.Hour {
		return roundedUp(d, time.Minute)
	}
	return roundedUp(d, time.Hour)
}

// roundedUp rounds d up to a multiple of step, saturating at overflow.
func roundedUp(d, step time.Duration) time.Duration {
	if d%step == 0 {
		return d
	}
	return add(d-d%step, step)
}

// Protects reports whether the effective retention covers the requirement plus the margin. It
// returns false for an unbounded requirement.
func Protects(effective time.Duration, r Requirement, marginPercent int64) bool {
	needed, bounded := r.WithMargin(marginPercent)
	return bounded && effective >= needed
}
