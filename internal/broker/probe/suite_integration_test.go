//go:build integration

package probe_test

import (
	"encoding/json"
	"errors"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/tlscert"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestMain(m *testing.M) {
	code := pgtest.Main(m, pgtest.Options{})
	brokers.StopShared()
	os.Exit(code)
}

func newTarget(t testing.TB, transportType redelivery.Type, url string, place probe.Place) probe.Target {
	t.Helper()
	return must.Get(probe.NewTarget("orders", transportType, url, place)).Or(t)
}

// retryTimeout is how long tests wait for a server that is slow or has no statistics yet.
const retryTimeout = time.Minute

// isTimeout reports whether a probe timed out, which a healthy server can cause on a busy machine.
func isTimeout(err error) bool {
	var failure *queuestate.Failure
	return errors.As(err, &failure) && (failure.Reason == probe.ReasonNoAnswer ||
		strings.Contains(failure.Message, "no answer in time"))
}

// mustProbe probes target and retries after timeouts.
func mustProbe(t testing.TB, target probe.Target) queuestate.Observation {
	t.Helper()
	return mustProbeAfter(t, func() {}, target)
}

// mustProbeAfter is like mustProbe, but calls prepare before each attempt.
func mustProbeAfter(t testing.TB, prepare func(), target probe.Target) (seen queuestate.Observation) {
	t.Helper()
	var err error
	wait.Within(retryTimeout, 100*time.Millisecond, func() bool {
		prepare()
		seen, err = probe.Probe(t.Context(), target)
		return !isTimeout(err) && !slices.ContainsFunc(seen.Gaps, func(gap string) bool { return strings.Contains(gap, "within 1s") })
	})
	must.Succeed(t, err)
	return seen
}

// mustFail waits for a failure with the given reason whose message contains all of words.
// A busy broker may fail differently at first.
func mustFail(t testing.TB, target probe.Target, reason string, words ...string) {
	t.Helper()
	var (
		seen    queuestate.Observation
		err     error
		failure *queuestate.Failure
	)
	if reason == probe.ReasonNoAnswer {
		target = withShortTimeout(target)
	}
	wait.Within(retryTimeout, 100*time.Millisecond, func() bool {
		seen, err = probe.Probe(t.Context(), target)
		if !errors.As(err, &failure) {
			return true
		}
		isWanted := failure.Reason == reason &&
			!slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(failure.Message, word) })
		// A connection reset can overtake a TLS alert.
		wasReset := reason == probe.ReasonTLSFailed && failure.Reason == probe.ReasonUnreachable
		return isWanted || !wasReset && !isTimeout(err) && failure.Reason != probe.ReasonUnexpectedError
	})
	if failure == nil || err == nil {
		t.Fatalf("got %s and error %v, want reason %s", formatObservation(seen), err, reason)
	}
	if failure.Reason != reason {
		t.Errorf("reason %s (%s), want %s", failure.Reason, failure.Message, reason)
	}
	must.Contain(t, failure.Message, words...)
	if strings.Contains(failure.Message, "hunter2") {
		t.Errorf("the message contains a password: %s", failure.Message)
	}
}

// mustObserve requires the observations to be equal.
func mustObserve(t testing.TB, seen, want queuestate.Observation) {
	t.Helper()
	must.Equal(t, formatObservation(seen), formatObservation(want), "observation")
}

func formatObservation(seen queuestate.Observation) string {
	text, err := json.MarshalIndent(seen, "", " ")
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// probeWithinLimits probes target and requires it to take under a second and allocate under 20 MB. It
// repeats a slow probe: a busy machine delays some attempts, but an expensive probe is always slow.
func probeWithinLimits(t testing.TB, target probe.Target) queuestate.Observation {
	t.Helper()
	var (
		before, after runtime.MemStats
		took          time.Duration
		seen          queuestate.Observation
		err           error
	)
	wait.Within(retryTimeout, 100*time.Millisecond, func() bool {
		runtime.ReadMemStats(&before)
		started := time.Now()
		seen, err = probe.Probe(t.Context(), target)
		took = time.Since(started)
		runtime.ReadMemStats(&after)
		return !isTimeout(err) && took <= time.Second
	})
	must.Succeed(t, err)
	if used := after.TotalAlloc - before.TotalAlloc; took > time.Second || used > 20<<20 {
		t.Errorf("took %s and %d bytes, want under 1 s and 20 MB", took, used)
	}
	return seen
}

func newDatabase(t testing.TB) string {
	t.Helper()
	return pgtest.Shared(t).NewDatabase(t)
}

// withCA returns a copy of target that trusts the CA, which may be nil.
func withCA(target probe.Target, ca []byte) probe.Target {
	target.CA = tlscert.ParseCABundle(ca)
	return target
}

// shortTimeout replaces the probe timeout for servers that never respond.
const shortTimeout = 300 * time.Millisecond

func withShortTimeout(target probe.Target) probe.Target {
	target.Timeout = shortTimeout
	target.Limits.ConnectTimeout = shortTimeout
	return target
}

const (
	untrustedCA = "an untrusted CA"
	caField     = "observe.caSecretRef"
)
