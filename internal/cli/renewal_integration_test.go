//go:build integration

package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/internal/standalone"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// Failure transports for withFailureQueue.
const (
	inInboxDatabase = "type: doctrine"
	inOtherDatabase = "type: doctrine, queue: {secretRef: {name: failed}}"
	inRedis         = "type: redis, queue: {name: failed, secretRef: {name: failed}}"
)

// withFailureQueue returns the spec of an application whose failure queue has no maxAge.
func withFailureQueue(failed string) string {
	return `redelivery: {maxHandlerTime: 1s},
		transports: [{name: orders, type: doctrine, failureTransport: failed}, {name: failed, inbox: false, ` + failed + `}], `
}

// seedInbox creates Symfony's inbox table with 1000 records that are 40 days old.
func seedInbox(t *testing.T, url string) string {
	t.Helper()
	pgtest.ExecuteAt(t, url, symfony.InboxTable, symfony.InboxIndex,
		`INSERT INTO messenger_inbox SELECT 'orders', n::text, now() - interval '40 days' FROM generate_series(1, 1000) n`)
	return url
}

// seedTable creates a Doctrine queue in which message 42 failed 40 days ago.
func seedTable(t *testing.T, url string) string {
	t.Helper()
	conn := pgtest.Connect(t, url)
	pgtest.Execute(t, conn, symfony.MessagesTable)
	headers, body := symfony.PHP("42")
	must.Get(conn.Exec(t.Context(), `INSERT INTO messenger_messages (headers, body, queue_name, created_at, available_at)
		VALUES ($1, $2, 'failed', now() - interval '40 days', now() - interval '40 days')`, headers, body)).Or(t)
	return url
}

// seedStream is seedTable for Redis. It closes the client.
func seedStream(t *testing.T, conn *redis.Client) {
	t.Helper()
	must.Succeed(t, conn.XAdd(t.Context(), &redis.XAddArgs{
		Stream: "failed", ID: fmt.Sprintf("%d-0", time.Now().AddDate(0, 0, -40).UnixMilli()),
		Values: []any{"message", `{"body":"{}","headers":{"message_id":"42"}}`},
	}).Err())
	must.Succeed(t, conn.Close())
}

func newApplication(t *testing.T) string {
	t.Helper()
	return seedTable(t, seedInbox(t, pgtest.Shared(t).NewDatabase(t)))
}

func pruneWith(t *testing.T, url, spec string, env ...string) outcome {
	t.Helper()
	c := command(url, pruneArgs(t, spec)...)
	c.Env = append(c.Env, env...)
	return finish(t, c, nil)
}

// mustHaveRecords asserts the total number of records and the number that Symfony's garbage
// collection would keep.
func mustHaveRecords(t *testing.T, url string, all, renewed int64) {
	t.Helper()
	const count = `SELECT count(*) FROM messenger_inbox WHERE consumer = 'orders'`
	must.Equal(t, pgtest.ValueAt[int64](t, url, count), all, "records")
	must.Equal(t, pgtest.ValueAt[int64](t, url, count+` AND handled_at > now() - interval '7 days'`), renewed,
		"renewed records")
}

