package simulation

import (
	"fmt"
	"slices"
	"time"

	"pgregory.net/rapid"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// withBroker and inProcessTypes partition the transport types, excluding Custom.
var withBroker, inProcessTypes = func() (with, without []redelivery.Type) {
	for _, transportType := range redelivery.Types() {
		switch {
		case transportType == redelivery.Custom:
		case transportType.HasBroker():
			with = append(with, transportType)
		default:
			without = append(without, transportType)
		}
	}
	return with, without
}()

// topology draws one or two inbox transports, an outbox that they may use, and up to four failure
// transports. A failure transport may forward to a later one or, if cycles is set, to an earlier
// one.
func topology(t *rapid.T, cycles bool) []redelivery.Transport {
	failures := make([]string, rapid.IntRange(0, 4).Draw(t, "failure transports"))
	for i := range failures {
		failures[i] = fmt.Sprintf("failed%d", i+1)
	}
	var all []redelivery.Transport
	for _, name := range []string{"orders", "mails"}[:rapid.IntRange(1, 2).Draw(t, "transports")] {
		kind := rapid.SampledFrom(slices.Concat(inProcessTypes, withBroker)).Draw(t, "type")
		main := transport(t, name, kind)
		main.Inbox = true
		if rapid.IntRange(0, 9).Draw(t, "windowDeclared") == 9 { // The window includes the handler time.
			main.Window = redelivery.Declared(or(main.MaxHandlerTime, maxHandlerTime) + span(t, "window", 10*24*time.Hour))
		}
		main.FailureTransport = firstOf(t, failures)
		main.Outbox = oneOf(t, []string{"outbox"})
		all = append(all, main)
	}
	outbox := link(t, "outbox")
	outbox.FailureTransport = firstOf(t, failures)
	all = append(all, outbox)
	for i, name := range failures {
		failure := link(t, name)
		if !failure.Window.IsSet() || rapid.Bool().Draw(t, "maxAge with a window") {
			failure.MaxAge = redelivery.Declared(span(t, "maxAge", 30*24*time.Hour))
		}
		next := slices.Clone(failures[i+1:])
		if cycles {
			next = append(next, failures[:i]...)
		}
		failure.FailureTransport = firstOf(t, next)
		all = append(all, failure)
	}
	return all
}

// link draws an outbox or a failure transport. A custom transport always gets a declared window.
func link(t *rapid.T, name string) redelivery.Transport {
	drawn := transport(t, name, rapid.SampledFrom(append([]redelivery.Type{redelivery.Custom}, withBroker...)).Draw(t, "type"))
	if drawn.Type == redelivery.Custom || rapid.IntRange(0, 9).Draw(t, "windowDeclared") == 9 {
		drawn.Window = redelivery.Declared(span(t, "window", 10*24*time.Hour))
	}
	return drawn
}

func transport(t *rapid.T, name string, kind redelivery.Type) redelivery.Transport {
	return redelivery.Transport{
		Name: name, Path: "spec.transports[" + name + "]", Type: kind,
		RedeliverTimeout:     setting(t, "redeliverTimeout", 12*time.Hour),
		CheckDelayedInterval: setting(t, "checkDelayedInterval", 30*time.Minute),
		ClaimInterval:        setting(t, "claimInterval", 10*time.Minute),
		MaxPending:           count(t, "maxPending", 1, 300),
		ConsumerTimeout:      setting(t, "consumerTimeout", 6*time.Hour),
		Heartbeat:            setting(t, "heartbeat", 10*time.Minute),
		VisibilityTimeout:    setting(t, "visibilityTimeout", 12*time.Hour),
		TTR:                  setting(t, "ttr", 12*time.Hour),
		LostAcks:             count(t, "lostAcks", 1, 4),
		MaxDowntime:          setting(t, "maxDowntime", 5*24*time.Hour),
		ReplayWindow:         setting(t, "replayWindow", 5*24*time.Hour),
		MaxHandlerTime:       setting(t, "maxHandlerTime", 2*time.Hour),
		MaxWorkerHang:        setting(t, "maxWorkerHang", 12*time.Hour),
		SyncRetry:            rapid.Bool().Draw(t, "syncRetry") && kind == redelivery.Sync,
		SyncFailureTransport: rapid.Bool().Draw(t, "syncFailureTransport") && kind == redelivery.Sync,
		Retry:                strategy(t),
	}
}

func strategy(t *rapid.T) redelivery.RetryStrategy {
	drawn := redelivery.RetryStrategy{
		MaxRetries: count(t, "maxRetries", 0, 6),
		Delay:      setting(t, "delay", time.Hour),
		MaxDelay:   setting(t, "maxDelay", 12*time.Hour),
		Multiplier: ratio(t, "multiplier", 1_000_000_000, 4_000_000_000),
		Jitter:     ratio(t, "jitter", 0, 1_000_000_000),
	}
	if rapid.IntRange(0, 4).Draw(t, "service") == 4 {
		drawn.Service = "app.retry"
		drawn.MaxTotal = redelivery.Declared(span(t, "maxTotal", 24*time.Hour))
		drawn.MaxRetries = redelivery.DeclaredCount(rapid.Int64Range(0, 6).Draw(t, "maxRetries of the service"))
	}
	return drawn
}

// setting draws a duration that is unset half of the time.
func setting(t *rapid.T, name string, upper time.Duration) redelivery.Setting {
	if !rapid.Bool().Draw(t, name+" is declared") {
		return redelivery.Setting{}
	}
	return redelivery.Declared(span(t, name, upper))
}

// span draws a duration in whole milliseconds. rapid favors small values.
func span(t *rapid.T, name string, upper time.Duration) time.Duration {
	return time.Duration(rapid.Int64Range(0, upper.Milliseconds()).Draw(t, name)) * time.Millisecond
}

func count(t *rapid.T, name string, lower, upper int64) redelivery.Count {
	if !rapid.Bool().Draw(t, name+" is declared") {
		return redelivery.Count{}
	}
	return redelivery.DeclaredCount(rapid.Int64Range(lower, upper).Draw(t, name))
}

func ratio(t *rapid.T, name string, lower, upper redelivery.Ratio) *redelivery.Ratio {
	if !rapid.Bool().Draw(t, name+" is declared") {
		return nil
	}
	drawn := rapid.Custom(func(t *rapid.T) redelivery.Ratio {
		if rapid.Bool().Draw(t, "round") { // Real configurations use round values.
			return redelivery.Ratio(rapid.Int64Range(int64(lower)/100_000_000, int64(upper)/100_000_000).Draw(t,
				"tenths") * 100_000_000)
		}
		return redelivery.Ratio(rapid.Int64Range(int64(lower), int64(upper)).Draw(t, "billionths"))
	}).Draw(t, name)
	return &drawn
}

// firstOf is like oneOf but favors the first name, to produce long chains.
func firstOf(t *rapid.T, names []string) string {
	if len(names) > 0 && rapid.Bool().Draw(t, "the first") {
		return names[0]
	}
	return oneOf(t, names)
}

// oneOf draws one of the names, or "" for none.
func oneOf(t *rapid.T, names []string) string {
	return rapid.SampledFrom(append([]string{""}, names...)).Draw(t, "one of")
}
