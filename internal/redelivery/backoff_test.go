package redelivery

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/property"
)

func delaysOf(strategy RetryStrategy) time.Duration {
	return retryDelays(Transport{Type: Beanstalkd, Retry: strategy}).known.Value
}

// Since Symfony 8.2 amqp rounds each delay up to two significant digits, after the cap.
func TestBackoff_RoundsAMQPDelaysUp(t *testing.T) {
	tests := map[string]struct {
		strategy RetryStrategy
		want     time.Duration
	}{
		"the defaults have two digits": {RetryStrategy{}, 7700 * time.Millisecond},
		"delays of 5234, 10468 and 20936 ms": {
			RetryStrategy{Delay: Declared(5234 * time.Millisecond), Jitter: new(Ratio(0))},
			(5300 + 11_000 + 21_000) * time.Millisecond,
		},
		"99 ms and 198 ms": {
			RetryStrategy{MaxRetries: DeclaredCount(2), Delay: Declared(99 * time.Millisecond), Jitter: new(Ratio(0))},
			(99 + 200) * time.Millisecond,
		},
		"996 ms become 1 s": {
			RetryStrategy{MaxRetries: DeclaredCount(1), Delay: Declared(996 * time.Millisecond), Jitter: new(Ratio(0))},
			time.Second,
		},
		"a million delays of maxDelay": {
			RetryStrategy{MaxRetries: DeclaredCount(1_000_000), MaxDelay: Declared(101 * time.Millisecond)},
			110_000 * time.Second,
		},
		"retry service": {
			RetryStrategy{Service: "own", MaxTotal: Declared(time.Hour)}, 66 * time.Minute,
		},
		"a service that delays nothing":            {RetryStrategy{Service: "own", MaxTotal: Declared(0)}, 0},
		"a service with an odd number, rounded up": {RetryStrategy{Service: "own", MaxTotal: Declared(11)}, 13},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			must.Equal(t, retryDelays(Transport{Type: AMQP, Retry: test.strategy}).known.Value, test.want)
		})
	}
	first := redelivery(Transport{
		Type: AMQP, Heartbeat: Declared(time.Minute),
		Retry: RetryStrategy{Delay: Declared(5234 * time.Millisecond), Jitter: new(Ratio(0))},
	})
	must.Equal(t, first.known.Value, 3*time.Minute+5300*time.Millisecond, "R with its retry delay")
}

