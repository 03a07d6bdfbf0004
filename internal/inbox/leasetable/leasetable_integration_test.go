//go:build integration

package leasetable

import (
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/lease"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/redelivery"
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
	own, other = "aaaaaaaaaa", "bbbbbbbbbb"
	day        = 24 * time.Hour
	week       = 7 * day
)

type fixture struct {
	t     *testing.T
	url   string
	conn  *pgx.Conn
	table Table
}

// newFixture creates an inbox table. Neither its time zone nor the session's may affect leases.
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

func (f fixture) publish(id string, retention time.Duration) error {
	return f.table.Publish(f.t.Context(), f.conn, lease.Claim{ID: id, Transports: []string{"orders", "mail"}, Retention: retention})
}

// countScan counts scans as the seconds of LastScan.
func (f fixture) countScan() error {
	return f.table.AdvanceScan(f.t.Context(), f.conn, own, "queues", nil,
		func(state redelivery.ScanState, _ time.Time) redelivery.ScanState {
			return redelivery.ScanState{LastScan: time.Unix(max(state.LastScan.Unix(), 0)+1, 0)}
		}, lease.Completeness{})
}

func (f fixture) scans() int64 { return f.read().ScanState(own, "queues").LastScan.Unix() }

func TestTable_PublishesAndReleasesInEveryTableKind(t *testing.T) {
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
			lookalike := lease.Set{}.Publish(lease.Claim{ID: own, Transports: []string{"orders"}, Retention: day})[0].ID
			pgtest.Execute(t, f.conn, "INSERT INTO inbox VALUES ('orders', '"+lookalike+"', now())")
			must.Succeed(t, errors.Join(f.publish(own, day), f.publish(other, day), f.publish(own, week),
				f.countScan(), f.countScan()))
			set := f.read()
			must.Equal(t, len(set.RowIDs), 5)
			must.Equal(t, set.Retention(own), week)
			expires := set.Evaluate(lease.Deletion{ID: other}).Others[0].Expires
			must.Equal(t, expires.Sub(set.Now).Round(time.Hour), week+2*day, "lifetime of a new row")
			must.Equal(t, f.scans(), 2)

			release := func(refreshed time.Time) error { return f.table.Release(t.Context(), f.conn, own, refreshed) }
			must.Equal(t, errors.Is(release(time.Time{}), lease.ErrRefreshed), true, "a fresh lease")
			pgtest.Execute(t, f.conn, "UPDATE inbox SET handled_at = handled_at - interval '2 days'")
			must.Equal(t, errors.Is(release(set.Now.Add(-3*day)), lease.ErrRefreshed), true, "a lease that was abandoned again")
			must.Succeed(t, release(set.Now.Add(-2*day)))
			must.Equal(t, errors.Is(release(time.Time{}), lease.ErrNoLease), true, "a released lease")
			must.Equal(t, f.read().Retention(other), day)
			must.Equal(t, pgtest.Value[int](t, f.conn, "SELECT count(*) FROM inbox"), 3, "the record and the other lease")
		})
	}
}

func TestPublish_FailsWithoutPartition(t *testing.T) {
	t.Parallel()
	must.Fail(t, newFixture(t, listPartitions).publish(own, week), "23514")
}

func TestPublish_DetectsSwallowedWrites(t *testing.T) {
	t.Parallel()
	f := newFixture(t, plainTable)
	must.Succeed(t, f.publish(own, week))
	pgtest.Execute(t, f.conn, "UPDATE inbox SET handled_at = handled_at - interval '1 day'",
		"CREATE FUNCTION veto() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN OLD; END'",
		"CREATE TRIGGER veto BEFORE INSERT OR UPDATE ON inbox FOR EACH ROW EXECUTE FUNCTION veto()")
	for name, err := range map[string]error{
		"insert": f.publish(other, week), "change": f.publish(own, day), "refresh": f.publish(own, week),
	} {
		must.Equal(t, errors.Is(err, ErrSwallowed), true, name, err)
	}
}

func TestAdvanceScan_SerializesWriters(t *testing.T) {
	t.Parallel()
	const writers, scansEach = 4, 10
	f := newFixture(t, plainTable)
	var group sync.WaitGroup
	for range writers {
		writer := f
		writer.conn = pgtest.Connect(t, f.url)
		pgtest.Execute(t, writer.conn, "SET default_transaction_isolation = 'repeatable read'")
		group.Go(func() {
			for done := 0; done < scansEach; {
				if err := writer.countScan(); err == nil {
					done++
				} else if postgres.Classify(err).Reason != errclass.ReasonLockTimeout {
					t.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
	must.Equal(t, f.scans(), writers*scansEach)
	must.Equal(t, len(f.read().RowIDs), 1)
}
