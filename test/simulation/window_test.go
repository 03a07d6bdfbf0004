package simulation

import (
	"errors"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

// adversaries is how many random adversaries play each random topology, after the
// one that makes everything late.
const adversaries = 8

// No redelivery comes after the window, whatever the topology and whoever chooses.
// A failure prints the seed: -rapid.seed plays it again, and the story of the redelivery.
// "make soak" tries more topologies than "go test".
func TestNoRedeliveryComesAfterTheWindow(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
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
		t.Fatalf("%s: the window is unbounded, and asks for %v", window.Transport, window.Undeclared)
	}
	checkStory(t, window, Run(route, Latest{}))
	for i := range uint64(adversaries) {
		checkStory(t, window, Run(route, NewRandom(seed+i)))
	}
}

func checkStory(t *rapid.T, window redelivery.Window, story Story) {
	if late := story.Latest() - window.Duration; late > 0 {
		t.Fatalf("%s: a redelivery comes %s after the window of %s:\n%s\n%v", window.Transport, late, window.Duration, story, window.Terms)
	}
}

// Where the same is declared of every transport, as spec.redelivery does, the window is
// hardly longer than the latest redelivery. docs/simulation.md names what is left out here.
func TestWindowIsHardlyLongerThanTheLatestRedelivery(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		transports := alike(topology(t, false))
		for _, window := range redelivery.Require(transports).Windows {
			if !window.Covered {
				continue
			}
			route := must.Get(RouteOf(window.Transport, transports)).Or(t)
			story, needed := Run(route, Latest{}), window.Duration
			if route.entry != route.handlers {
				needed -= 2 * route.handlers.handlerTime // what comes from the outbox need not wait for the commit
			}
			if latest := story.Latest(); float64(needed) > mostOverLatest*float64(latest) {
				t.Fatalf("%s: the window is %s, the latest redelivery comes %s after the proof:\n%s\n%v", window.Transport, window.Duration, latest, story, window.Terms)
			}
		}
	})
}

func alike(transports []redelivery.Transport) []redelivery.Transport {
	first := transports[0]
	for i := range transports {
		t := &transports[i]
		t.LostAcks, t.MaxDowntime, t.ReplayWindow = first.LostAcks, first.MaxDowntime, first.ReplayWindow
		t.MaxHandlerTime, t.MaxWorkerHang = first.MaxHandlerTime, first.MaxWorkerHang
		t.Retry.Service, t.Retry.MaxTotal = "", redelivery.Setting{}
		t.HandlesRedelivered = true
		if t.Inbox {
			t.Window = redelivery.Setting{} // how long a declared one is, is not the formula's
		}
		if t.Window.IsSet() {
			t.Type = redelivery.Custom // The simulator plays only timeouts above the default within a window.
		}
		if !hasBroker(t.Type) {
			t.Type = redelivery.Beanstalkd
		}
	}
	return transports
}

// Endless and unbounded routes have no finite window.
func TestWindowWithoutAnEndIsUnbounded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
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
				t.Fatalf("%s: bounded %t, but without an end %t (%v): %v", window.Transport, window.Bounded, endless, err, window.Undeclared)
			}
		}
	})
}

func declared(d time.Duration) redelivery.Setting { return redelivery.Declared(d) }
