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
	fixedRenewalSeeds = []uint64{1}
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