func TestPrune_RenewsWaitingMessageAndDeletesTheRest(t *testing.T) {
	t.Parallel()
	broker := brokers.RunRedis(t)
	seedStream(t, broker.Client())
	for name, test := range map[string]struct{ failed, queueURL string }{
		"inbox database": {inInboxDatabase, ""},
		"other database": {inOtherDatabase, seedTable(t, pgtest.Shared(t).NewDatabase(t))},
		"redis":          {inRedis, broker.URL()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url, spec := seedInbox(t, pgtest.Shared(t).NewDatabase(t)), withFailureQueue(test.failed)
			env := "INBOX_QUEUE_FAILED_URL=" + test.queueURL
			marksBeforeDeletion := 2
			if test.queueURL == "" { // Its scans are snapshots.
				seedTable(t, url)
				marksBeforeDeletion = 1
			}
			for range marksBeforeDeletion {
				pruneWith(t, url, spec, env).must(t, exitDone, pruner.ReasonHeld)
				mustHaveRecords(t, url, 1000, 1)
				backdate.Leases(t, url, 3*day)
			}

			must.Equal(t, pruneWith(t, url, spec, env).must(t, exitDone).report(t).RowsDeleted, 999)
			// Symfony collects garbage, and then the message is retried.
			conn := pgtest.Connect(t, url)
			pgtest.Execute(t, conn,
				`DELETE FROM messenger_inbox WHERE consumer = 'orders' AND handled_at < now() - interval '7 days'`)
			must.Get(conn.Exec(t.Context(), `INSERT INTO messenger_inbox VALUES ('orders', '42', now())`)).Fails(t, "23505")
		})
	}
}

func TestPrune_RenewsDelayedRetryOfFailureTransport(t *testing.T) {
	t.Parallel()
	broker := brokers.RunRedis(t)
	conn := broker.Client()
	must.Cleanup(t, conn.Close)
	must.Succeed(t, conn.XGroupCreateMkStream(t.Context(), "failed", "symfony", "0").Err())
	must.Succeed(t, conn.ZAdd(t.Context(), "failed__queue", redis.Z{Score: 1e15, Member: symfony.Entry(symfony.JSON("42"))}).Err())
	for _, failed := range []string{inInboxDatabase, inRedis} {
		url := seedInbox(t, pgtest.Shared(t).NewDatabase(t))
		if failed == inInboxDatabase { // Without max_delay, Symfony's delays grow that far.
			pgtest.ExecuteAt(t, seedTable(t, url), `UPDATE messenger_messages SET available_at = '12000-01-01'`)
			must.Equal(t, len(auditList(t, url)), 1, "listed messages")
		}
		spec := withFailureQueue(failed + ", redelivery: {retryStrategy: {maxRetries: 1000000}}")
		pruneWith(t, url, spec, "INBOX_QUEUE_FAILED_URL="+broker.URL()).must(t, exitDone)
		mustHaveRecords(t, url, 1000, 1)
	}
}

func TestPrune_DeletesFromCronAndFailsAfterMissedDeadline(t *testing.T) {
	t.Parallel()
	for days, want := range map[int]struct {
		code int
		text []string
	}{1: {exitDone, nil}, 7: {exitFailure, []string{"renewal was due at", "missedDeadline", "audit --list"}}} {
		url, spec := newApplication(t), withFailureQueue(inInboxDatabase)
		pruneWith(t, url, spec).must(t, exitDone)
		backdate.Leases(t, url, time.Duration(days)*day)
		pgtest.ExecuteAt(t, url, `UPDATE messenger_inbox SET handled_at = now() - interval '1 day' WHERE message_id = '42'`)
		report := pruneWith(t, url, spec).must(t, want.code, want.text...).report(t)
		must.Equal(t, report.Scan.RecordsRenewed, 1, days)
		must.Equal(t, report.RowsDeleted, 999, days)
		must.Equal(t, report.Result == pruner.ResultDone, want.code == exitDone, days, report.Result)
		pruneWith(t, url, spec).must(t, exitDone)
	}
}

func TestPrune_RenewsWhileDeletionIsRefused(t *testing.T) {
	t.Parallel()
	for spec, want := range map[string]struct {
		code     int
		renewed  int64
		wantText []string
	}{
		"retention: {period: 1h}":  {exitRefused, 1, []string{"TooShort", "Records renewed: 1"}},
		"pruning: {suspend: true}": {exitRefused, 1, []string{"Suspended", "Records renewed: 1"}},
		"suspend: true":            {exitRefused, 0, []string{"Suspended"}},
	} {
		t.Run(spec, func(t *testing.T) {
			t.Parallel()
			url, file := newApplication(t), writeManifest(t, withFailureQueue(inInboxDatabase)+spec)
			finish(t, command(url, "prune", "-f", file), nil).must(t, want.code, want.wantText...)
			mustHaveRecords(t, url, 1000, want.renewed)
		})
	}
}

