//go:build integration

package pruner

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

const (
	day       = 24 * time.Hour
	waitingID = "0193f1c2-7a3b-7c4d-8e5f-0123456789ab"
)

// newApplication creates Symfony's tables with 1000 expired records. The message of one of them has
// waited in the failure queue for 40 days.
func newApplication(t testing.TB) (*inbox, Options) {
	t.Helper()
	i := newInbox(t)
	options := i.seedApplication()
	return i, options
}

func (i *inbox) seedApplication() Options {
	i.t.Helper()
	i.exec(symfony.MessagesTable)
	i.fill(999, week+day)
	i.exec("INSERT INTO messenger_inbox VALUES ('orders', $1, now() - interval '40 days')", waitingID)
	_, body := symfony.PHP(waitingID)
	i.enqueue(body, 40*day)
	return i.renewalOptions()
}

func (i *inbox) renewalOptions() Options { return i.renewalOptionsFor("doctrine://default") }

func (i *inbox) renewalOptionsFor(queueDSN string) Options {
	config := connect.Config(i.t, i.url)
	target := queuescan.NewDoctrineTarget("failed", queueDSN, queuescan.Place{}, config)
	target.InboxSchema = "public"
	o := i.options()
	o.Transports = []string{"orders", "billing"}
	o.Renewal = &Renewal{
		MaxDowntime: day,
		Rule:        lease.Rule{Required: 3 * day, Threshold: day / 2},
		Scan: func(ctx context.Context, visit func(queuescan.Message) error) ([]queuesource.Source, error) {
			return queuescan.Scan(ctx, []queuescan.Target{target}, visit)
		},
		ScanUndeclared: func(ctx context.Context, read []string, visit func(queuescan.Message) error) ([]queuesource.Source, error) {
			sources, _, err := queuescan.ScanOtherTables(ctx, target, queuescan.Selection{Skip: read}, visit)
			return sources, err
		},
	}
	return o
}

func (i *inbox) enqueue(body string, age time.Duration) {
	i.t.Helper()
	i.exec(`INSERT INTO messenger_messages (headers, body, queue_name, created_at)
		VALUES ('[]', $1, 'failed', now() - $2::bigint * interval '1 second')`, body, int64(age.Seconds()))
}

// markedAgo replaces the lease rows with one that has three marks, of which the last has the given age.
func (i *inbox) markedAgo(o Options, ago time.Duration) {
	i.t.Helper()
	rule := o.Renewal.Rule
	last := time.Now().Add(-ago)
	row := lease.Row{Key: lease.KeyOf(rule, lease.Scan{Sources: []string{"public.messenger_messages"}})}
	row.LastEnded = last
	cutoff := last.Add(-rule.Threshold)
	row.Cutoffs = [3]time.Time{cutoff.Add(-2 * rule.Spacing()), cutoff.Add(-rule.Spacing()), cutoff}
	i.exec("DELETE FROM messenger_inbox WHERE consumer = $1", reserved.Lease)
	i.plant(row.NewID(), ago)
}

// ageInHours returns the age of the waiting message's record, and fails if it is gone.
func (i *inbox) ageInHours(transport string) int64 {
	i.t.Helper()
	return i.number(`SELECT round(extract(epoch FROM now() - handled_at) / 3600)::bigint FROM messenger_inbox
		WHERE consumer = $1 AND message_id::text = $2`, transport, waitingID)
}

func TestPrune_RenewsAtOnceAndDeletesAfterThreeMarks(t *testing.T) {
	t.Parallel()
	for name, alter := range map[string]string{
		"Symfony's table": "ALTER consumer SET NOT NULL",
		"text":            "ALTER message_id TYPE text, ALTER consumer TYPE text",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i, o := newApplication(t)
			i.exec("ALTER TABLE messenger_inbox " + alter)
			_, neverHandled := symfony.PHP("no record")
			i.enqueue(neverHandled, 0)

			report := i.prune(o)
			i.expect(report, ResultDone, ReasonHeld, 0)
			must.Equal(t, report.Scan.RecordsRenewed, 1)
			must.Equal(t, report.Scan.Queues[0].Source.String(), "public.messenger_messages")
			must.Contain(t, report.Message, "on hold until a run after")
			i.expect(i.prune(o), ResultDone, ReasonHeld, 0)

			i.markedAgo(o, time.Minute)
			report = i.prune(o)
			i.expect(report, ResultDone, ReasonCompleted, 999)
			must.Equal(t, report.Scan.RecordsRenewed, 0, "renewals below the threshold")
			must.Equal(t, i.ageInHours("orders"), 0)
		})
	}
}

