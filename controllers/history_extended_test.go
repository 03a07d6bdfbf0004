//go:build integration && extended

package controllers

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// fixedHistorySeeds are the seeds of make test-all. Add the seed of every failure that a random run finds.
var fixedHistorySeeds = []uint64{1, 2, 3, 4, 772151628756}

// If either of these environment variables is set, consecutive seeds replace the fixed seeds.
const (
	historySeedVariable  = "HISTORY_SEED"  // the first seed; random by default
	historyCountVariable = "HISTORY_COUNT" // the number of seeds; 1 by default
)

func TestHistory_ScriptedLeavesNoTrace(t *testing.T) {
	t.Parallel()
	for name, h := range map[string]history{
		"cron returns after eight days": {first: byCron, actions: []action{waitDays(1), move, waitDays(8), move}},
		"a transport is added after a trial": {
			first: byOperator, actions: []action{trial}, later: addRabbitMQ,
		},
		"Symfony deletes early after a rename": {
			first: byOperator, actions: []action{waitDays(1), rename}, later: shortenSymfonyRetention,
		},
		"the old resource stays suspended": {first: byOperator, actions: []action{waitDays(2), suspendAndReplace}},
		"a dry run stays beside cron":      {first: byCron, actions: []action{waitDays(2), addDryRun}},
		"a trial has no failure transport": {first: byCron, actions: []action{unboundedTrial}},
		"cron has a typo":                  {first: byCron, actions: []action{waitDays(2), typoAndRevert}},
		"a resource has a typo":            {first: byOperator, actions: []action{waitDays(2), typoAndRevert}},
		"cron has a typo in its first run": {first: byCron, actions: []action{typoAndRevert}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h.verify(t)
		})
	}
}

func TestHistory_RandomLeavesNoTrace(t *testing.T) {
	t.Parallel()
	for _, seed := range historySeeds(t) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			t.Cleanup(func() {
				if t.Failed() {
					t.Logf("Replay with: %s=%d go test -count=1 -tags integration,extended -run '%s' ./controllers",
						historySeedVariable, seed, t.Name())
					t.Logf("To keep this failure as a fixed case, add %d to fixedHistorySeeds.", seed)
				}
			})
			randomHistory(seed).verify(t)
		})
	}
}

// randomHistory returns two to five actions. The active writer runs for at least a day after each, so
// that two pauses cannot add up to a missed deadline.
func randomHistory(seed uint64) history {
	random := rand.New(rand.NewPCG(seed, 0))
	h := history{first: oneOf(random, byCron, byOperator)}
	for range 2 + random.IntN(4) {
		next := oneOf(random, trial, unboundedTrial, rename, move, suspendAndReplace, addDryRun,
			suspendAndResume, dryRunAndResume, typoAndRevert, deleteAndReinstall, deletePaused)
		h.actions = append(h.actions, next, waitDays(oneOf(random, 1, 1, 2, 3, 8)))
	}
	h.later = oneOf(random, action{}, addRabbitMQ, shortenSymfonyRetention)
	return h
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// historySeeds returns the seeds that the environment requests, or else the fixed seeds.
func historySeeds(t *testing.T) (seeds []uint64) {
	t.Helper()
	if os.Getenv(historySeedVariable) == "" && os.Getenv(historyCountVariable) == "" {
		return fixedHistorySeeds
	}
	number := func(variable string, otherwise uint64) uint64 {
		if text := os.Getenv(variable); text != "" {
			return must.Get(strconv.ParseUint(text, 10, 64)).Or(t)
		}
		return otherwise
	}
	first := number(historySeedVariable, rand.Uint64N(1<<40))
	for offset := range number(historyCountVariable, 1) {
		seeds = append(seeds, first+offset)
	}
	return seeds
}
