//go:build integration && extended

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
