package redelivery

import "time"

// rounding describes how a transport rounds delays up. The zero value does not round.
type rounding struct {
	// delay rounds one delay, in milliseconds.
	delay func(milliseconds uint64) uint64
	// total bounds the sum of the rounded delays, given their count and unrounded sum.
	total func(all time.Duration, retries int64) time.Duration
}

// twoDigits rounds up to two significant digits: 5234 becomes 5300.
func twoDigits(count uint64) uint64 {
	step := uint64(1)
	for count/step >= 100 {
		step *= 10
	}
	return multipleOf(step, count)
}

// wholeSeconds rounds milliseconds up to whole seconds: 1100 becomes 2000.
func wholeSeconds(count uint64) uint64 { return multipleOf(1000, count) }

func multipleOf(step, count uint64) uint64 { return (count + step - 1) / step * step }

func wholeMilliseconds(d time.Duration) uint64 {
	return (unsigned(d) + 999_999) / 1_000_000
}

func duration(milliseconds uint64) time.Duration {
	if milliseconds > overflow/1_000_000 {
		return overflow
	}
	return time.Duration(milliseconds) * time.Millisecond
}

// unsigned converts a non-negative value to uint64.
func unsigned[T ~int64](value T) uint64 {
	return uint64(value)
}
