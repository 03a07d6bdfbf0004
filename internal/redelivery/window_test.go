package redelivery

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	second = time.Second
	minute = time.Minute
	hour   = time.Hour
)

func at(name string, t Transport) Transport {
	t.Name, t.Path, t.Inbox = name, "spec.transports["+name+"]", true
	return t
}

// windowIn returns the window of the first transport.
func windowIn(first Transport, others ...Transport) Window {
	return Require(append([]Transport{first}, others...)).Windows[0]
}

func TestRedelivery_EachType(t *testing.T) {
	tests := map[string]struct {
		transport Transport
		want      time.Duration
		origin    Origin
	}{
		"doctrine by default": {Transport{Type: Doctrine}, 3662 * second, OriginDefault},
		"doctrine that polls": {
			Transport{Type: Doctrine, CheckDelayedInterval: Declared(0)}, 3602 * second, OriginDeclared,
		},
		"doctrine as declared": {
			Transport{Type: Doctrine, RedeliverTimeout: Setting{600 * second, OriginDeclared}}, 662 * second, OriginDeclared,
		},
		"doctrine, a negative time-out": {
			Transport{Type: Doctrine, RedeliverTimeout: Declared(-hour)}, 62 * second, OriginDeclared,
		},

		"redis by default": {Transport{Type: Redis}, (3600 + 100*(60+60)) * second, OriginDefault},
		"redis, redeliverTimeout": {
			Transport{Type: Redis, RedeliverTimeout: Declared(minute)}, (60 + 100*(60+60)) * second, OriginDeclared,
		},
		"redis, claimInterval": {
			Transport{Type: Redis, ClaimInterval: Declared(second)}, (3600 + 100*(1+60)) * second, OriginDeclared,
		},
		"redis, maxHandlerTime": {
			Transport{Type: Redis, MaxHandlerTime: Declared(5 * minute)}, (3600 + 100*(60+300)) * second, OriginDeclared,
		},
		"redis, maxPending declared": {
			Transport{Type: Redis, MaxPending: Count{7, OriginDeclared}, ClaimInterval: Declared(minute)},
			(3600 + 7*(60+60)) * second, OriginDeclared,
		},

		"amqp by default: a hung worker": {Transport{Type: AMQP}, 7201100 * time.Millisecond, OriginDefault},
		"amqp, a short maxWorkerHang": {
			Transport{Type: AMQP, MaxWorkerHang: Declared(minute)}, (1860*1000 + 1100) * time.Millisecond, OriginDeclared,
		},
		"amqp, maxWorkerHang": {
			Transport{Type: AMQP, MaxWorkerHang: Declared(3 * hour)}, (10800*1000 + 1100) * time.Millisecond, OriginDeclared,
		},
		"amqp, consumerTimeout": {
			Transport{Type: AMQP, ConsumerTimeout: Declared(4 * hour)}, (14460*1000 + 1100) * time.Millisecond, OriginDeclared,
		},
		"amqp, consumerTimeout that does not decide": {
			Transport{Type: AMQP, ConsumerTimeout: Declared(minute)}, 7201100 * time.Millisecond, OriginDefault,
		},
		"amqp, heartbeat": {
			Transport{Type: AMQP, Heartbeat: Declared(20 * second)}, 61100 * time.Millisecond, OriginDeclared,
		},
		"amqp, no heartbeat, declared": {
			Transport{Type: AMQP, Heartbeat: Declared(0)}, 7201100 * time.Millisecond, OriginDefault,
		},
		"amqp without retries has no retry delay": {
			Transport{Type: AMQP, Heartbeat: Declared(20 * second), Retry: RetryStrategy{MaxRetries: DeclaredCount(0)}},
			minute, OriginDeclared,
		},
		"amqp, the first retry delay is capped": {
			Transport{
				Type: AMQP, Heartbeat: Declared(20 * second),
				Retry: RetryStrategy{Delay: Declared(minute), MaxDelay: Declared(hour / 60)},
			}, 2 * minute, OriginDeclared,
		},
		"amqp, a service delays once for all its delays": {
			Transport{
				Type: AMQP, Heartbeat: Declared(20 * second),
				Retry: RetryStrategy{Service: "app.retry", MaxTotal: Declared(hour)},
			}, 66*minute + minute, OriginDeclared,
		},

		"sqs by default: the service's maximum": {Transport{Type: SQS}, (43200 + 9*60) * second, OriginDefault},
		"sqs as declared": {
			Transport{Type: SQS, VisibilityTimeout: Setting{30 * second, OriginDeclared}}, (30 + 9*60) * second, OriginDeclared,
		},
		"sqs, nine handlers before it": {
			Transport{Type: SQS, VisibilityTimeout: Declared(hour), MaxHandlerTime: Declared(10 * minute)},
			150 * minute, OriginDeclared,
		},
		"beanstalkd by default": {Transport{Type: Beanstalkd}, 90 * second, OriginDefault},
		"beanstalkd, ttr": {
			Transport{Type: Beanstalkd, TTR: Declared(10 * minute)}, 10 * minute, OriginDeclared,
		},
		"mongodb by default": {Transport{Type: MongoDB}, hour, OriginDefault},
		"mongodb, redeliverTimeout": {
			Transport{Type: MongoDB, RedeliverTimeout: Declared(minute), CheckDelayedInterval: Declared(hour)}, minute,
			OriginDeclared,
		},
		"amp SQL by default": {Transport{Type: AmpSQL}, hour, OriginDefault},
		"amp SQL as declared": {
			Transport{Type: AmpSQL, RedeliverTimeout: Setting{600 * second, OriginDeclared}}, 600 * second, OriginDeclared,
		},
		"a declared 0 is shown": {Transport{Type: Beanstalkd, TTR: Declared(0)}, 0, OriginDeclared},

		"two lost acknowledgements": {Transport{Type: Doctrine, LostAcks: DeclaredCount(2)}, 7324 * second, OriginDeclared},
		"two with one retry delay each": {
			Transport{Type: AMQP, LostAcks: DeclaredCount(2)}, 14402200 * time.Millisecond, OriginDeclared,
		},
		"at least one is tolerated": {Transport{Type: Beanstalkd, LostAcks: DeclaredCount(0)}, 90 * second, OriginDeclared},
		"options of another type": {
			Transport{
				Type: Beanstalkd, RedeliverTimeout: Declared(hour), VisibilityTimeout: Declared(hour),
				Heartbeat: Declared(hour),
			}, 90 * second, OriginDefault,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			w := windowIn(at("orders", test.transport))
			want := Term{Name: TermRedelivery, Value: test.want, Origin: test.origin}
			if !w.Bounded || !slices.Contains(w.Terms, want) {
				t.Errorf("got %+v, want it to contain %+v", w, want)
			}
		})
	}
}

