//go:build integration

package cli

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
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

// listedRow matches a whole row of the list.
var listedRow = regexp.MustCompile(`(?m)^\d+ .* (handled|unknown \(\d\))$`)

type auditListJSON struct {
	Messages []audit.Entry `json:"messages"`
}

func auditList(t *testing.T, url string, flags ...string) []audit.Entry {
	t.Helper()
	arguments := append([]string{"audit", "--list", "-o", "json"}, flags...)
	return decode[auditListJSON](t, finish(t, command(url, arguments...), nil).must(t, exitDone).stdout).Messages
}

func mustHaveVerdicts(t *testing.T, entries []audit.Entry, want ...audit.Verdict) {
	t.Helper()
	var got []audit.Verdict
	for i := range entries {
		got = append(got, entries[i].Verdict)
	}
	must.EqualList(t, got, want)
}

func TestAuditList_YearsOldFailureQueue(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_inbox SELECT 'async', n::text, now() - interval '40 days' FROM generate_series(1, 1000) n`,
		`INSERT INTO messenger_inbox VALUES ('async', 'recent', now() - interval '2 days')`)
	conn := pgtest.Connect(t, url)
	rows := append(symfony.Rows(), symfony.LargeMail())
	var ids []string
	for _, row := range rows {
		must.Get(conn.Exec(t.Context(), `INSERT INTO messenger_messages (headers, body, queue_name, created_at, available_at)
			VALUES ($1, $2, 'failed', now() - interval '3 years', now() - interval '3 years')`, row.Headers, row.Body)).Or(t)
		if row.Want == symfony.WantID {
			ids = append(ids, row.ID)
		}
	}
	plain := symfony.RowNamed("php-plain")
	must.Get(conn.Exec(t.Context(), `INSERT INTO messenger_messages (headers, body, queue_name) VALUES ($1, $2, 'failed')`,
		plain.Headers, strings.ReplaceAll(plain.Body, plain.ID, symfony.UUIDv7(time.Now().Add(-time.Hour))))).Or(t)

	// All messages failed in async, so a record in another transport says nothing.
	for _, step := range []struct {
		transport string
		withID    audit.Verdict
	}{{"other", audit.Unknown}, {"async", audit.Handled}} {
		must.Get(conn.Exec(t.Context(), `INSERT INTO messenger_inbox SELECT $1, unnest($2::text[]), now() - interval '3 years'`,
			step.transport, ids)).Or(t)
		entries := auditList(t, url)
		must.Equal(t, len(entries), len(rows)+1, "entries")
		for i := range entries {
			got, want, name := &entries[i], audit.NoRecord, "recent"
			if n := must.Get(strconv.Atoi(got.Row)).Or(t) - 1; n < len(rows) {
				name = rows[n].Name
				want = map[string]audit.Verdict{
					symfony.WantID: step.withID, symfony.WantNoID: audit.NoID, symfony.WantUnreadable: audit.Unreadable,
				}[rows[n].Want]
				must.Equal(t, got.MessageID == rows[n].ID && got.MessageID != "", rows[n].Want == symfony.WantID, name)
			}
			if name == "outbox-row" || name == "php-second-failure-transport" { // Neither last failed in async.
				want = audit.Unknown
			}
			must.Equal(t, got.Verdict, want, name)
		}
	}
	finish(t, command(url, "audit", "--list"), nil).must(t, exitDone, "3y", plain.ID, " handled\n", "needs no retry")

	for _, entry := range auditList(t, url, "--verdict", "unreadable") {
		must.Get(conn.Exec(t.Context(), `DELETE FROM messenger_messages WHERE id::text = $1`, entry.Row)).Or(t)
	}
	page := must.Get(os.ReadFile("../../docs/getting-started/prepare.md")).Or(t)
	example := regexp.MustCompile("(?s)```yaml\n(apiVersion: \\S+\nkind: MessagingInbox\n.*?)```").FindSubmatch(page)[1]
	example = regexp.MustCompile("#period: .*").ReplaceAll(example, []byte("period: 168h"))
	example = regexp.MustCompile("  namespace: .*\n").ReplaceAll(example, nil) // as for cron
	file := filepath.Join(t.TempDir(), "inbox.yaml")
	must.Succeed(t, os.WriteFile(file, example, 0o600))
	prune := command(url, "prune", "-f", file, "-o", "json")
	first := finish(t, prune, nil).must(t, exitDone).report(t)
	must.Equal(t, first.Scan.RecordsRenewed, int64(2*len(ids)), "renewed records")

	backdate.Leases(t, url, 12*time.Hour)
	second := finish(t, command(url, prune.Args[1:]...), nil).must(t, exitDone).report(t)
	must.Equal(t, second.RowsDeleted, 1000, "deleted records")

	handled := auditList(t, url, "-f", file, "--verdict", "handled")
	must.Equal(t, len(handled), len(ids)-2, "handled messages")
	must.Equal(t, time.Until(handled[0].RecordExpires) > 6*24*time.Hour, true, "the record lasts for days")
}

func TestAuditList_UsesLatestStampAndSelectsFailedMessages(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_inbox VALUES ('a', '1', now())`)
	conn := pgtest.Connect(t, url)
	enqueue := func(queue, id string, copies int, failedIn ...string) {
		headers, body := symfony.FailedJSON(id, failedIn...)
		must.Get(conn.Exec(t.Context(), `INSERT INTO messenger_messages (headers, body, queue_name)
			SELECT $1::text, $2::text, $3::text FROM generate_series(1, $4::int)`, headers, body, queue, copies)).Or(t)
	}
	mustHaveVerdicts(t, auditList(t, url))
	enqueue("parked", "1", 1, "b", "a")
	enqueue("parked", "1", 1, "a", "b")
	enqueue("parked", "1", 1)
	mustHaveVerdicts(t, auditList(t, url), audit.Handled, audit.Unknown)
	mustHaveVerdicts(t, auditList(t, url, "--failure-queue", "parked"), audit.Handled, audit.Unknown, audit.Unknown)

	enqueue("evil\x1b[2J\n", "\x1b[2J\t\n", 2500, "a")
	o := finish(t, command(url, "audit", "--list"), nil).must(t, exitDone,
		`App\Message\Order`, " handled\n", "needs no retry", `Not listed: 1 message without a failure stamp in queue "parked"`)
	must.Equal(t, len(listedRow.FindAllString(o.stdout, -1)), 2+2500, "rows")
	must.Equal(t, strings.ContainsAny(o.stdout, "\x1b{"), false, "an escape or a payload is printed")

	finish(t, command(url, "audit", "--list", "--queue-table", "missing"), nil).must(t, exitFailure, "list is incomplete")
	finish(t, command(url, "audit", "--list", "--verdict", "safe"), nil).must(t, exitFailure, "no-record")
}

