//go:build integration && extended

package prunermodel

import (
	"testing"
)

func TestPrune_MatchesModelInRandomEpisodes(t *testing.T) {
	t.Parallel()
	seeds := requestedSeeds(t)
	if seeds == nil {
		seeds = fixedEpisodeSeeds
	}
	playEpisodes(t, seeds, func(t *testing.T, seed uint64) { explainReplay(t, seed, "fixedEpisodeSeeds") })
}
