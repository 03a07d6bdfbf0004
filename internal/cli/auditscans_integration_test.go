//go:build integration

package cli

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/inbox/audit"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// auditedTransports has a failure queue in the inbox's database. Only orders ever has a record.
const auditedTransports = `{name: orders, type: doctrine, failureTransport: failed},
	{name: quiet, type: doctrine, failureTransport: failed}, {name: failed, type: doctrine, inbox: false}`

// auditedApp is an application with real runs. Message ids do not age, so a test enqueues its messages last.
type auditedApp struct {
	t         *testing.T
	url, file string
	env       []string
}

func newAuditedApp(t *testing.T, transports string, statements ...string) *auditedApp {
	t.Helper()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable)
	pgtest.ExecuteAt(t, url, statements...)
	return &auditedApp{t: t, url: url, file: writeManifest(t, "retention: {applicationPeriod: 365d}, transports: ["+transports+"]")}
}

func (a *auditedApp) run(arguments ...string) outcome {
	a.t.Helper()
	c := command(a.url, arguments...)
	c.Env = append(c.Env, a.env...)
	return finish(a.t, c, nil)
}

func (a *auditedApp) prune() {
	a.t.Helper()
	a.run("prune", "-f", a.file).must(a.t, exitDone)
}

func (a *auditedApp) wait(days int) { backdate.Inbox(a.t, a.url, time.Duration(days)*24*time.Hour) }

// pruneForTwelveDays starts a series of scans, whose last one has just ended.
func (a *auditedApp) pruneForTwelveDays() {
	a.t.Helper()
	a.prune()
	for range 3 {
		a.wait(4)
		a.prune()
	}
}

func failedDaysAgo(days int, transport string) (headers, body string) {
	return symfony.FailedJSON(symfony.UUIDv7(time.Now().AddDate(0, 0, -days)), transport)
}

func (a *auditedApp) enqueue(days int, transport string) {
	a.t.Helper()
	headers, body := failedDaysAgo(days, transport)
	must.Get(pgtest.Connect(a.t, a.url).Exec(a.t.Context(),
		`INSERT INTO messenger_messages (headers, body, queue_name) VALUES ($1, $2, 'failed')`, headers, body)).Or(a.t)
}

func (a *auditedApp) list(flags ...string) []audit.Entry {
	a.t.Helper()
	o := a.run(append([]string{"audit", "--list", "-o", "json"}, flags...)...).must(a.t, exitDone)
	return decode[auditListJSON](a.t, o.stdout).Messages
}

func TestAuditList_TrustsScansOnlySinceTheirStart(t *testing.T) {
	t.Parallel()
	const batch = ", {name: batch, type: doctrine, failureTransport: failed, batchHandlers: true}"
	for name, statements := range map[string][]string{
		"plain": nil,
		"partitioned": {
			`DROP TABLE messenger_inbox`,
			`CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL,
				handled_at timestamp(0) NOT NULL, PRIMARY KEY (consumer, message_id)) PARTITION BY LIST (consumer)`,
			`CREATE TABLE rest PARTITION OF messenger_inbox DEFAULT`, symfony.InboxIndex,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			app := newAuditedApp(t, auditedTransports+batch, statements...)
			app.pruneForTwelveDays()
			pgtest.ExecuteAt(t, app.url, `INSERT INTO messenger_inbox VALUES ('orders', '1', now() - interval '1 day')`)
			app.enqueue(13, "orders")
			app.enqueue(11, "orders")
			app.enqueue(11, "quiet")
			app.run("audit").must(t, exitFailure, "older than the oldest record: at least 1\n", "transport has no inbox")
			app.enqueue(11, "batch")
			mustHaveVerdicts(t, app.list("-f", app.file), audit.Unknown, audit.NoRecord, audit.NoRecord, audit.Unknown)
			mustHaveVerdicts(t, app.list(), audit.Unknown, audit.NoRecord, audit.NoRecord, audit.NoRecord)
		})
	}
}

func TestAuditList_DistrustsScansBeforeLongPause(t *testing.T) {
	t.Parallel()
	app := newAuditedApp(t, auditedTransports)
	app.prune()
	app.wait(2)
	app.enqueue(1, "orders")
	mustHaveVerdicts(t, app.list(), audit.NoRecord)

	app.wait(3)
	app.prune()
	mustHaveVerdicts(t, app.list(), audit.Unknown)
}

