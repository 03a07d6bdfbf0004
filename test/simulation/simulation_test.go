package simulation

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

// runWorstCase simulates the first transport with the WorstCase adversary.
func runWorstCase(t *testing.T, first redelivery.Transport, others ...redelivery.Transport) Result {
	t.Helper()
	first.Name = "orders"
	route := must.Get(RouteOf("orders", append([]redelivery.Transport{first}, others...))).Or(t)
	return Run(route, WorstCase{})
}

func parse(t *testing.T, text string) time.Duration {
	t.Helper()
	d := must.Get(time.ParseDuration(text)).Or(t)
	return d
}

func withRetries(retries int64) redelivery.RetryStrategy {
	return redelivery.RetryStrategy{MaxRetries: redelivery.DeclaredCount(retries)}
}

// The numbers are worked out manually from the broker and retry rules, for a transport without
// handler time or downtime. The default retry strategy takes 7.7 s.
func TestRun_LatestRedeliveryPerBroker(t *testing.T) {
	for _, test := range []struct {
		name      string
		transport redelivery.Transport
		want      string
	}{
		{
			"doctrine waits for the timeout and a check, and each retry for a check",
			redelivery.Transport{Type: redelivery.Doctrine}, "1h4m15.7s",
		},
		{
			"doctrine that polls waits for no check",
			redelivery.Transport{Type: redelivery.Doctrine, CheckDelayedInterval: zero()}, "1h0m9.7s",
		},
		{
			"redis claims one entry each minute",
			redelivery.Transport{Type: redelivery.Redis, MaxPending: redelivery.DeclaredCount(5)}, "1h5m7.7s",
		},
		{"rabbitmq waits for a hung worker to disconnect", redelivery.Transport{Type: redelivery.AMQP}, "2h0m7.7s"},
		{
			"rabbitmq misses three heartbeats",
			redelivery.Transport{Type: redelivery.AMQP, Heartbeat: declared(time.Minute)}, "3m7.7s",
		},
		{
			"rabbitmq redelivery is discarded without retries",
			redelivery.Transport{Type: redelivery.AMQP, Retry: withRetries(0)}, "0s",
		},
		{
			"a worker can die again before it rejects",
			redelivery.Transport{Type: redelivery.AMQP, LostAcks: redelivery.DeclaredCount(3), Retry: withRetries(1)}, "6h0m1.1s",
		},
		{"sqs defaults to the maximum visibility timeout", redelivery.Transport{Type: redelivery.SQS}, "12h0m10s"},
		{
			"sqs delays by no more than 15 minutes",
			redelivery.Transport{Type: redelivery.SQS, VisibilityTimeout: zero(), Retry: hourly(3)}, "45m0s",
		},
		{"beanstalkd waits for the time to run", redelivery.Transport{Type: redelivery.Beanstalkd}, "1m37.7s"},
		{"mongodb waits for the timeout", redelivery.Transport{Type: redelivery.MongoDB}, "1h0m7.7s"},
		{"amp SQL waits for the timeout", redelivery.Transport{Type: redelivery.AmpSQL}, "1h0m7.7s"},
		{"sync never redelivers", redelivery.Transport{Type: redelivery.Sync}, "0s"},
		{"sync with retries redelivers", redelivery.Transport{Type: redelivery.Sync, SyncRetry: true}, "7.7s"},
		{"in-memory never redelivers", redelivery.Transport{Type: redelivery.InMemory}, "0s"},
		{
			"each lost acknowledgement counts",
			redelivery.Transport{Type: redelivery.Beanstalkd, LostAcks: redelivery.DeclaredCount(3)}, "4m37.7s",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			if result := runWorstCase(t, withoutSlack(test.transport)); result.Latest() != parse(t, test.want) {
				t.Errorf("latest redelivery %s after the record, want %s:\n%s", result.Latest(), test.want, result)
			}
		})
	}
}

func TestRun_HandlesRedeliveryThatIsNotRejected(t *testing.T) {
	orders := withoutSlack(redelivery.Transport{Name: "orders", Type: redelivery.AMQP, Retry: withRetries(0)})
	route := must.Get(RouteOf("orders", []redelivery.Transport{orders})).Or(t)
	route.HandlesRedelivered = true
	must.Equal(t, Run(route, WorstCase{}).Latest(), 2*time.Hour)
}

// The expected totals follow Symfony's retry strategy and each transport's rounding.
func TestRun_SumsRetryDelays(t *testing.T) {
	five := redelivery.RetryStrategy{MaxRetries: redelivery.DeclaredCount(5), Delay: declared(time.Minute)}
	capped := five
	capped.MaxDelay = declared(2 * time.Minute)
	for _, test := range []struct {
		name     string
		strategy redelivery.RetryStrategy
		want     string
	}{
		{"defaults", redelivery.RetryStrategy{}, "7.7s"},
		{"five retries starting at one minute", five, "2046s"},
		{"capped at two minutes", capped, "546s"},
		{"no retries", withRetries(0), "0s"},
		{"retry service", redelivery.RetryStrategy{Service: "app.retry", MaxTotal: declared(time.Hour)}, "1h"},
	} {
		t.Run(test.name, func(t *testing.T) {
			result := runWorstCase(t, withoutSlack(redelivery.Transport{Type: redelivery.Sync, SyncRetry: true, Retry: test.strategy}))
			if result.Latest() != parse(t, test.want) {
				t.Errorf("latest redelivery %s after the record, want %s:\n%s", result.Latest(), test.want, result)
			}
		})
	}
}

