//go:build integration

package cli

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

const checkedManifest = `apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: orders}
spec:
  database: {secretRef: {name: orders-database}}
  retention: {applicationPeriod: 7d}
  discardsFailedMessages: true
  transports: [{name: orders, type: amqp}]
`

// The check reads the CA from the same environment variable as the Jobs.
func TestCheck_UsesCAFromEnvironment(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{TLS: true})
	target := must.Get(url.Parse(server.NewDatabase(t))).Or(t)
	target.RawQuery = "sslmode=verify-full"
	manifest := filepath.Join(t.TempDir(), "inbox.yaml")
	must.Succeed(t, os.WriteFile(manifest, []byte(checkedManifest), 0o600))
	for ca, wantText := range map[string]string{
		string(server.CAPEM()): "DatabaseReachable  True     Succeeded",
		"":                     "DatabaseReachable  False",
	} {
		runCheck := command(target.String(), "check", "-f", manifest)
		runCheck.Env = append(runCheck.Env, "INBOX_DATABASE_CA="+ca)
		if out := finish(t, runCheck, nil); !strings.Contains(out.stdout, wantText) {
			t.Errorf("with a CA bundle of %d bytes: exit code %d\n%s%s",
				len(ca), out.code, out.stdout, out.stderr)
		}
	}
}

func TestCheck_NamesVariableOfMissingCA(t *testing.T) {
	t.Parallel()
	target, _, _ := strings.Cut(pgtest.Run(t, pgtest.Options{TLS: true}).NewDatabase(t), "?")
	runCheck(t, target+"?sslmode=verify-full").must(t, exitFailure, "INBOX_DATABASE_CA")
}

// runCheck runs inbox check against the database.
func runCheck(t *testing.T, target string) outcome {
	t.Helper()
	manifest := filepath.Join(t.TempDir(), "inbox.yaml")
	must.Succeed(t, os.WriteFile(manifest, []byte(checkedManifest), 0o600))
	return finish(t, command(target, "check", "-f", manifest), nil)
}

func TestCheck_ReportsRowLevelSecurity(t *testing.T) {
	t.Parallel()
	target := newExpiredInbox(t, 10)
	role := pgtest.NewRole(t, target, `GRANT SELECT, INSERT, DELETE ON messenger_inbox TO {role}`,
		`ALTER TABLE messenger_inbox ENABLE ROW LEVEL SECURITY`, `CREATE POLICY everybody ON messenger_inbox USING (true)`)
	runCheck(t, role.URL).must(t, 1, "SchemaReady        False    RowLevelSecurity",
		role.In(`ALTER ROLE "{role}" BYPASSRLS`))
}

// Runs scan an undeclared queue table too, and then need UPDATE.
func TestCheck_AgreesWithPruneOnUpdatePrivilege(t *testing.T) {
	t.Parallel()
	target := newDatabase(t, symfony.InboxTable, symfony.InboxIndex)
	role := pgtest.NewRole(t, target, `GRANT SELECT, INSERT, DELETE ON messenger_inbox TO {role}`)
	file := writeManifest(t, "discardsFailedMessages: true, transports: [{name: orders, type: doctrine}]")
	run := func(name string) outcome { return finish(t, command(role.URL, name, "-f", file), nil) }
	run("check").must(t, exitFailure, "PermissionDenied", "UPDATE")
	run("prune").must(t, exitRefused, "PermissionDenied", "UPDATE")

	pgtest.ExecuteAt(t, target, symfony.MessagesTable, role.In(`GRANT SELECT ON messenger_messages TO {role}`))
	run("check").must(t, exitFailure, "PermissionDenied", "UPDATE")
	run("prune").must(t, exitRefused, "PermissionDenied", "UPDATE")

	pgtest.ExecuteAt(t, target, role.In(`GRANT UPDATE ON messenger_inbox TO {role}`))
	run("check").must(t, exitDone)
	run("prune").must(t, exitDone)
}

// A transport that is missing from the manifest is reported before its records expire.
func TestCheck_ReportsUndeclaredTransports(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, target,
		`CREATE TABLE messenger_inbox (consumer varchar(190), message_id varchar(190), handled_at timestamp NOT NULL, `+
			`PRIMARY KEY (consumer, message_id))`,
		`CREATE INDEX ON messenger_inbox (consumer, handled_at)`,
		`INSERT INTO messenger_inbox VALUES ('orders', '1', now()), ('audit', '1', now()), ('mail', '1', now())`)
	runCheck(t, target).must(t, exitDone, `Records of "audit", "mail" are never pruned`)
}

