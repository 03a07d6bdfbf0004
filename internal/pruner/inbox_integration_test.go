//go:build integration

package pruner

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/leasetable"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

// week is the retention of the tests.
const week = 7 * 24 * time.Hour

// inbox is a database with an inbox table.
type inbox struct {
	t        testing.TB
	url      string
	conn     *pgx.Conn // of the superuser
	contract dbschema.Contract
	table    string // quoted
}

var defaultContract = dbschema.Contract{Schema: "public", Table: "messenger_inbox"}

// symfonyTime is the type of the time column in Symfony's table.
const symfonyTime = "timestamp(0)"

// newInbox creates Symfony's table in a new database of the shared server.
func newInbox(t testing.TB) *inbox {
	t.Helper()
	return newInboxOf(t, defaultContract, symfonyTime)
}

// newInboxOf is like newInbox, but with other names or another type of the time column.
func newInboxOf(t testing.TB, c dbschema.Contract, columnType string) *inbox {
	t.Helper()
	return newInboxAt(t, pgtest.Shared(t).NewDatabase(t), c, columnType)
}

func newInboxAt(t testing.TB, url string, c dbschema.Contract, columnType string) *inbox {
	t.Helper()
	i := &inbox{t: t, url: url, contract: c, table: pgx.Identifier{c.Schema, c.Table}.Sanitize()}
	i.conn = i.connect(i.url)
	i.exec("SET TimeZone = 'UTC'") // as Symfony writes its timestamps
	quote := func(name string) string { return pgx.Identifier{name}.Sanitize() }
	if c.Schema != "public" {
		i.exec("CREATE SCHEMA " + quote(c.Schema))
	}
	i.exec(fmt.Sprintf("CREATE TABLE %s (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, "+
		"handled_at %s NOT NULL, PRIMARY KEY (consumer, message_id))", i.table, columnType))
	i.exec(fmt.Sprintf("CREATE INDEX ON %s (consumer, handled_at)", i.table))
	return i
}

// connect opens a connection as the command line does, but with long timeouts. The server must not end
// a session that holds a lock for a test.
func (i *inbox) connect(url string) *pgx.Conn {
	i.t.Helper()
	limits := postgres.Limits{StatementTimeout: 10 * time.Minute, IdleInTransactionTimeout: 10 * time.Minute}
	return connect.Limited(i.t, connect.Config(i.t, url), limits)
}

func (i *inbox) exec(statement string, arguments ...any) {
	i.t.Helper()
	if _, err := i.conn.Exec(context.Background(), statement, arguments...); err != nil {
		i.t.Fatalf("%s: %v", statement, err)
	}
}

// fill adds count records whose ages are spread evenly from the given one to two weeks.
func (i *inbox) fill(count int, from time.Duration) {
	i.t.Helper()
	i.exec(fmt.Sprintf(`INSERT INTO %s SELECT 'orders', md5($1::text || '/' || n),
		clock_timestamp() - ($2::bigint + ($3::bigint - $2::bigint) * n / $1::bigint) * interval '1 second'
			FROM generate_series(0, $1::bigint - 1) n
		ORDER BY n DESC`, i.table), count, int64(from.Seconds()), int64((2 * week).Seconds()))
}

// number returns the result of a single-value query.
func (i *inbox) number(query string, arguments ...any) int64 {
	i.t.Helper()
	return pgtest.Value[int64](i.t, i.conn, query, arguments...)
}

// count returns the number of records, which excludes lease rows.
func (i *inbox) count() int64 {
	i.t.Helper()
	return i.number("SELECT count(*) FROM " + i.table + " WHERE " + leasetable.IsRecord)
}

// options returns the default test options. The time limit is generous, because a run yields on a
// busy machine.
func (i *inbox) options() Options {
	return Options{
		Contract: i.contract, Transports: []string{"orders", "mails"},
		Retention: week, Required: week,
		BatchSize: 5000, MaxDuration: 10 * time.Minute, LockTimeout: 50 * time.Millisecond,
	}
}

// prune runs on a connection of its own and must not fail.
func (i *inbox) prune(o Options) Report {
	i.t.Helper()
	return must.Get(Prune(context.Background(), i.connect(i.url), o, nil)).Or(i.t)
}

// pruneSlowly is like prune, but pauses after every batch.
func (i *inbox) pruneSlowly(o Options, pause time.Duration) Report {
	i.t.Helper()
	return must.Get(Prune(i.t.Context(), i.connect(i.url), o, func(Progress) { time.Sleep(pause) })).Or(i.t)
}

// pruneWatching is like prune, but passes every progress report to watch. watch runs between two
// statements of the run, so it can change the database or the run's limits at an exact point.
func (i *inbox) pruneWatching(o Options, watch func(*run, Progress)) Report {
	i.t.Helper()
	var r *run
	r = newRun(i.connect(i.url), o, func(p Progress) { watch(r, p) })
	err := r.prune(i.t.Context())
	return must.Get(r.complete(i.t.Context(), err)).Or(i.t)
}

// expire lets the run reach its time limit now. A short MaxDuration would also limit the preflight.
func expire(r *run) { r.until = time.Now() }

// expect checks the result, reason and row count of a report.
func (i *inbox) expect(r Report, result, reason string, rows int64) {
	i.t.Helper()
	if r.Result != result || r.Reason != reason || r.RowsDeleted != rows {
		i.t.Errorf("%s/%s with %d rows (%s), want %s/%s with %d", r.Result, r.Reason, r.RowsDeleted, r.Message, result, reason, rows)
	}
}

// as creates a role in the inbox's database.
func (i *inbox) as(statements ...string) pgtest.Role {
	i.t.Helper()
	return pgtest.NewRole(i.t, i.url, statements...)
}
