//go:build integration

package tablestats

import (
	"os"
	"reflect"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

var contract = dbschema.Contract{
	Schema: "public", Table: "messenger_inbox",
}

// Autovacuum is off so that the tests control when rows are re-estimated.
const table = `CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL,
	handled_at timestamp(0) NOT NULL, PRIMARY KEY (consumer, message_id)) WITH (autovacuum_enabled = off);
	CREATE INDEX ON messenger_inbox (consumer, handled_at)`

// watched is a table with the operator's connection to it.
type watched struct {
	t        *testing.T
	url      string
	operator *pgx.Conn
}

func watch(t *testing.T, statements string) *watched {
	t.Helper()
	w := &watched{t: t, url: pgtest.Shared(t).NewDatabase(t)}
	w.operator = w.connect()
	w.session(func(run func(string, ...any)) { run(statements) })
	return w
}

func (w *watched) connect() *pgx.Conn {
	w.t.Helper()
	return pgtest.Connect(w.t, w.url)
}

// session runs statements in a new session and closes it to flush its statistics.
func (w *watched) session(statements func(run func(sql string, arguments ...any))) {
	w.t.Helper()
	conn := w.connect()
	statements(func(sql string, arguments ...any) {
		// The simple protocol accepts multiple statements. Some statements are expected to fail.
		_, _ = conn.Exec(w.t.Context(), sql, append([]any{pgx.QueryExecModeSimpleProtocol}, arguments...)...)
	})
	must.Succeed(w.t, conn.Close(w.t.Context()))
	w.gone(conn.PgConn().PID())
}

// gone waits until the backend has exited and flushed its statistics.
func (w *watched) gone(pid uint32) {
	w.t.Helper()
	wait.Until(w.t, "the session ends", func() bool {
		return !pgtest.Value[bool](w.t, w.operator, "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE pid = $1)", int64(pid))
	})
	pgtest.AwaitStatistics(w.t)
}

func (w *watched) counters() Counters {
	w.t.Helper()
	return must.Get(ReadCounters(w.t.Context(), w.operator, contract, w.observed())).Or(w.t)
}

func (w *watched) observed() dbschema.Observed {
	w.t.Helper()
	return must.Get(dbschema.Inspect(w.t.Context(), w.operator, contract)).Or(w.t)
}

func TestReadCounters_EstimatesRowsAfterCrash(t *testing.T) {
	server := pgtest.Run(t, pgtest.Options{})
	w := &watched{t: t, url: server.URL("postgres")}
	const insert = "INSERT INTO messenger_inbox SELECT 'orders', n::text, now() FROM "
	pgtest.ExecuteAt(t, w.url, table, insert+"generate_series(1, 2000) n", "ANALYZE messenger_inbox")
	must.Succeed(t, server.Crash(t.Context()))
	w.operator = w.connect()

	for _, step := range []struct {
		statement  string
		rows, live int64
	}{
		{insert + "generate_series(2001, 2009) n", 2000, 9},
		{"ANALYZE messenger_inbox", 2009, 2009},
		{"DELETE FROM messenger_inbox WHERE message_id::int > 500", 500, 500},
		{"DELETE FROM messenger_inbox", 0, 0},
	} {
		pgtest.Execute(t, w.operator, step.statement)
		pgtest.FlushStatistics(t, w.operator)
		counters := w.counters()
		must.Equal(t, counters.Rows, step.rows, "rows after "+step.statement)
		must.Equal(t, counters.Live, step.live, "live after "+step.statement)
	}
}

func TestCounters_ReportSizesAndDeadRows(t *testing.T) {
	w := watch(t, table)
	if c := w.counters(); c.Live != 0 {
		t.Errorf("a new table: %+v", c)
	}
	w.session(func(run func(string, ...any)) {
		run("INSERT INTO messenger_inbox SELECT 'orders', md5(n::text), now() FROM generate_series(1, 50000) n")
	})
	w.session(func(run func(string, ...any)) { run("VACUUM ANALYZE messenger_inbox") })
	full := w.counters()
	if full.Live != 50_000 || full.Rows != 50_000 || full.Dead != 0 {
		t.Errorf("a full table: %+v", full)
	}
	must.Equal(t, full.Bytes, pgtest.Value[int64](t, w.operator, "SELECT pg_total_relation_size('messenger_inbox')"), "bytes")
	w.session(func(run func(string, ...any)) { run("DELETE FROM messenger_inbox WHERE message_id < '8'") })
	half := w.counters()
	if half.Dead+half.Live != 50_000 || half.Dead < 20_000 || half.Rows != half.Live {
		t.Errorf("half a table: %+v", half)
	}
}

func TestCounters_SumPartitions(t *testing.T) {
	w := watch(t,
		`CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, handled_at timestamp(0) NOT NULL,
		PRIMARY KEY (consumer, message_id)) PARTITION BY HASH (consumer, message_id);
		CREATE INDEX ON messenger_inbox (consumer, handled_at);
		CREATE TABLE part_0 PARTITION OF messenger_inbox FOR VALUES WITH (MODULUS 2, REMAINDER 0) WITH (autovacuum_enabled = off);
		CREATE TABLE part_1 PARTITION OF messenger_inbox FOR VALUES WITH (MODULUS 2, REMAINDER 1) WITH (autovacuum_enabled = off)`)
	before := w.counters()
	w.session(func(run func(string, ...any)) {
		run("INSERT INTO messenger_inbox SELECT 'orders', n::text, now() FROM generate_series(1, 1000) n")
		for n := range 100 {
			run("INSERT INTO messenger_inbox VALUES ('orders', $1::text, now())", n+1)
		}
	})
	after := w.counters()
	must.Equal(t, after.Inserted, 1100, "inserted")
	must.Equal(t, after.Live, 1000, "live")
	must.Equal(t, after.AbortedInsertsSince(before), 100, "aborted")
}

func TestCounters_MatchForReadOnlyRole(t *testing.T) {
	w := watch(t,
		table+"; INSERT INTO messenger_inbox SELECT 'orders', n::text, now() FROM generate_series(1, 100) n; ANALYZE messenger_inbox")
	role := pgtest.NewRole(t, w.url, "GRANT SELECT ON messenger_inbox TO {role}")
	want := w.counters()
	pgtest.Execute(t, w.operator, "SET ROLE "+role.Name)
	got := w.counters()
	want.Clock = got.Clock
	if want.Inserted != 100 || !reflect.DeepEqual(got, want) {
		t.Errorf("the observer sees %+v, the owner %+v", got, want)
	}
}