func TestPrune_RenewsEveryTransport(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	o.Transports = append(o.Transports, "future")
	i.exec(`INSERT INTO messenger_inbox VALUES ('billing', $1, now() - interval '100 hours'),
		('foreign', $1, now() - interval '100 hours'), ('future', $1, now() + interval '100 hours')`, waitingID)
	i.prune(o)
	for transport, age := range map[string]int64{"orders": 0, "billing": 0, "foreign": 0, "future": -100} {
		must.Equal(t, i.ageInHours(transport), age, transport)
	}
}

func TestPrune_RenewsUndeclaredTransportButNoLeaseRow(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.exec(`INSERT INTO messenger_inbox VALUES ('undeclared', $1, now() - interval '100 hours'),
		($2, $1, now() - interval '100 hours')`, waitingID, reserved.Lease)
	o.RenewOnly = true
	must.Equal(t, i.prune(o).Scan.RecordsRenewed, 2)
	must.Equal(t, i.ageInHours("undeclared"), 0)
	must.Equal(t, i.ageInHours(reserved.Lease), 100)
}

func TestPrune_KeepsRecordOfMessageThatLeftDuringGap(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.exec("UPDATE messenger_inbox SET handled_at = now() - interval '10 days' WHERE message_id = $1", waitingID)
	i.markedAgo(o, 10*day)
	i.exec("DELETE FROM messenger_messages")
	if report := i.prune(o); report.RowsDeleted == 0 {
		t.Errorf("records before the first mark were kept: %s", report.Message)
	}
	must.Equal(t, i.ageInHours("orders"), 240)
}

func TestPrune_HoldsAgainWhenQueuesChange(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.markedAgo(o, time.Minute)
	i.exec("CREATE TABLE parked (LIKE messenger_messages INCLUDING ALL)")
	i.expect(i.prune(o), ResultDone, ReasonHeld, 0)
}

func TestPrune_FailedScanWritesNoRowAndDeletesNothing(t *testing.T) {
	t.Parallel()
	trigger := func(body string) func(*inbox) {
		return func(i *inbox) {
			i.exec("CREATE FUNCTION veto() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN " + body + "; END$$")
			i.exec("CREATE TRIGGER veto BEFORE UPDATE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION veto()")
		}
	}
	for name, test := range map[string]struct {
		prepare func(*inbox)
		problem string
	}{
		"missing table":    {func(i *inbox) { i.exec("DROP TABLE messenger_messages") }, `no table "messenger_messages"`},
		"swallowed UPDATE": {trigger("RETURN NULL"), "a trigger discards"},
		"reverted UPDATE":  {trigger("RETURN OLD"), "a trigger discards"},
		"locked record": {func(i *inbox) {
			tx := must.Get(i.connect(i.url).Begin(i.t.Context())).Or(i.t)
			must.Get(tx.Exec(i.t.Context(), "DELETE FROM messenger_inbox WHERE message_id = $1", waitingID)).Or(i.t)
		}, "may be locked"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i, o := newApplication(t)
			i.markedAgo(o, time.Hour)
			i.plant("stale", 2*week)
			before := i.leaseIDs()
			test.prepare(i)
			report := i.prune(o)
			i.expect(report, ResultDone, ReasonHeld, 0)
			must.Contain(t, report.Scan.Problem, test.problem)
			must.Contain(t, report.Message, "on hold until a scan of the queues is complete")
			must.Equal(t, report.Scan.StartedAt, time.Time{})
			must.Equal(t, i.leaseIDs(), before)
		})
	}
}

func TestPrune_UnreadableMessageIsStoredButClearsMarks(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	o.Renewal.MaxAge, o.Renewal.Rule.RequiredByMaxAge = 5*day, week
	i.markedAgo(o, time.Minute)
	i.enqueue("<order/>", 40*day)
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonHeld, 0)
	must.Contain(t, report.Scan.Problem, `row 2 of queue "failed" in public.messenger_messages`)
	must.Equal(t, report.Scan.UnreadableMessagesAndSources, 1)
	must.Equal(t, len(i.leaseRows()), 1, "lease rows")

	// The messages are redispatched to a broker, so that nothing contradicts maxAge any more.
	i.exec("DELETE FROM messenger_messages")
	i.expect(i.prune(o), ResultDone, ReasonHeld, 0)
}

