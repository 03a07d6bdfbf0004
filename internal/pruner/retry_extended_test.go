//go:build integration && extended

package pruner

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestPrune_WaitsForTableLockAtStart(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"ACCESS EXCLUSIVE", "SHARE"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			i := newInboxOf(t, defaultContract, "timestamp")
			expectWaitForTableLock(t, i, mode)
		})
	}
}

func expectWaitForTableLock(t *testing.T, i *inbox, mode string) {
	t.Helper()
	i.fill(1000, week+time.Hour)
	worker := i.connect(i.url)
	pgtest.Execute(t, worker, "BEGIN", "LOCK TABLE messenger_inbox IN "+mode+" MODE")
	o := i.options()
	i.expect(i.pruneWhileLocked(o), ResultIncomplete, ReasonLockTimeout, 0)
	waits := 0
	r, err := Prune(t.Context(), i.connect(i.url), o, func(p Progress) {
		if p.Waiting == waitingForLock {
			if waits++; waits == 3 {
				pgtest.Execute(t, worker, "COMMIT")
			}
		}
	})
	if err != nil || waits < 3 {
		t.Fatal(waits, err)
	}
	i.expect(r, ResultDone, ReasonCompleted, 1000)
}

func TestPrune_AppliesLockTimeoutBehindPooler(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(100, week+time.Hour)
	worker := i.connect(i.url)
	pgtest.Execute(t, worker, "BEGIN", "LOCK TABLE messenger_inbox")
	pooler := pgbouncer.Run(t, pgtest.Shared(t), pgbouncer.Options{Mode: pgbouncer.Transaction})
	i.url = pooler.URL(i.conn.Config().Database)
	o := i.options()
	i.expect(i.pruneWhileLocked(o), ResultIncomplete, ReasonLockTimeout, 0)
}
