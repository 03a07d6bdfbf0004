//go:build integration

package pruner

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestPrune_UsesSmallBatchesOnlyWhileOthersWrite(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{Settings: map[string]string{"autovacuum": "off"}})
	for _, othersWrite := range []bool{false, true} {
		i := newInboxAt(t, server.NewDatabase(t), defaultContract, symfonyTime)
		i.fill(10_000, week+time.Hour)
		unprivileged := i.connect(i.as("GRANT SELECT, DELETE ON messenger_inbox TO {role}").URL)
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

func TestPrune_WaitsForLaggingReplica(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{})
	i := newInboxAt(t, server.URL("postgres"), defaultContract, symfonyTime)
	i.fill(3000, week+time.Hour)
	replica := server.RunReplica(t, pgtest.Options{})
	follower := i.connect(replica.URL("postgres"))
	pgtest.Execute(t, follower, "SELECT pg_wal_replay_pause()")
	o := i.options()
	o.BatchSize, o.MaxReplicaLag, o.MaxDuration = 200, 500*time.Millisecond, 4*time.Second
	r := i.pruneSlowly(o, 300*time.Millisecond)
	if r.Result != ResultTimeLimit || r.Reason != ReasonReplicaLag {
		t.Errorf("with a paused replica: %+v", r)
	}
	execLater(t, time.Second, follower, "SELECT pg_wal_replay_resume()")
	o.MaxDuration = time.Minute
	if r = i.prune(o); r.Result != ResultDone {
		t.Errorf("after the replica resumed: %+v", r)
	}

	i.url = i.as("GRANT SELECT, DELETE ON messenger_inbox TO {role}").URL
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
	o.BatchSize, o.MaxReplicaLag, o.MaxDuration = 200, 500*time.Millisecond, 4*time.Second
	r := i.pruneSlowly(o, 300*time.Millisecond)
	if r.Result != ResultTimeLimit || r.Reason != ReasonReplicaLag {
		t.Errorf("with an inactive slot: %+v", r)
	}
	must.Contain(t, r.Message, "pg_replication_slots", "drop the unused slot")
	i.exec("SELECT pg_drop_replication_slot('away')")
	o.MaxDuration = time.Minute
	must.Equal(t, i.prune(o).Result, ResultDone, "without the slot")
}
