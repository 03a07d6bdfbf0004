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
var fixedHistorySeeds = []uint64{1, 2, 3, 4, 5, 6, 111}

// If either of these environment variables is set, consecutive seeds replace the fixed seeds.
const (
	historySeedVariable  = "HISTORY_SEED"  // the first seed; random by default
	historyCountVariable = "HISTORY_COUNT" // the number of seeds; 1 by default
)

func TestHistory_ScriptedLeavesNoTrace(t *testing.T) {
	t.Parallel()
	for name, h := range map[string]history{
		"cron returns after eight days": {setup: setup{first: byCron}, actions: []action{waitDays(1), move, waitDays(8), move}},
		"a transport is added after a trial": {
			setup: setup{first: byOperator}, actions: []action{trial}, later: addRabbitMQ,
		},
		"Symfony deletes early after a rename": {
			setup: setup{first: byOperator}, actions: []action{waitDays(1), rename}, later: shortenSymfonyRetention,
		},
		"Symfony deletes early, and there is no period": {
			setup: setup{first: byOperator, noPeriod: true}, actions: []action{trial}, later: shortenSymfonyRetention,
		},
		"cron has a typo and no period":    {setup: setup{first: byCron, noPeriod: true}, actions: []action{waitDays(2), typoAndRevert}},
		"the old resource stays suspended": {setup: setup{first: byOperator}, actions: []action{waitDays(2), suspendAndReplace}},
		"a trial has no failure transport": {setup: setup{first: byCron}, actions: []action{unboundedTrial}},
		"cron has a typo":                  {setup: setup{first: byCron}, actions: []action{waitDays(2), typoAndRevert}},
		"a resource has a typo":            {setup: setup{first: byOperator}, actions: []action{waitDays(2), typoAndRevert}},
		"cron has a typo in its first run": {setup: setup{first: byCron}, actions: []action{typoAndRevert}},
		"transports change beside a suspended resource": {
			setup: setup{first: byOperator}, actions: []action{waitDays(1), suspendAndReplace, removeTransport, addTransport},
		},
		"cron gains and loses a transport": {
			setup: setup{first: byCron}, actions: []action{waitDays(1), addTransport, waitDays(2), removeTransport},
		},
		"a resource loses a transport after a trial": {
			setup: setup{first: byOperator}, actions: []action{trial, removeTransport}, later: shortenSymfonyRetention,
		},
		"the records of a removed transport are deleted": {
			setup: setup{first: byOperator, noPeriod: true}, actions: []action{removeTransport, deleteRemovedRecords},
		},
		"the inbox is enabled after the first runs": {
			setup: setup{first: byOperator, inboxOff: true}, actions: []action{waitDays(2), enableInbox},
		},
		"the inbox is enabled after a trial": {
			setup: setup{first: byCron, inboxOff: true}, actions: []action{trial, waitDays(1), enableInbox},
		},
		"a dump is restored after a trial": {
			setup: setup{first: byCron}, actions: []action{waitDays(1), trial, dumpAndRestore},
		},
		"cron follows a trial with a long window":       {setup: setup{first: byCron}, actions: []action{longTrial}},
		"a resource follows a trial with a long window": {setup: setup{first: byOperator}, actions: []action{longTrial}},
		"messages make two trips":                       {setup: setup{first: byCron, redis: true}, actions: []action{twoTrips}},
		"a neighbor on another Redis server stops": {
			setup: setup{first: byCron, redis: true}, actions: []action{waitDays(3), neighborStops},
		},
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
	h := history{setup: setup{
		first:    oneOf(random, byCron, byOperator),
		redis:    oneOf(random, false, false, true),
		inboxOff: oneOf(random, false, false, true),
	}}
	choices := []action{
		trial, unboundedTrial, rename, move, suspendAndReplace, suspendAndResume, typoAndRevert,
		deleteAndReinstall, deletePaused, dumpAndRestore, addTransport, removeTransport, deleteRemovedRecords,
	}
	if h.redis {
		choices = append(choices, neighborStops, twoTrips)
	}
	count := 2 + random.IntN(4)
	enableAfter := random.IntN(count)
	for i := range count {
		h.actions = append(h.actions, oneOf(random, choices...), waitDays(oneOf(random, 1, 1, 2, 3, 8)))
		if h.inboxOff && i == enableAfter {
			h.actions = append(h.actions, enableInbox)
		}
	}
	h.later = oneOf(random, action{}, addRabbitMQ, shortenSymfonyRetention)
	h.noPeriod = oneOf(random, false, false, true)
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

func TestHistory_RenameLeavesNoTrace(t *testing.T) {
	t.Parallel()
	history{setup: setup{first: byCron}, actions: []action{waitDays(2), rename}}.verify(t)
}

func TestHistory_MoveToCronLeavesNoTrace(t *testing.T) {
	t.Parallel()
	history{setup: setup{first: byOperator}, actions: []action{waitDays(2), move}}.verify(t)
}