func TestBackoff_SumsLongestDelays(t *testing.T) {
	const (
		half   = One / 2
		eighth = One / 8
	)
	tests := map[string]struct {
		strategy RetryStrategy
		want     time.Duration
	}{
		"the defaults of the framework": {RetryStrategy{}, 7700 * time.Millisecond},
		"reference: 5 retries from 60 s": {
			RetryStrategy{
				MaxRetries: DeclaredCount(5), Delay: Declared(time.Minute), Multiplier: new(2 * One), Jitter: new(One / 10),
			}, 2046 * time.Second,
		},
		"reference: no retries":       {RetryStrategy{MaxRetries: DeclaredCount(0)}, 0},
		"negative retries count as 0": {RetryStrategy{MaxRetries: DeclaredCount(-1)}, 0},
		"one retry": {
			RetryStrategy{MaxRetries: DeclaredCount(1)}, 1100 * time.Millisecond,
		},
		"no delay": {
			RetryStrategy{MaxRetries: DeclaredCount(1_000_000), Delay: Declared(0), MaxDelay: Declared(time.Hour)}, 0,
		},
		"no jitter":                   {RetryStrategy{Jitter: new(Ratio(0))}, 7 * time.Second},
		"negative jitter counts as 0": {RetryStrategy{Jitter: new(-half)}, 7 * time.Second},
		"full jitter doubles":         {RetryStrategy{Jitter: new(One)}, 14 * time.Second},
		"the jitter is whole milliseconds, rounded down": {
			RetryStrategy{MaxRetries: DeclaredCount(1), Delay: Declared(19 * time.Millisecond)}, 20 * time.Millisecond,
		},
		"the delay is whole milliseconds, rounded up": {
			RetryStrategy{MaxRetries: DeclaredCount(1), Delay: Declared(time.Millisecond + time.Nanosecond)},
			2 * time.Millisecond,
		},
		"a fractional delay is rounded up": {
			RetryStrategy{
				MaxRetries: DeclaredCount(2), Delay: Declared(time.Millisecond), Multiplier: new(One + half),
				Jitter: new(Ratio(0)),
			}, 3 * time.Millisecond,
		},
		"multiplier 1.5 is exact": {
			RetryStrategy{Multiplier: new(One + half), Jitter: new(Ratio(0))}, 4750 * time.Millisecond,
		},
		"multiplier 1.125 is exact": {
			RetryStrategy{
				Multiplier: new(One + eighth), Jitter: new(Ratio(0)), Delay: Declared(512 * time.Millisecond),
			}, 1736 * time.Millisecond,
		},
		"multiplier 1.1: PHP makes 1210 ms 1211 ms": {
			RetryStrategy{Multiplier: new(One + One/10), Jitter: new(Ratio(0))}, (1000 + 1100 + 1211) * time.Millisecond,
		},
		"jitter 0.125 is exact": {RetryStrategy{Jitter: new(eighth)}, 7875 * time.Millisecond},
		"a multiplier below 1 counts as 1": {
			RetryStrategy{Multiplier: new(half), Jitter: new(Ratio(0))}, 3 * time.Second,
		},
		"a million equal delays": {
			RetryStrategy{MaxRetries: DeclaredCount(1_000_000), Multiplier: new(One)}, 1_100_000 * time.Second,
		},
		"maxDelay caps after the jitter": {
			RetryStrategy{MaxDelay: Declared(2100 * time.Millisecond)}, (1100 + 2100 + 2100) * time.Millisecond,
		},
		"maxDelay below the first delay": {RetryStrategy{MaxDelay: Declared(time.Second)}, 3 * time.Second},
		"maxDelay makes a million retries finite": {
			RetryStrategy{MaxRetries: DeclaredCount(1_000_000), MaxDelay: Declared(1100 * time.Millisecond)},
			1_100_000 * time.Second,
		},
		"a million delays of 1 ms that hardly grow": {
			RetryStrategy{
				MaxRetries: DeclaredCount(1_000_000), Delay: Declared(time.Millisecond), Multiplier: new(One + 1),
				Jitter: new(Ratio(0)),
			}, 1_999_999 * time.Millisecond,
		},
		"maxDelay caps what overflowed": {
			RetryStrategy{
				MaxRetries: DeclaredCount(2), Multiplier: new(Ratio(math.MaxInt64)), Delay: Declared(math.MaxInt64),
				MaxDelay: Declared(time.Hour),
			}, 2 * time.Hour,
		},
		"the largest delay that fits": {
			RetryStrategy{
				MaxRetries: DeclaredCount(1), Jitter: new(Ratio(0)), Delay: Declared(9_223_372_036_854 * time.Millisecond),
			}, 9_223_372_036_854 * time.Millisecond,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			must.Equal(t, delaysOf(test.strategy), test.want)
		})
	}
}

func TestBackoff_OverflowRequiresMaxDelay(t *testing.T) {
	tests := map[string]RetryStrategy{
		"doubling for 60 retries": {MaxRetries: DeclaredCount(60)},
		"the largest numbers": {
			MaxRetries: DeclaredCount(math.MaxInt64), Delay: Declared(math.MaxInt64),
			Multiplier: new(Ratio(math.MaxInt64)), Jitter: new(Ratio(math.MaxInt64)),
		},
		"one delay too long":           {MaxRetries: DeclaredCount(1), Delay: Declared(math.MaxInt64)},
		"equal delays too often":       {MaxRetries: DeclaredCount(math.MaxInt64), Multiplier: new(One)},
		"the cap for too many retries": {MaxRetries: DeclaredCount(math.MaxInt64), MaxDelay: Declared(time.Hour)},
		"slow growth for ever": {
			MaxRetries: DeclaredCount(math.MaxInt64), Delay: Declared(time.Millisecond), Multiplier: new(One + 1),
		},
		"a delay past all bounds": {
			MaxRetries: DeclaredCount(3), Delay: Declared(24 * time.Hour), Multiplier: new(1_000_000 * One),
		},
	}
	for name, strategy := range tests {
		t.Run(name, func(t *testing.T) {
			got := retryDelays(Transport{Type: Redis, Path: "spec.transports[orders]", Retry: strategy})
			if len(got.missing) != 1 || got.missing[0] != "spec.transports[orders].redelivery.retryStrategy.maxDelay" {
				t.Errorf("got %+v", got)
			}
		})
	}
}