// Both the transport and its outbox have a failure chain. The expected value is the sum of:
//   - 1h1m2s for a redelivery and 3m13.7s for retries in each of the four Doctrine transports
//   - 240h in outbox_failed, 48h in failed and 300h in parked
//   - 2h for a hung worker and 7.7s for retries in orders
//   - 24h of downtime
func TestRun_SumsAllFailureChains(t *testing.T) {
	failing := redelivery.Transport{Type: redelivery.Doctrine}
	link := func(name, into string, maxAge time.Duration) redelivery.Transport {
		t := failing
		t.Name, t.FailureTransport, t.MaxAge = name, into, declared(maxAge)
		return t
	}
	result := runWorstCase(t, redelivery.Transport{Type: redelivery.AMQP, Outbox: "outbox", FailureTransport: "failed"},
		redelivery.Transport{Name: "outbox", Type: redelivery.Doctrine, FailureTransport: "outbox_failed"},
		link("outbox_failed", "", 240*time.Hour), link("failed", "parked", 48*time.Hour), link("parked", "", 300*time.Hour))
	slow := parse(t, "1h1m2s") + parse(t, "3m13.7s")
	want := 4*slow + 588*time.Hour + parse(t, "2h0m7.7s") + 24*time.Hour
	if result.Latest() != want {
		t.Errorf("latest redelivery %s after the record, want %s:\n%s", result.Latest(), want, result)
	}
}

// The record's timestamp precedes both the wait for another worker and the handlers.
func TestRun_CountsHandlerTimeTwice(t *testing.T) {
	result := runWorstCase(t,
		redelivery.Transport{Type: redelivery.Beanstalkd, MaxDowntime: zero(), MaxHandlerTime: declared(time.Hour)})
	if want := parse(t, "2h1m37.7s"); result.Latest() != want {
		t.Errorf("latest redelivery %s after the record, want %s:\n%s", result.Latest(), want, result)
	}
}

// A message in a cycle is redelivered forever.
func TestRun_FailureCycleIsEndless(t *testing.T) {
	transports := []redelivery.Transport{
		{Name: "orders", Type: redelivery.AMQP, FailureTransport: "failed"},
		{Name: "failed", Type: redelivery.Doctrine, FailureTransport: "parked", MaxAge: declared(time.Hour)},
		{Name: "parked", Type: redelivery.Doctrine, FailureTransport: "failed", MaxAge: declared(time.Hour)},
	}
	route := must.Get(RouteOf("orders", transports)).Or(t)
	if result := Run(route, WorstCase{}); !result.Truncated || result.Latest() < 1000*time.Hour || !route.Endless() {
		t.Errorf("truncated %t, latest redelivery %s after the record, endless %t", result.Truncated, result.Latest(), route.Endless())
	}
}

func TestRun_RollbackWritesNoRecord(t *testing.T) {
	route := must.Get(RouteOf("orders",
		[]redelivery.Transport{withoutSlack(redelivery.Transport{Name: "orders", Type: redelivery.Beanstalkd})})).Or(t)
	if result := Run(route, rollsBack{}); result.Handled || result.Redeliveries != 0 || result.Deliveries != 4 {
		t.Errorf("handled %t, %d redeliveries, %d deliveries; want false, 0 and 4 (three retries)",
			result.Handled, result.Redeliveries, result.Deliveries)
	}
}

type rollsBack struct{ WorstCase }

func (rollsBack) Triggers(fault Fault) bool { return fault == Rollback }

func TestRun_IsDeterministic(t *testing.T) {
	transports := []redelivery.Transport{
		{Name: "orders", Type: redelivery.Redis, Outbox: "outbox", FailureTransport: "failed"},
		{Name: "outbox", Type: redelivery.Doctrine},
		{Name: "failed", Type: redelivery.Doctrine, MaxAge: declared(time.Hour)},
	}
	route := must.Get(RouteOf("orders", transports)).Or(t)
	for seed := range uint64(10) {
		first := Run(route, NewRandom(seed))
		second := Run(route, NewRandom(seed))
		must.EqualList(t, texts(first), texts(second), "seed", seed)
	}
}

func texts(s Result) (texts []string) {
	for _, e := range s.Timeline() {
		texts = append(texts, e.At.String()+e.Transport+e.Description)
	}
	return texts
}

// Across many seeds, Random must come within 5% of WorstCase without exceeding it.
func TestRandom_ApproachesWorstCase(t *testing.T) {
	transports := []redelivery.Transport{
		{Name: "orders", Type: redelivery.AMQP, FailureTransport: "failed"},
		{Name: "failed", Type: redelivery.Doctrine, MaxAge: declared(48 * time.Hour)},
	}
	route := must.Get(RouteOf("orders", transports)).Or(t)
	var latest time.Duration
	for seed := range uint64(2000) {
		latest = max(latest, Run(route, NewRandom(seed)).Latest())
	}
	if late := Run(route, WorstCase{}).Latest(); latest > late || latest < late*95/100 {
		t.Errorf("latest redelivery: %s with Random, %s with WorstCase", latest, late)
	}
}