func TestCheck_FailsForExtraColumn(t *testing.T) {
	t.Parallel()
	target := newExpiredInbox(t, 10)
	pgtest.ExecuteAt(t, target, `ALTER TABLE messenger_inbox ADD note text`)
	must.Contain(t, runCheck(t, target).must(t, exitFailure).stderr,
		"inbox: orders would not be pruned (SchemaMismatch): ", `extra column "note"`)
}

func TestCheck_FailsWithoutIndexUnlessItWillBeBuilt(t *testing.T) {
	t.Parallel()
	target := newApplication(t)
	pgtest.ExecuteAt(t, target, `DO $$BEGIN EXECUTE 'DROP INDEX ' || (SELECT indexrelid::regclass::text FROM pg_index
		WHERE indrelid = 'messenger_inbox'::regclass AND NOT indisprimary); END$$`)
	runCheck(t, target).must(t, exitDone, "has no index", "run inbox migrate")
	file := writeManifest(t, withFailureQueue(inInboxDatabase)+"migration: {policy: Verify}")
	finish(t, command(target, "check", "-f", file), nil).must(t, exitFailure, "CREATE INDEX CONCURRENTLY", "would not be pruned")
	finish(t, command(target, "prune", "-f", file), nil).must(t, exitRefused, "CREATE INDEX CONCURRENTLY")
	mustHaveRecords(t, target, 1000, 1)
}

// A failed query on the records is not a schema problem. The check continues, but does not report
// Ready.
func TestCheck_ReportsFailedQueries(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		extraSQL, locked string
		unknown          []string
	}{
		"a locked table": {`CREATE INDEX ON messenger_inbox (consumer, handled_at)`, "messenger_inbox",
			[]string{"transport names: "}},
		// Without a timestamp index, the newest records are not queried.
		"a locked partition": {``, "of_orders", []string{"transport names: "}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := pgtest.Shared(t).NewDatabase(t)
			pgtest.ExecuteAt(t, target,
				`CREATE TABLE messenger_inbox (consumer varchar(190), message_id varchar(190), handled_at timestamp NOT NULL, `+
					`PRIMARY KEY (consumer, message_id)) PARTITION BY LIST (consumer)`,
				`CREATE TABLE of_orders PARTITION OF messenger_inbox FOR VALUES IN ('orders')`,
				`CREATE TABLE others PARTITION OF messenger_inbox DEFAULT`, test.extraSQL)
			holder := pgtest.Connect(t, target)
			pgtest.Execute(t, holder, `BEGIN; LOCK TABLE `+test.locked)
			out := runCheck(t, target).must(t, exitFailure, fmt.Sprintf("is locked by pid %d ", holder.PgConn().PID()),
				"SchemaReady        True     Succeeded", "would not be Ready (LockTimeout)")
			var unknown []string
			for line := range strings.Lines(out.stdout) {
				if what, found := strings.CutPrefix(line, "Cannot read the table's "); found {
					unknown = append(unknown, what[:strings.Index(what, ": ")+2])
				}
			}
			must.EqualList(t, unknown, test.unknown, "failed queries in:", out.stdout)
		})
	}
}

func TestPrune_DryRunNeedsOnlySelect(t *testing.T) {
	t.Parallel()
	reader := pgtest.NewRole(t, newApplication(t), "GRANT SELECT ON messenger_inbox, messenger_messages TO {role}")
	file := writeManifest(t, withFailureQueue(inInboxDatabase))
	finish(t, command(reader.URL, "prune", "-f", file, "--dry-run"), nil).
		must(t, exitDone, "Would renew 1 record", "Would delete 1000 records")
	finish(t, command(reader.URL, "prune", "-f", file), nil).must(t, exitRefused, "GRANT INSERT, DELETE, UPDATE")
}

func TestCheck_ClaimsOnlyWhatItChecked(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	file := writeManifest(t, withFailureQueue(inInboxDatabase))
	check := func() string {
		return strings.Join(strings.Fields(finish(t, command(target, "check", "-f", file), nil).stdout), " ")
	}
	const disclaimer = "RecordsProtected Unknown NotInspected The check does not look for lost records."

	withoutTable := check()
	must.Contain(t, withoutTable, disclaimer, "SchemaReady Unknown", "Nothing is renewed while SchemaReady is Unknown.")
	must.Equal(t, strings.Contains(withoutTable, "is False"), false, withoutTable)

	pgtest.ExecuteAt(t, target, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable)
	must.Contain(t, check(), disclaimer, "SchemaReady True")
}