// simulate sums Symfony's getWaitingTime in floating point, as PHP does, with maximum jitter.
func simulate(retries, delay int64, multiplier float64, maxDelay int64, jitter float64) (sum float64) {
	for k := range retries {
		wait := float64(delay) * math.Pow(multiplier, float64(k))
		if jitter > 0 {
			wait += math.Floor(math.Min(math.MaxInt64, wait*jitter))
		}
		if maxDelay != 0 && wait > float64(maxDelay) {
			wait = float64(maxDelay)
		}
		sum += math.Ceil(wait)
	}
	return sum
}

func TestBackoff_BoundsPHPFloats(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		// Vary the step to cover ratios with and without an exact binary representation.
		step := rapid.SampledFrom([]Ratio{1, 1000, One / 128, One / 100, One / 10, One / 8, One / 4, One / 2, One})
		ratioUpTo := func(label string, low, high Ratio) Ratio {
			s := step.Draw(t, label+" step")
			return low + s*Ratio(rapid.Int64Range(0, int64((high-low)/s)).Draw(t, label))
		}
		retries := rapid.Int64Range(0, 200).Draw(t, "retries")
		delay := rapid.Int64Range(0, 100_000).Draw(t, "delay")
		multiplier := ratioUpTo("multiplier", One,
			rapid.SampledFrom([]Ratio{One + One/50, 3 * One, 1000 * One}).Draw(t, "high"))
		jitter := ratioUpTo("jitter", 0, One)
		maxDelay := rapid.SampledFrom([]int64{0, 1, 999, 60_000, 86_400_000}).Draw(t, "maxDelay")

		bound := delaysOf(RetryStrategy{
			MaxRetries: DeclaredCount(retries), Delay: Declared(time.Duration(delay) * time.Millisecond),
			MaxDelay: Declared(time.Duration(maxDelay) * time.Millisecond), Multiplier: &multiplier, Jitter: &jitter,
		})
		sum := simulate(retries, delay, float64(multiplier)/float64(One), maxDelay, float64(jitter)/float64(One))
		if sum > 9e12 { // roughly the largest time.Duration, in milliseconds
			return
		}
		got := float64(bound / time.Millisecond)
		if got < sum {
			t.Fatalf("bound %.0f ms is below the %.0f ms that Symfony waits", got, sum)
		}
		if excess := got - sum; excess > 2*float64(retries)+sum*1e-8 {
			t.Fatalf("bound %.0f ms is far above the %.0f ms that Symfony waits", got, sum)
		}
	})
}

func TestBackoff_OverestimatesByAtMostThreePercent(t *testing.T) {
	for _, retries := range []int64{2047, 2048, 2049, 4096, 50_001, 1_000_000} {
		for _, multiplier := range []Ratio{One + 1, One + 1000, One + 10_000, One + One/10_000, One + One/1000, One + One/100} {
			for _, maxDelay := range []int64{0, 50_000} {
				bound := delaysOf(RetryStrategy{
					MaxRetries: DeclaredCount(retries), Multiplier: &multiplier,
					MaxDelay: Declared(time.Duration(maxDelay) * time.Millisecond),
				})
				sum := simulate(retries, 1000, float64(multiplier)/float64(One), maxDelay, 0.1)
				if sum > 8e12 {
					continue
				}
				got := float64(bound / time.Millisecond)
				if got < sum || got > sum*1.03+2*float64(retries) {
					t.Errorf("%d retries, multiplier %d, maxDelay %d: got %.0f ms, Symfony waits %.0f ms",
						retries, multiplier, maxDelay, got, sum)
				}
			}
		}
	}
}