func TestPrune_IgnoresUnreadableMessageInWorkQueue(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		dsn, created string
		unreadable   int64
	}{
		"failure queue is named":   {"doctrine://default?queue_name=failed", "now() - interval '23 hours'", 0},
		"failure queue is unnamed": {"doctrine://default", "now()", 1},
		"row is in a named queue":  {"doctrine://default?queue_name=export", "now()", 1},
		"older than maxDowntime":   {"doctrine://default?queue_name=failed", "now() - interval '25 hours'", 1},
		"age is unknown":           {"doctrine://default?queue_name=failed", "'0001-01-01 00:00Z'::timestamptz", 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i, _ := newApplication(t)
			o := i.renewalOptionsFor(test.dsn)
			o.Renewal.Rule.SnapshotSpacing = time.Hour
			i.exec(`INSERT INTO messenger_messages (headers, body, queue_name, created_at)
				VALUES ('[]', '{"order":1}', 'export', (` + test.created + `) AT TIME ZONE 'utc')`)
			i.markedAgo(o, 3*day)
			report := i.prune(o)
			must.Equal(t, report.Scan.UnreadableMessagesAndSources, test.unreadable)
			must.Equal(t, i.leaseRow().Cutoff().IsZero(), test.unreadable > 0, "the marks are cleared")
			must.Equal(t, i.leaseRow().Snapshots, false, "the scan is a snapshot")
			must.Equal(t, strings.Contains(report.Scan.Problem, "remove"), false, "advises removal")
		})
	}
}

func TestPrune_RenewsFromUndeclaredTable(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	o.Renewal.Rule.SnapshotSpacing = time.Minute
	i.exec("CREATE TABLE parked AS TABLE messenger_messages; DELETE FROM messenger_messages")
	i.exec("ALTER TABLE parked ALTER id SET NOT NULL, ALTER id ADD GENERATED BY DEFAULT AS IDENTITY")
	i.exec("CREATE SCHEMA other; CREATE TABLE other.parked (LIKE parked INCLUDING ALL)")
	i.exec("CREATE TABLE history AS TABLE parked") // Symfony cannot insert into it.
	report := i.prune(o)
	must.Equal(t, report.Scan.Problem, "")
	must.Equal(t, len(report.Scan.Queues), 2, "scanned tables")
	must.Equal(t, i.ageInHours("orders"), 0)
	must.Equal(t, time.Until(report.HoldUntil).Round(time.Hour), 2*o.Renewal.Rule.Spacing(), "the hold of separate queues")
}

func TestPrune_AppliesNoMaxAgeToUndeclaredTable(t *testing.T) {
	t.Parallel()
	const create = "CREATE TABLE parked (LIKE messenger_messages INCLUDING ALL);"
	for name, test := range map[string]struct{ sql, problem string }{
		"empty table": {create, ""},
		"unreadable row": {
			create + "INSERT INTO parked (headers, body, queue_name) VALUES ('[]', 'x', 'default')", `queue "default" in public.parked`,
		},
		"unreadable table": {create + "ALTER TABLE parked ALTER body TYPE int USING 0", "public.parked looks like a queue table"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i, o := newApplication(t)
			o.Renewal.MaxAge, o.Renewal.Rule.RequiredByMaxAge = 50*day, week
			i.exec(test.sql)
			report := i.prune(o)
			i.expect(report, ResultDone, ReasonHeld, 0)
			must.Contain(t, report.Scan.Problem, test.problem)
			must.Equal(t, strings.Contains(report.Scan.Problem, "scan: false"), test.problem != "", "names the exclusion")
			must.Equal(t, report.Scan.UnreadableMessagesAndSources == 1, test.problem != "", "is unreadable")
			must.Equal(t, len(i.leaseRows()), 1, "lease rows")
		})
	}
}

func TestPrune_DoesNotMistakeFailedCatalogQueryForNoTables(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	find := o.Renewal.ScanUndeclared
	o.Renewal.ScanUndeclared = func(
		ctx context.Context, read []string, visit func(queuescan.Message) error,
	) ([]queuesource.Source, error) {
		expired, cancel := context.WithTimeout(ctx, 0)
		defer cancel()
		return find(expired, read, visit)
	}
	must.Contain(t, i.prune(o).Scan.Problem, "find the queue tables")
	must.Equal(t, len(i.leaseRows()), 0, "lease rows")
}