func TestAuditList_HoldsNoLockWhileReaderWaits(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_messages (headers, body, queue_name)
		SELECT '{"message_id":"' || n || '"}', '{}', 'failed' FROM generate_series(1, 5000) n`) // more than a pipe holds
	list := command(url, "audit", "--list")
	pager := must.Get(list.StdoutPipe()).Or(t)
	must.Succeed(t, list.Start())
	t.Cleanup(func() { _ = list.Process.Kill() }) // Needed only if the test ends early.
	must.Get(pager.Read(make([]byte, 1))).Or(t)

	pgtest.ExecuteAt(t, url, "SET lock_timeout = '1s'", "ALTER TABLE messenger_messages ADD priority int")

	must.Equal(t, len(listedRow.FindAll(must.Get(io.ReadAll(pager)).Or(t), -1)), 5000, "rows")
	must.Succeed(t, list.Wait())
}

func TestAuditList_UsesManifest(t *testing.T) {
	t.Parallel()
	recent, older := symfony.UUIDv7(time.Now().AddDate(0, 0, -1)), symfony.UUIDv7(time.Now().AddDate(0, 0, -20))
	handled := symfony.UUIDv7(time.Now().AddDate(0, 0, -50))
	url := newDatabase(t, symfony.MessagesTable,
		`CREATE TABLE seen (consumer text, message_id text, handled_at timestamp, PRIMARY KEY (consumer, message_id))`,
		`INSERT INTO seen VALUES ('orders', '`+handled+`', '2020-01-01 09:00'), ('orders', 'recent', now() - interval '2 days')`)
	broker := brokers.RunRedis(t)
	client := broker.Client()
	for _, id := range []string{recent, older, handled, "no-uuid"} {
		entry := symfony.Entry(symfony.FailedJSON(id, "orders"))
		must.Succeed(t, client.XAdd(t.Context(), &redis.XAddArgs{Stream: "failed", Values: []any{"message", entry}}).Err())
	}
	must.Succeed(t, client.Close())
	list := func(retention, queueURL string) outcome {
		c := command(url, "audit", "--list", "-o", "json", "-f", writeManifest(t, withFailureQueue(inRedis)+
			"table: {name: seen}, "+
			"retention: {"+retention+"}"))
		c.Env = append(c.Env, "INBOX_QUEUE_FAILED_URL="+queueURL)
		return finish(t, c, nil)
	}
	// The older message is unknown under every declaration, because Symfony may really keep seven days.
	for retention, wantExpiry := range map[string]string{
		"applicationPeriod: 365d":               "2020-12-31 03:00:00",
		"period: 720h, applicationPeriod: 365d": "2020-01-31 09:00:00",
		"period: 720h, applicationPeriod: 168h": "2020-01-08 09:00:00",
	} {
		entries := decode[auditListJSON](t, list(retention, broker.URL()).must(t, exitDone).stdout).Messages
		mustHaveVerdicts(t, entries, audit.NoRecord, audit.Unknown, audit.Handled, audit.Unknown)
		must.Equal(t, entries[2].RecordExpires.Format(time.DateTime), wantExpiry, retention)
	}
	entries := decode[auditListJSON](t, list("period: 1h", broker.URL()).must(t, exitDone).stdout).Messages
	mustHaveVerdicts(t, entries, audit.Unknown, audit.Unknown, audit.Handled, audit.Unknown)
	list("", "").must(t, exitFailure, "list is incomplete", "INBOX_QUEUE_FAILED_URL")
}

func TestAuditList_RefusesOtherIDType(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, "ALTER TABLE messenger_inbox ALTER message_id TYPE uuid USING NULL")
	finish(t, command(url, "audit", "--list"), nil).must(t, exitFailure, "is uuid, but must be varchar(190) or text")
}

func TestAudit_PrintsEmptyListsInJSON(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex)
	must.Contain(t, finish(t, command(url, "audit", "-o", "json"), nil).stdout, `"transports": []`, `"queues": []`)
	must.Equal(t, finish(t, command(url, "audit", "--list", "-o", "json"), nil).stdout, `{"messages": []}`+"\n")
}

func TestAuditList_NamesUnreadFailureQueues(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable)
	finish(t, command(url, "audit", "--list"), nil).must(t, exitDone, "Only this database was read.")

	const unscanned = ", scan: false, redelivery: {maxAge: 3d}"
	for failed, wantNote := range map[string]bool{
		"type: amqp, redelivery: {maxAge: 3d}": true,
		inRedis:                                true, // Its URL is not set.
		inRedis + unscanned:                    true,
		"type: doctrine, queue: {table: absent}" + unscanned: true,
		inInboxDatabase:             false,
		inInboxDatabase + unscanned: false,
	} {
		o := finish(t, command(url, "audit", "--list", "-f", writeManifest(t, withFailureQueue(failed))), nil)
		must.Contain(t, o.stdout+o.stderr, "No messages to list.")
		must.Equal(t, strings.Contains(o.stderr, `Not read: failure transport "failed"`), wantNote, failed, o.stderr)
		must.Equal(t, strings.Contains(o.stderr, "Only this database"), false, failed)
	}
}
