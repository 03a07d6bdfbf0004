//go:build e2e

package e2e

import (
	"net/url"
	"os"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/messaginginbox/operator/internal/cli"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// The manifest is applied unedited, so the test waits for the default hold of about two minutes.
func TestImport_StockProjectIsReadyAndPruned(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	databaseURL := must.Get(url.Parse(app.serviceURL)).Or(t)
	databaseURL.RawQuery = "serverVersion=16&charset=utf8"
	must.Succeed(t, env.PutSecret(t.Context(), app.namespace, "shop-env", "DATABASE_URL", databaseURL.String()))
	pgtest.ExecuteAt(t, app.url, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		`INSERT INTO messenger_inbox VALUES ('async', 'expired', now() - interval '40 days'),
			('async', 'failed', now() - interval '40 days'), ('async', 'recent', now() - interval '1 day')`)
	headers, body := symfony.PHP("failed")
	app.execute(t, `INSERT INTO messenger_messages (queue_name, headers, body, created_at)
		VALUES ('failed', $1, $2, now() - interval '40 days')`, headers, body)
	records := func() string {
		return app.text(t, `SELECT string_agg(message_id, ' ' ORDER BY message_id) FROM messenger_inbox WHERE consumer = 'async'`)
	}

	manifest := importStockProject(t, "--name", "orders", "--secret", "shop-env")
	must.Equal(t, strings.Contains(manifest, "TODO"), false, manifest)
	must.Succeed(t, env.Apply(t.Context(), app.namespace, manifest))
	first := app.awaitRun(t)
	app.awaitReady(t)

	awaitEndOfHold(t, first)
	app.prune(t)
	must.Equal(t, records(), "failed recent", "remaining records")
	app.awaitReady(t)
}

// importStockProject runs inbox import on a project in the layout of Symfony's recipes.
func importStockProject(t *testing.T, args ...string) string {
	t.Helper()
	dir := t.TempDir()
	archive := must.Get(txtar.ParseFile("../corpus/testdata/stock.txtar")).Or(t)
	must.Succeed(t, os.CopyFS(dir, must.Get(txtar.FS(archive)).Or(t)))
	var manifest strings.Builder
	command := cli.NewRootCommand()
	command.SetArgs(append([]string{"import", "--project", dir}, args...))
	command.SetOut(&manifest)
	command.SetErr(t.Output())
	must.Succeed(t, command.ExecuteContext(t.Context()))
	return manifest.String()
}
