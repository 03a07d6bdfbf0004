//go:build integration && extended

package prunermodel

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// The seeds of make test-all. Add the seed of every failure that a random run finds.
var (
	fixedEpisodeSeeds = []uint64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 191120582088}
	fixedRenewalSeeds = []uint64{1, 689843921291}
)

// If either of these environment variables is set, consecutive seeds replace the fixed seeds.
const (
	seedVariable     = "PRUNER_SEED"     // the first seed; random by default
	episodesVariable = "PRUNER_EPISODES" // the number of seeds; 1 by default
)

// requestedSeeds returns the seeds that the environment requests, or nil if it requests none.
func requestedSeeds(t *testing.T) []uint64 {
	t.Helper()
	if os.Getenv(seedVariable) == "" && os.Getenv(episodesVariable) == "" {
		return nil
	}
	first := number(t, seedVariable, rand.Uint64N(1<<40))
	var seeds []uint64
	for offset := range number(t, episodesVariable, 1) {
		seeds = append(seeds, first+offset)
	}
	return seeds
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

// explainReplay logs, if the test fails, how to repeat its seed and which list keeps it as a fixed case.
func explainReplay(t *testing.T, seed uint64, list string) {
	t.Helper()
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("Replay with: %s=%d go test -count=1 -tags integration,extended -run '%s' ./test/prunermodel",
				seedVariable, seed, t.Name())
			t.Logf("To keep this failure as a fixed case, add %d to %s.", seed, list)
		}
	})
}
