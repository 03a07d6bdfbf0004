//go:build integration

package docs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestRenameSQL_CopiesMissingRecords(t *testing.T) {
	t.Parallel()
	statement := search(t, "(?s)## Renaming a transport.*?```sql(.*?)```", "docs/concepts/window.md")[0].text
	url := pgtest.Run(t, pgtest.Options{}).NewDatabase(t)
	pgtest.ExecuteAt(t, url, symfony.InboxTable, `INSERT INTO messenger_inbox VALUES
		('orders', '1', '2026-12-01'), ('orders', '2', '2026-12-02'),
		('mail', '3', '2026-12-03'), ('orders_v2', '2', '2026-12-04')`, statement)
	records := pgtest.ValueAt[string](t, url, `
		SELECT string_agg(concat_ws(' ', consumer, message_id, handled_at::date), ', ' ORDER BY consumer, message_id)
		FROM messenger_inbox`)
	must.Equal(t, records,
		"mail 3 2026-12-03, orders 1 2026-12-01, orders 2 2026-12-02, orders_v2 1 2026-12-01, orders_v2 2 2026-12-04")
}

func TestAdministratorGuide_RunsAsDocumented(t *testing.T) {
	t.Parallel()
	server, dir := pgtest.Run(t, pgtest.Options{}), t.TempDir()
	url := server.NewDatabase(t)
	headers, body := symfony.JSON("waiting")
	conn := pgtest.Connect(t, url)
	pgtest.Execute(t, conn, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_inbox VALUES ('async', 'old', now() - interval '40 days')`)
	manifest := search(t, "(?s)```yaml\n(.*?)```", "README.md")[0].text
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "inbox.yaml"), []byte(manifest), 0o600))
	sql, terminal := search(t, "(?s)```sql(.*?)```", dbaGuide), newShell(t, dir)
	must.Equal(t, len(sql), 2, "SQL blocks")

	pgtest.Execute(t, conn, sql[0].text, "ALTER ROLE shop_inbox PASSWORD 'secret'", "CREATE ROLE shop")
	terminal.run(t, command{text: "export INBOX_DATABASE_URL='" + pgtest.As(t, url, "shop_inbox", "secret") + "' ADMIN_URL='" + url +
		"'; psql() { '" + server.Binary("psql") + `' --no-psqlrc -v ON_ERROR_STOP=1 "$@"; }`})
	for _, c := range parseCommands(t, dbaGuide) {
		terminal.run(t, c)
	}
	must.Equal(t, pgtest.Value[int](t, conn, "SELECT count(*) FROM messenger_inbox"), 1, "rows after the trial")
	must.Equal(t, pgtest.Value[bool](t, conn, "SELECT has_table_privilege('shop', 'messenger_inbox', 'INSERT')"), true, "workers may record")

	// The grants suffice for a run, whose settings are those of the page's table.
	must.Get(conn.Exec(t.Context(), "INSERT INTO messenger_messages (headers, body, queue_name) VALUES ($1, $2, 'failed')",
		headers, body)).Or(t)
	pgtest.Execute(t, conn, `INSERT INTO messenger_inbox VALUES ('async', 'waiting', now() - interval '1 day')`,
		`CREATE TABLE writes (consumer text, timeouts text, synchronous text)`,
		`CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$BEGIN
			INSERT INTO writes VALUES (NEW.consumer, current_setting('statement_timeout') || ' | ' || current_setting('lock_timeout'),
				current_setting('synchronous_commit'));
			RETURN NULL; END$$`,
		`CREATE TRIGGER note AFTER INSERT OR UPDATE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION note()`)
	terminal.run(t, command{text: "inbox prune -f inbox.yaml"})
	for consumer, work := range map[string]string{"async": "`UPDATE`", "messaginginbox.lease": "Write lease rows"} {
		documented := search(t, `(?m)^\| `+work+`.* \| (\w+ \| \w+) \|$`, dbaGuide)[0].text
		must.EqualList(t, pgtest.Values[string](t, conn, "SELECT DISTINCT timeouts FROM writes WHERE consumer = $1", consumer),
			[]string{documented}, work)
	}
	must.Equal(t, pgtest.Value[string](t, conn, "SELECT synchronous FROM writes WHERE consumer = 'async'"), "off")

	pgtest.Execute(t, conn, sql[1].text)
	must.EqualList(t, pgtest.Values[string](t, conn, "SELECT message_id FROM messenger_inbox ORDER BY 1"), []string{"old", "waiting"})
}
