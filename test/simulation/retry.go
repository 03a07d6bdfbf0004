package simulation

import (
	"math"
	"time"
)

// retryStrategy is Symfony's MultiplierRetryStrategy, or a service of which only the
// sum of its delays is known (section 3).
type retryStrategy struct {
	retries    int64
	delay      time.Duration
	multiplier float64
	maxDelay   time.Duration // 0 is none
	jitter     float64

	service bool
	total   time.Duration // of a service
}

// delayOf is the delay before a retry, counted from 0; given is the sum of the delays before
// it. A service picks none that is longer than the broker allows.
func (s *stop) delayOf(retry int64, given time.Duration, a Adversary) time.Duration {
	if s.retry.service {
		left := s.retry.total - given
		return a.Takes(ForService, min(left, s.waitsFor(left)))
	}
	return s.retry.delayOf(retry, a)
}

func (s retryStrategy) delayOf(retry int64, a Adversary) time.Duration {
	base := float64(s.delay.Milliseconds()) * math.Pow(s.multiplier, float64(retry))
	spread := math.Floor(base * s.jitter)
	random := a.Takes(InJitter, milliseconds(2*spread)).Milliseconds()
	delay := milliseconds(math.Ceil(base - spread + float64(random)))
	if s.maxDelay > 0 {
		return min(delay, s.maxDelay)
	}
	return delay
}

// milliseconds of PHP's float; one that is too large for any delay is the longest.
func milliseconds(count float64) time.Duration {
	if count > float64(math.MaxInt64/time.Millisecond) {
		return math.MaxInt64
	}
	return time.Duration(count) * time.Millisecond
}
