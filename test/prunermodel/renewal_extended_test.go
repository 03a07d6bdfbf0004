//go:build integration && extended

package prunermodel

import (
	"fmt"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestRenewal_KeepsExactlyTheNeededRecords(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{})
	seeds := fixedRenewalSeeds
	if requested := requestedSeeds(t); requested != nil {
		seeds = requested[:1] // one of these episodes takes as long as many of the pruner's
	}
	for _, seed := range seeds {
		for name, d := range map[string]deployment{"doctrine": onDoctrine, "amqp": onAMQP, "suspended": suspended, "no period": noPeriod} {
			t.Run(fmt.Sprint(name, " seed ", seed), func(t *testing.T) {
				t.Parallel()
				explainReplay(t, seed, "fixedRenewalSeeds")
				verifyRenewal(t, newRenewalModel(t, server, d, seed))
			})
		}
	}
}

func TestRenewal_ModelDetectsMutations(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{})
	noRenewal := func(m *renewalModel) { m.options.Renewal = nil }
	for name, test := range map[string]struct {
		deployment deployment
		mutate     func(*renewalModel)
		deletedBy  string
	}{
		"no renewal":            {onDoctrine, noRenewal, "the pruner"},
		"no renewal, suspended": {suspended, noRenewal, "Symfony's GC"},
		"missed deadline":       {onDoctrine, func(m *renewalModel) { m.overrun = 7 * day }, "Symfony's GC"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newRenewalModel(t, server, test.deployment, 1)
			test.mutate(m)
			must.Fail(t, m.play(), test.deletedBy+" deleted")
		})
	}
}

func TestRenewal_ModelDetectsWeakerMarks(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{})
	for name, mutate := range map[string]func(*renewalModel){
		"two marks":       func(m *renewalModel) { m.twoMarks = true },
		"marks too close": func(m *renewalModel) { m.options.Renewal.Rule.Required = day },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newRenewalModel(t, server, onAMQP, 1)
			mutate(m)
			must.Fail(t, m.playEvasion(), "the pruner deleted")
		})
	}
}

func TestRenewal_MatchesModelOnDoctrine(t *testing.T) {
	t.Parallel()
	verifyRenewal(t, newRenewalModel(t, pgtest.Run(t, pgtest.Options{}), onDoctrine, 2))
}

// verifyRenewal plays an episode, and requires that only the needed records remain at its end.
func verifyRenewal(t *testing.T, m *renewalModel) {
	t.Helper()
	must.Succeed(t, m.play())
	t.Logf("retention %s, %d redispatches, %d missed runs", m.options.Retention, m.redispatches, m.missedRuns)
	if m.redispatches == 0 || m.missedRuns == 0 {
		t.Error("the episode lacks a redispatch or an outage")
	}
	m.settle()
	must.Succeed(t, m.checkRecords("the pruner"))
	must.Equal(t, len(m.recordIDs()), len(m.messages), "records left")
}
