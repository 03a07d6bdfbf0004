//go:build integration

package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/audit"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestAudit_ReportsRisksWithReadOnlyRole(t *testing.T) {
	t.Parallel()
	url := pgtest.Shared(t).NewDatabase(t)
	conn := pgtest.Connect(t, url)
	pgtest.Execute(t, conn, "SET TIME ZONE 'UTC'", symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		"GRANT SELECT ON messenger_inbox, messenger_messages TO PUBLIC")
	reader := pgtest.NewRole(t, url)
	run := func(flags ...string) outcome {
		return finish(t, command(reader.URL, append([]string{"audit"}, flags...)...), nil)
	}
	enqueue := func(id string, days, copies int) {
		headers, body := symfony.PHP(id)
		must.Get(conn.Exec(t.Context(), `INSERT INTO messenger_messages (headers, body, queue_name, created_at, available_at)
			SELECT $1::text, $2::text, 'failed', at, at
			FROM generate_series(1, $4::int), (SELECT now() - $3::int * interval '1 day' AS at) AS sent`,
			headers, body, days, copies)).Or(t)
	}
	run().must(t, exitDone, "No message in these queues is at risk")

	// Lease and drill rows are not records.
	pgtest.Execute(t, conn,
		`INSERT INTO messenger_inbox SELECT 'orders', 'm' || n, now() - interval '40 days 1 hour'
		FROM generate_series(1, 1000) n`,
		`INSERT INTO messenger_inbox
		VALUES ('messaginginbox.lease', 'unhandled', '2000-01-01'), ('messaginginbox.drill', 'unhandled', '2000-01-01')`)
	enqueue("unhandled", 1, 999)
	run().must(t, exitDone, "No message in these queues is at risk", "orders", "40d ago", "999", " 1000 records\n")

	out := run("--queue-table", "missing").must(t, exitFailure, "Partial audit:", "has no table", "--queue-table").stdout
	if strings.Contains(out, "queue.table") || strings.Contains(out, "scan transport") {
		t.Errorf("the output refers to a manifest:\n%s", out)
	}
	run("--table", "missing").must(t, exitFailure, "missing", "--table")

	enqueue("m1", 40, 1)
	run().must(t, exitFailure, "have a record: 1", "at any moment", "run the operator")

	// An old record of an idle transport must not hide that other records were deleted.
	pgtest.Execute(t, conn, `INSERT INTO messenger_inbox VALUES ('quiet', 'm1', now() - interval '90 days')`,
		`INSERT INTO messenger_messages (headers, body, queue_name) VALUES ('', 'encrypted', 'failed')`)
	enqueue("collected", 50, 2)
	got := decode[audit.Report](t, run("-o", "json").must(t, exitFailure, "no readable id").stdout)
	must.EqualList(t, []int64{got.WithRecord, got.OlderThanRecords, got.Unreadable}, []int64{1, 2, 1})
	must.Equal(t, len(got.Transports), 2, "transports")
	must.Equal(t, got.EstimatedFirstDeletion.Sub(got.Transports[0].OldestRecord).Hours(), 168)

	pgtest.Execute(t, conn, "REVOKE SELECT ON messenger_messages FROM PUBLIC")
	run().must(t, exitFailure, "Partial audit:")
}

func TestAudit_CountsMessagesWithoutID(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_messages (headers, body, queue_name, created_at)
		SELECT '{"X-Message-Stamp-BusNameStamp":"[]"}', '{}', 'failed', unnest(ARRAY[now(), now() - interval '50 days'])`)
	o := finish(t, command(url, "audit"), nil).must(t, exitFailure, "without an id: 2", "cannot protect")
	must.Equal(t, strings.Contains(o.stdout, "may have been deleted"), false, "lost records are reported")
}

func TestAudit_OnlyCountsOldFailedMessagesWithoutID(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_messages (headers, body, queue_name, created_at)
		VALUES ('{"X-Message-Stamp-BusNameStamp":"[]"}', '{}', 'failed', now() - interval '8 days')`)
	finish(t, command(url, "audit"), nil).must(t, exitDone, "without an id: 1", "No other message")

	pgtest.ExecuteAt(t, url, "UPDATE messenger_messages SET queue_name = 'orders'")
	finish(t, command(url, "audit"), nil).must(t, exitFailure, "without an id: 1")

	pgtest.ExecuteAt(t, url, "UPDATE messenger_messages SET queue_name = 'failed', created_at = now() - interval '6 days'")
	finish(t, command(url, "audit"), nil).must(t, exitFailure, "without an id: 1")
}

