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

// Environment variables: how many episodes, and the seed of the first. The next ones have
// the seeds that follow.
const (
	episodesVariable = "PRUNER_EPISODES"
	seedVariable     = "PRUNER_SEED"
)

// defaultEpisodes is what make test plays.
const defaultEpisodes = 50

// hopeless is after how many failed episodes the test ends.
const hopeless = 10

func TestMain(m *testing.M) {
	if os.Getenv(ownProcess) != "" {
		os.Exit(runJob(context.Background(), os.Stdin, os.Stdout))
	}
	os.Exit(m.Run())
}

func TestEpisodes(t *testing.T) {
	count := number(t, episodesVariable, defaultEpisodes)
	first := number(t, seedVariable, rand.Uint64N(1<<40))
	t.Logf("%d episodes from %s=%d", count, seedVariable, first)
	s := must.Get(newStage(t.Context(), pgtest.Run(t, pgtest.Options{Settings: map[string]string{"deadlock_timeout": "50ms"}}))).Or(t)
	failed := 0
	for seed := first; seed < first+count && failed < hopeless; seed++ {
		passed := t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			began := time.Now()
			story, wrong, err := s.play(t.Context(), seed)
			if err == nil && len(wrong) == 0 {
				t.Logf("%.2f s\n%s", time.Since(began).Seconds(), story)
				return
			}
			for _, w := range wrong[:min(len(wrong), 10)] {
				t.Error(w)
			}
			if err != nil {
				t.Error("the episode could not be played: ", err)
			}
			t.Logf("%d complaints; again with %s=%d %s=1\n%s", len(wrong), seedVariable, seed, episodesVariable, story)
		})
		if !passed {
			failed++
		}
	}
	for _, what := range slices.Sorted(maps.Keys(s.met)) {
		t.Logf("%5d %s", s.met[what], what)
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
