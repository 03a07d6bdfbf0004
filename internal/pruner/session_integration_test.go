//go:build integration

package pruner

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// Without keepalives, a lost client would hold the advisory lock for hours.
func TestOpenSession_EnablesKeepalives(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	conn := i.connect(i.url)
	o := i.options()
	o.setDefaults()
	must.Get(openSession(t.Context(), conn, o)).Or(t)
	for name, want := range map[string]string{"tcp_keepalives_idle": "30", "tcp_keepalives_interval": "10",
		"tcp_keepalives_count": "3", "tcp_user_timeout": "60000"} {
		must.Equal(t, pgtest.Value[string](t, conn, "SELECT setting FROM pg_settings WHERE name = $1", name), want, name)
	}
}

func TestPrune_SurvivesIdleSessionTimeout(t *testing.T) {
	t.Parallel()
	if !pgtest.Supports(t, "idle_session_timeout") {
		t.Skip("this version lacks idle_session_timeout")
	}
	i := newInbox(t)
	i.fill(600, week+time.Hour)
	i.exec(`ALTER DATABASE ` + pgx.Identifier{i.conn.Config().Database}.Sanitize() + ` SET idle_session_timeout = '200ms'`)
	o := i.options()
	o.BatchSize = 200
	i.expect(i.pruneSlowly(o, 300*time.Millisecond), ResultDone, ReasonCompleted, 600)
}

func TestPrune_WorksBehindTransactionPooler(t *testing.T) {
	t.Parallel()
	endsIdleSessions := pgtest.Supports(t, "idle_session_timeout")
	i := newInbox(t)
	database := i.conn.Config().Database
	if endsIdleSessions {
		i.exec(`ALTER DATABASE ` + pgx.Identifier{database}.Sanitize() + ` SET idle_session_timeout = '20min'`)
	}
	pooler := pgbouncer.Run(t, pgtest.Shared(t), pgbouncer.Options{Mode: pgbouncer.Transaction})
	i.url = pooler.URL(database)
	i.exec(`INSERT INTO messenger_inbox
		SELECT 'orders', n::text, timestamptz '2026-01-01' + n / 4000 * interval '1 day'
		FROM generate_series(1, 6000) n`)
	o := i.options()
	o.BatchSize = 1000
	for _, o.DryRun = range []bool{true, false} {
		i.expect(i.prune(o), ResultDone, ReasonCompleted, 6000)
	}
	if !endsIdleSessions {
		return
	}
	var timeout string
	if err := i.connect(i.url).QueryRow(t.Context(), "SHOW idle_session_timeout").Scan(&timeout); err != nil || timeout != "20min" {
		t.Errorf("idle_session_timeout of the pooler's session is %s after the run, %v", timeout, err)
	}
}

// droppingConn is a connection that drops all writes after a given number.
type droppingConn struct {
	net.Conn

	after *atomic.Int64
}

func (s droppingConn) Write(b []byte) (int, error) {
	if s.after.Add(-1) < 0 {
		return len(b), nil
	}
	return s.Conn.Write(b)
}

// The server stops responding at various points of the session setup and the preflight.
func TestPrune_TimesOutOnUnresponsiveServer(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(100, week+time.Hour)
	o := i.options()
	o.StatementTimeout = 100 * time.Millisecond
	for _, messages := range []int64{0, 2, 10, 22, 23} {
		t.Run(fmt.Sprintf("after %d messages", messages), func(t *testing.T) {
			t.Parallel()
			config, after := must.Get(pgx.ParseConfig(i.url)).Or(t), &atomic.Int64{}
			after.Store(1000)
			config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
				return droppingConn{conn, after}, err
			}
			conn := must.Get(pgx.ConnectConfig(t.Context(), config)).Or(t)
			after.Store(messages)
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			report, _ := Prune(ctx, conn, o, nil) // a parallel subtest may hold the advisory lock
			if ctx.Err() != nil {
				t.Errorf("the run did not end by itself, but with %s/%s", report.Result, report.Reason)
			}
		})
	}
}

// freeze suspends a backend process until the end of the test.
func freeze(t *testing.T, pid uint32) {
	t.Helper()
	must.Succeed(t, syscall.Kill(int(pid), syscall.SIGSTOP))
	t.Cleanup(func() { _ = syscall.Kill(int(pid), syscall.SIGCONT) })
}

// stopWithin calls meanwhile and cancels the run at its first DELETE. The run must then end within
// half of the statement timeout.
func stopWithin(t *testing.T, i *inbox, o Options, meanwhile func(*pgx.Conn)) (Report, error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var conn *pgx.Conn
	var asked time.Time
	conn = i.traced(func(sql string, _ []any) {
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

func TestPrune_AbandonsFrozenBackendWhenInterrupted(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(1000, week+time.Hour)
	o := i.options()
	o.StatementTimeout = time.Minute
	report, err := stopWithin(t, i, o, func(conn *pgx.Conn) { freeze(t, conn.PgConn().PID()) })
	if err == nil || report.Result != ResultFailed || report.Reason != ReasonInterrupted || !report.OutcomeUnknown ||
		!strings.Contains(report.Message, "is not known") {
		t.Errorf("%v, %+v", err, report)
	}
}

func TestPrune_CancelsSlowBatchWhenInterrupted(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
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