func TestPrune_RenewsFromUndeclaredTableAfterDeclaredQueueFails(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.exec("ALTER TABLE messenger_messages RENAME TO parked")
	must.Contain(t, i.prune(o).Scan.Problem, `no table "messenger_messages"`)
	must.Equal(t, i.ageInHours("orders"), 0)
	must.Equal(t, len(i.leaseRows()), 0, "lease rows")
}

func TestPrune_DoesNotRescanPartlyReadTableAsUndeclared(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	scan := o.Renewal.Scan
	o.Renewal.Scan = func(ctx context.Context, visit func(queuescan.Message) error) ([]queuesource.Source, error) {
		must.Get(scan(ctx, visit)).Or(t)
		return nil, errors.New("the connection was lost")
	}
	report := i.prune(o)
	must.Equal(t, report.Scan.Problem, "the connection was lost")
	must.Equal(t, report.Scan.Queues[0].Messages, 1)
}

func TestPrune_CountsUnreadableMessagesAndSources(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.enqueue("<order/>", day)
	i.exec("CREATE TABLE parked (LIKE messenger_messages INCLUDING ALL); ALTER TABLE parked ALTER body TYPE int USING 0")
	scan := o.Renewal.Scan
	o.Renewal.Scan = func(ctx context.Context, visit func(queuescan.Message) error) ([]queuesource.Source, error) {
		sources := must.Get(scan(ctx, visit)).Or(t)
		return sources, &queuescan.UnreadError{Sources: []string{"stream failed"}, Problem: "the stream does not exist"}
	}
	report := i.prune(o)
	must.Equal(t, report.Scan.UnreadableMessagesAndSources, 3)
	must.Equal(t, report.Scan.Problem, "the stream does not exist")
	must.Equal(t, i.leaseRow().Marks, lease.Marks{})
}

// A count of unreadable messages tells the manager that the scan met its deadline.
func TestPrune_FailedScanCountsNoUnreadableMessages(t *testing.T) {
	t.Parallel()
	const veto = "CREATE FUNCTION veto() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RETURN NULL; END$$;"
	for problem, event := range map[string]string{
		"a trigger discards the UPDATE":   "UPDATE",
		"the lease row cannot be written": "INSERT",
	} {
		t.Run(event, func(t *testing.T) {
			t.Parallel()
			i, o := newApplication(t)
			i.enqueue("<order/>", day)
			i.exec(veto + "CREATE TRIGGER veto BEFORE " + event + " ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION veto()")
			report, err := Prune(t.Context(), i.connect(i.url), o, nil)
			must.Equal(t, err != nil, event == "INSERT", "the run has failed")
			must.Contain(t, report.Scan.Problem, problem)
			must.Equal(t, report.Scan.UnreadableMessagesAndSources, 0)
			must.Equal(t, len(i.leaseRows()), 0, "lease rows")
		})
	}
}

func TestPrune_FailedUpdateEndsScanAndRun(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.exec(`INSERT INTO messenger_messages (headers, body, queue_name)
		SELECT headers, body, queue_name FROM messenger_messages, generate_series(1, $1::int)`, renewBatchSize)
	i.exec(`CREATE TABLE parked (LIKE messenger_messages INCLUDING ALL);
		CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'no'; END$$;
		CREATE TRIGGER fail BEFORE UPDATE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION fail()`)
	report, err := Prune(t.Context(), i.connect(i.url), o, nil)
	must.Equal(t, sqlState(err), "P0001")
	must.Contain(t, report.Scan.Problem, `the UPDATE of "public"."messenger_inbox" failed`)
	must.Equal(t, len(report.Scan.Queues), 1, "scanned tables")
}

func TestPrune_ToleratesUnreadableMessageWithinMaxAge(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		failedAge, unreadableAge time.Duration
		deleted                  int64
		complete                 bool
	}{
		"young messages":         {day, day, 999, true},
		"old message":            {40 * day, day, 999, true},
		"old unreadable message": {day, 40 * day, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i, o := newApplication(t)
			o.Renewal.MaxAge, o.Renewal.Rule.RequiredByMaxAge = 5*day, week
			i.exec("DELETE FROM messenger_messages")
			_, body := symfony.PHP(waitingID)
			i.enqueue(body, test.failedAge)
			i.enqueue("<order/>", test.unreadableAge)
			i.markedAgo(o, time.Minute)
			report := i.prune(o)
			must.Equal(t, report.RowsDeleted, test.deleted)
			must.Equal(t, report.Scan.Problem == "", test.complete, report.Scan.Problem)
			must.Equal(t, i.ageInHours("orders"), 0)
		})
	}
}

