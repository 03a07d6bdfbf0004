package redelivery

import (
	"math/bits"
	"time"
)

// adjustableTerms lists the terms that the user controls: the time in a failure transport and the replay
// window.
var adjustableTerms = map[string]bool{TermFailureStay: true, TermOutboxFailureStay: true, TermReplay: true}

// Shorten returns the longest user-controlled term of the deciding window, and the value at which
// the effective period would protect every covered transport. The value is in whole hours, or whole
// minutes below an hour. It returns false if there is no such term, the term is too small, or the
// period already suffices.
func (r Requirement) Shorten(effective time.Duration, marginPercent int64) (longest Term, to time.Duration, possible bool) {
	longest = r.longestAdjustable()
	if !r.Bounded || longest.Value == 0 || Protects(effective, r, marginPercent) {
		return Term{}, 0, false
	}
	to, most := longest.Value, LongestWindow(effective, marginPercent)
	for _, w := range r.Windows {
		if !w.Counts() || w.Duration <= most {
			continue
		}
		value, times := time.Duration(0), time.Duration(0)
		for _, term := range w.Terms {
			if adjustableTerms[term.Name] && term.Transport == longest.Transport {
				value, times = term.Value, times+1
			}
		}
		if times == 0 {
			return Term{}, 0, false
		}
		to = min(to, value-(w.Duration-most+times-1)/times)
	}
	step := time.Hour
	if to < step {
		step = time.Minute
	}
	to = to.Truncate(step)
	return longest, to, to > 0
}

// longestAdjustable returns the longest user-controlled term of the deciding window, or a zero term.
func (r Requirement) longestAdjustable() (longest Term) {
	for _, w := range r.Windows {
		for _, term := range w.Terms {
			if w.Transport == r.Deciding && adjustableTerms[term.Name] && term.Value > longest.Value {
				longest = term
			}
		}
	}
	return longest
}

// LongestWindow returns the longest window that the effective retention covers with the margin.
func LongestWindow(effective time.Duration, marginPercent int64) time.Duration {
	percent := unsigned(max(marginPercent, 0)) + 100
	high, low := bits.Mul64(unsigned(effective), 100)
	window, _ := bits.Div64(high, low, percent) // percent >= 100, so the quotient fits
	return time.Duration(window)                //nolint:gosec // not longer than the period
}
