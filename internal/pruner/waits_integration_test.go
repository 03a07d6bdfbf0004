//go:build integration

package pruner

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/beside"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/pgbouncer"
	"github.com/messaginginbox/operator/test/postgres"
	"github.com/messaginginbox/operator/test/wait"
)

// The server would end the session while the run waits for queues and for its pace.
func TestAServerThatEndsIdleSessionsDoesNotEndTheRun(t *testing.T) {
	if !postgres.Knows(t, "idle_session_timeout") {
		t.Skip("this version ends no idle session")
	}
	i := newInbox(t, "timestamptz")
	i.fill(600, week+time.Hour)
	i.exec(`ALTER DATABASE ` + pgx.Identifier{i.conn.Config().Database}.Sanitize() + ` SET idle_session_timeout = '200ms'`)
	o := i.options()
	o.BatchSize, o.Pace = 200, new(300*time.Millisecond)
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 600)
}

// Symfony deletes old records in the transactions of handlers, in another order than a run.
func TestARunGivesWayBeforeADeadlockEndsAHandler(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.exec(`ALTER DATABASE ` + pgx.Identifier{i.conn.Config().Database}.Sanitize() + ` SET deadlock_timeout = '200ms'`)
	i.exec(`INSERT INTO messenger_inbox VALUES ('orders', 'first', now() - interval '9 days'), ('orders', 'second', now() - interval '8 days')`)
	handler := i.connect(i.url)
	postgres.Execute(t, handler, "BEGIN", "DELETE FROM messenger_inbox WHERE message_id = 'second'")
	o := i.options()
	o.LockTimeout = time.Minute
	conn := i.connect(i.url)
	ended := beside.Run(t, func(ctx context.Context) Report {
		report, _ := Prune(ctx, conn, o, nil) // the report says how it ended
		return report
	})
	wait.Until(t, "the run waits for the handler", func() bool {
		return i.number("SELECT count(*) FROM pg_stat_activity WHERE $1::int = ANY (pg_blocking_pids(pid))", handler.PgConn().PID()) > 0
	})
	time.Sleep(300 * time.Millisecond) // a session looks for a deadlock once, when it has waited for so long
	postgres.Execute(t, handler, "DELETE FROM messenger_inbox WHERE message_id = 'first'", "COMMIT")
	must.Equal(t, (<-ended).Result, ResultDone, "result of the run")
}

// The session of the server is not the run's own: the next transaction gets another one.
func TestAPoolerInTransactionMode(t *testing.T) {
	endsIdleSessions := postgres.Knows(t, "idle_session_timeout")
	i := newInbox(t, "timestamptz")
	database := i.conn.Config().Database
	if endsIdleSessions {
		i.exec(`ALTER DATABASE ` + pgx.Identifier{database}.Sanitize() + ` SET idle_session_timeout = '20min'`)
	}
	pooler := pgbouncer.Run(t, postgres.Shared(t), pgbouncer.Options{Mode: pgbouncer.Transaction})
	i.url = pooler.URL(database)
	for _, layout := range layouts {
		t.Run(layout.name, func(*testing.T) {
			i.exec("DROP INDEX IF EXISTS messenger_inbox_handled_at_idx, messenger_inbox_consumer_handled_at_idx")
			layout.createIndex(i)
			i.exec(`INSERT INTO messenger_inbox
				SELECT 'orders', n::text, timestamptz '2026-01-01' + n / 4000 * interval '1 day'
				FROM generate_series(1, 6000) n`)
			o := i.options()
			o.BatchSize = 1000
			for _, o.DryRun = range []bool{true, false} {
				i.expect(i.prune(o), ResultDone, ReasonCompleted, 6000)
			}
		})
	}
	if !endsIdleSessions {
		return
	}
	var timeout string
	if err := i.connect(i.url).QueryRow(t.Context(), "SHOW idle_session_timeout").Scan(&timeout); err != nil || timeout != "20min" {
		t.Errorf("idle_session_timeout of the pooler's session is %s after the run, %v", timeout, err)
	}
}

