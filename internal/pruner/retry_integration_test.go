//go:build integration

package pruner

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/async"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestPrune_SkipsLockedRecords(t *testing.T) {
	t.Parallel()
	i := newInboxOf(t, defaultContract, "timestamp")
	i.fill(8000, week+time.Hour)
	worker := i.connect(i.url)
	pgtest.Execute(t, worker, "BEGIN",
		"SELECT 1 FROM (SELECT * FROM messenger_inbox ORDER BY handled_at LIMIT 3 OFFSET 4000) old, messenger_inbox i "+
			"WHERE i.message_id = old.message_id FOR UPDATE OF i")
	o := i.options()
	r := i.prune(o)
	left := i.count()
	if r.Result != ResultIncomplete || r.Reason != ReasonRecordsLocked || left < 3 || left > 600 || r.RowsDeleted != 8000-left {
		t.Errorf("with three locked records %d are left: %+v", left, r)
	}
	pgtest.Execute(t, worker, "COMMIT")
	i.expect(i.prune(o), ResultDone, ReasonCompleted, left)
}

func TestPrune_RetriesSkippedRecords(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(20000, week+time.Hour)
	worker := i.connect(i.url)
	pgtest.Execute(t, worker, "BEGIN", "SELECT 1 FROM messenger_inbox ORDER BY handled_at LIMIT 2 FOR UPDATE")
	o := i.options()
	o.BatchSize = 500
	locked := true
	r := i.pruneWatching(o, func(_ *run, p Progress) {
		if locked && p.RowsDeleted > 0 { // the run has skipped the two oldest records
			locked = false
			pgtest.Execute(t, worker, "COMMIT")
		}
	})
	i.expect(r, ResultDone, ReasonCompleted, 20000)
}

func TestPrune_WaitsForTableLockDuringRun(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(1000, week+time.Hour)
	worker := i.connect(i.url)
	o := i.options()
	o.BatchSize = 100
	hasLocked := false
	r := i.pruneWatching(o, func(_ *run, p Progress) {
		switch {
		case p.Waiting == waitingForLock:
			pgtest.Execute(t, worker, "COMMIT")
		case !hasLocked && p.RowsDeleted >= 300:
			hasLocked = true
			pgtest.Execute(t, worker, "BEGIN", "LOCK TABLE messenger_inbox IN ACCESS EXCLUSIVE MODE")
		}
	})
	i.expect(r, ResultDone, ReasonCompleted, 1000)
	if r.Retries == 0 {
		t.Error("the run did not meet the lock")
	}
}

func TestPrune_ShrinksBatchesAfterStatementTimeout(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(600, week+time.Hour)
	i.exec("CREATE SEQUENCE batches")
	i.exec(`CREATE FUNCTION hang_once() RETURNS trigger LANGUAGE plpgsql
		AS $$ BEGIN IF nextval('public.batches') = 2 THEN PERFORM pg_sleep(3600); END IF; RETURN NULL; END $$`)
	i.exec("CREATE TRIGGER hang_once BEFORE DELETE ON messenger_inbox EXECUTE FUNCTION hang_once()")
	o := i.options()
	o.BatchSize = 100
	var deleted []int64 // the total after each batch
	r := i.pruneWatching(o, func(r *run, p Progress) {
		r.session.statementTimeout = defaultStatementTimeout
		if p.Waiting != "" {
			return
		}
		deleted = append(deleted, p.RowsDeleted)
		if len(deleted) == 1 { // only the batch that hangs gets a short timeout
			r.session.statementTimeout = 2 * time.Second
		}
	})
	i.expect(r, ResultDone, ReasonCompleted, 600)
	if r.Retries == 0 || len(deleted) < 2 {
		t.Fatalf("%d retries, %d batches", r.Retries, r.Batches)
	}
	if before, after := deleted[0], deleted[1]-deleted[0]; after > before/2 {
		t.Errorf("a batch has %d records before the timeout and %d after it", before, after)
	}
}

func TestPrune_RetriesSerializationFailures(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.exec("ALTER DATABASE " + pgx.Identifier{i.conn.Config().Database}.Sanitize() + " SET default_transaction_isolation = 'serializable'")
	i.fill(20000, week+time.Hour)
	other := i.connect(i.url)
	done := async.Run(t, func(ctx context.Context) bool {
		for n := 0; n < 200 && ctx.Err() == nil; n++ {
			// Compete with the run for the same records.
			_, _ = other.Exec(ctx,
				"DELETE FROM messenger_inbox WHERE handled_at = (SELECT handled_at "+
					"FROM messenger_inbox ORDER BY handled_at OFFSET $1 LIMIT 1)", n*7%500)
		}
		return true
	})
	o := i.options()
	o.BatchSize = 200
	r := i.pruneSlowly(o, time.Millisecond)
	<-done
	if left := i.count(); r.Result != ResultDone || left != 0 {
		t.Errorf("%d records are left: %+v", left, r)
	}
}

// Symfony's GC deletes records inside a handler's transaction, and in a different order.
func TestPrune_YieldsBeforeDeadlockAbortsHandler(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.exec(`ALTER DATABASE ` + pgx.Identifier{i.conn.Config().Database}.Sanitize() + ` SET deadlock_timeout = '200ms'`)
	i.exec(`INSERT INTO messenger_inbox VALUES ('orders', 'first', now() - interval '9 days'),
		('orders', 'second', now() - interval '8 days')`)
	// A sequence keeps its value when the batch is rolled back.
	i.exec("CREATE SEQUENCE lock_timeout_ms MINVALUE 0")
	i.exec(`CREATE FUNCTION note_timeout() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		PERFORM setval('public.lock_timeout_ms', setting::bigint) FROM pg_settings WHERE name = 'lock_timeout';
		RETURN NULL; END $$`)
	i.exec("CREATE TRIGGER note_timeout BEFORE DELETE ON messenger_inbox EXECUTE FUNCTION note_timeout()")
	handler := i.connect(i.url)
	pgtest.Execute(t, handler, "BEGIN", "DELETE FROM messenger_inbox WHERE message_id = 'second'")
	o := i.options()
	o.LockTimeout = time.Minute
	r := i.pruneWatching(o, func(_ *run, p Progress) {
		if p.Waiting != waitingForLock {
			return
		}
		must.Equal(t, i.number("SELECT last_value FROM lock_timeout_ms"), 100, "the run's lock_timeout in ms")
		// The run has released the first record, so the handler can take it.
		pgtest.Execute(t, handler, "DELETE FROM messenger_inbox WHERE message_id = 'first'", "COMMIT")
	})
	must.Equal(t, r.Result, ResultDone, "result of the run")
	must.Equal(t, r.Retries, 1, "retries")
}
