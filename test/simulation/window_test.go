package simulation

import (
	"errors"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/property"
)

// adversaries is the number of Random adversaries per topology, in addition to WorstCase.
const adversaries = 8

// No topology or adversary may cause a redelivery after the window. A failure prints the timeline
// and a seed for -rapid.seed. "make soak" checks more topologies, with random seeds.
func TestWindow_CoversEveryRedelivery(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		transports := topology(t, false)
		for _, window := range redelivery.Require(transports).Windows {
			if window.Covered {
				checkWindow(t, window, transports, rapid.Uint64().Draw(t, "adversary's seed"))
			}
		}
	})
}

func checkWindow(t *rapid.T, window redelivery.Window, transports []redelivery.Transport, seed uint64) {
	route := must.Get(RouteOf(window.Transport, transports)).Or(t)
	if !window.Bounded {
		t.Fatalf("%s: the window is unbounded; undeclared: %v", window.Transport, window.Undeclared)
	}
	for _, handles := range []bool{false, true} {
		route.HandlesRedelivered = handles
		checkResult(t, window, Run(route, WorstCase{}))
		for i := range uint64(adversaries) {
			checkResult(t, window, Run(route, NewRandom(seed+i)))
		}
	}
}

func checkResult(t *rapid.T, window redelivery.Window, result Result) {
	if late := result.Latest() - window.Duration; late > 0 {
		t.Fatalf("%s: a redelivery comes %s after the window of %s:\n%s\n%v",
			window.Transport, late, window.Duration, result, window.Terms)
	}
}

// If all transports share the settings of spec.redelivery, the window must be close to the latest
// redelivery. withUniformSettings removes most cases that the formula overestimates. For RabbitMQ,
// the test subtracts rejectionDelays.
func TestWindow_IsTight(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		transports := withUniformSettings(topology(t, false))
		for _, window := range redelivery.Require(transports).Windows {
			if !window.Covered {
				continue
			}
			route := must.Get(RouteOf(window.Transport, transports)).Or(t)
			result := worstOfBothModes(route)
			needed := window.Duration - rejectionDelays(route)
			if route.entry != route.handlers {
				needed -= 2 * route.handlers.handlerTime // A duplicate from the outbox need not wait for the commit.
			}
			if latest := result.Latest(); float64(needed) > maxWindowRatio*float64(latest) {
				t.Fatalf("%s: the window is %s, the latest redelivery comes %s after the record:\n%s\n%v",
					window.Transport, window.Duration, latest, result, window.Terms)
			}
		}
	})
}

// worstOfBothModes returns the later of the worst cases with and without Route.HandlesRedelivered.
func worstOfBothModes(route Route) Result {
	route.HandlesRedelivered = false
	rejected := Run(route, WorstCase{})
	route.HandlesRedelivered = true
	handled := Run(route, WorstCase{})
	if rejected.Latest() > handled.Latest() {
		return rejected
	}
	return handled
}

// rejectionDelays returns by how much the formula overestimates RabbitMQ. For each lost acknowledgement,
// the formula adds the first retry delay on top of all retries. But a rejected redelivery uses up one of those
// retries, and a handled redelivery has no delay.
func rejectionDelays(route Route) time.Duration {
	var total time.Duration
	for _, s := range route.hops() {
		if !s.opaque && s.rejectsRedelivered() && s.retry.retries > 0 {
			firstDelay := s.effectiveDelay(s.delayOf(0, 0, WorstCase{}))
			total += time.Duration(s.lostAcks) * firstDelay
		}
	}
	return total
}

func withUniformSettings(transports []redelivery.Transport) []redelivery.Transport {
	first := transports[0]
	for i := range transports {
		t := &transports[i]
		t.LostAcks, t.MaxDowntime, t.ReplayWindow = first.LostAcks, first.MaxDowntime, first.ReplayWindow
		t.MaxHandlerTime, t.MaxWorkerHang = first.MaxHandlerTime, first.MaxWorkerHang
		t.Retry.Service, t.Retry.MaxTotal = "", redelivery.Setting{}
		if t.Inbox {
			t.Window = redelivery.Setting{} // The formula does not control a declared window's length.
		}
		if t.Window.IsSet() {
			t.Type = redelivery.Custom // Within a declared window, only timeouts above the default are simulated.
		}
		if !hasBroker(t.Type) {
			t.Type = redelivery.Beanstalkd
		}
	}
	return transports
}

// Endless and unbounded routes have no finite window.
func TestWindow_EndlessRouteIsUnbounded(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		transports := topology(t, true)
		for i := range transports {
			if rapid.IntRange(0, 3).Draw(t, "undeclared") == 3 {
				transports[i].MaxAge, transports[i].Retry.MaxTotal = redelivery.Setting{}, redelivery.Setting{}
			}
		}
		for _, window := range redelivery.Require(transports).Windows {
			if !window.Covered {
				continue
			}
			route, err := RouteOf(window.Transport, transports)
			if err != nil && !errors.Is(err, ErrUndeclared) {
				t.Fatal(err)
			}
			if endless := err != nil || route.Endless(); window.Bounded == endless {
				t.Fatalf("%s: window bounded: %t, route endless: %t (%v): %v",
					window.Transport, window.Bounded, endless, err, window.Undeclared)
			}
		}
	})
}

func declared(d time.Duration) redelivery.Setting { return redelivery.Declared(d) }