func TestPrune_DryRunCountsWhilePruningIsSuspended(t *testing.T) {
	t.Parallel()
	url, file := newApplication(t), writeManifest(t, withFailureQueue(inInboxDatabase)+"pruning: {suspend: true}")
	finish(t, command(url, "prune", "--dry-run", "-f", file), nil).
		must(t, exitDone, "Would renew 1 ", "Would delete 1000 ", "upper bound", "ignores renewal and holds")
	mustHaveRecords(t, url, 1000, 0)
	must.Equal(t, pgtest.ValueAt[int](t, url, "SELECT count(*) FROM messenger_inbox"), 1000, "rows, including lease rows")
}

func TestPrune_WorksAndThenFailsUnlessReady(t *testing.T) {
	t.Parallel()
	const businessKey = "businessKeys: [{table: payments, columns: [reference]}]"
	renewing, deleting := newApplication(t), newExpiredInbox(t, 30)
	for _, url := range []string{renewing, deleting} {
		pgtest.ExecuteAt(t, url, "CREATE TABLE payments (reference text NOT NULL)")
	}
	file := writeManifest(t, withFailureQueue(inInboxDatabase)+businessKey)
	o := finish(t, command(renewing, "prune", "--quiet", "-f", file), nil).must(t, exitFailure)
	must.Contain(t, o.stderr, "would not be Ready (BusinessKeyMissing)", "payments")
	mustHaveRecords(t, renewing, 1000, 1)

	report := pruneWith(t, deleting, businessKey).must(t, exitFailure).report(t)
	must.Equal(t, report.Result, pruner.ResultFailed)
	must.Equal(t, report.Reason, v1alpha1.ReasonBusinessKeyMissing)
	must.Equal(t, report.RowsDeleted, 30)

	pgtest.ExecuteAt(t, deleting, "CREATE UNIQUE INDEX ON payments (reference)")
	pruneWith(t, deleting, businessKey).must(t, exitDone)
}

// The manifest declares no queue, so only the catalog reveals that there are records to renew.
func TestPrune_FailsIfQueueTablesCannotBeListed(t *testing.T) {
	t.Parallel()
	url := newApplication(t)
	role := pgtest.NewRole(t, url, "GRANT ALL ON messenger_inbox, messenger_messages TO {role}",
		"REVOKE EXECUTE ON FUNCTION pg_catalog.arraycontains FROM PUBLIC") // The search for queue tables calls it.
	o := pruneWith(t, role.URL, "discardsFailedMessages: true, transports: [{name: orders, type: amqp}]").must(t, exitRefused)
	must.Contain(t, o.stderr, "arraycontains")
	mustHaveRecords(t, url, 1000, 0)
}

func TestPrune_RenewsWhileDatabaseForbidsDeletion(t *testing.T) {
	t.Parallel()
	for sql, want := range map[string]struct {
		code     int
		renewed  int64
		wantText string
	}{
		"ALTER TABLE messenger_inbox ADD payload jsonb": {exitRefused, 1, `column "payload"`},
		"ALTER TABLE messenger_inbox ADD tenant serial; ALTER TABLE messenger_inbox ALTER tenant DROP DEFAULT": {
			exitFailure, 1, `requires a value for "tenant"`,
		},
		"REVOKE DELETE ON messenger_inbox FROM {role}":                    {exitRefused, 1, "GRANT DELETE"},
		"REVOKE INSERT ON messenger_inbox FROM {role}":                    {exitFailure, 1, "GRANT INSERT"},
		"CREATE SCHEMA backup; CREATE TABLE backup.messenger_messages ()": {exitFailure, 1, "schemas (backup)"},
	} {
		t.Run(sql, func(t *testing.T) {
			t.Parallel()
			url, file := newApplication(t), writeManifest(t, withFailureQueue(inInboxDatabase))
			role := pgtest.NewRole(t, url, "GRANT ALL ON messenger_inbox, messenger_messages TO {role}", sql)
			finish(t, command(role.URL, "prune", "-f", file), nil).must(t, want.code, want.wantText)
			mustHaveRecords(t, url, 1000, want.renewed)
		})
	}
}