func TestAudit_IgnoresMessageAboutToBeAcknowledged(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_inbox VALUES ('orders', '1', now() AT TIME ZONE 'UTC')`,
		`INSERT INTO messenger_messages (headers, body, queue_name, created_at)
		VALUES ('{"message_id":"1"}', '{}', 'orders', now() AT TIME ZONE 'UTC' - interval '10 minutes')`)
	finish(t, command(url, "audit"), nil).must(t, exitDone)

	pgtest.ExecuteAt(t, url, "UPDATE messenger_inbox SET handled_at = handled_at - interval '2 minutes'")
	finish(t, command(url, "audit"), nil).must(t, exitFailure, "have a record: 1")
}

func TestAudit_CountsDelayedMessageFromEndOfDelay(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_inbox VALUES ('orders', 'other', now() - interval '6 days')`,
		`INSERT INTO messenger_messages (headers, body, queue_name, created_at, available_at)
		VALUES ('{"message_id":"1"}', '{}', 'orders', now() - interval '8 days', now() + interval '22 days')`)
	finish(t, command(url, "audit"), nil).must(t, exitDone)

	pgtest.ExecuteAt(t, url, "UPDATE messenger_messages SET available_at = created_at")
	finish(t, command(url, "audit"), nil).must(t, exitFailure, "may have been deleted", "inbox audit --list")
}

func TestAudit_FindsQueueTablesInCatalog(t *testing.T) {
	t.Parallel()
	url := newApplication(t)
	pgtest.ExecuteAt(t, url, "CREATE SCHEMA queues", "ALTER TABLE messenger_messages RENAME TO parked",
		"ALTER TABLE parked SET SCHEMA queues", symfony.MessagesTable)
	finish(t, command(url, "audit"), nil).must(t, exitFailure, "have a record: 1", "queues.parked")
	excluding := writeManifest(t, "discardsFailedMessages: true, transports: [{name: orders, type: doctrine}, "+
		"{name: backup, type: doctrine, inbox: false, scan: false, queue: {table: queues.parked}}]")
	finish(t, command(url, "audit", "-f", excluding), nil).must(t, exitDone)

	// A schema with its own inbox table is another tenant's.
	pgtest.ExecuteAt(t, url, "CREATE TABLE queues.messenger_inbox (LIKE messenger_inbox)")
	finish(t, command(url, "audit", "--table", "public.messenger_inbox"), nil).must(t, exitDone)

	pgtest.ExecuteAt(t, url, "DROP TABLE messenger_messages", "DROP SCHEMA queues CASCADE")
	finish(t, command(url, "audit"), nil).must(t, exitFailure, "no table of a Doctrine transport")
}

func TestAudit_NamesSkippedCopy(t *testing.T) {
	t.Parallel()
	url := newApplication(t)
	pgtest.ExecuteAt(t, url, "CREATE TABLE parked AS TABLE messenger_messages", "DELETE FROM messenger_messages")
	finish(t, command(url, "audit"), nil).must(t, exitDone, "Skipped: public.parked")
	finish(t, command(url, "audit", "--list"), nil).must(t, exitDone, "Skipped: public.parked")

	declaring := writeManifest(t, "discardsFailedMessages: true, transports: [{name: orders, type: doctrine}, "+
		"{name: parked, type: doctrine, inbox: false, queue: {table: parked}}]")
	o := finish(t, command(url, "audit", "-f", declaring, "-o", "json"), nil).must(t, exitFailure)
	report := decode[audit.Report](t, o.stdout)
	must.Equal(t, report.WithRecord, 1, "messages with a record")
	must.Equal(t, len(report.SkippedTables), 0, "skipped tables")
}

