//go:build integration

package pruner

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/beside"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
)

func TestARunBesideOthersYieldsToThem(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(30_000, week+time.Hour)
	var r Report
	insertWhile(i, func() { r = i.prune(i.options()) })
	i.expect(r, ResultDone, ReasonCompleted, 30_000)
	if r.YieldedTo != YieldedToOthers || r.YieldedSeconds == 0 {
		t.Errorf("yielded %.3f s to %q, want some time to other sessions", r.YieldedSeconds, r.YieldedTo)
	}
}

// A role that may not see what others do sees that they are at work.
func TestTheServerIsSeenWithoutRights(t *testing.T) {
	i := newInbox(t, "timestamptz")
	reader := i.connect(i.url)
	beside.Run(t, func(ctx context.Context) error {
		_, err := reader.Exec(ctx, "SELECT pg_sleep(600)")
		return err
	})
	i.exec("DROP ROLE IF EXISTS sees_little")
	i.exec("CREATE ROLE sees_little LOGIN PASSWORD 'little'")
	t.Cleanup(func() { i.exec("DROP ROLE sees_little") })
	conn := i.connect(postgres.Shared(t).URLFor("sees_little", "little", i.conn.Config().Database))
	r := newRun(conn, i.options(), nil)
	r.session = must.Get(openSession(t.Context(), conn, r.options)).Or(t)
	for deadline := time.Now().Add(time.Minute); ; {
		seen, err := r.readActivity(t.Context())
		if err != nil || time.Now().After(deadline) {
			t.Fatalf("%+v, %v", seen, err)
		}
		if seen.Active > 0 {
			return
		}
	}
}

// With too long a round trip, no slice would seem to take the server any time, and no pause would follow.
func TestARoundTripThatWasMeasuredInABusyMomentIsCorrected(t *testing.T) {
	i := newInbox(t, "timestamptz")
	s := must.Get(openSession(t.Context(), i.connect(i.url), i.options().withDefaults())).Or(t)
	s.roundTrip = time.Hour
	var one int
	must.Succeed(t, s.read(t.Context(), &one, "SELECT 1"))
	if ofTransaction := s.roundTrip; ofTransaction != s.longest {
		t.Errorf("the round trip is %s after a transaction of %s", ofTransaction, s.longest)
	}
	s.roundTrip = time.Hour
	must.Succeed(t, s.measureRoundTrip(t.Context()))
	if s.roundTrip == time.Hour {
		t.Error("it was measured again, and stayed")
	}
}

func TestARunThatIsBehindSaysHowFar(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(5000, week+time.Hour)
	o := i.options()
	o.BatchSize, o.Pace, o.MaxDuration = 100, new(2*time.Second), 5*time.Second
	r := i.prune(o)
	if r.Reason != ReasonTimeLimit || r.BehindSeconds < 5 || r.YieldedTo != YieldedToPace || !strings.Contains(r.Message, "the rest takes about") {
		t.Errorf("%+v", r)
	}
}
