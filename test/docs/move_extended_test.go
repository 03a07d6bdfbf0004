//go:build integration && extended

package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// leasedInbox is an application's database, and a terminal in which the CLI uses it. The inbox has 1,000
// records that are 40 days old. The message of the first waits in the failure queue.
type leasedInbox struct {
	url, dir string
	terminal *shell
}

func newLeasedInbox(t *testing.T) leasedInbox {
	t.Helper()
	server, dir := pgtest.Run(t, pgtest.Options{}), t.TempDir()
	i := leasedInbox{url: server.NewDatabase(t), dir: dir, terminal: newShell(t, dir)}
	pgtest.ExecuteAt(t, i.url, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_inbox SELECT 'async', n::text, now() - interval '40 days' FROM generate_series(1, 1000) n`,
		`INSERT INTO messenger_messages (queue_name, headers, body) VALUES ('failed', '{"message_id":"1"}', '{}')`)
	postgresBinaries := filepath.Dir(server.Binary("pg_restore"))
	i.terminal.run(t, command{text: "export INBOX_DATABASE_URL='" + i.url + `' PATH="$PATH:` + postgresBinaries + `"`})
	return i
}

// use saves a manifest as inbox.yaml, with another name in place of orders.
func (i leasedInbox) use(t *testing.T, manifest, name string) {
	t.Helper()
	must.Contain(t, manifest, "name: orders")
	manifest = strings.Replace(manifest, "name: orders", "name: "+name, 1)
	must.Succeed(t, os.WriteFile(filepath.Join(i.dir, "inbox.yaml"), []byte(manifest), 0o600))
}

func (i leasedInbox) prune(t *testing.T) {
	t.Helper()
	i.terminal.run(t, command{text: "inbox prune -f inbox.yaml"})
}

func (i leasedInbox) records(t *testing.T) int {
	t.Helper()
	return pgtest.ValueAt[int](t, i.url, "SELECT count(*) FROM messenger_inbox WHERE consumer = 'async'")
}

// smallTableManifest returns the manifest for cron after the last step, which sets a period of 30 days.
func smallTableManifest(t *testing.T) string {
	t.Helper()
	forKubernetes := search(t, manifestBlock, prepareGuide)[0].text
	return withShorterPeriod(t, strings.Replace(forKubernetes, "  namespace: shop\n", "", 1))
}

func (i leasedInbox) leaseRows(t *testing.T) int {
	t.Helper()
	return pgtest.ValueAt[int](t, i.url, "SELECT count(*) FROM messenger_inbox WHERE consumer = '"+reserved.Lease+"'")
}

func TestMoveGuide_RenameNeedsNoStep(t *testing.T) {
	t.Parallel()
	i, manifest := newLeasedInbox(t), smallTableManifest(t)
	i.use(t, manifest, "orders")
	hold := search(t, `Renewed 1 record\. (.*) until a run after`, "docs/concepts/renewal.md")[0].text
	i.terminal.run(t, command{"inbox prune -f inbox.yaml", "...\nDone: Renewed 1 record. " + hold + " until a run after ..."})
	must.Equal(t, i.records(t), 1000, "records after the first run")

	backdate.Leases(t, i.url, time.Hour)
	i.use(t, manifest, "shop")
	i.prune(t)
	must.Equal(t, i.records(t), 1, "records after the first run under the new name")
	must.Equal(t, i.leaseRows(t), 1, "lease rows")
}

func TestMoveGuide_TrialNeedsNoStep(t *testing.T) {
	t.Parallel()
	i, manifest := newLeasedInbox(t), smallTableManifest(t)
	i.use(t, manifest, "trial")
	i.terminal.run(t, command{"inbox audit", "Table public.messenger_inbox: ...\n...\ninbox: a retry may repeat work"})
	for _, harmless := range []string{"inbox check -f inbox.yaml", "inbox prune --dry-run -f inbox.yaml"} {
		i.terminal.run(t, command{text: harmless})
	}
	must.Equal(t, pgtest.ValueAt[int](t, i.url, "SELECT count(*) FROM messenger_inbox"), 1000, "rows after the read-only commands")

	i.use(t, regexp.MustCompile(`,? +failureTransport: failed`).ReplaceAllString(manifest, ""), "trial")
	i.terminal.run(t, command{"inbox prune -f inbox.yaml", "...\ninbox: refused: ..."})

	i.use(t, manifest, "orders")
	i.prune(t)
	backdate.Leases(t, i.url, time.Hour)
	i.prune(t)
	must.Equal(t, i.records(t), 1, "records after the second run")

	for range 2 {
		backdate.Leases(t, i.url, 4*24*time.Hour)
		i.prune(t)
	}
	must.Equal(t, i.leaseRows(t), 1, "lease rows after eight days")
}

func TestMoveGuide_RestoreRevertsRecordsAndRunRenewsThem(t *testing.T) {
	t.Parallel()
	i := newLeasedInbox(t)
	i.use(t, smallTableManifest(t), "orders")
	i.terminal.run(t, command{text: `URL="$INBOX_DATABASE_URL"; pg_dump --format=custom --file=backup.dump "$URL"`})
	i.prune(t)
	pgtest.ExecuteAt(t, i.url, `INSERT INTO messenger_inbox VALUES ('async', 'after the backup', now())`)

	i.terminal.run(t, command{text: search(t, "`(pg_restore [^`]*)`", moveGuide)[0].text})
	i.prune(t)

	const recent = `SELECT string_agg(message_id, ', ') FROM messenger_inbox
		WHERE consumer = 'async' AND handled_at > now() - interval '1 day'`
	must.Equal(t, pgtest.ValueAt[string](t, i.url, recent), "1", "only the waiting message has a recent record")
}

func TestContract_ShorterPeriodWins(t *testing.T) {
	t.Parallel()
	i := newLeasedInbox(t)
	pgtest.ExecuteAt(t, i.url, `INSERT INTO messenger_inbox VALUES ('async', 'unseen', now() - interval '29 days')`)
	pruneAfterHold := func() {
		i.prune(t)
		backdate.Leases(t, i.url, time.Hour)
		i.prune(t)
	}

	i.use(t, search(t, manifestBlock, prepareGuide)[0].text, "orders")
	pruneAfterHold()
	must.Equal(t, i.records(t), 1001, "records with the default period")

	i.use(t, smallTableManifest(t), "second")
	pruneAfterHold()
	must.Equal(t, i.records(t), 2, "records after a run with a period of 30 days")
}

func TestRunbook_OnlyPlainRestoreCollidesOnLease(t *testing.T) {
	t.Parallel()
	i := newLeasedInbox(t)
	i.use(t, smallTableManifest(t), "orders")
	i.prune(t)
	i.terminal.run(t, command{text: `URL="$INBOX_DATABASE_URL"; pg_dump --format=custom --file=backup.dump "$URL"`})
	pgtest.ExecuteAt(t, i.url, "DELETE FROM messenger_inbox WHERE consumer = 'async'")

	failure := search(t, "fails with `(duplicate.*?)`", runbook)[0].text
	i.terminal.run(t, command{
		text:   `! pg_restore --data-only --table=messenger_inbox --dbname="$URL" backup.dump`,
		output: "... " + failure + " ...\n...(" + reserved.Lease + ", ...\n...",
	})
	must.Equal(t, i.records(t), 0, "records after a plain restore")

	i.terminal.run(t, command{text: search(t, "(?s)```sh\n([^`]*pg_restore[^`]*)```", runbook)[0].text})
	must.Equal(t, i.records(t), 1000, "records after the runbook's command")
}

func TestQueuesGuide_DeclaresAndExcludesCopies(t *testing.T) {
	t.Parallel()
	i := newLeasedInbox(t)
	pgtest.ExecuteAt(t, i.url,
		`CREATE TABLE messenger_messages_parked AS TABLE messenger_messages`,
		`UPDATE messenger_messages_parked SET headers = '{"message_id":"2"}'`,
		`CREATE TABLE messenger_messages_backup (LIKE messenger_messages INCLUDING ALL)`,
		`INSERT INTO messenger_messages_backup (queue_name, headers, body) VALUES ('failed', '{"message_id":"3"}', '{}')`)
	lines := []string{smallTableManifest(t)}
	for _, transport := range search(t, "(?s)```yaml\n(- .*?)```", queuesGuide) {
		lines = append(lines, transport.text)
	}

	i.use(t, strings.Join(lines, "    "), "orders")
	i.prune(t)

	must.Equal(t, pgtest.ValueAt[string](t, i.url, `SELECT string_agg(message_id, ' ' ORDER BY message_id) FROM messenger_inbox
		WHERE consumer = 'async' AND handled_at > now() - interval '1 day'`), "1 2", "renewed records")
}
