//go:build integration

package pruner

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/async"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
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
	if r.Result != ResultTimeLimit || r.Reason != ReasonRecordsLocked || left < 3 || left > 600 || r.RowsDeleted != 8000-left {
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
	execLater(t, 700*time.Millisecond, worker, "COMMIT")
	o := i.options()
	o.BatchSize = 500
	i.expect(i.pruneSlowly(o, 50*time.Millisecond), ResultDone, ReasonCompleted, 20000)
}

func TestPrune_WaitsForTableLockDuringRun(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(1000, week+time.Hour)
	worker := i.connect(i.url)
	conn := i.connect(i.url)
	locked := false
	r, err := Prune(context.Background(), conn, func() Options { o := i.options(); o.BatchSize = 100; return o }(), func(p Progress) {
		if !locked && p.RowsDeleted >= 300 {
			locked = true
			pgtest.Execute(t, worker, "BEGIN", "LOCK TABLE messenger_inbox IN ACCESS EXCLUSIVE MODE")
			execLater(t, time.Second, worker, "COMMIT")
		}
	})
	must.Succeed(t, err)
	i.expect(r, ResultDone, ReasonCompleted, 1000)
	if r.Retries == 0 {
		t.Error("the run did not meet the lock")
	}
}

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
	o.MaxDuration = 3 * time.Second
	i.expect(i.prune(o), ResultTimeLimit, ReasonLockTimeout, 0)
	waits := 0
	o.MaxDuration = time.Minute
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
	o.MaxDuration = 3 * time.Second
	i.expect(i.prune(o), ResultTimeLimit, ReasonLockTimeout, 0)
}

func TestPrune_ShrinksBatchesAfterStatementTimeout(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(600, week+time.Hour)
	i.exec(`CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.002); RETURN OLD; END'`)
	i.exec("CREATE TRIGGER slow BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION slow()")
	o := i.options()
	o.StatementTimeout = 500 * time.Millisecond
	r := i.prune(o)
	i.expect(r, ResultDone, ReasonCompleted, 600)
	if r.Retries == 0 || r.Batches < 3 {
		t.Errorf("%d retries, %d batches", r.Retries, r.Batches)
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
	handler := i.connect(i.url)
	pgtest.Execute(t, handler, "BEGIN", "DELETE FROM messenger_inbox WHERE message_id = 'second'")
	o := i.options()
	o.LockTimeout = time.Minute
	conn := i.connect(i.url)
	ended := async.Run(t, func(ctx context.Context) Report {
		report, _ := Prune(ctx, conn, o, nil) // the report includes any failure
		return report
	})
	wait.Until(t, "the run waits for the handler", func() bool {
		return i.number("SELECT count(*) FROM pg_stat_activity WHERE $1::int = ANY (pg_blocking_pids(pid))", handler.PgConn().PID()) > 0
	})
	time.Sleep(300 * time.Millisecond) // PostgreSQL checks for a deadlock once, after deadlock_timeout
	pgtest.Execute(t, handler, "DELETE FROM messenger_inbox WHERE message_id = 'first'", "COMMIT")
	must.Equal(t, (<-ended).Result, ResultDone, "result of the run")
}

// execLater executes the statement after a delay. The test's cleanup waits for it.
func execLater(t *testing.T, after time.Duration, conn *pgx.Conn, statement string) {
	t.Helper()
	done := make(chan error, 1)
	time.AfterFunc(after, func() {
		_, err := conn.Exec(context.Background(), statement)
		done <- err
	})
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Errorf("%s: %v", statement, err)
		}
	})
}