func TestRetryDelays_EachType(t *testing.T) {
	hourly := RetryStrategy{MaxRetries: DeclaredCount(2), Delay: Declared(hour), Jitter: new(Ratio(0))}
	service := RetryStrategy{Service: "app.retry", MaxTotal: Declared(hour)}
	counted := RetryStrategy{Service: "app.retry", MaxTotal: Declared(hour), MaxRetries: DeclaredCount(10)}
	tests := map[string]struct {
		transport Transport
		want      time.Duration
		origin    Origin
	}{
		"amqp by default":                  {Transport{Type: AMQP}, 7700 * time.Millisecond, OriginDefault},
		"redis by default":                 {Transport{Type: Redis}, 7700 * time.Millisecond, OriginDefault},
		"beanstalkd by default":            {Transport{Type: Beanstalkd}, 7700 * time.Millisecond, OriginDefault},
		"sqs rounds 1.1, 2.2 and 4.4 s up": {Transport{Type: SQS}, 10 * second, OriginDefault},
		"doctrine waits for its check at each retry": {
			Transport{Type: Doctrine}, (7700 + 3*62000) * time.Millisecond, OriginDefault,
		},
		"doctrine, checkDelayedInterval": {
			Transport{Type: Doctrine, CheckDelayedInterval: Declared(10 * second)}, (7700 + 3*12000) * time.Millisecond,
			OriginDeclared,
		},
		"doctrine that polls adds nothing": {
			Transport{Type: Doctrine, CheckDelayedInterval: Declared(0)}, 7700 * time.Millisecond, OriginDeclared,
		},
		"doctrine without retries": {
			Transport{Type: Doctrine, Retry: RetryStrategy{MaxRetries: DeclaredCount(0)}}, 0, OriginDeclared,
		},
		"amqp keeps long delays":       {Transport{Type: AMQP, Retry: hourly}, 3 * hour, OriginDeclared},
		"sqs cuts each delay to 900 s": {Transport{Type: SQS, Retry: hourly}, 1800 * second, OriginDeclared},
		"sqs keeps a shorter maxDelay": {
			Transport{
				Type: SQS, Retry: RetryStrategy{
					MaxRetries: DeclaredCount(2), Delay: Declared(hour), MaxDelay: Declared(minute),
				},
			}, 2 * minute, OriginDeclared,
		},
		"sqs cuts a longer maxDelay": {
			Transport{
				Type: SQS, Retry: RetryStrategy{MaxRetries: DeclaredCount(2), Delay: Declared(hour), MaxDelay: Declared(hour)},
			}, 1800 * second, OriginDeclared,
		},
		"sqs makes many retries finite": {
			Transport{Type: SQS, Retry: RetryStrategy{MaxRetries: DeclaredCount(100), Jitter: new(Ratio(0))}},
			(1023 + 90*900) * second, OriginDeclared,
		},
		"mongodb by default": {Transport{Type: MongoDB}, 7700 * time.Millisecond, OriginDefault},
		"amp SQL by default": {Transport{Type: AmpSQL}, 7700 * time.Millisecond, OriginDefault},
		"sync that retries": {
			Transport{Type: Sync, SyncRetry: true, Retry: hourly}, 3 * hour, OriginDeclared,
		},
		"a declared multiplier": {
			Transport{Type: AMQP, Retry: RetryStrategy{Multiplier: new(One)}}, 3300 * time.Millisecond, OriginDeclared,
		},
		"a service within maxTotal": {Transport{Type: Redis, Retry: service}, hour, OriginDeclared},
		"a service on doctrine that polls": {
			Transport{Type: Doctrine, CheckDelayedInterval: Declared(0), Retry: service}, hour, OriginDeclared,
		},
		"service on doctrine with maxRetries": {
			Transport{Type: Doctrine, Retry: counted}, hour + 620*second, OriginDeclared,
		},
		"a service on sqs, which rounds each of them": {Transport{Type: SQS, Retry: counted}, hour + 10*second, OriginDeclared},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			w := windowIn(at("orders", test.transport))
			want := Term{Name: TermRetries, Value: test.want, Origin: test.origin}
			if !w.Bounded || !slices.Contains(w.Terms, want) {
				t.Errorf("got %+v, want it to contain %+v", w, want)
			}
		})
	}
}

