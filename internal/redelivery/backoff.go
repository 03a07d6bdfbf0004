package redelivery

import "time"

// backoff models the worst case of Symfony's MultiplierRetryStrategy, with maximum jitter.
type backoff struct {
	retries    int64
	delay      uint64 // milliseconds
	limit      uint64 // milliseconds; 0 means no limit
	multiplier Ratio  // at least 1
	jitter     Ratio
	rounding   rounding
	origin     Origin
}

// summedExactly is the number of retries that are summed individually. Later retries are summed in
// groups, as if each had the longest delay of its group. A group's size is at most a thousandth of
// the number of retries before it. This keeps a million retries fast and overestimates the sum by at
// most 3%.
const summedExactly = 2048

// total returns the total delay of the given number of retries, saturating at overflow:
//
//	sum for k = 0 .. retries-1 of min(ceil(b + floor(b * jitter)), limit), b = delay * multiplier^k
//
// The transport may also round each delay up.
func (b backoff) total(retries int64) Setting {
	return Setting{Value: b.sum(retries), Origin: b.origin}
}

func (b backoff) sum(retries int64) time.Duration {
	var sum time.Duration
	base := milliseconds{whole: b.delay}
	step := int64(1)
	growth := b.multiplier // multiplier^step
	for done := int64(0); done < retries && sum < overflow; {
		delay := b.longest(base)
		if b.staysAt(delay) {
			return add(sum, multiply(b.effectiveDelay(delay), retries-done))
		}
		count := min(step, retries-done)
		sum = add(sum, multiply(b.effectiveDelay(delay), count))
		done += count
		if done >= summedExactly*step {
			step *= 2
			growth = growth.squared()
		}
		base = base.times(growth)
	}
	return sum
}

// longest returns base plus maximum jitter, capped at the limit, in milliseconds.
func (b backoff) longest(base milliseconds) uint64 {
	base = base.asFloat()
	delay := base.roundedUp() + base.times(b.jitter).asFloat().whole
	if b.limit > 0 {
		return min(delay, b.limit)
	}
	return delay
}

// effectiveDelay returns how long the transport holds a message with this delay.
func (b backoff) effectiveDelay(delay uint64) time.Duration {
	if b.rounding.delay != nil {
		delay = b.rounding.delay(delay)
	}
	return duration(delay)
}

// staysAt reports whether all later retries have this delay too.
func (b backoff) staysAt(delay uint64) bool {
	return b.multiplier == One || delay == 0 || delay == b.limit
}
