package redelivery

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// The expected values are calculated manually:
//   - doctrine: R = 3600 + 60 + 2 = 3662 s, D = 7.7 + 3 * 62 = 193.7 s
//   - amqp without heartbeats: R = 7200 + 1.1 = 7201.1 s, D = 7.7 s
func TestWindow_CountsEveryFailureTransport(t *testing.T) {
	doctrine := func(name, failure string, maxAge time.Duration) Transport {
		return at(name, Transport{Type: Doctrine, FailureTransport: failure, MaxAge: Declared(maxAge)})
	}
	var (
		orders       = at("orders", Transport{Type: AMQP, Outbox: "outbox", FailureTransport: "failed"})
		outbox       = at("outbox", Transport{Type: Doctrine, FailureTransport: "outbox_failed"})
		outboxFailed = doctrine("outbox_failed", "", 240*hour)
		failed       = doctrine("failed", "parked", 48*hour)
		parked       = doctrine("parked", "", 300*hour)
		all          = []Transport{outbox, outboxFailed, failed, parked}
	)
	link := func(failure ...Transport) []Transport { return failure }
	tests := map[string]struct {
		first  Transport
		others []Transport
		want   time.Duration
		chain  []string
	}{
		// 120 + (3662 + 193.7) + (864000 + 193.7 + 3662) + (7201.1 + 7.7) +
		// (172800 + 193.7 + 3662) + (1080000 + 193.7 + 3662) + 86400
		"orders with an outbox, and a chain behind both": {
			orders, all, 2_225_951_600 * time.Millisecond, []string{"outbox_failed", "failed", "parked"},
		},
		// as above with R twice: + 4 * 3662 + 7201.1
		"two lost acknowledgements at each hop": {
			func() Transport { t := orders; t.LostAcks = DeclaredCount(2); return t }(), all,
			2_247_800_700 * time.Millisecond, []string{"outbox_failed", "failed", "parked"},
		},
		// 120 + 90 + 7.7 + 3600 + 90 + 7.7 + 7200 + 86400
		"one link has a declared window: the next one still counts": {
			at("orders", Transport{Type: Beanstalkd, FailureTransport: "first"}),
			link(at("first", Transport{Type: Custom, Window: Declared(hour), FailureTransport: "second"}),
				at("second", Transport{Type: Beanstalkd, MaxAge: Declared(2 * hour)})),
			97_515_400 * time.Millisecond, []string{"first", "second"},
		},
		// 120 + 1800 + (3600 + 90 + 7.7) + 90 + 7.7 + 86400
		"an outbox has a declared window: its failure transport still counts": {
			at("orders", Transport{Type: Beanstalkd, Outbox: "relay"}),
			link(at("relay", Transport{Type: Custom, Window: Declared(30 * minute), FailureTransport: "relay_failed"}),
				at("relay_failed", Transport{Type: Beanstalkd, MaxAge: Declared(hour)})),
			92_115_400 * time.Millisecond, []string{"relay_failed"},
		},
		// 120 + 90 + 7.7 + 2 * (3600 + 90 + 7.7) + 90 + 7.7 + 86400
		"one failure transport behind both counts twice": {
			at("orders", Transport{Type: Beanstalkd, Outbox: "relay", FailureTransport: "failed"}),
			link(at("relay", Transport{Type: Beanstalkd, FailureTransport: "failed"}),
				at("failed", Transport{Type: Beanstalkd, MaxAge: Declared(hour)})),
			94_110_800 * time.Millisecond, []string{"failed", "failed"},
		},
		// 120 + 90 + 7.7 + 3600 + 90 + 7.7 + 86400
		"the global failure transport is its own: the chain ends there": {
			at("orders", Transport{Type: Beanstalkd, FailureTransport: "failed"}),
			link(at("failed", Transport{Type: Beanstalkd, MaxAge: Declared(hour), FailureTransport: "failed"})),
			90_315_400 * time.Millisecond, []string{"failed"},
		},
		// 120 + 90 + 7.7 + 86400
		"a transport that is its own failure transport has none": {
			at("orders", Transport{Type: Beanstalkd, FailureTransport: "orders"}), nil, 86_617_700 * time.Millisecond, nil,
		},
		// 120 + 90 + 7.7 + 86400: a sync transport handles failed messages immediately
		"a failure transport without a broker ends the chain": {
			at("orders", Transport{Type: Beanstalkd, FailureTransport: "now"}),
			link(at("now", Transport{Type: Sync, FailureTransport: "failed"}), at("failed", Transport{Type: Beanstalkd})),
			86_617_700 * time.Millisecond, nil,
		},
		// 120 + 90 + 7.7 + 7.7 + 3600 + 90 + 7.7 + 86400
		"a failure transport that is sync, retries and forwards": {
			at("orders", Transport{Type: Beanstalkd, FailureTransport: "now"}),
			link(at("now", Transport{
				Type: Sync, SyncRetry: true, SyncFailureTransport: true, FailureTransport: "failed",
			}), at("failed", Transport{Type: Beanstalkd, MaxAge: Declared(hour)})),
			90_323_100 * time.Millisecond, []string{"now", "failed"},
		},
		// 120 + 7.7 + 86400
		"sync that retries": {
			at("orders", Transport{Type: Sync, SyncRetry: true, FailureTransport: "failed"}), all,
			86_527_700 * time.Millisecond, nil,
		},
		// 120 + (172800 + 193.7 + 3662) + (1080000 + 193.7 + 3662) + 86400
		"sync with a failure transport": {
			at("orders", Transport{Type: Sync, SyncFailureTransport: true, FailureTransport: "failed"}), all,
			1_347_031_400 * time.Millisecond, []string{"failed", "parked"},
		},
		// the same + 7.7
		"sync with both": {
			at("orders", Transport{
				Type: Sync, SyncRetry: true, SyncFailureTransport: true, FailureTransport: "failed",
			}), all, 1_347_039_100 * time.Millisecond, []string{"failed", "parked"},
		},
		// 120 + 7.7 + 90 + 7.7 + 86400
		"an outbox that is sync and retries": {
			at("orders", Transport{Type: Beanstalkd, Outbox: "now"}),
			link(at("now", Transport{Type: Sync, SyncRetry: true})), 86_625_400 * time.Millisecond, nil,
		},
		// 120 + 3600 + (172800 + 193.7 + 3662) + (1080000 + 193.7 + 3662) + 86400
		"the chain behind a declared window still counts": {
			at("orders", Transport{Type: AMQP, Window: Declared(hour), FailureTransport: "failed"}), all,
			1_350_631_400 * time.Millisecond, []string{"failed", "parked"},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			w := windowIn(test.first, test.others...)
			if !w.Bounded || w.Duration != test.want || !slices.Equal(w.FailureTransports, test.chain) {
				t.Errorf("got %v through %q, want %v through %q: %+v",
					w.Duration, w.FailureTransports, test.want, test.chain, w)
			}
		})
	}
}