// term returns a Term of the named hop or, by default, of the transport itself.
func term(name string, value time.Duration, origin Origin, hop ...string) Term {
	return Term{Name: name, Value: value, Origin: origin, Transport: strings.Join(hop, "")}
}

func TestWindow_SumsTerms(t *testing.T) {
	const retries = 7700 * time.Millisecond
	outbox := at("db_outbox", Transport{Type: Doctrine})
	failed := at("failed", Transport{Type: Doctrine, MaxAge: Declared(336 * hour), CheckDelayedInterval: Declared(10 * second)})
	relay := at("relay", Transport{Type: Custom, Window: Declared(2 * hour)})
	orders := Transport{
		Type: Beanstalkd, LostAcks: DeclaredCount(2), MaxDowntime: Declared(48 * hour), ReplayWindow: Declared(hour),
	}
	with := func(outbox, failure string) Transport {
		transport := orders
		transport.Outbox, transport.FailureTransport = outbox, failure
		return at("orders", transport)
	}
	of := func(kind Type, outbox, failure string) Transport {
		transport := with(outbox, failure)
		transport.Type = kind
		return transport
	}
	first := []Term{term(TermHandling, 2*minute, OriginDefault)}
	own := []Term{term(TermRedelivery, 180*second, OriginDeclared), term(TermRetries, retries, OriginDefault)}
	around := []Term{term(TermReplay, hour, OriginDeclared), term(TermDowntime, 48*hour, OriginDeclared)}
	ofOutbox := []Term{
		term(TermRedelivery, 2*3662*second, OriginDeclared, "db_outbox"),
		term(TermRetries, 193700*time.Millisecond, OriginDefault, "db_outbox"),
	}
	ofFailed := []Term{
		term(TermFailureStay, 336*hour, OriginDeclared, "failed"),
		term(TermRedelivery, 2*(3600+10+2)*second, OriginDeclared, "failed"),
		term(TermRetries, retries+3*12*second, OriginDeclared, "failed"),
	}
	tests := map[string]struct {
		transport Transport
		others    []Transport
		want      []Term
	}{
		"by itself":                {with("", ""), nil, slices.Concat(first, own, around)},
		"with an outbox":           {with("db_outbox", ""), []Transport{outbox}, slices.Concat(first, ofOutbox, own, around)},
		"with a failure transport": {with("", "failed"), []Transport{failed}, slices.Concat(first, own, ofFailed, around)},
		"with both": {
			with("db_outbox", "failed"), []Transport{failed, outbox}, slices.Concat(first, ofOutbox, own, ofFailed, around),
		},
		"by default the handler time and the downtime are added": {at("orders", Transport{Type: Beanstalkd}), nil, []Term{
			term(TermHandling, 2*minute, OriginDefault), term(TermRedelivery, 90*second, OriginDefault),
			term(TermRetries, retries, OriginDefault), term(TermDowntime, 24*hour, OriginDefault),
		}},
		"the handler time counts twice, however many acknowledgements are lost": {at("orders",
			Transport{Type: Beanstalkd, MaxHandlerTime: Declared(hour), LostAcks: DeclaredCount(3)}), nil, []Term{
			term(TermHandling, 2*hour, OriginDeclared), term(TermRedelivery, 270*second, OriginDeclared),
			term(TermRetries, retries, OriginDefault), term(TermDowntime, 24*hour, OriginDefault),
		}},
		"an outbox with a declared window": {with("relay", ""), []Transport{relay},
			slices.Concat(first, []Term{term(TermDeclaredWindow, 2*hour, OriginDeclared, "relay")}, own, around)},
		"a failure transport with a declared window needs no maxAge": {with("", "dead"),
			[]Transport{at("dead", Transport{Type: Doctrine, Window: Declared(200 * hour)})},
			slices.Concat(first, own, []Term{term(TermDeclaredWindow, 200*hour, OriginDeclared, "dead")}, around)},
		"an outbox and a failure transport that never redeliver": {
			with("now", "memory"),
			[]Transport{at("now", Transport{Type: Sync}), at("memory", Transport{Type: InMemory})},
			slices.Concat(first, own, around),
		},
		"the outbox of an outbox does not count": {with("loop", ""),
			[]Transport{at("loop", Transport{Type: Beanstalkd, Outbox: "loop"})},
			slices.Concat(first,
				[]Term{
					term(TermRedelivery, 180*second, OriginDeclared, "loop"),
					term(TermRetries, retries, OriginDefault, "loop"),
				}, own, around)},

		"sync":     {of(Sync, "", "failed"), []Transport{failed}, nil},
		"inMemory": {of(InMemory, "", "failed"), []Transport{failed}, nil},
		"sync behind an outbox": {
			of(Sync, "db_outbox", "failed"), []Transport{outbox, failed}, slices.Concat(first, ofOutbox, around),
		},
		"sync behind an outbox without a broker": {of(Sync, "memory", ""), []Transport{at("memory", Transport{Type: InMemory})}, nil},
		"sync behind an outbox with a failure transport": {of(Sync, "relayed", ""),
			[]Transport{at("relayed", Transport{Type: Beanstalkd, FailureTransport: "failed"}), failed},
			slices.Concat(first, []Term{
				term(TermRedelivery, 180*second, OriginDeclared, "relayed"),
				term(TermRetries, retries, OriginDefault, "relayed"),
				term(TermFailureStay, 336*hour, OriginDeclared, "failed"),
				term(TermRedelivery, 2*(3600+10+2)*second, OriginDeclared, "failed"),
				term(TermRetries, retries+3*12*second, OriginDeclared, "failed"),
			}, around)},
		"inMemory behind an outbox with a declared window": {at("orders",
			Transport{Type: InMemory, MaxDowntime: Declared(48 * hour), Outbox: "relay"}), []Transport{relay},
			slices.Concat(first, []Term{term(TermDeclaredWindow, 2*hour, OriginDeclared, "relay"), around[1]})},

		"custom with a declared window": {
			at("orders", Transport{Type: Custom, Window: Declared(96 * hour), MaxDowntime: Declared(hour)}), nil,
			[]Term{term(TermDeclaredWindow, 96*hour, OriginDeclared)},
		},
		"a declared window replaces only what the transport itself needs": {at("orders",
			Transport{
				Type: Custom, Window: Declared(96 * hour), LostAcks: DeclaredCount(2), MaxDowntime: Declared(50 * hour),
				ReplayWindow: Declared(40 * hour), Outbox: "db_outbox", FailureTransport: "failed",
			}), []Transport{outbox, failed},
			slices.Concat(first, ofOutbox, []Term{term(TermDeclaredWindow, 96*hour, OriginDeclared)}, ofFailed,
				[]Term{term(TermDowntime, 24*hour, OriginDefault)})},
		"sync with a declared window": {
			at("orders", Transport{Type: Sync, Window: Declared(hour)}), nil,
			[]Term{term(TermDeclaredWindow, hour, OriginDeclared)},
		},
		"a negative declared window": {
			at("orders", Transport{Type: Custom, Window: Declared(-hour)}), nil,
			[]Term{term(TermDeclaredWindow, 0, OriginDeclared)},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { expectTerms(t, windowIn(test.transport, test.others...), test.want) })
	}
}

