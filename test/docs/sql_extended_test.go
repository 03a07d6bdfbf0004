//go:build integration && extended

package docs

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestRenameSQL_CopiesMissingRecords(t *testing.T) {
	t.Parallel()
	statement := search(t, "(?s)## Renaming a transport.*?```sql(.*?)```", "docs/concepts/retention.md")[0].text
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

func TestUninstallSQL_DeletesOnlyLeases(t *testing.T) {
	t.Parallel()
	statement := search(t, "(?s)## Uninstall.*?```sql(.*?)```", installGuide)[0].text
	conn := pgtest.Connect(t, pgtest.Run(t, pgtest.Options{}).NewDatabase(t))
	pgtest.Execute(t, conn, symfony.InboxTable,
		`INSERT INTO messenger_inbox SELECT unnest('{async,messaginginbox.lease}'::text[]), '1', now()`, statement)
	must.EqualList(t, pgtest.Values[string](t, conn, "SELECT consumer FROM messenger_inbox"), []string{"async"})
}

func TestRemovedTransportSQL_DeletesOnlyItsRecords(t *testing.T) {
	t.Parallel()
	statement := search(t, "(?s)### UncoveredRecords.*?```sql(.*?)```", runbook)[0].text
	conn := pgtest.Connect(t, pgtest.Run(t, pgtest.Options{}).NewDatabase(t))
	pgtest.Execute(t, conn, symfony.InboxTable,
		`INSERT INTO messenger_inbox SELECT unnest('{mail,mail_v2,messaginginbox.lease,orders}'::text[]), '1', now()`, statement)
	must.EqualList(t, pgtest.Values[string](t, conn, "SELECT consumer FROM messenger_inbox ORDER BY 1"),
		[]string{"mail_v2", "messaginginbox.lease", "orders"})
}

func TestAdministratorGuide_RunsAsDocumented(t *testing.T) {
	t.Parallel()
	r := newAdministrator(t)
	conn := pgtest.Connect(t, r.database)
	pgtest.Execute(t, conn, symfony.InboxTable, symfony.InboxIndex, trialRecords)
	const selectRows = "SELECT record::text FROM messenger_inbox AS record ORDER BY 1"
	before := pgtest.Values[string](t, conn, selectRows)

	r.follow(t, "2. Create the role", "3. Set the URL", "4. See what is at risk",
		"5. See what a run would change")
	must.EqualList(t, pgtest.Values[string](t, conn, selectRows), before, "rows after the trial")
	const mayWrite = "SELECT has_table_privilege($1, 'messenger_inbox', 'INSERT, UPDATE, DELETE')"
	must.Equal(t, pgtest.Value[bool](t, conn, mayWrite, "shop_inbox"), false, "the trial's role may write")

	r.follow(t, "Roles")
	must.Equal(t, pgtest.Value[bool](t, conn, "SELECT has_table_privilege('shop', 'messenger_inbox', 'INSERT')"), true, "workers may record")

	// The grants suffice for a run, whose settings are those of the page's table.
	pgtest.Execute(t, conn,
		`CREATE TABLE writes (consumer text, timeouts text, synchronous text)`,
		`CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$BEGIN
			INSERT INTO writes VALUES (NEW.consumer, current_setting('statement_timeout') || ' | ' || current_setting('lock_timeout'),
				current_setting('synchronous_commit'));
			RETURN NULL; END$$`,
		`CREATE TRIGGER note AFTER INSERT OR UPDATE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION note()`)
	r.terminal.run(t, command{text: "inbox prune -f inbox.yaml"})
	for consumer, work := range map[string]string{"async": "`UPDATE`", "messaginginbox.lease": "Write the lease row"} {
		documented := search(t, `(?m)^\| `+work+`.* \| (\w+ \| \w+) \|$`, dbaGuide)[0].text
		must.EqualList(t, pgtest.Values[string](t, conn, "SELECT DISTINCT timeouts FROM writes WHERE consumer = $1", consumer),
			[]string{documented}, work)
	}
	must.Equal(t, pgtest.Value[string](t, conn, "SELECT synchronous FROM writes WHERE consumer = 'async'"), "off")

	r.follow(t, "Removal")
	must.EqualList(t, pgtest.Values[string](t, conn, "SELECT message_id FROM messenger_inbox ORDER BY 1"), []string{"old", "waiting"})
}

// trialRecords inserts a record without a message, and one for the failed message of newAdministrator.
const trialRecords = `INSERT INTO messenger_inbox VALUES
	('async', 'old', now() AT TIME ZONE 'utc' - interval '10 days 1 minute'),
	('async', 'waiting', now() AT TIME ZONE 'utc' - interval '2 days')`

// newAdministrator returns a superuser of the database shop, which has a failed message but no inbox
// table, and grants nothing to PUBLIC.
func newAdministrator(t *testing.T) *reader {
	t.Helper()
	server := pgtest.Run(t, pgtest.Options{})
	must.Succeed(t, server.CreateDatabase(t.Context(), "shop"))
	url := server.URL("shop")
	pgtest.ExecuteAt(t, url, "CREATE ROLE shop", "REVOKE ALL ON DATABASE shop FROM PUBLIC",
		"REVOKE ALL ON SCHEMA public FROM PUBLIC", symfony.MessagesTable, failedMessage)
	r := newReader(t, dbaGuide, url,
		"postgresql://postgres@localhost:5432/shop", url,
		"localhost:5432", fmt.Sprintf("%s:%d", server.Host(), server.Port()))
	r.terminal.run(t, command{text: `ln -s "` + must.Get(exec.LookPath("inbox")).Or(t) + `" "` + r.bin + `"`})
	r.installScript(t, "psql", "exec '"+server.Binary("psql")+`' --no-psqlrc "$@"`)
	return r
}
