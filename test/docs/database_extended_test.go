//go:build integration && extended

package docs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestDatabaseGuide_IndexEnforcesBusinessKey(t *testing.T) {
	t.Parallel()
	manifest := search(t, manifestBlock, databaseGuide)[0].text
	key := search(t, "(?s)## Business keys.*?```yaml\nspec:\n(.*?)```", databaseGuide)[0].text
	createIndex := search(t, "(?s)## Business keys.*?```sql(.*?)```", databaseGuide)[0].text

	url := pgtest.Run(t, pgtest.Options{}).NewDatabase(t)
	pgtest.ExecuteAt(t, url, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		"CREATE TABLE shipment (order_id bigint NOT NULL)")
	dir := t.TempDir()
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "inbox.yaml"), []byte(manifest+key), 0o600))
	terminal := newShell(t, dir)
	check := "INBOX_DATABASE_URL='" + url + "' inbox check -f inbox.yaml"

	terminal.run(t, command{check, "...\n... False BusinessKeyMissing ...\n...\ninbox: ..."})
	pgtest.ExecuteAt(t, url, createIndex)
	terminal.run(t, command{check, "...\nBusinessKeysEnforced True ...shipment_order_id...\n..."})
}