func expectTerms(t *testing.T, w Window, want []Term) {
	t.Helper()
	var sum time.Duration
	for _, term := range want {
		sum += term.Value
	}
	if !w.Bounded || w.Duration != sum || !slices.Equal(w.Terms, want) || w.Undeclared != nil {
		t.Errorf("got %+v\nwant %v and %+v", w, sum, want)
	}
}

func TestWindow_UnboundedListsMissingFields(t *testing.T) {
	const orders = "spec.transports[orders]"
	opaque := RetryStrategy{Service: "app.retry"}
	bounded := RetryStrategy{Service: "app.retry", MaxTotal: Declared(hour)}
	tests := map[string]struct {
		transport Transport
		others    []Transport
		want      []string
	}{
		"custom":       {Transport{Type: Custom}, nil, []string{orders + ".redelivery.window"}},
		"unknown type": {Transport{Type: "kafka"}, nil, []string{orders + ".redelivery.window"}},
		"an opaque retry service": {
			Transport{Type: Redis, Retry: opaque}, nil, []string{orders + ".redelivery.retryStrategy.maxTotal"},
		},
		"amqp lists maxTotal once": {
			Transport{Type: AMQP, Retry: opaque}, nil, []string{orders + ".redelivery.retryStrategy.maxTotal"},
		},
		"doctrine also needs maxRetries": {
			Transport{Type: Doctrine, Retry: opaque}, nil,
			[]string{orders + ".redelivery.retryStrategy.maxTotal", orders + ".redelivery.retryStrategy.maxRetries"},
		},
		"a number of retries": {
			Transport{Type: Doctrine, Retry: bounded}, nil, []string{orders + ".redelivery.retryStrategy.maxRetries"},
		},
		"a failure transport without maxAge": {Transport{Type: AMQP, FailureTransport: "failed"},
			[]Transport{at("failed", Transport{Type: Doctrine})},
			[]string{"spec.transports[failed].redelivery.maxAge"}},
		"a custom failure transport": {Transport{Type: AMQP, FailureTransport: "failed"},
			[]Transport{at("failed", Transport{Type: Custom, MaxAge: Declared(hour)})},
			[]string{"spec.transports[failed].redelivery.window"}},
		"a custom outbox": {Transport{Type: AMQP, Outbox: "relay"}, []Transport{at("relay", Transport{Type: Custom})},
			[]string{"spec.transports[relay].redelivery.window"}},
		"an outbox with an opaque service": {Transport{Type: AMQP, Outbox: "relay"},
			[]Transport{at("relay", Transport{Type: SQS, Retry: opaque})},
			[]string{"spec.transports[relay].redelivery.retryStrategy.maxTotal"}},
		"no such transports": {Transport{Type: AMQP, Outbox: "relay", FailureTransport: "failed"}, nil,
			[]string{
				orders + ".outbox (no transport is named relay)", orders + ".failureTransport (no transport is named failed)",
			}},
		"delays that overflow": {
			Transport{Type: Redis, Retry: RetryStrategy{MaxRetries: DeclaredCount(60)}}, nil,
			[]string{orders + ".redelivery.retryStrategy.maxDelay"},
		},
		"redelivery overflows": {
			Transport{Type: Doctrine, LostAcks: DeclaredCount(math.MaxInt64)}, nil, []string{orders + ".redelivery.window"},
		},
		"first delay overflows": {
			Transport{Type: AMQP, Retry: RetryStrategy{Delay: Declared(math.MaxInt64)}}, nil,
			[]string{orders + ".redelivery.window", orders + ".redelivery.retryStrategy.maxDelay"},
		},
		"wake-ups overflow": {
			Transport{
				Type: Doctrine, Retry: RetryStrategy{MaxRetries: DeclaredCount(1_000_000_000), MaxDelay: Declared(second)},
			}, nil, []string{orders + ".redelivery.window"},
		},
		"sum overflows": {
			Transport{Type: Redis, MaxDowntime: Declared(math.MaxInt64 - hour)}, nil, []string{orders + ".redelivery.window"},
		},
		"declared window overflows": {
			Transport{Type: Redis, Window: Declared(math.MaxInt64)}, nil,
			[]string{orders + ".redelivery.window (too long)"},
		},
		"failure transport overflows": {
			Transport{Type: Redis, FailureTransport: "failed"},
			[]Transport{at("failed", Transport{Type: SQS, MaxAge: Declared(math.MaxInt64)})},
			[]string{"spec.transports[failed].redelivery.window"},
		},
		"huge window of another hop": {Transport{
			Type: Custom, Window: Declared(hour), FailureTransport: "failed",
		}, []Transport{at("failed", Transport{Type: Custom, Window: Declared(2562047 * hour)})},
			[]string{"spec.transports[failed].redelivery.window (too long)"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			w := windowIn(at("orders", test.transport), test.others...)
			if w.Bounded || w.Duration != 0 || !slices.Equal(w.Undeclared, test.want) {
				t.Errorf("got %+v\nwant unbounded for %q", w, test.want)
			}
		})
	}
}

func TestWindow_UnboundedListsKnownTerms(t *testing.T) {
	got := windowIn(at("orders",
		Transport{Type: Redis, Outbox: "relay", FailureTransport: "failed", Retry: RetryStrategy{Service: "app.retry"}}),
		at("relay", Transport{Type: Beanstalkd}), at("failed", Transport{Type: SQS}))
	want := []Term{
		term(TermHandling, 2*minute, OriginDefault),
		term(TermRedelivery, 90*second, OriginDefault, "relay"),
		term(TermRetries, 7700*time.Millisecond, OriginDefault, "relay"),
		term(TermRedelivery, 15600*second, OriginDefault),
		term(TermRedelivery, 12*hour+9*minute, OriginDefault, "failed"),
		term(TermRetries, 10*second, OriginDefault, "failed"),
		term(TermDowntime, 24*hour, OriginDefault),
	}
	if got.Bounded || !slices.Equal(got.Terms, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
}
