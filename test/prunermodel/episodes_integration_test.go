//go:build integration

package prunermodel

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// Environment variables for the number of episodes and the first of their consecutive seeds.
const (
	episodesVariable = "PRUNER_EPISODES"
	seedVariable     = "PRUNER_SEED"
)

// defaultEpisodes is the number of episodes in make test.
const defaultEpisodes = 10

// maxFailedEpisodes is the number of failed episodes that ends the test.
const maxFailedEpisodes = 10

func TestMain(m *testing.M) {
	if os.Getenv(subprocessVariable) != "" {
		os.Exit(runJob(context.Background(), os.Stdin, os.Stdout))
	}
	os.Exit(m.Run())
}

func TestPrune_MatchesModelInRandomEpisodes(t *testing.T) {
	t.Parallel()
	count := number(t, episodesVariable, defaultEpisodes)
	first := number(t, seedVariable, rand.Uint64N(1<<40))
	t.Logf("%d episodes from %s=%d", count, seedVariable, first)
	s := must.Get(newHarness(t.Context(), pgtest.Run(t, pgtest.Options{Settings: map[string]string{"deadlock_timeout": "50ms"}}))).Or(t)
	failed := 0
	for seed := first; seed < first+count && failed < maxFailedEpisodes; seed++ {
		passed := t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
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
			t.Logf("%d violations; again with %s=%d %s=1\n%s", len(violations), seedVariable, seed, episodesVariable, description)
		})
		if !passed {
			failed++
		}
	}
	for _, what := range slices.Sorted(maps.Keys(s.coverage)) {
		t.Logf("%5d %s", s.coverage[what], what)
	}
}

func number(t *testing.T, variable string, otherwise uint64) uint64 {
	t.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}