func TestAudit_AcceptsRecordsThatAreRenewedOnTime(t *testing.T) {
	t.Parallel()
	url, spec := newApplication(t), withFailureQueue(inInboxDatabase)
	pruneWith(t, url, spec).must(t, exitDone)
	run := func(flags ...string) outcome {
		return finish(t, command(url, append([]string{"audit"}, flags...)...), nil)
	}
	run("-f", writeManifest(t, spec)).must(t, exitDone, "renewed on time: 1", "No message in these queues is at risk")

	// Runs do not scan another schema.
	pgtest.ExecuteAt(t, url, "CREATE SCHEMA other", "CREATE TABLE other.parked (LIKE messenger_messages INCLUDING ALL)",
		"INSERT INTO other.parked TABLE messenger_messages")
	run().must(t, exitFailure, "renewed on time: 1", "have a record: 1")

	pgtest.ExecuteAt(t, url, "DROP TABLE other.parked",
		"UPDATE messenger_inbox SET handled_at = handled_at - interval '8 days' WHERE message_id = '42'")
	run().must(t, exitFailure, "have a record: 1", "at any moment")

	pgtest.ExecuteAt(t, url, "UPDATE messenger_inbox SET handled_at = handled_at + interval '5 days' WHERE message_id = '42'")
	backdate.Leases(t, url, 71*time.Hour)
	run().must(t, exitDone, "renewed on time: 1 (last scan 2d23h ago)")
	backdate.Leases(t, url, 2*time.Hour)
	run().must(t, exitFailure, "have a record: 1", "run the operator")
}

func TestAudit_DatesFailedMessageByID(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_inbox VALUES ('orders', 'other', now() - interval '6 days')`)
	headers, body := symfony.FailedJSON(symfony.UUIDv7(time.Now().AddDate(0, 0, -37)), "orders")
	must.Get(pgtest.Connect(t, url).Exec(t.Context(),
		"INSERT INTO messenger_messages (headers, body, queue_name) VALUES ($1, $2, 'failed')", headers, body)).Or(t)
	finish(t, command(url, "audit"), nil).must(t, exitFailure, "may have been deleted")
}

func TestAudit_NamesFailureTableThatManifestOmits(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		"CREATE SCHEMA queues", "CREATE TABLE queues.parked (LIKE messenger_messages INCLUDING ALL)")
	manifest := writeManifest(t, withFailureQueue(inInboxDatabase))
	finish(t, command(url, "audit", "-f", manifest), nil).must(t, exitDone)
	headers, body := symfony.FailedJSON("1", "orders")
	must.Get(pgtest.Connect(t, url).Exec(t.Context(),
		"INSERT INTO queues.parked (headers, body, queue_name) VALUES ($1, $2, 'failed')", headers, body)).Or(t)
	finish(t, command(url, "audit", "-f", manifest), nil).must(t, exitFailure, "queues.parked has failed messages", "queue.table")
}

func TestAudit_CountsFailedMessagesWithoutInbox(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.MessagesTable, `INSERT INTO messenger_messages (headers, body, queue_name)
		SELECT '{}', '{}', unnest(ARRAY['failed', 'failed', 'default'])`)
	finish(t, command(url, "audit"), nil).must(t, exitFailure,
		"the inbox is not enabled in database \"t_", "Failed messages that wait: 2. If", "run the migration")
	finish(t, command(pgtest.NewRole(t, url).URL, "audit"), nil).must(t, exitFailure, "wait: 0. The count is incomplete")
}

func TestAudit_ShowsNewestRecord(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_inbox VALUES ('orders', '1', now() - interval '27.5 days'),
		('orders', '2', now() - interval '20.5 days'), ('orders', '3', 'infinity'), ('mail', '1', now() - interval '9.5 days')`)
	out := finish(t, command(url, "audit"), nil).must(t, exitDone).stdout
	must.Contain(t, strings.Join(strings.Fields(out), " "),
		"OLDEST RECORD NEWEST RECORD OR RENEWAL orders 27d ago 20d ago mail 9d ago 9d ago")
}