func TestWindow_EndlessChainIsUnbounded(t *testing.T) {
	failing := func(name, failure string) Transport {
		return at(name, Transport{Type: Beanstalkd, MaxAge: Declared(hour), FailureTransport: failure})
	}
	aged := func(names ...string) (fields []string) {
		for _, name := range names {
			fields = append(fields, "spec.transports["+name+"].redelivery.maxAge")
		}
		return fields
	}
	without := func(name, failure string) Transport {
		return at(name, Transport{Type: Beanstalkd, FailureTransport: failure})
	}
	tests := map[string]struct {
		first  Transport
		others []Transport
		want   []string
	}{
		"each link without maxAge is named": {
			without("orders", "a"), []Transport{without("a", "b"), without("b", "c"), failing("c", "")}, aged("a", "b"),
		},
		"also behind an outbox": {
			at("orders", Transport{Type: Beanstalkd, Outbox: "relay"}),
			[]Transport{without("relay", "a"), without("a", "b"), without("b", "")}, aged("a", "b"),
		},
		"a cycle behind the transport": {failing("orders", "a"),
			[]Transport{failing("a", "b"), failing("b", "c"), failing("c", "b")},
			[]string{"spec.transports[c].failureTransport without the cycle b -> c -> b"}},
		"a cycle with the transport itself": {failing("orders", "a"), []Transport{failing("a", "orders")},
			[]string{"spec.transports[a].failureTransport without the cycle orders -> a -> orders"}},
		"a cycle behind the outbox": {at("orders", Transport{Type: Beanstalkd, Outbox: "relay"}),
			[]Transport{failing("relay", "a"), failing("a", "relay")},
			[]string{"spec.transports[a].failureTransport without the cycle relay -> a -> relay"}},
		"a cycle and a link without maxAge": {failing("orders", "a"), []Transport{without("a", "b"), failing("b", "a")},
			[]string{aged("a")[0], "spec.transports[b].failureTransport without the cycle a -> b -> a"}},
		"a link that is not declared": {failing("orders", "a"), []Transport{failing("a", "nowhere")},
			[]string{"spec.transports[a].failureTransport (no transport is named nowhere)"}},
		"failure transport with an inbox": {at("failed",
			Transport{Type: Beanstalkd, FailureTransportUndeclared: true}),
			[]Transport{failing("orders", "failed")},
			[]string{
				"spec.transports[failed].inbox: false (if it only holds failed messages)",
			}},
		"sync behind an outbox that is not declared": {at("orders", Transport{Type: Sync, Outbox: "nowhere"}), nil,
			[]string{"spec.transports[orders].outbox (no transport is named nowhere)"}},
		"sync that retries by an opaque service": {at("orders",
			Transport{Type: Sync, SyncRetry: true, Retry: RetryStrategy{Service: "app.retry"}}), nil,
			[]string{"spec.transports[orders].redelivery.retryStrategy.maxTotal"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			w := windowIn(test.first, test.others...)
			if w.Bounded || w.Duration != 0 || !slices.Equal(w.Undeclared, test.want) {
				t.Errorf("got %+v\nwant unbounded for %q", w, test.want)
			}
		})
	}
}

