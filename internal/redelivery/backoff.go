package redelivery

import (
	"math"
	"time"
)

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
	groupSize := int64(1)
	for done := int64(0); done < retries && sum < overflow; {
		count := min(groupSize, retries-done)
		delay := b.longest(done + count - 1)
		if b.staysAt(delay) {
			return add(sum, multiply(b.effectiveDelay(delay), retries-done))
		}
		sum = add(sum, multiply(b.effectiveDelay(delay), count))
		done += count
		if done >= summedExactly*groupSize { // true each time that done has doubled
			groupSize *= 2
		}
	}
	return sum
}

// tooLong caps a delay in milliseconds. It is far above any time.Duration, but safe to round up.
const tooLong = 1 << 61

// longest returns the delay of a retry with maximum jitter, capped at the limit, in milliseconds.
// The first retry is 0. It computes with floats, as Symfony does.
func (b backoff) longest(retry int64) uint64 {
	growth := math.Pow(b.multiplier.float(), float64(retry))
	base := min(float64(b.delay)*growth, tooLong)
	jitter := min(base*b.jitter.float(), tooLong)
	delay := uint64(math.Ceil(base) + math.Floor(jitter))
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
