//go:build integration

package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

// newDatabase creates a database, executes the statements and returns its URL.
func newDatabase(t *testing.T, statements ...string) string {
	t.Helper()
	url := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, url, statements...)
	return url
}

func drillReport(t *testing.T, text string) drill.Report {
	t.Helper()
	return decode[drill.Report](t, text)
}

func withHandlers(c *exec.Cmd, urls ...string) *exec.Cmd {
	for i, url := range urls {
		c.Env = append(c.Env, runconfig.HandlerURLPrefix+string(rune('0'+i))+"="+url)
	}
	return c
}

func TestDrill_ExitCodesAndReports(t *testing.T) {
	t.Parallel()
	good := newDatabase(t, symfony.InboxTable)
	for name, test := range map[string]struct {
		url      string
		handlers []string
		code     int
		reason   string
	}{
		"proven": {good, nil, 0, drill.ReasonProven},
		"proven through two handlers": {
			good, []string{good, strings.Replace(good, "127.0.0.1", "localhost", 1)}, 0, drill.ReasonProven,
		},
		"broken": {
			newDatabase(t, symfony.InboxTable,
				`CREATE RULE swallow AS ON INSERT TO messenger_inbox DO INSTEAD NOTHING`), nil, 1, drill.ReasonInsertSwallowed,
		},
		"no table":                    {newDatabase(t), nil, 1, "TableMissing"},
		"handler in another database": {good, []string{newDatabase(t, symfony.InboxTable)}, 1, "DatabaseMismatch"},
		"unreachable server":          {"postgresql://app:hunter2@127.0.0.1:1/app", nil, 1, "Unreachable"},
		"no URL":                      {"", nil, 1, "InvalidURL"},
		"invalid handler URL":         {good, []string{"postgresql://app:hunter2@[/app"}, 1, "InvalidURL"},
		"MySQL URL":                   {"mysql://app:hunter2@db/app", nil, 1, "UnsupportedDatabase"},
	} {
		t.Run(name, func(t *testing.T) {
			out := finish(t, withHandlers(command(test.url, "drill", "-o", "json"), test.handlers...), nil)
			report := drillReport(t, out.stdout)
			if out.code != test.code || report.Reason != test.reason {
				t.Errorf("exit code %d, reason %s, want %d, %s: %s%s",
					out.code, report.Reason, test.code, test.reason, out.stdout, out.stderr)
			}
			if wanted := 7 + 7*len(test.handlers); test.code == 0 && len(report.Checks) != wanted {
				t.Errorf("%d checks, want %d", len(report.Checks), wanted)
			}
			if strings.Contains(out.stdout+out.stderr, "hunter2") {
				t.Errorf("the password is shown: %s%s", out.stdout, out.stderr)
			}
		})
	}
}

func TestDrill_PrintsTable(t *testing.T) {
	t.Parallel()
	out := finish(t, command(newDatabase(t, symfony.InboxTable), "drill"), nil)
	out.must(t, 0, "CONNECTION", "two workers, first commits", "passed", "Proven. All 7 checks passed.")
	other := newDatabase(t, symfony.InboxTable, "ALTER TABLE messenger_inbox RENAME TO other")
	finish(t, command(other, "drill", "-f", writeManifest(t, "table: {name: other}")), nil).must(t, 0, "Proven.")
	finish(t, command("", "drill", "-o", "yaml"), nil).must(t, 1, "--output")
}

func TestDrill_CleansUpOnSignal(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable)
	holder := pgtest.Connect(t, url)
	pgtest.Execute(t, holder, `BEGIN; LOCK TABLE messenger_inbox`)
	out := finish(t, command(url, "drill", "-o", "json"), func(process *os.Process) {
		wait.Until(t, "the drill waits for the table", func() bool {
			return pgtest.Value[bool](t, holder,
				`SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND relation = 'messenger_inbox'::regclass)`)
		})
		if err := process.Signal(os.Interrupt); err != nil {
			t.Error(err)
		}
	})
	if report := drillReport(t, out.stdout); out.code != 1 || report.Reason != drill.ReasonInterrupted {
		t.Errorf("exit code %d, %s: %s", out.code, report.Reason, out.stdout)
	}
}

func TestCheck_InspectsBusinessKeys(t *testing.T) {
	t.Parallel()
	manifest := filepath.Join(t.TempDir(), "inbox.yaml")
	content := `{apiVersion: messaginginbox.dev/v1alpha1, kind: MessagingInbox, metadata: {name: orders}, ` +
		`spec: {database: {secretRef: {name: database}}, retention: {applicationPeriod: 7d},
		discardsFailedMessages: true, transports: [{name: orders, type: amqp}], businessKeys: [{table: payments, columns: [attempt]}]}}`
	must.Succeed(t, os.WriteFile(manifest, []byte(content), 0o600))
	for name, test := range map[string]struct {
		statement string
		code      int
		wantText  string
	}{
		"not enforced": {
			`CREATE TABLE payments (attempt text NOT NULL)`, 1,
			`CREATE UNIQUE INDEX CONCURRENTLY ON "public"."payments" ("attempt")`,
		},
		"enforced": {`CREATE TABLE payments (attempt text PRIMARY KEY)`, 0, "payments_pkey"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			finish(t, command(newDatabase(t, symfony.InboxTable, test.statement), "check", "-f", manifest), nil).
				must(t, test.code, test.wantText)
		})
	}
}