// An outbox and a failure transport keep their own settings where these are larger.
func TestWindow_UsesHopSettings(t *testing.T) {
	var (
		slow    = at("slow", Transport{Type: Beanstalkd, FailureTransport: "failed", MaxHandlerTime: Declared(5 * minute)})
		another = at("another",
			Transport{Type: Beanstalkd, FailureTransport: "failed", Inbox: true, MaxHandlerTime: Declared(9 * minute)})
		failed  = at("failed", Transport{Type: Redis, MaxAge: Declared(hour), MaxPending: DeclaredCount(1)})
		set     = func(t Transport, change func(*Transport)) Transport { change(&t); return t }
		relayed = at("orders", Transport{Type: Beanstalkd, Outbox: "relay"})
		relay   = at("relay", Transport{Type: Redis, MaxPending: DeclaredCount(1)})
	)
	tests := map[string]struct {
		first  Transport
		others []Transport
		want   Term
	}{
		"handlers: of all that fail into it": {
			slow, []Transport{another, failed}, term(TermRedelivery, (3600+60+540)*second, OriginDeclared, "failed"),
		},
		"handlers: its own, when longer": {slow,
			[]Transport{set(failed, func(t *Transport) { t.MaxHandlerTime = Declared(hour) })},
			term(TermRedelivery, (3600+60+3600)*second, OriginDeclared, "failed")},
		"handlers: the transport keeps its own": {
			slow, []Transport{another, failed}, term(TermHandling, 10*minute, OriginDeclared),
		},
		"handlers: none run in the relay of a broker": {set(relayed,
			func(t *Transport) { t.MaxHandlerTime = Declared(hour) }), []Transport{relay},
			term(TermRedelivery, (3600+60+60)*second, OriginDeclared, "relay")},
		"handlers: those of sync run in the relay": {set(relayed,
			func(t *Transport) { t.MaxHandlerTime, t.Type = Declared(hour), Sync }), []Transport{relay},
			term(TermRedelivery, (3600+60+3600)*second, OriginDeclared, "relay")},
		"lost acknowledgements: the transport's": {set(slow, func(t *Transport) { t.LostAcks = DeclaredCount(3) }),
			[]Transport{failed},
			term(TermRedelivery, 3*(3600+60+300)*second, OriginDeclared, "failed")},
		"lost acknowledgements: the hop's, when more": {slow,
			[]Transport{set(failed, func(t *Transport) { t.LostAcks = DeclaredCount(2) })},
			term(TermRedelivery, 2*(3600+60+300)*second, OriginDeclared, "failed")},
		"lost acknowledgements: not the hop's at the transport": {slow,
			[]Transport{set(failed, func(t *Transport) { t.LostAcks = DeclaredCount(2) })},
			term(TermRedelivery, 90*second, OriginDefault)},
		"downtime: the longest on the way": {
			slow, []Transport{set(failed, func(t *Transport) { t.MaxDowntime = Declared(72 * hour) })},
			term(TermDowntime, 72*hour, OriginDeclared),
		},
		"downtime: of the outbox": {
			relayed, []Transport{set(relay, func(t *Transport) { t.MaxDowntime = Declared(72 * hour) })},
			term(TermDowntime, 72*hour, OriginDeclared),
		},
		"downtime: not a shorter one": {
			relayed, []Transport{set(relay, func(t *Transport) { t.MaxDowntime = Declared(hour) })},
			term(TermDowntime, 24*hour, OriginDefault),
		},
		"replay: the longest on the way": {
			relayed, []Transport{set(relay, func(t *Transport) { t.ReplayWindow = Declared(7 * hour) })},
			term(TermReplay, 7*hour, OriginDeclared),
		},
		"rejections: the hop's own retry strategy": {at("orders", Transport{Type: Beanstalkd, FailureTransport: "dead"}),
			[]Transport{
				at("dead", Transport{
					Type: AMQP, Heartbeat: Declared(20 * second), MaxAge: Declared(hour),
					Retry: RetryStrategy{MaxRetries: DeclaredCount(0)},
				}),
			},
			term(TermRedelivery, minute, OriginDeclared, "dead")},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if w := windowIn(test.first, test.others...); !w.Bounded || !slices.Contains(w.Terms, test.want) {
				t.Errorf("got %+v, want it to contain %+v", w, test.want)
			}
		})
	}
}