func TestPrune_PrintsGrantForRoleWithoutUpdate(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	role := i.as()
	i.exec("GRANT SELECT, INSERT, DELETE ON messenger_inbox TO PUBLIC")
	report := must.Get(Prune(t.Context(), i.connect(role.URL), o, nil)).Or(t)
	i.expect(report, ResultRefused, errclass.ReasonPermissionDenied, 0)
	_, grants, _ := strings.Cut(report.Message, "Run: ")
	for grant := range strings.SplitSeq(grants, ";") {
		i.exec(grant)
	}
	must.Get(Prune(t.Context(), i.connect(role.URL), o, nil)).Or(t)
	must.Equal(t, i.ageInHours("orders"), 0)
}

func TestPrune_RenewsWithoutDeletePrivilege(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	role := i.as()
	i.exec("GRANT SELECT, INSERT, UPDATE ON messenger_inbox TO PUBLIC")
	report := must.Get(Prune(t.Context(), i.connect(role.URL), o, nil)).Or(t)
	i.expect(report, ResultRefused, errclass.ReasonPermissionDenied, 0)
	must.Contain(t, report.Message, "GRANT DELETE")
	must.Equal(t, i.ageInHours("orders"), 0)
}

func TestPrune_RenewsOnlyTablesThatAreAnInbox(t *testing.T) {
	t.Parallel()
	const alter = "ALTER TABLE messenger_inbox "
	for sql, renews := range map[string]bool{
		alter + "ADD metadata jsonb, ADD status text":                                          true,
		alter + "SET UNLOGGED":                                                                 true,
		alter + "ADD UNIQUE (message_id)":                                                      true,
		"CREATE RULE keep AS ON DELETE TO messenger_inbox DO INSTEAD NOTHING":                  true,
		"CREATE TABLE audit (c text, id text, FOREIGN KEY (c, id) REFERENCES messenger_inbox)": true,

		alter + "ADD metadata jsonb, DROP CONSTRAINT messenger_inbox_pkey": false,
	} {
		t.Run(sql, func(t *testing.T) {
			t.Parallel()
			i, o := newApplication(t)
			i.exec(sql)
			report := i.prune(o)
			must.Equal(t, report.Result, ResultRefused)
			must.Equal(t, i.ageInHours("orders") == 0, renews, "the record is renewed")
			must.Equal(t, i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'orders'"), 1000)
			must.Equal(t, i.number("SELECT count(*) FROM messenger_inbox") > 1000, renews, "a lease row is written")
		})
	}
}

func TestPrune_RenewsWhileDatabaseClockIsAhead(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	conn := i.connect(i.url)
	pgtest.Execute(t, conn, `CREATE FUNCTION clock_timestamp() RETURNS timestamptz
		LANGUAGE sql AS $$SELECT pg_catalog.clock_timestamp() + interval '1 hour'$$`, "SET search_path = public, pg_catalog")
	r := newRun(conn, o, nil)
	r.session = must.Get(openSession(t.Context(), conn, r.options)).Or(t)
	r.table = must.Get(preflight(t.Context(), i.conn, r.options)).Or(t) // It would refuse the search_path of conn.
	must.Succeed(t, r.renew(t.Context()))
	must.Contain(t, r.report.Scan.Problem, "ahead of this machine's")
	must.Equal(t, i.ageInHours("orders"), -1)
	must.Equal(t, i.number("SELECT count(*) FROM messenger_inbox"), 1000, "rows, including lease rows")
}

func TestPrune_ReleasesScanForMigrationOfBothTables(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.exec(`INSERT INTO messenger_messages (headers, body, queue_name)
		SELECT headers, body, queue_name FROM messenger_messages, generate_series(1, $1::int)`, renewBatchSize)
	migration, migrated := i.connect(i.url), make(chan error, 1)
	scan, started := o.Renewal.Scan, false
	o.MaxDuration = time.Hour
	o.Renewal.Scan = func(ctx context.Context, visit func(queuescan.Message) error) ([]queuesource.Source, error) {
		return scan(ctx, func(m queuescan.Message) error {
			if !started {
				started = true
				pgtest.Execute(t, migration, "BEGIN", "SET LOCAL lock_timeout = '15s'", "LOCK TABLE messenger_inbox")
				go func() {
					_, err := migration.Exec(t.Context(), "LOCK TABLE messenger_messages; COMMIT") // ctx ends with the scan
					migrated <- err
				}()
			}
			return visit(m)
		})
	}
	report := i.prune(o)
	must.Succeed(t, <-migrated)
	i.expect(report, ResultIncomplete, ReasonLockTimeout, 0)
	must.Contain(t, report.Scan.Problem, "another session has locked")
	must.Equal(t, len(i.leaseRows()), 0, "lease rows")
}

func TestPrune_DryRunWritesNothing(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	o.DryRun = true
	must.Equal(t, i.prune(o).Scan.RecordsRenewed, 1)
	must.Equal(t, i.ageInHours("orders"), 40*24)
	must.Equal(t, i.count(), 1000)
	must.Equal(t, len(i.leaseRows()), 0, "lease rows")
}

func TestPrune_RenewOnlyDeletesNothing(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	i.markedAgo(o, 3*day)
	o.RenewOnly, o.Retention = true, 0
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 0)
	must.Equal(t, i.ageInHours("orders"), 0)
	must.Equal(t, time.Since(i.leaseRow().LastEnded).Round(time.Hour), 0, "age of the last mark")
}

