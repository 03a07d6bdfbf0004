//go:build integration

package pruner

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/async"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// The DELETE waits for the lock on an expired record, and must then evaluate the new row version.
func TestPrune_RechecksConcurrentlyUpdatedRecord(t *testing.T) {
	t.Parallel()
	for name, times := range map[string]string{
		"ties":           "'2026-01-01'",
		"distinct times": "timestamptz '2026-01-01' + n * interval '1 second'",
	} {
		for update, kept := range map[string]int64{
			"handled_at = now()": 1, "consumer = 'newsletter'": 1, "message_id = message_id": 0,
		} {
			t.Run(name+", "+update, func(t *testing.T) {
				t.Parallel()
				i := newInboxOf(t, defaultContract, "timestamp")
				i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, ` + times + ` FROM generate_series(1, 300) n`)
				i.expectKeptAfterUpdate(update, kept, name == "ties")
			})
		}
	}
}

// expectKeptAfterUpdate prunes 300 records while another transaction updates one of them.
func (i *inbox) expectKeptAfterUpdate(update string, kept int64, byLocation bool) {
	i.t.Helper()
	worker := i.connect(i.url)
	pgtest.Execute(i.t, worker, "BEGIN", "UPDATE messenger_inbox SET "+update+" WHERE message_id = '50'")
	o := i.options()
	o.BatchSize, o.LockTimeout, o.Transports = 100, time.Minute, []string{"orders"}
	commitWhenWaitedFor(i, worker)
	r := i.prune(o)
	if byLocation && kept == 0 && i.count() == 1 { // the update moved the record
		i.expect(r, ResultIncomplete, ReasonRecordsLeft, 299)
		return
	}
	i.expect(r, ResultDone, ReasonCompleted, 300-kept)
	if left := i.count(); left != kept {
		i.t.Errorf("%d records remain, want %d", left, kept)
	}
}

// commitWhenWaitedFor ends the worker's transaction as soon as another session waits for it.
func commitWhenWaitedFor(i *inbox, worker *pgx.Conn) {
	i.t.Helper()
	watcher := i.connect(i.url)
	done := async.Run(i.t, func(ctx context.Context) error { return commitOnceBlocking(ctx, watcher, worker) })
	i.t.Cleanup(func() {
		if err := <-done; err != nil {
			i.t.Error(err)
		}
	})
}

func commitOnceBlocking(ctx context.Context, watcher, worker *pgx.Conn) error {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		var blocks bool
		err := watcher.QueryRow(ctx,
			"SELECT EXISTS (SELECT FROM pg_stat_activity WHERE $1::int = ANY (pg_blocking_pids(pid)))",
			int64(worker.PgConn().PID())).Scan(&blocks)
		if err != nil {
			return err
		}
		if blocks {
			_, err = worker.Exec(context.WithoutCancel(ctx), "COMMIT")
			return err
		}
	}
	return errors.New("no session waited for the worker")
}

// The server's clock cannot be set, so the test pretends that the run has seen a later time.
func TestPrune_StopsWhenClockMovesBack(t *testing.T) {
	t.Parallel()
	i := newInboxOf(t, defaultContract, "timestamp")
	i.exec(`INSERT INTO messenger_inbox SELECT 'orders', n::text, '2026-01-01' FROM generate_series(1, 2000) n`)
	conn := i.connect(i.url)
	tab := must.Get(preflight(t.Context(), conn, i.options())).Or(t)
	r := newRun(conn, i.options(), nil)
	r.session = &session{conn: conn, lockTimeout: time.Second, statementTimeout: 10 * time.Second}
	r.deleter = &deleter{session: r.session, table: tab}
	w := must.Get(newRangeDeleter(t.Context(), r.deleter, time.Now())).Or(t)
	r.session.earliest = time.Now().Add(time.Minute)
	report, err := r.complete(t.Context(), r.deleteExpired(t.Context(), w))
	if err != nil || report.Result != ResultRefused || report.Reason != ReasonClockMovedBack || i.count() != 2000 {
		t.Errorf("%d of 2000 records are left, %v, %+v", i.count(), err, report)
	}
}

func TestPrune_FailsWhenRowLevelSecurityIsEnabled(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(3000, week+24*time.Hour)
	role := i.as(`GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}`)
	o := i.options()
	o.BatchSize = 100
	report, err := Prune(context.Background(), i.connect(role.URL), o, func(p Progress) {
		if p.RowsDeleted >= 200 {
			i.exec(`ALTER TABLE messenger_inbox ENABLE ROW LEVEL SECURITY`)
		}
	})
	if err == nil || report.Result != ResultFailed || report.Reason != errclass.ReasonRowLevelSecurity {
		t.Errorf("%s/%s: %s (%v), want a failure for row-level security", report.Result, report.Reason, report.Message, err)
	}
	if left := i.count(); left != 3000-report.RowsDeleted || report.RowsDeleted < 200 {
		t.Errorf("%d records are left after %d were deleted", left, report.RowsDeleted)
	}
}

func TestPrune_FailsWhenPublicationForbidsDeletes(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.exec("ALTER TABLE messenger_inbox REPLICA IDENTITY NOTHING")
	i.fill(1000, week+time.Hour)
	o := i.options()
	o.BatchSize = 100
	published := false
	r, err := Prune(t.Context(), i.connect(i.url), o, func(Progress) {
		if !published {
			published = true
			i.exec("CREATE PUBLICATION all_of_it FOR TABLE messenger_inbox")
		}
	})
	if err == nil || r.Result != ResultFailed {
		t.Errorf("result %s, error %v; want a failure", r.Result, err)
	}
	i.expect(i.prune(o), ResultRefused, dbschema.ReasonReplicaIdentityMissing, 0)
	if !strings.Contains(r.Message, "Deleted 100 records before") || i.count() != 900 {
		t.Errorf("%d records and %s", i.count(), r.Message)
	}
}

// After the change, PostgreSQL would compare in the session's time zone: twelve hours off here.
func TestPrune_StopsWhenTimeTypeChanges(t *testing.T) {
	t.Parallel()
	i := newInboxOf(t, defaultContract, "timestamp")
	i.fill(4000, week-100*time.Hour)
	const inside = "SELECT count(*) FROM messenger_inbox WHERE handled_at > now() - interval '7 days' + interval '1 minute'"
	kept := i.number(inside)
	o := i.options()
	r := i.during(o, func() {
		i.exec("ALTER TABLE messenger_inbox ALTER handled_at TYPE timestamptz USING handled_at AT TIME ZONE 'Etc/GMT-12'")
	})
	i.expect(r, ResultIncomplete, ReasonTableChanged, r.RowsDeleted)
	i.exec("ALTER TABLE messenger_inbox ALTER handled_at TYPE timestamp USING handled_at AT TIME ZONE 'Etc/GMT-12'")
	if left := i.number(inside); left < kept-1 {
		t.Errorf("of %d records inside the retention %d are left", kept, left)
	}
}

func TestPrune_StopsWhenTableIsReplaced(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.partitioned("HASH (message_id)", fourByHash...)
	i.fill(4000, week+time.Hour)
	archived := int64(0)
	r := i.during(i.options(), func() {
		i.exec("ALTER TABLE messenger_inbox RENAME TO archive")
		i.exec("CREATE TABLE messenger_inbox (LIKE archive INCLUDING ALL)")
		archived = i.number("SELECT count(*) FROM archive")
	})
	i.expect(r, ResultIncomplete, ReasonTableChanged, r.RowsDeleted)
	if left := i.number("SELECT count(*) FROM archive"); left != archived || left == 0 {
		t.Errorf("%d of %d records are left in the archive", left, archived)
	}
}

func TestPrune_ContinuesWhenTableIsRewritten(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(4000, week+time.Hour)
	r := i.during(i.options(), func() { i.exec("VACUUM FULL messenger_inbox") })
	i.expect(r, ResultDone, ReasonCompleted, 4000)
}

// during prunes in small batches, and calls change after the first batch.
func (i *inbox) during(o Options, change func()) Report {
	i.t.Helper()
	o.BatchSize = 100
	changed := false
	return must.Get(Prune(i.t.Context(), i.connect(i.url), o, func(Progress) {
		if !changed {
			changed = true
			change()
		}
	})).Or(i.t)
}