func TestPrune_NamesColumnThatRejectsLeaseRowOnce(t *testing.T) {
	t.Parallel()
	url, file := newApplication(t), writeManifest(t, withFailureQueue(inInboxDatabase))
	pgtest.ExecuteAt(t, url, "ALTER TABLE messenger_inbox ADD tenant serial", "ALTER TABLE messenger_inbox ALTER tenant DROP DEFAULT")
	out := finish(t, command(url, "prune", "-f", file), nil).must(t, exitFailure)
	must.Equal(t, strings.Count(out.stdout+out.stderr, `null value in column "tenant"`), 1, out.stderr)
}

func TestPrune_FindsTableWithoutDeclaredQueue(t *testing.T) {
	t.Parallel()
	const (
		orders   = "discardsFailedMessages: true, transports: [{name: orders, type: amqp}"
		excluded = ", {name: backup, type: doctrine, inbox: false, scan: false, queue: {table: backup}}"
	)
	url := newApplication(t)
	role := pgtest.NewRole(t, url, "GRANT ALL ON messenger_inbox, messenger_messages TO {role}",
		"CREATE TABLE backup (LIKE messenger_messages INCLUDING ALL)",
		"CREATE SCHEMA other", "CREATE TABLE other.queue (LIKE backup INCLUDING ALL)")
	check := func(spec string) outcome {
		return finish(t, command(role.URL, "check", "-f", writeManifest(t, spec)), nil)
	}
	check(orders+"]").must(t, exitFailure, "UnreadableMessages", `GRANT SELECT ON "public"."backup"`, "scan: false")
	check(orders+excluded+"]").must(t, exitDone, "Records to renew: 1")
	pruneWith(t, role.URL, orders+excluded+"], ").must(t, exitDone, pruner.ReasonHeld)
	mustHaveRecords(t, url, 1000, 1)
}

func TestPrune_RenewsFromCopyOnlyIfDeclared(t *testing.T) {
	t.Parallel()
	const (
		orders = "discardsFailedMessages: true, transports: [{name: orders, type: doctrine}"
		parked = ", {name: parked, type: doctrine, inbox: false, queue: {table: parked}}"
	)
	url := newApplication(t)
	pgtest.ExecuteAt(t, url, "CREATE TABLE parked AS TABLE messenger_messages", "DELETE FROM messenger_messages")
	pruneWith(t, url, orders+"], ").must(t, exitDone)
	mustHaveRecords(t, url, 1000, 0)
	pruneWith(t, url, orders+parked+"], ").must(t, exitDone)
	mustHaveRecords(t, url, 1000, 1)
}

func TestPrune_JobFindsTableWithObservingRole(t *testing.T) {
	t.Parallel()
	url := newApplication(t)
	writer := pgtest.NewRole(t, url, "GRANT ALL ON messenger_inbox TO {role}")
	reader := pgtest.NewRole(t, url, "GRANT SELECT ON messenger_inbox, messenger_messages TO {role}")
	inbox := must.Get(manifest.Read(writeManifest(t, ""))).Or(t)[0]
	config := *standalone.PlanPruning(t.Context(), inbox, runconfig.Env{"INBOX_DATABASE_URL": url}, false).Run
	config.Database = &v1alpha1.DatabaseSpec{
		SecretRef: v1alpha1.SecretKeyReference{Name: "reader"}, PruningSecretRef: &v1alpha1.SecretKeyReference{Name: "writer"},
	}
	secrets := fstest.MapFS{"reader/url": {Data: []byte(reader.URL)}, "writer/url": {Data: []byte(writer.URL)}}
	mustRenewUnless(t, pruneWithSecrets(t, config, secrets), url, "")
}

