//go:build integration

package prunermodel

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// maxFailedEpisodes is the number of failed episodes that ends the test.
const maxFailedEpisodes = 10

func TestMain(m *testing.M) {
	if os.Getenv(subprocessVariable) != "" {
		os.Exit(runJob(context.Background(), os.Stdin, os.Stdout))
	}
	os.Exit(m.Run())
}

// The episodes of these seeds have locks and a trigger, but no crash.
func TestPrune_MatchesModelWithoutCrashes(t *testing.T) {
	t.Parallel()
	playEpisodes(t, []uint64{2, 7, 8}, func(*testing.T, uint64) {})
}

// playEpisodes plays each seed in a subtest, which begins with a call of onStart.
func playEpisodes(t *testing.T, seeds []uint64, onStart func(t *testing.T, seed uint64)) {
	t.Helper()
	s := must.Get(newHarness(t.Context(), pgtest.Run(t, pgtest.Options{Settings: map[string]string{"deadlock_timeout": "50ms"}}))).Or(t)
	failed := 0
	for _, seed := range seeds {
		if failed == maxFailedEpisodes {
			break
		}
		passed := t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			onStart(t, seed)
			began := time.Now()
			description, violations, err := s.play(t.Context(), seed)
			if err == nil && len(violations) == 0 {
				t.Logf("%.2f s\n%s", time.Since(began).Seconds(), description)
				return
			}
			for _, w := range violations[:min(len(violations), 10)] {
				t.Error(w)
			}
			if err != nil {
				t.Error("the episode could not be played: ", err)
			}
			t.Logf("%d violations\n%s", len(violations), description)
		})
		if !passed {
			failed++
		}
	}
	for _, what := range slices.Sorted(maps.Keys(s.coverage)) {
		t.Logf("%5d %s", s.coverage[what], what)
	}
}
