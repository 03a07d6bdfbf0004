//go:build integration

package pruner

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/beside"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestPrune_YieldsToOtherSessions(t *testing.T) {
	i := symfonyLayout.newInbox(t, "timestamptz")
	i.fill(30_000, week+time.Hour)
	var r Report
	insertWhile(i, func() { r = i.prune(i.options()) })
	i.expect(r, ResultDone, ReasonCompleted, 30_000)
	if r.YieldedTo != YieldedToOthers || r.YieldedSeconds == 0 {
		t.Errorf("yielded %.3f s to %q, want some time to other sessions", r.YieldedSeconds, r.YieldedTo)
	}
}

func TestReadActivity_NeedsNoPrivileges(t *testing.T) {
	i := symfonyLayout.newInbox(t, "timestamptz")
	reader := i.connect(i.url)
	beside.Run(t, func(ctx context.Context) error {
		_, err := reader.Exec(ctx, "SELECT pg_sleep(600)")
		return err
	})
	i.exec("DROP ROLE IF EXISTS sees_little")
	i.exec("CREATE ROLE sees_little LOGIN PASSWORD 'little'")
	t.Cleanup(func() { i.exec("DROP ROLE sees_little") })
	conn := i.connect(pgtest.Shared(t).URLFor("sees_little", "little", i.conn.Config().Database))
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

// An overestimate would make batches look free, so that the run would never pause.
func TestSession_CorrectsOverestimatedRoundTrip(t *testing.T) {
	i := symfonyLayout.newInbox(t, "timestamptz")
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
		t.Error("the round trip was not updated")
	}
}

func TestPrune_EstimatesRemainingTime(t *testing.T) {
	i := symfonyLayout.newInbox(t, "timestamptz")
	i.fill(5000, week+time.Hour)
	o := i.options()
	o.BatchSize, o.Pace, o.MaxDuration = 100, new(2*time.Second), 5*time.Second
	r := i.prune(o)
	if r.Reason != ReasonTimeLimit || r.BehindSeconds < 5 || r.YieldedTo != YieldedToPace || !strings.Contains(r.Message, "the rest takes about") {
		t.Errorf("%+v", r)
	}
}

func TestPrune_WaitsForLaggingReplica(t *testing.T) {
	i := symfonyLayout.newInbox(t, "timestamptz")
	i.fill(3000, week+time.Hour)
	replica := pgtest.Shared(t).RunReplica(t, pgtest.Options{})
	follower := i.connect(replica.URL("postgres"))
	pgtest.Execute(t, follower, "SELECT pg_wal_replay_pause()")
	o := i.options()
	o.BatchSize, o.MaxReplicaLag, o.MaxDuration = 200, 500*time.Millisecond, 4*time.Second
	o.Pace = new(300 * time.Millisecond)
	r := i.prune(o)
	if r.Result != ResultTimeLimit || r.Reason != ReasonReplicaLag || r.YieldedSeconds == 0 {
		t.Errorf("with a paused replica: %+v", r)
	}
	execLater(t, time.Second, follower, "SELECT pg_wal_replay_resume()")
	o.MaxDuration = time.Minute
	if r = i.prune(o); r.Result != ResultDone {
		t.Errorf("after the replica resumed: %+v", r)
	}

	i.url = i.as("GRANT SELECT, DELETE ON messenger_inbox TO {role}").URL
	r = i.prune(o)
	i.expect(r, ResultRefused, postgres.ReasonPermissionDenied, 0)
	must.Say(t, r.Message, "pg_monitor")
}

func TestPrune_WaitsForInactiveReplicationSlot(t *testing.T) {
	i := newInboxAt(t, pgtest.Run(t, pgtest.Options{}).URL("postgres"), defaultContract, "timestamptz")
	i.fill(3000, week+time.Hour)
	i.exec("SELECT pg_create_physical_replication_slot('away', true)")
	o := i.options()
	o.BatchSize, o.MaxReplicaLag, o.MaxDuration, o.Pace = 200, 500*time.Millisecond, 4*time.Second, new(300*time.Millisecond)
	r := i.prune(o)
	if r.Result != ResultTimeLimit || r.Reason != ReasonReplicaLag {
		t.Errorf("with an inactive slot: %+v", r)
	}
	must.Say(t, r.Message, "pg_replication_slots")
	i.exec("SELECT pg_drop_replication_slot('away')")
	o.MaxDuration = time.Minute
	must.Equal(t, i.prune(o).Result, ResultDone, "without the slot")
}