// Symfony finds a message's record only when retrying from the first failure transport.
func TestUnprotectedRetries_StartAtSecondFailureTransport(t *testing.T) {
	link := func(name, failure string) Transport {
		return at(name, Transport{Type: Doctrine, FailureTransport: failure, MaxAge: Declared(hour)})
	}
	transports := []Transport{link("orders", "first"), link("first", "second"), link("second", "third"), link("third", "")}
	for n, want := range [][]string{{"second", "third"}, {"third"}, nil, nil} {
		if window := Require(transports).Windows[n]; !slices.Equal(window.UnprotectedRetries(), want) {
			t.Errorf("from %v a message of %s is handled again, want %v", window.UnprotectedRetries(), window.Transport, want)
		}
	}
}

func TestWindow_UndeclaredFailureTransportIsUnbounded(t *testing.T) {
	for transportType, bounded := range map[Type]bool{AMQP: false, Sync: true} {
		transport := at("orders", Transport{Type: transportType, Inbox: true, FailureTransportUndeclared: true})
		if requirement := Require([]Transport{transport}); requirement.Bounded != bounded ||
			len(requirement.Undeclared) > 0 == bounded {
			t.Errorf("%s: bounded is %t, undeclared are %q", transportType, requirement.Bounded, requirement.Undeclared)
		}
	}
}

func TestRequire_FlagsInboxOnFailureTransport(t *testing.T) {
	failed := at("failed", Transport{Type: AMQP, Inbox: true, FailureTransportUndeclared: true})
	window := windowIn(failed, at("orders", Transport{Type: AMQP, FailureTransport: "failed"}))
	if !slices.ContainsFunc(window.Undeclared, func(field string) bool {
		return strings.HasPrefix(field, "spec.transports[failed].inbox: false")
	}) {
		t.Errorf("undeclared are %q", window.Undeclared)
	}
}

func TestRoutes_MatchTheWindows(t *testing.T) {
	transports := []Transport{
		{Name: "orders", Type: AMQP, Inbox: true, Outbox: "outbox", FailureTransport: "failed"},
		{Name: "mails", Type: Redis, FailureTransport: "failed"},
		{Name: "outbox", Type: Doctrine, FailureTransport: "parked"},
		{Name: "failed", Type: Doctrine, FailureTransport: "parked"},
		{Name: "parked", Type: Doctrine},
	}
	routes := Routes(transports)
	must.EqualList(t, routes[0].FailureTransports, []string{"parked", "failed", "parked"})
	for i, window := range Require(transports).Windows {
		must.EqualList(t, routes[i].FailureTransports, window.FailureTransports)
		must.Equal(t, routes[i].Counts(), window.Counts(), window.Transport)
	}
}