func TestPrune_MeetsDeadlineWithoutStream(t *testing.T) {
	t.Parallel()
	url, env := seedInbox(t, pgtest.Shared(t).NewDatabase(t)), "INBOX_QUEUE_FAILED_URL="+brokers.RunRedis(t).URL()
	spec := withFailureQueue(inRedis + ", redelivery: {maxAge: 1h}")
	report := pruneWith(t, url, spec, env).must(t, exitFailure, "messenger:setup-transports").report(t)
	must.Equal(t, report.Scan.UnreadableMessagesAndSources, 1)
	mustHaveRecords(t, url, 1000, 0)
	must.Equal(t, len(leaseRows(t, url)), 1, "stored scans")
}

func TestPrune_ScansOtherQueuesIfOneHasNoURL(t *testing.T) {
	t.Parallel()
	url := newApplication(t)
	pruneWith(t, url, `transports: [{name: orders, type: doctrine, failureTransport: failed},
		{name: mails, type: doctrine, failureTransport: broken}, {name: failed, type: doctrine, inbox: false},
		{name: broken, inbox: false, `+inRedis+`}], `).must(t, exitFailure, "INBOX_QUEUE_BROKEN_URL is unset or empty")
	mustHaveRecords(t, url, 1000, 1)
	must.Equal(t, len(leaseRows(t, url)), 0, "stored scans")
}

func TestPrune_FailsIfScanFails(t *testing.T) {
	t.Parallel()
	url := seedInbox(t, pgtest.Shared(t).NewDatabase(t))
	local, remote := withFailureQueue(inInboxDatabase), withFailureQueue(inRedis)
	pruneWith(t, url, local).must(t, exitFailure, "the scan failed", "messenger_messages", "messenger:setup-transports",
		`"result":"Failed","reason":"RenewalIncomplete"`)
	text := finish(t, command(url, "prune", "-f", writeManifest(t, local)), nil).must(t, exitFailure, "\nScan failed: ")
	must.Equal(t, strings.Count(text.stdout+text.stderr, "has no table"), 1, "mentions of the problem")
	pruneWith(t, url, remote).must(t, exitFailure, "INBOX_QUEUE_FAILED_URL is unset or empty")
	o := pruneWith(t, url, remote, "INBOX_QUEUE_FAILED_URL=redis://:hunter2@127.0.0.1:1").must(t, exitFailure,
		`transport "failed"`)
	must.Equal(t, strings.Contains(o.stdout+o.stderr, "hunter2"), false, "the password is shown")

	role := pgtest.NewRole(t, seedTable(t, url), `GRANT ALL ON messenger_inbox, messenger_messages TO {role}`,
		`ALTER TABLE messenger_messages ENABLE ROW LEVEL SECURITY`)
	pruneWith(t, role.URL, local).must(t, exitFailure, "BYPASSRLS")
	mustHaveRecords(t, url, 1000, 0)
	pgtest.ExecuteAt(t, url, role.In(`ALTER ROLE {role} BYPASSRLS`))
	pruneWith(t, role.URL, local).must(t, exitDone)
	mustHaveRecords(t, url, 1000, 1)
}

