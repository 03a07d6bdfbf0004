//go:build integration && extended

package probe_test

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

// awaitObservation probes until the counts match. Broker statistics lag, and a new queue has none at first.
func awaitObservation(t testing.TB, target probe.Target, want queuestate.Observation) {
	t.Helper()
	var seen queuestate.Observation
	var err error
	wait.Within(retryTimeout, 100*time.Millisecond, func() bool {
		seen, err = probe.Probe(t.Context(), target)
		return err == nil && formatObservation(seen) == formatObservation(want)
	})
	must.Succeed(t, err)
	mustObserve(t, seen, want)
}
