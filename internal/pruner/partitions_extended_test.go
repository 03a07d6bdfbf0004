//go:build integration && extended

package pruner

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestPrune_ReportsLockedPartition(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"ACCESS EXCLUSIVE", "SHARE"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			i := newInbox(t)
			i.partitioned("HASH (message_id)", fourByHash...)
			i.fill(200, week+time.Hour)
			other := i.connect(i.url)
			pgtest.Execute(t, other, "BEGIN", "LOCK TABLE part1 IN "+mode+" MODE")
			r := i.pruneWhileLocked(i.options())
			i.expect(r, ResultIncomplete, ReasonLockTimeout, 0)
			must.Contain(t, r.Message, "Lock on part1")
			pgtest.Execute(t, other, "COMMIT")
			i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 200)
		})
	}
}

// Unlike durations, page accesses barely depend on the machine's load.
func TestPrune_PartitionsAddFewPageAccesses(t *testing.T) {
	// Not parallel: a run uses full batches only while no other session writes to the server.
	const records = 120_000
	pages := func(partitions ...string) float64 {
		i := newInbox(t)
		if len(partitions) > 0 {
			i.partitioned(partitions[0], partitions[1:]...)
		}
		i.fill(records, 0)
		i.exec("VACUUM ANALYZE " + i.table)
		conn := i.connect(i.url)
		before := i.accessed(conn)
		r := must.Get(Prune(t.Context(), conn, i.options(), nil)).Or(t)
		if r.Result != ResultDone || r.RowsDeleted < records/2-10 {
			t.Fatalf("%+v", r)
		}
		return float64(i.accessed(conn)-before) / float64(r.RowsDeleted)
	}
	plain, list, hash := pages(), pages("LIST (consumer)", "FOR VALUES IN ('orders')", "DEFAULT"),
		pages(append([]string{"HASH (message_id)"}, fourByHash...)...)
	t.Logf("pages for each deleted record: plain %.3f, LIST %.3f, HASH %.3f", plain, list, hash)
	// On a busy machine the batches are smaller, and each costs some pages of every partition.
	if list > 1.3*plain || hash > 1.3*plain {
		t.Errorf("pages for each deleted record: plain %.3f, LIST %.3f, HASH %.3f, want at most 1.3 times plain", plain, list, hash)
	}
}