// BenchmarkRenewal deletes 1,000,000 expired records while messages wait whose records are all due
// for renewal, and compares the time with an unscanned run and with a bare DELETE. As a lower bound
// for renewal, it also times one UPDATE of the same records that reads no queue.
func BenchmarkRenewal(b *testing.B) {
	const expired = 1_000_000
	// Use production durability, so that the result includes the cost of writes.
	server := pgtest.Run(b, pgtest.Options{Settings: map[string]string{
		"fsync": "on", "full_page_writes": "on", "shared_buffers": "1GB", "max_wal_size": "8GB",
	}})
	for _, messages := range []int64{1000, 200_000} {
		b.Run(fmt.Sprintf("waiting=%d", messages), func(b *testing.B) {
			i := newInboxAt(b, server.NewDatabase(b), defaultContract, symfonyTime)
			i.exec("ALTER TABLE messenger_inbox SET (autovacuum_enabled = false)")
			i.exec(symfony.MessagesTable)
			placeholder := strings.Repeat("x", 32)
			_, body := symfony.PHP(placeholder)
			i.exec(`INSERT INTO messenger_messages (headers, body, queue_name)
				SELECT '[]', replace($1, $2, md5($3::text || '/' || n)), 'failed'
				FROM generate_series($3::bigint - 1, 0, -$3::bigint / $4::bigint) n`, body, placeholder, expired, messages)
			scanned := i.renewalOptions()
			scanned.Transports, scanned.BatchSize = []string{"orders"}, 20_000
			unscanned := scanned
			unscanned.Renewal = nil
			timed := func(run func()) float64 {
				i.exec("TRUNCATE messenger_inbox")
				i.fill(expired, week+day)
				i.markedAgo(scanned, time.Minute)
				i.exec("VACUUM ANALYZE")
				i.exec("CHECKPOINT")
				started := time.Now()
				run()
				return time.Since(started).Seconds()
			}
			var bare, update, without, with, next float64
			for b.Loop() {
				bare += timed(func() {
					i.exec("DELETE FROM messenger_inbox WHERE consumer = 'orders' AND handled_at < now() - interval '7 days'")
				})
				update += timed(func() {
					i.exec(`UPDATE messenger_inbox SET handled_at = now() WHERE consumer = 'orders' AND message_id IN (
						SELECT md5($1::text || '/' || n) FROM generate_series($1::bigint - 1, 0, -$1::bigint / $2::bigint) n)`,
						expired, messages)
				})
				without += timed(func() { i.expect(i.prune(unscanned), ResultDone, ReasonCompleted, expired) })
				with += timed(func() { i.expect(i.prune(scanned), ResultDone, ReasonCompleted, expired-messages) })
				next += i.prune(scanned).DurationSeconds // nothing is due or expired
			}
			b.ReportMetric(with/float64(b.N), "s/run")
			b.ReportMetric(next/float64(b.N), "s/next-run")
			b.ReportMetric(with/without, "x-unscanned")
			b.ReportMetric(with/bare, "x-bare-DELETE")
			b.ReportMetric(update/bare, "UPDATE-x-bare-DELETE")
			b.ReportMetric(without/bare, "unscanned-x-bare-DELETE")
		})
	}
}