// Symfony inserts the id as the message carries it.
func TestPrune_RenewsEveryFormOfAnID(t *testing.T) {
	t.Parallel()
	ids := []string{
		"01563e3a-b5d3-d676-4c61-efb99302bd51", "{01563E3A-B5D3-D676-4C61-EFB99302BD52}",
		"01563e3ab5d3d6764c61efb99302bd53", "01ARZ3NDEKTSV4RRFFQ69G5FAV", "1AaLyDYFxmKZxXbNo18znE",
	}
	from := ` FROM unnest(ARRAY['` + strings.Join(ids, "','") + `']) id`
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_messages (headers, body, queue_name) SELECT json_build_object('message_id', id), '{}', 'failed'`+from,
		`INSERT INTO messenger_inbox SELECT 'orders', id, now() - interval '40 days'`+from)
	pruneWith(t, url, withFailureQueue(inInboxDatabase)).must(t, exitDone)
	mustHaveRecords(t, url, int64(len(ids)), int64(len(ids)))
}

// pruneWithSecrets runs a Job in this process, because the binary reads Secrets from a fixed path.
func pruneWithSecrets(t *testing.T, config runconfig.Config, secrets fstest.MapFS) outcome {
	t.Helper()
	dir := t.TempDir()
	must.Succeed(t, os.CopyFS(dir, secrets))
	report, err := runner.Prune(t.Context(), config, config.Connections(dir, connect.Policy()), func(pruner.Progress) {})
	if err = runner.PruneError(report, err); err != nil {
		return outcome{code: exitFailure, stdout: report.Message, stderr: err.Error()}
	}
	if report.Scan.Problem != "" { // The manager, like the CLI, reports this as a failure.
		return outcome{code: exitFailure, stdout: report.Message, stderr: report.Scan.Problem}
	}
	return outcome{code: exitDone, stdout: report.Message}
}

// mustRenewUnless expects a first run that renews one record, or that fails with the problem.
func mustRenewUnless(t *testing.T, o outcome, url, problem string) {
	t.Helper()
	if problem != "" {
		o.must(t, exitFailure, problem)
		mustHaveRecords(t, url, 1000, 0)
		return
	}
	o.must(t, exitDone)
	mustHaveRecords(t, url, 1000, 1)
}

func TestCheck_ScansWithoutWriting(t *testing.T) {
	t.Parallel()
	url := newApplication(t)
	finish(t, command(url, "check", "-f", writeManifest(t, withFailureQueue(inInboxDatabase))), nil).
		must(t, exitDone, "public.messenger_messages", "Records to renew: 1")
	mustHaveRecords(t, url, 1000, 0)
	must.Equal(t, recordsLeft(t, url), 1000, "rows, including lease rows")
}

func TestCheck_FailsIfScanFails(t *testing.T) {
	t.Parallel()
	for sql, want := range map[string]struct{ reason, cause string }{
		"DROP TABLE messenger_messages": {"RenewalIncomplete", "would not be pruned (RenewalIncomplete): The last scan"},
		"UPDATE messenger_messages SET headers = '[]', body = 'x'": {
			"UnreadableMessages", "would not be pruned: it found 1 message with no readable id",
		},
	} {
		url := newApplication(t)
		pgtest.ExecuteAt(t, url, sql)
		o := finish(t, command(url, "check", "-f", writeManifest(t, withFailureQueue(inInboxDatabase))), nil)
		must.Contain(t, o.must(t, exitFailure, want.reason).stderr, "inbox: orders "+want.cause)
	}
}

func TestCheck_ReportsWrongQueueOnce(t *testing.T) {
	t.Parallel()
	broker := brokers.RunRedis(t)
	for name, test := range map[string]struct{ failed, queueURL, problem string }{
		"no variable":    {inRedis, "", "INBOX_QUEUE_FAILED_URL is unset or empty"},
		"wrong URL":      {inRedis, "amqp://app:hunter2@rabbitmq", "the URL is not valid"},
		"wrong host":     {inRedis, "redis://:hunter2@127.0.0.1:1", "redis://127.0.0.1:1"},
		"wrong stream":   {inRedis, broker.URL(), "does not exist"},
		"wrong database": {inOtherDatabase, "postgresql://app:hunter2@127.0.0.1:1/queue", "127.0.0.1:1/queue"},
		"wrong table":    {"type: doctrine, queue: {table: missing}", "", "has no table"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := command(newApplication(t), "check", "-f", writeManifest(t, withFailureQueue(test.failed)))
			c.Env = append(c.Env, "INBOX_QUEUE_FAILED_URL="+test.queueURL)
			o := finish(t, c, nil).must(t, exitFailure)
			must.Equal(t, strings.Count(o.stdout, test.problem), 1, "mentions of the problem in", o.stdout)
			must.Contain(t, o.stderr, "would not be pruned", test.problem)
			must.Equal(t, strings.Contains(o.stdout+o.stderr, "hunter2"), false, "the password is shown")
		})
	}
}

func TestCheck_ReportsWrongQueueBeforeMigration(t *testing.T) {
	t.Parallel()
	url := newApplication(t)
	pgtest.ExecuteAt(t, url, "DROP TABLE messenger_inbox")
	c := command(url, "check", "-f", writeManifest(t, withFailureQueue(inRedis)))
	c.Env = append(c.Env, "INBOX_QUEUE_FAILED_URL=redis://127.0.0.1:1")
	finish(t, c, nil).must(t, exitFailure, "RenewalIncomplete", "redis://127.0.0.1:1")
}

func TestCheckAndPrune_NeedNoVariableOfWorkQueue(t *testing.T) {
	t.Parallel()
	url := newExpiredInbox(t, 30)
	file := writeManifest(t,
		"discardsFailedMessages: true, transports: [{name: orders, type: amqp}, {name: mails, type: redis, queue: {name: mails}}]")
	check := finish(t, command(url, "check", "-f", file), nil).must(t, exitDone)
	must.Equal(t, strings.Contains(check.stdout+check.stderr, "INBOX_QUEUE"), false, check.stdout, check.stderr)
	prune := finish(t, command(url, "prune", "--quiet", "-f", file), nil).must(t, exitDone)
	must.Equal(t, prune.stdout+prune.stderr, "", "the output of a quiet run")
	must.Equal(t, recordsLeft(t, url), 10, "remaining records")
}

func TestCheck_WarnsOfUnreadableMessageThatOutlivesMaxAge(t *testing.T) {
	t.Parallel()
	url := newApplication(t)
	pgtest.ExecuteAt(t, url, "UPDATE messenger_messages SET headers = '[]', body = 'x'")
	check := func(maxAge string) outcome {
		failed := "type: doctrine, queue: {name: failed}, redelivery: {maxAge: " + maxAge + "}"
		file := writeManifest(t, withFailureQueue(failed)+"retention: {applicationPeriod: 365d, period: 60d}")
		return finish(t, command(url, "check", "-f", file), nil)
	}
	check("41d").must(t, exitDone, "RecordsProtected   Unknown")
	check("39d").must(t, exitFailure, "Warning UnreadableMessages", "1 message with no readable id", "maxAge")
}

func TestPrune_RenewsDuplicateInWorkQueueOfScannedTable(t *testing.T) {
	t.Parallel()
	for name, transports := range map[string]string{
		"table of the failure queue": withFailureQueue("type: doctrine, queue: {name: failed}"),
		"table of the work queue": "discardsFailedMessages: true, " +
			"transports: [{name: orders, type: doctrine, queue: {name: default, table: messenger_messages}}], ",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := newApplication(t)
			pgtest.ExecuteAt(t, url, "UPDATE messenger_messages SET queue_name = 'default'")
			pruneWith(t, url, transports).must(t, exitDone)
			mustHaveRecords(t, url, 1000, 1)
		})
	}
}

func TestCheck_IgnoresEarlierRuns(t *testing.T) {
	t.Parallel()
	url, file := newApplication(t), writeManifest(t, withFailureQueue(inInboxDatabase))
	check := func() string {
		return finish(t, command(url, "check", "-f", file), nil).must(t, exitDone, "RecordsRenewed     Unknown").stdout
	}
	check()
	pruneFile(t, url, file).must(t, exitDone)
	check()
	backdate.Leases(t, url, 8*day)
	must.Equal(t, strings.Contains(check(), v1alpha1.ReasonRenewalOverdue), false, "the check reports the pause")
}