func TestAuditList_RequiresRecentScanOfMessagesOwnQueue(t *testing.T) {
	t.Parallel()
	const excluded = ", {name: parked, type: doctrine, inbox: false, scan: false, queue: {table: parked}}"
	app := newAuditedApp(t, auditedTransports+excluded, "CREATE TABLE parked (LIKE messenger_messages INCLUDING ALL)")
	app.pruneForTwelveDays()
	app.enqueue(10, "orders")
	pgtest.ExecuteAt(t, app.url, "INSERT INTO parked TABLE messenger_messages")
	flags := []string{"-f", app.file, "--queue-table", "public.parked"}

	backdate.Leases(t, app.url, 71*time.Hour)
	mustHaveVerdicts(t, app.list(flags...), audit.NoRecord, audit.Unknown)
	short := writeManifest(t, "retention: {period: 140h, applicationPeriod: 365d}, transports: ["+auditedTransports+excluded+"]")
	mustHaveVerdicts(t, app.list("-f", short), audit.Unknown)

	backdate.Leases(t, app.url, 2*time.Hour)
	mustHaveVerdicts(t, app.list(flags...), audit.Unknown, audit.Unknown)
}

func TestAuditList_FindsRecordBeyondLimitOfTransports(t *testing.T) {
	t.Parallel()
	app := newAuditedApp(t, auditedTransports)
	app.pruneForTwelveDays()
	app.enqueue(10, "quiet")
	id := app.list()[0].MessageID
	pgtest.ExecuteAt(t, app.url, `INSERT INTO messenger_inbox SELECT 'a' || n, '1', now() FROM generate_series(1, 200) n`,
		`INSERT INTO messenger_inbox VALUES ('quiet', '`+id+`', now())`)

	o := app.run("audit", "--list", "-o", "json").must(t, exitFailure, "some transports may be missing")
	mustHaveVerdicts(t, decode[auditListJSON](t, o.stdout).Messages, audit.Handled)
}

func TestAudit_RecognizesRunsThatAlsoScanRedis(t *testing.T) {
	t.Parallel()
	broker := brokers.RunRedis(t)
	client := broker.Client()
	must.Cleanup(t, client.Close)
	app := newAuditedApp(t, `{name: orders, type: doctrine, failureTransport: failed}, {name: failed, inbox: false, `+inRedis+`}`)
	app.env = []string{"INBOX_QUEUE_FAILED_URL=" + broker.URL()}
	must.Succeed(t, client.XGroupCreateMkStream(t.Context(), "failed", "symfony", "0").Err())
	app.pruneForTwelveDays()
	app.enqueue(10, "orders")
	mustHaveVerdicts(t, app.list("-f", app.file), audit.NoRecord)
	mustHaveVerdicts(t, app.list(), audit.Unknown)

	entry := symfony.Entry(failedDaysAgo(10, "orders"))
	must.Succeed(t, client.XAdd(t.Context(), &redis.XAddArgs{Stream: "failed", Values: []any{"message", entry}}).Err())
	entries := app.list("-f", app.file)
	mustHaveVerdicts(t, entries, audit.NoRecord, audit.NoRecord)

	pgtest.ExecuteAt(t, app.url, `INSERT INTO messenger_inbox VALUES ('orders', '`+entries[1].MessageID+`', now() - interval '5 days')`)
	app.run("audit").must(t, exitFailure, "have a record: 1") // No scan has renewed the record.
	app.prune()
	app.wait(2)
	app.run("audit").must(t, exitDone, "renewed on time: 1 (last scan 2d ago)")
	app.run("audit", "-f", app.file).must(t, exitDone, "renewed on time: 1 (last scan 2d ago)")

	must.Succeed(t, client.Del(t.Context(), "failed").Err())
	pgtest.ExecuteAt(t, app.url, "DELETE FROM messenger_inbox WHERE consumer = 'orders'")
	o := app.run("audit", "--list", "-o", "json", "-f", app.file).must(t, exitFailure, "does not exist")
	mustHaveVerdicts(t, decode[auditListJSON](t, o.stdout).Messages, audit.NoRecord)
}
