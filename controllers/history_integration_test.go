//go:build integration

package controllers

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// fixedHistorySeeds are the seeds of make test. Add the seed of every failure that a random run finds.
var fixedHistorySeeds = []uint64{1, 2, 3, 4, 772151628756}

// If either of these environment variables is set, consecutive seeds replace the fixed seeds.
const (
	historySeedVariable  = "HISTORY_SEED"  // the first seed; random by default
	historyCountVariable = "HISTORY_COUNT" // the number of seeds; 1 by default
)

// history is what people do to an installation before they leave it alone.
type history struct {
	// first is the kind of the first writer. It has not run yet when the first action begins.
	first   writerKind
	actions []action
	// later happens once the history should have left no trace. It may be zero.
	later action
}

func (h history) String() string {
	steps := []string{"install " + string(h.first)}
	for _, a := range h.actions {
		steps = append(steps, a.name)
	}
	if h.later.play != nil {
		steps = append(steps, "ten days later, "+h.later.name)
	}
	return strings.Join(steps, "; ")
}

// verify plays the history and checks the invariants. The first invariant, keepsNeededRecords, is
// checked at every run of a writer.
func (h history) verify(t *testing.T) {
	t.Helper()
	t.Log("History:", h)
	site := newInstallation(t, h.first)
	for _, a := range h.actions {
		a.play(site)
	}
	site.leavesNoTrace(h.later)
	site.checkNoticesStop()
}

func TestHistory_ScriptedLeavesNoTrace(t *testing.T) {
	t.Parallel()
	for name, h := range map[string]history{
		"cron is renamed":               {first: byCron, actions: []action{waitDays(2), rename}},
		"the operator moves to cron":    {first: byOperator, actions: []action{waitDays(2), move}},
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
					t.Logf("Replay with: %s=%d go test -count=1 -tags integration -run '%s' ./controllers",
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