func TestATableThatIsLockedWhenTheRunBeginsIsWaitedFor(t *testing.T) {
	for _, layout := range layouts {
		for _, mode := range []string{"ACCESS EXCLUSIVE", "SHARE"} {
			t.Run(mode+", "+layout.name, func(t *testing.T) {
				i := layout.newInbox(t, "timestamptz")
				waitsForTheTable(t, i, mode)
			})
		}
	}
}

// A pooler takes no limit for a session, so each transaction has its own.
func TestALockedTableIsWaitedForThroughAPooler(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(100, week+time.Hour)
	worker := i.connect(i.url)
	postgres.Execute(t, worker, "BEGIN", "LOCK TABLE messenger_inbox")
	pooler := pgbouncer.Run(t, postgres.Shared(t), pgbouncer.Options{Mode: pgbouncer.Transaction})
	i.url = pooler.URL(i.conn.Config().Database)
	o := i.options()
	o.MaxDuration = 3 * time.Second
	i.expect(i.prune(o), ResultTimeLimit, ReasonLockTimeout, 0)
}

func waitsForTheTable(t *testing.T, i *inbox, mode string) {
	t.Helper()
	i.fill(1000, week+time.Hour)
	worker := i.connect(i.url)
	postgres.Execute(t, worker, "BEGIN", "LOCK TABLE messenger_inbox IN "+mode+" MODE")
	o := i.options()
	o.MaxDuration = 3 * time.Second
	i.expect(i.prune(o), ResultTimeLimit, ReasonLockTimeout, 0)
	waits := 0
	o.MaxDuration = time.Minute
	r, err := Prune(t.Context(), i.connect(i.url), o, func(p Progress) {
		if p.Waiting == waitingForLock {
			if waits++; waits == 3 {
				postgres.Execute(t, worker, "COMMIT")
			}
		}
	})
	if err != nil || waits < 3 {
		t.Fatal(waits, err)
	}
	i.expect(r, ResultDone, ReasonCompleted, 1000)
}

// freeze makes the server's process of a session stand still, until the end of the test.
func freeze(t *testing.T, pid uint32) {
	t.Helper()
	must.Succeed(t, syscall.Kill(int(pid), syscall.SIGSTOP))
	t.Cleanup(func() { _ = syscall.Kill(int(pid), syscall.SIGCONT) })
}

// stopWithin cancels a run as soon as it sends its first DELETE and meanwhile has happened,
// and fails the test when it is not over before half of the statement's time is.
func stopWithin(t *testing.T, i *inbox, o Options, meanwhile func(*pgx.Conn)) (Report, error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var conn *pgx.Conn
	var asked time.Time
	conn = i.watched(func(sql string, _ []any) {
		if deletes(sql) && asked.IsZero() {
			meanwhile(conn)
			asked = time.Now()
			cancel()
		}
	})
	report, err := Prune(ctx, conn, o, nil)
	if took := time.Since(asked); took > o.StatementTimeout/2 {
		t.Errorf("the run ended %s after it was asked to stop, the aim is a second", took)
	}
	return report, err
}

func TestAFrozenBackendDoesNotHoldUpTheEnd(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(1000, week+time.Hour)
	o := i.options()
	o.StatementTimeout = time.Minute
	report, err := stopWithin(t, i, o, func(conn *pgx.Conn) { freeze(t, conn.PgConn().PID()) })
	if err == nil || report.Result != ResultFailed || report.Reason != ReasonInterrupted || !report.OutcomeUnknown || !strings.Contains(report.Message, "is not known") {
		t.Errorf("%v, %+v", err, report)
	}
}

func TestASlowSliceIsCancelledWhenTheRunShallStop(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(1000, week+time.Hour)
	i.exec(`CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(60); RETURN OLD; END'`)
	i.exec("CREATE TRIGGER slow BEFORE DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION slow()")
	o := i.options()
	o.StatementTimeout = time.Minute
	report, err := stopWithin(t, i, o, func(*pgx.Conn) {})
	if err != nil || report.OutcomeUnknown || i.count() != 1000 {
		t.Errorf("%v, %+v", err, report)
	}
	i.expect(report, ResultTimeLimit, ReasonInterrupted, 0)
}
