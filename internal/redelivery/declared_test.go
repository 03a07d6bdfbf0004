package redelivery

import (
	"math"
	"testing"
	"time"
)

func TestWindow_ReportsShortDeclaration(t *testing.T) {
	own := (7200+1)*second + 100*time.Millisecond + 7700*time.Millisecond
	tests := map[string]struct {
		transport Transport
		want      time.Duration // 0: no warning
	}{
		"shorter": {Transport{Type: AMQP, Window: Declared(own - 1)}, own},
		"equal":   {Transport{Type: AMQP, Window: Declared(own)}, 0},
		"longer":  {Transport{Type: AMQP, Window: Declared(96 * hour)}, 0},
		"with k": {
			Transport{Type: Beanstalkd, Window: Declared(minute), LostAcks: DeclaredCount(3)},
			270*second + 7700*time.Millisecond,
		},
		"negative": {Transport{Type: Beanstalkd, Window: Declared(-minute)}, 97700 * time.Millisecond},
		"custom":   {Transport{Type: Custom, Window: Declared(minute)}, 0},
		"sync":     {Transport{Type: Sync, Window: Declared(0)}, 0},
		"sync that retries": {
			Transport{Type: Sync, Window: Declared(0), SyncRetry: true, LostAcks: DeclaredCount(9)}, 7700 * time.Millisecond,
		},
		"own part is unknown":  {Transport{Type: Redis, Window: Declared(0), Retry: RetryStrategy{Service: "app.retry"}}, 0},
		"own part is too long": {Transport{Type: Redis, Window: Declared(0), LostAcks: DeclaredCount(math.MaxInt64)}, 0},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got := windowIn(at("orders", test.transport)).ShorterThan
			if (got == nil) != (test.want == 0) || got != nil && *got != test.want {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}

func TestRequire_DeclaredWindowNeverHidesLongerSettings(t *testing.T) {
	long := Declared(240 * hour)
	daily := RetryStrategy{
		MaxRetries: DeclaredCount(10), Delay: Declared(24 * hour), Multiplier: new(One), Jitter: new(Ratio(0)),
	}
	for name, hop := range map[string]Transport{
		"custom retries": {Type: Custom, Retry: daily},
		"amqp retries":   {Type: AMQP, Retry: daily},
		"retry service":  {Type: Doctrine, Retry: RetryStrategy{Service: "app.retry", MaxTotal: long}},
		"broker timeout": {Type: Redis, RedeliverTimeout: long, Retry: RetryStrategy{Service: "app.retry"}},
		"time to run":    {Type: Beanstalkd, TTR: long},
		"lost acks":      {Type: Doctrine, LostAcks: DeclaredCount(240)},
		"downtime":       {Type: Custom, MaxDowntime: long},
		"replay":         {Type: Custom, ReplayWindow: long},
		"sum":            {Type: Beanstalkd, TTR: Declared(120 * hour), ReplayWindow: Declared(120 * hour)},
	} {
		hop.Window = Declared(48 * hour)
		for role, w := range map[string]Window{
			"transport": windowIn(at("orders", hop)),
			"outbox":    windowIn(at("orders", Transport{Type: AMQP, Outbox: "hop"}), at("hop", hop)),
			"failure":   windowIn(at("orders", Transport{Type: AMQP, FailureTransport: "hop"}), at("hop", hop)),
		} {
			if w.Duration < long.Value {
				t.Errorf("%s of the %s: window = %s, want at least %s", name, role, w.Duration, long.Value)
			}
		}
	}

	failed := at("failed", Transport{Type: Doctrine, Window: Declared(hour), MaxAge: long})
	if w := windowIn(at("orders", Transport{Type: AMQP, FailureTransport: "failed"}), failed); w.Duration < long.Value {
		t.Errorf("maxAge: window = %s", w.Duration)
	}
	slow := Transport{Type: Custom, Window: Declared(hour), MaxHandlerTime: long}
	if w := windowIn(at("orders", slow)); w.Duration < long.Value {
		t.Errorf("maxHandlerTime: window = %s", w.Duration)
	}
	endless := Transport{Type: Custom, Window: Declared(hour), Retry: RetryStrategy{MaxRetries: DeclaredCount(1000)}}
	if w := windowIn(at("orders", endless)); w.Bounded {
		t.Errorf("overflowing retries: window = %s, want unbounded", w.Duration)
	}
}
