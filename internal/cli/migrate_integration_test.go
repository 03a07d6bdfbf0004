//go:build integration

package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestMigrate_FollowsMigrationPolicy(t *testing.T) {
	t.Parallel()
	url := pgtest.Shared(t).NewDatabase(t)
	migrate := func(spec string, flags ...string) outcome {
		return finish(t, command(url, append([]string{"migrate", "-f", writeManifest(t, spec)}, flags...)...), nil)
	}
	plan := decode[runner.SchemaReport](t,
		migrate("", "--dry-run", "-o", "json").must(t, exitDone, "CREATE TABLE").stdout).PendingPlan
	migrate("suspend: true").must(t, exitRefused, "spec.suspend")
	migrate("migration: {policy: Plan}").must(t, exitRefused, "CREATE TABLE", "spec.migration.approvedPlan", plan)
	must.Equal(t, pgtest.ValueAt[bool](t, url, "SELECT to_regclass('messenger_inbox') IS NULL"), true, "table is missing")

	migrate("migration: {policy: Plan, approvedPlan: '"+plan+"'}").must(t, exitDone, "Applied plan "+plan, "up to date")
	must.Equal(t, migrate("").must(t, exitDone).stdout, "The table is up to date.\n")
	migrate("table: {name: other}").must(t, exitDone, "Applied plan")

	pgtest.ExecuteAt(t, url, "ALTER TABLE messenger_inbox DROP handled_at")
	migrate("").must(t, exitRefused, "handled_at", "manual change")
}

func TestMigrate_NamesStepsOnStandardError(t *testing.T) {
	t.Parallel()
	url, file := newDatabase(t), writeManifest(t, "")
	dryRun := finish(t, command(url, "migrate", "-f", file, "--dry-run"), nil).must(t, exitDone)
	must.Equal(t, strings.Contains(dryRun.stdout+dryRun.stderr, "Starting"), false, "a dry run starts a step")

	out := finish(t, command(url, "migrate", "-f", file, "-o", "json"), nil).must(t, exitDone)
	must.Equal(t, out.stderr, `Starting to create table "public"."messenger_inbox".`+"\nStarting to create its index for pruning.\n")
	must.Equal(t, decode[runner.SchemaReport](t, out.stdout).Ready, true)
}

func TestMigrate_NamesIndexBuildWhileItWaits(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable)
	writer := pgtest.Connect(t, url)
	pgtest.Execute(t, writer, `BEGIN; LOCK TABLE messenger_inbox IN ROW EXCLUSIVE MODE`)
	stderr := must.Get(os.Create(filepath.Join(t.TempDir(), "stderr"))).Or(t)
	must.Cleanup(t, stderr.Close)
	migrate := command(url, "migrate", "-f", writeManifest(t, ""))
	migrate.Stderr = stderr
	must.Succeed(t, migrate.Start())

	wait.Until(t, "the build waits for the writer", func() bool {
		return pgtest.ValueAt[bool](t, url, `SELECT EXISTS (SELECT FROM pg_stat_progress_create_index WHERE datname = current_database())`)
	})
	printed := must.Get(os.ReadFile(stderr.Name())).Or(t)
	pgtest.Execute(t, writer, `COMMIT`)

	must.Succeed(t, migrate.Wait())
	must.Contain(t, string(printed), "Starting to create index ")
}

// runShell runs a script in a directory that has inbox.yaml. psql stops at the first error.
func runShell(t *testing.T, url, script string) {
	t.Helper()
	const prelude = `psql() { "$PSQL" --no-psqlrc -v ON_ERROR_STOP=1 "$@"; }; `
	shell := exec.CommandContext(t.Context(), "bash", "-e", "-o", "pipefail", "-c", prelude+script) // #nosec G204 -- a test's script
	shell.Dir = filepath.Dir(writeManifest(t, ""))
	shell.Env = append(os.Environ(), databaseURLVariable+"="+url, "ADMIN_URL="+url, "PSQL="+pgtest.Shared(t).Binary("psql"))
	finish(t, shell, nil).must(t, exitDone)
}

func TestMigrate_DryRunFeedsPsql(t *testing.T) {
	t.Parallel()
	url := newDatabase(t)
	for range 2 { // The second plan is empty.
		runShell(t, url, `inbox migrate -f inbox.yaml --dry-run | psql "$ADMIN_URL"`)
		must.Equal(t, pgtest.ValueAt[int](t, url, "SELECT count(*) FROM pg_indexes WHERE tablename = 'messenger_inbox'"), 2)
	}
}

func TestGrants_FirstExampleRuns(t *testing.T) {
	t.Parallel()
	url := newDatabase(t, symfony.InboxTable)
	example, _, _ := strings.Cut(newGrantsCommand().Example, "\n\n")
	runShell(t, url, example)
	t.Cleanup(func() { pgtest.ExecuteAt(t, url, "DROP OWNED BY shop_inbox", "DROP ROLE shop_inbox") })
	must.Equal(t, pgtest.ValueAt[bool](t, url, "SELECT has_table_privilege('shop_inbox', 'messenger_inbox', 'UPDATE')"), true)
}

func TestJob_AppliesOnlyApprovedPlan(t *testing.T) {
	t.Parallel()
	url := pgtest.Shared(t).NewDatabase(t)
	spec := &must.Get(manifest.Read(writeManifest(t, ""))).Or(t)[0].Spec
	spec.Database.Schema = "public"
	finish(t, command(url, runconfig.ForMigrate(runconfig.Contract(spec), dbschema.Plan{}).Args()...), nil).must(t, exitFailure)
	env := runconfig.Env{databaseURLVariable: url}.ForCLI(spec.Database)
	verdict := must.Get(runner.Plan(t.Context(), runconfig.Contract(spec), env)).Or(t)
	must.Equal(t, verdict.Met(), false, "table exists")
	finish(t, command(url, runconfig.ForMigrate(runconfig.Contract(spec), verdict.Plan).Args()...), nil).must(t, exitDone, `"ready":true`)
}

func TestCommands_FollowSearchPath(t *testing.T) {
	t.Parallel()
	database := pgtest.Shared(t).NewDatabase(t)
	url := database + "&options=-csearch_path%3Dt1"
	pgtest.ExecuteAt(t, database, "CREATE SCHEMA t1", symfony.MessagesTable, "SET search_path = t1", symfony.MessagesTable)
	const transports = "transports: [{name: orders, type: doctrine, failureTransport: failed}, " +
		"{name: failed, type: doctrine, inbox: false}]"
	file := writeManifest(t, transports)
	run := func(code int, wantText string, arguments ...string) {
		t.Helper()
		finish(t, command(url, arguments...), nil).must(t, code, wantText)
	}
	run(exitDone, "Applied plan", "migrate", "-f", file)
	run(exitDone, "t1.messenger_inbox", "check", "-f", file)
	run(exitDone, "t1.messenger_messages", "prune", "-f", file)
	run(exitDone, "t1.messenger_inbox", "audit")
	run(exitDone, "", "drill")

	// Tenant t1's queue must not be used to audit another tenant's records.
	pgtest.ExecuteAt(t, database, "CREATE SCHEMA t2", "SET search_path = t2", symfony.InboxTable, symfony.InboxIndex)
	run(exitFailure, "also have a table", "audit", "--table", "t2.messenger_inbox", "--queue-table", "messenger_messages")
}
