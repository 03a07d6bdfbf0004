//go:build integration && extended

package pruner

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestPrune_UsesSmallBatchesOnlyWhileOthersWrite(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{Settings: map[string]string{"autovacuum": "off"}})
	for _, othersWrite := range []bool{false, true} {
		i := newInboxAt(t, server.NewDatabase(t), defaultContract, symfonyTime)
		i.fill(10_000, week+time.Hour)
		unprivileged := i.connect(i.as("GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}").URL)
		var deleted, largest int64
		r := must.Get(Prune(t.Context(), unprivileged, i.options(), func(p Progress) {
			largest, deleted = max(largest, p.RowsDeleted-deleted), p.RowsDeleted
			if othersWrite {
				i.exec("INSERT INTO messenger_inbox VALUES ('orders', gen_random_uuid(), now())")
			}
		})).Or(t)
		i.expect(r, ResultDone, ReasonCompleted, 10_000)
		must.Equal(t, largest <= busyBatchSize, othersWrite, "small batches; the largest has", largest)
	}
}

// pruneWhileLagging is like prune, but calls onWait whenever the run waits for a replica. Until the
// first wait, it pauses after every batch, so that the lag of a stalled replica exceeds the limit.
func (i *inbox) pruneWhileLagging(o Options, onWait func(*run)) Report {
	i.t.Helper()
	hasWaited := false
	report := i.pruneWatching(o, func(r *run, p Progress) {
		switch {
		case p.Waiting != "":
			hasWaited = true
			onWait(r)
		case !hasWaited:
			time.Sleep(o.MaxReplicaLag)
		}
	})
	must.Equal(i.t, hasWaited, true, "the run waited")
	return report
}

func TestPrune_WaitsForLaggingReplica(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{})
	i := newInboxAt(t, server.URL("postgres"), defaultContract, symfonyTime)
	replica := server.RunReplica(t, pgtest.Options{})
	follower := i.connect(replica.URL("postgres"))
	wait.Until(t, "the replica reports its position", func() bool {
		return i.number("SELECT count(replay_lsn) FROM pg_stat_replication WHERE state = 'streaming'") == 1
	})
	pgtest.Execute(t, follower, "SELECT pg_wal_replay_pause()")
	i.fill(3000, week+time.Hour)
	o := i.options()
	o.BatchSize = 200
	o.MaxReplicaLag = 500 * time.Millisecond
	r := i.pruneWhileLagging(o, expire)
	if r.Result != ResultIncomplete || r.Reason != ReasonReplicaLag {
		t.Errorf("with a paused replica: %+v", r)
	}
	r = i.pruneWhileLagging(o, func(*run) { pgtest.Execute(t, follower, "SELECT pg_wal_replay_resume()") })
	if r.Result != ResultDone {
		t.Errorf("after the replica resumed: %+v", r)
	}

	i.url = i.as("GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}").URL
	r = i.prune(o)
	i.expect(r, ResultRefused, errclass.ReasonPermissionDenied, 0)
	must.Contain(t, r.Message, "pg_monitor")
}

func TestPrune_WaitsForInactiveReplicationSlot(t *testing.T) {
	t.Parallel()
	i := newInboxAt(t, pgtest.Run(t, pgtest.Options{}).URL("postgres"), defaultContract, symfonyTime)
	i.fill(3000, week+time.Hour)
	i.exec("SELECT pg_create_physical_replication_slot('away', true)")
	o := i.options()
	o.BatchSize = 200
	o.MaxReplicaLag = 500 * time.Millisecond
	r := i.pruneWhileLagging(o, expire)
	if r.Result != ResultIncomplete || r.Reason != ReasonReplicaLag {
		t.Errorf("with an inactive slot: %+v", r)
	}
	must.Contain(t, r.Message, "pg_replication_slots", "drop the unused slot")
	i.exec("SELECT pg_drop_replication_slot('away')")
	must.Equal(t, i.prune(o).Result, ResultDone, "without the slot")
}
