package simulation

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

// maxWindowRatio limits the ratio of the window to the latest redelivery, because excess retention
// enlarges the table. The ratio excludes rejectionDelays.
const maxWindowRatio = 1.25

func zero() redelivery.Setting { return redelivery.Declared(0) }

// withoutSlack removes the handler time and downtime, which would mask errors in the redelivery and retry
// terms.
func withoutSlack(t redelivery.Transport) redelivery.Transport {
	t.MaxHandlerTime, t.MaxDowntime = zero(), zero()
	return t
}

func hourly(retries int64) redelivery.RetryStrategy {
	return redelivery.RetryStrategy{MaxRetries: redelivery.DeclaredCount(retries), Delay: declared(time.Hour)}
}

func TestFormula_MatchesWorstCases(t *testing.T) {
	type transports = []redelivery.Transport
	doctrine := redelivery.Transport{Type: redelivery.Doctrine}
	named := func(name string, t redelivery.Transport) redelivery.Transport {
		t.Name = name
		return t
	}
	failing := func(name, into string, maxAge time.Duration) redelivery.Transport {
		return redelivery.Transport{Name: name, Type: redelivery.Doctrine, FailureTransport: into, MaxAge: declared(maxAge)}
	}
	for name, transports := range map[string]transports{
		"doctrine":               {withoutSlack(doctrine)},
		"doctrine that polls":    {withoutSlack(redelivery.Transport{Type: redelivery.Doctrine, CheckDelayedInterval: zero()})},
		"doctrine, all defaults": {doctrine},
		"redis":                  {withoutSlack(redelivery.Transport{Type: redelivery.Redis})},
		"redis, slow handlers": {
			{Type: redelivery.Redis, MaxDowntime: zero(), MaxHandlerTime: declared(10 * time.Minute)},
		},
		"amqp": {withoutSlack(redelivery.Transport{Type: redelivery.AMQP})},
		"amqp that rounds its delays": {
			withoutSlack(redelivery.Transport{
				Type: redelivery.AMQP, Heartbeat: declared(time.Second),
				Retry: redelivery.RetryStrategy{Delay: declared(100_001 * time.Millisecond), Jitter: new(redelivery.Ratio(0))},
			}),
		},
		"amqp with heartbeat": {withoutSlack(redelivery.Transport{Type: redelivery.AMQP, Heartbeat: declared(time.Minute)})},
		"amqp, three lost acknowledgements": {
			withoutSlack(redelivery.Transport{
				Type: redelivery.AMQP, Heartbeat: declared(30 * time.Second),
				LostAcks: redelivery.DeclaredCount(3), Retry: hourly(1),
			}),
		},
		"amqp without retries": {
			withoutSlack(redelivery.Transport{Type: redelivery.AMQP, Retry: hourly(0)}),
		},
		"sqs": {withoutSlack(redelivery.Transport{Type: redelivery.SQS})},
		"sqs, slow handlers": {
			{
				Type: redelivery.SQS, MaxDowntime: zero(), MaxHandlerTime: declared(10 * time.Minute),
				VisibilityTimeout: declared(time.Hour),
			},
		},
		"sqs, rounded delays": {
			withoutSlack(redelivery.Transport{
				Type: redelivery.SQS, VisibilityTimeout: zero(),
				Retry: redelivery.RetryStrategy{
					MaxRetries: redelivery.DeclaredCount(100), Delay: declared(time.Millisecond),
					Multiplier: new(redelivery.One),
				},
			}),
		},
		"sqs, capped delays": {
			withoutSlack(redelivery.Transport{Type: redelivery.SQS, VisibilityTimeout: declared(30 * time.Second), Retry: hourly(5)}),
		},
		"beanstalkd": {withoutSlack(redelivery.Transport{Type: redelivery.Beanstalkd})},
		"mongodb":    {withoutSlack(redelivery.Transport{Type: redelivery.MongoDB})},
		"amp SQL":    {withoutSlack(redelivery.Transport{Type: redelivery.AmpSQL})},
		"three lost acknowledgements": {
			withoutSlack(redelivery.Transport{Type: redelivery.Doctrine, LostAcks: redelivery.DeclaredCount(3)}),
		},
		"sync that retries": {
			withoutSlack(redelivery.Transport{
				Type: redelivery.Sync, SyncRetry: true, SyncFailureTransport: true, FailureTransport: "failed",
				Retry: hourly(3),
			}),
			withoutSlack(failing("failed", "", time.Hour)),
		},
		"outbox and two chains": {
			{Type: redelivery.AMQP, Outbox: "outbox", FailureTransport: "failed"},
			{Name: "outbox", Type: redelivery.Doctrine, FailureTransport: "outbox_failed"},
			failing("outbox_failed", "", 240*time.Hour),
			failing("failed", "parked", 48*time.Hour),
			failing("parked", "", 300*time.Hour),
		},
		"outbox before sync": {
			withoutSlack(redelivery.Transport{Type: redelivery.Sync, Outbox: "outbox"}),
			withoutSlack(named("outbox", doctrine)),
		},
		"four failure transports": {
			{Type: redelivery.Redis, FailureTransport: "f1"},
			failing("f1", "f2", 24*time.Hour), failing("f2", "f3", 48*time.Hour),
			failing("f3", "f4", 96*time.Hour), failing("f4", "", 192*time.Hour),
		},
		"replay": {
			{Type: redelivery.Doctrine, ReplayWindow: declared(72 * time.Hour), FailureTransport: "failed"},
			failing("failed", "", time.Hour),
		},
		"declared window with outbox and failure transport": {
			{Type: redelivery.Custom, Window: declared(time.Hour), Outbox: "outbox", FailureTransport: "failed"},
			{Name: "outbox", Type: redelivery.Doctrine, ReplayWindow: declared(72 * time.Hour)},
			failing("failed", "", 48*time.Hour),
		},
		"retries beyond a declared window": {{Type: redelivery.Custom, Window: declared(48 * time.Hour), Retry: hourly(8)}},
		"downtime only in the outbox": {
			withoutSlack(redelivery.Transport{Type: redelivery.AMQP, Outbox: "outbox"}),
			{Name: "outbox", Type: redelivery.Doctrine, MaxDowntime: declared(96 * time.Hour)},
		},
		"failure transport of slow handlers": {
			withoutSlack(redelivery.Transport{Type: redelivery.Beanstalkd, FailureTransport: "failed"}),
			{Name: "failed", Type: redelivery.Redis, MaxDowntime: zero(), MaxHandlerTime: zero(), MaxAge: declared(time.Hour)},
			{Name: "reports", Type: redelivery.Doctrine, FailureTransport: "failed", MaxHandlerTime: declared(2 * time.Hour)},
		},
	} {
		t.Run(name, func(t *testing.T) {
			transports[0].Name = "orders"
			transports[0].Inbox = true
			window := redelivery.Require(transports).Windows[0]
			route := must.Get(RouteOf("orders", transports)).Or(t)
			result := worstOfBothModes(route)
			latest := result.Latest()
			t.Logf("window %s, latest redelivery %s after the record: %.3f",
				window.Duration, latest, float64(window.Duration)/float64(latest))
			switch {
			case !window.Bounded:
				t.Errorf("the window is unbounded: %v", window.Undeclared)
			case latest > window.Duration:
				t.Errorf("the latest redelivery comes %s after the window:\n%s\n%v",
					latest-window.Duration, result, window.Terms)
			case float64(window.Duration-rejectionDelays(route)) > maxWindowRatio*float64(latest):
				t.Errorf("the window is more than %.2f times the latest redelivery:\n%s\n%v",
					maxWindowRatio, result, window.Terms)
			}
		})
	}
}
