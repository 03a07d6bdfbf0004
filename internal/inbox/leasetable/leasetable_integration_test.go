//go:build integration

package leasetable

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

const (
	plainTable = `CREATE TABLE inbox (consumer varchar(190), message_id varchar(190), handled_at timestamp(0) NOT NULL,
		PRIMARY KEY (consumer, message_id))`
	listPartitions = plainTable + ` PARTITION BY LIST (consumer);
		CREATE TABLE orders PARTITION OF inbox FOR VALUES IN ('orders');`
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

type fixture struct {
	t     *testing.T
	url   string
	conn  *pgx.Conn
	table Table
}

// newFixture creates an inbox table. Neither its time zone nor the session's may affect lease rows.
func newFixture(t *testing.T, ddl string) fixture {
	t.Helper()
	url := pgtest.Shared(t).NewDatabase(t)
	conn := pgtest.Connect(t, url)
	pgtest.Execute(t, conn, ddl, "SET TimeZone = 'America/New_York'")
	c := dbschema.Contract{
		Schema: "public", Table: "inbox",
	}
	return fixture{t, url, conn, New(c, must.Get(dbschema.Inspect(t.Context(), conn, c)).Or(t))}
}

func (f fixture) read() lease.Set { return must.Get(f.table.Read(f.t.Context(), f.conn)).Or(f.t) }

func (f fixture) record(required time.Duration) (lease.Result, error) {
	scan := lease.Scan{Start: time.Now(), Sources: []string{"failed"}}
	return f.table.Record(f.t.Context(), f.conn, lease.Rule{Required: required}, scan)
}

func TestRecord_WritesToEveryTableKind(t *testing.T) {
	t.Parallel()
	variant := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(plainTable) }
	for name, ddl := range map[string]string{
		"Symfony's table": plainTable,
		"timestamptz":     variant("timestamp(0)", "timestamptz"),
		"list partitions": listPartitions + "CREATE TABLE rest PARTITION OF inbox DEFAULT",
		"hash partitions": plainTable + ` PARTITION BY HASH (message_id);
			CREATE TABLE even PARTITION OF inbox FOR VALUES WITH (MODULUS 2, REMAINDER 0);
			CREATE TABLE odd PARTITION OF inbox FOR VALUES WITH (MODULUS 2, REMAINDER 1)`,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, ddl)
			lookalike := lease.Row{Key: lease.KeyOf(lease.Rule{Required: 2 * week}, lease.Scan{})}.NewID()
			pgtest.Execute(t, f.conn, "INSERT INTO inbox VALUES ('orders', '"+lookalike+"', now())")
			must.Get(f.record(day)).Or(t)
			must.Equal(t, must.Get(f.record(week)).Or(t).Continued, false, "a new key")
			pgtest.Execute(t, f.conn, "UPDATE inbox SET handled_at = handled_at - interval '2 days'")
			must.Equal(t, must.Get(f.record(week)).Or(t).Continued, true, "a known key")

			set := f.read()
			must.Equal(t, len(set.Rows), 2)
			must.Equal(t, set.LimitByKeep().KeptBy.Expires().Sub(set.Now).Round(time.Hour), week)
			must.Equal(t, pgtest.Value[int](t, f.conn, "SELECT count(*) FROM inbox WHERE "+IsRecord), 1)
		})
	}
}

func TestRecord_ExplainsRejectedRow(t *testing.T) {
	t.Parallel()
	for message, ddl := range map[string]string{
		"has no partition for the transport " + reserved.Lease: listPartitions,
		"rejects rows with the transport name":                 plainTable + "; ALTER TABLE inbox ADD CHECK (consumer = 'orders')",
	} {
		_, err := newFixture(t, ddl).record(week)
		must.Fail(t, err, message)
		must.Equal(t, postgres.Classify(err).Reason, errclass.ReasonSchemaMismatch)
	}
}

func TestRecord_DetectsDiscardedWrites(t *testing.T) {
	t.Parallel()
	f := newFixture(t, plainTable)
	must.Get(f.record(week)).Or(t)
	pgtest.Execute(t, f.conn,
		"CREATE FUNCTION veto() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN OLD; END'",
		"CREATE TRIGGER veto BEFORE INSERT OR UPDATE ON inbox FOR EACH ROW EXECUTE FUNCTION veto()")
	must.Get(f.record(day)).Fails(t, "discards the INSERT")
	must.Get(f.record(week)).Fails(t, "discards the INSERT or UPDATE")
}

func TestRecord_OverwritesRestoredRow(t *testing.T) {
	t.Parallel()
	f := newFixture(t, plainTable)
	restored := must.Get(f.record(week)).Or(t).Row.NewID()
	pgtest.Execute(t, f.conn, fmt.Sprintf("INSERT INTO inbox VALUES ('%s', '%s', '2020-01-01')", reserved.Lease, restored))
	must.Equal(t, must.Get(f.record(week)).Or(t).Continued, false, "the run that finds both rows")
	must.Equal(t, must.Get(f.record(week)).Or(t).Continued, true, "the next run")
}

func TestChanged_DetectsEveryWrite(t *testing.T) {
	t.Parallel()
	f := newFixture(t, plainTable)
	changed := f.table.sql("SELECT " + fmt.Sprintf(Changed, 1))
	for _, write := range []string{"insert", "update"} {
		known := f.read().IDs()
		must.Equal(t, pgtest.Value[bool](t, f.conn, changed, known), false, "before the", write)
		must.Get(f.record(week)).Or(t)
		must.Equal(t, pgtest.Value[bool](t, f.conn, changed, known), true, "after the", write)
	}
}

func TestRead_FailsWithTooManyRows(t *testing.T) {
	t.Parallel()
	f := newFixture(t, plainTable)
	const insert = "INSERT INTO inbox SELECT '" + reserved.Lease + "', n, now() FROM generate_series(%d, %d) AS n"
	pgtest.Execute(t, f.conn, fmt.Sprintf(insert, 1, MaxRows))
	must.Equal(t, len(f.read().Rows), MaxRows)
	pgtest.Execute(t, f.conn, fmt.Sprintf(insert, 0, 0))
	must.Get(f.table.Read(t.Context(), f.conn)).Fails(t, "has over 1000 rows")
}

// Only the first run finds no mark. Without the lock, a run would insert a second row or update a replaced one.
func TestRecord_SerializesRuns(t *testing.T) {
	t.Parallel()
	const runners, scansEach = 4, 10
	f := newFixture(t, plainTable)
	var firstRuns atomic.Int32
	var group sync.WaitGroup
	for range runners {
		runner := f
		runner.conn = pgtest.Connect(t, f.url)
		pgtest.Execute(t, runner.conn, "SET default_transaction_isolation = 'repeatable read'")
		group.Go(func() {
			for done := 0; done < scansEach; {
				result, err := runner.record(week)
				if err == nil {
					done++
					if !result.Continued {
						firstRuns.Add(1)
					}
				} else if postgres.Classify(err).Reason != errclass.ReasonLockTimeout {
					t.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
	must.Equal(t, firstRuns.Load(), 1)
	must.Equal(t, len(f.read().Rows), 1)
}
