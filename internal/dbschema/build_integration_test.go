//go:build integration

package dbschema

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/async"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

// build is a background Apply that is blocked by a writer's open transaction.
type build struct {
	db      *testDatabase
	builder *pgx.Conn
	writer  pgx.Tx
	cancel  context.CancelFunc
	done    <-chan error
	digest  string
}

func startBuild(t *testing.T, db *testDatabase, options ApplyOptions) *build {
	t.Helper()
	return startBuildAt(t, db, db.url, options)
}

// prepareBuild opens the writer's transaction and connects the builder to url, but does not call Apply.
func prepareBuild(t *testing.T, db *testDatabase, url string) *build {
	t.Helper()
	b := &build{db: db, builder: pgtest.Connect(t, url), digest: db.compare(defaultContract).Plan.Digest()}
	b.writer = must.Get(pgtest.Connect(t, db.url).Begin(t.Context())).Or(t)
	pgtest.Execute(t, b.writer, oneRecord)
	return b
}

// startBuildAt is like startBuild, but the build connects to url.
func startBuildAt(t *testing.T, db *testDatabase, url string, options ApplyOptions) *build {
	t.Helper()
	b := prepareBuild(t, db, url)
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	b.cancel = cancel
	b.done = async.Run(t, func(context.Context) error {
		_, err := Apply(ctx, b.builder, defaultContract, b.digest, options)
		return err
	})
	db.eventually("the build waits for the writer",
		"SELECT EXISTS (SELECT FROM pg_stat_progress_create_index WHERE pid = $1::int AND phase LIKE 'waiting for writers%')",
		b.builder.PgConn().PID())
	return b
}

func (b *build) releaseWriter() {
	b.db.t.Helper()
	must.Succeed(b.db.t, b.writer.Commit(b.db.t.Context()))
}

func (b *build) terminate() {
	b.db.t.Helper()
	b.db.run("SELECT pg_terminate_backend(pid) FROM pg_stat_progress_create_index WHERE datname = current_database()")
}

const oneRecord = "INSERT INTO messenger_inbox VALUES ('orders', 'written', now())"

// recovers checks that an invalid index remains and that a retry with the same digest replaces it.
func (b *build) recovers() {
	b.db.t.Helper()
	b.db.eventually("the build has ended",
		"SELECT NOT EXISTS (SELECT FROM pg_stat_progress_create_index WHERE datname = current_database())")
	b.releaseWriter()
	verdict := b.db.compare(defaultContract)
	assertSteps(b.db.t, verdict, DropInvalidIndex, CreateTimestampIndex)
	if verdict.Plan.Digest() != b.digest {
		b.db.t.Error("retrying the build needs another approval")
	}
	if after := Compare(defaultContract, b.db.mustApply(defaultContract)); len(after.Findings) > 0 {
		b.db.t.Errorf("findings %+v", after.Findings)
	}
	if invalid := b.db.count("SELECT count(*) FROM pg_index WHERE NOT indisvalid"); invalid != 0 {
		b.db.t.Errorf("%d invalid indexes are left", invalid)
	}
}

func TestIndexBuild_RecoversFromTerminatedSession(t *testing.T) {
	t.Parallel()
	b := startBuild(t, newDatabase(t, symfony.InboxTable), ApplyOptions{})
	b.terminate()
	assertCode(t, <-b.done, "57P01")
	b.recovers()
}

func TestIndexBuild_RecoversFromTimeout(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, symfony.InboxTable)
	b := prepareBuild(t, db, db.url)
	// On a busy machine, a build may time out before it has created the index.
	wait.Until(t, "a build leaves an invalid index", func() bool {
		_, err := Apply(t.Context(), b.builder, defaultContract, b.digest, ApplyOptions{BuildTimeout: time.Second})
		assertFailure(t, err, errclass.Transient, errclass.ReasonStatementTimeout, "timed out after 1s")
		return t.Failed() || db.count("SELECT count(*) FROM pg_index WHERE NOT indisvalid") > 0
	})
	b.recovers()
}

func TestIndexBuild_RecoversFromCancellation(t *testing.T) {
	t.Parallel()
	b := startBuild(t, newDatabase(t, symfony.InboxTable), ApplyOptions{})
	b.cancel()
	if err := <-b.done; !errors.Is(err, context.Canceled) {
		t.Errorf("error is %v", err)
	}
	b.recovers()
}

// If lock_timeout applied to this wait, every build would fail on a database with long
// transactions.
func TestIndexBuild_WaitsForLongTransactions(t *testing.T) {
	t.Parallel()
	b := startBuild(t, newDatabase(t, symfony.InboxTable), ApplyOptions{LockTimeout: 50 * time.Millisecond})
	select {
	case err := <-b.done:
		t.Fatalf("the build ended while the writer was there: %v", err)
	case <-time.After(500 * time.Millisecond):
	}
	b.releaseWriter()
	must.Succeed(t, <-b.done)
	assertReasons(t, b.db.compare(defaultContract))
}

// waitingFor runs a statement in a session that waits for the build.
func (b *build) waitingFor(statement string) <-chan error {
	b.db.t.Helper()
	conn := pgtest.Connect(b.db.t, b.db.url)
	ended := async.Run(b.db.t, func(ctx context.Context) error {
		_, err := conn.Exec(ctx, statement)
		return err
	})
	b.db.eventually("the session waits", "SELECT cardinality(pg_blocking_pids($1::int)) > 0", conn.PgConn().PID())
	return ended
}

// Handlers would otherwise queue behind the migration for the rest of the build.
func TestIndexBuild_YieldsToMigration(t *testing.T) {
	t.Parallel()
	b := startBuild(t, newDatabase(t, symfony.InboxTable), ApplyOptions{})
	migrated := b.waitingFor("ALTER TABLE messenger_inbox ALTER consumer SET NOT NULL")
	err := <-b.done
	if failure := Classify(err); failure.Class != errclass.Transient || failure.Reason != errclass.ReasonLockTimeout {
		t.Errorf("%+v", failure)
	}
	must.Contain(t, fmt.Sprint(err), `index "idx_45cfa50d705b37276f4b26c"`, "yielded to another session")
	b.recovers()
	must.Succeed(t, <-migrated)
}

// A waiting VACUUM does not block writers.
func TestIndexBuild_DoesNotYieldToVacuum(t *testing.T) {
	t.Parallel()
	b := startBuild(t, newDatabase(t, symfony.InboxTable), ApplyOptions{})
	vacuumed := b.waitingFor("VACUUM messenger_inbox")
	time.Sleep(time.Second) // give the monitor time to see the VACUUM
	b.releaseWriter()
	must.Succeed(t, <-b.done)
	must.Succeed(t, <-vacuumed)
}

// Administrators may set transaction_timeout for a whole database.
func TestIndexBuild_IgnoresTransactionTimeout(t *testing.T) {
	t.Parallel()
	if pgtest.MajorVersion(t) < 17 {
		t.Skip("PostgreSQL has transaction_timeout since version 17")
	}
	db := newDatabase(t, symfony.InboxTable)
	b := startBuildAt(t, db, db.url+"&options=-ctransaction_timeout%3D1s", ApplyOptions{})
	time.Sleep(1500 * time.Millisecond)
	b.releaseWriter()
	must.Succeed(t, <-b.done)
	must.Equal(t, pgtest.Value[string](t, b.builder, "SHOW transaction_timeout"), "1s", "afterwards")
}

func TestCompare_PlansNothingDuringIndexBuild(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, symfony.InboxTable)
	watcher := connectAs(t, pgtest.NewRole(t, db.url))
	b := startBuild(t, db, ApplyOptions{})

	verdict := db.compare(defaultContract)
	assertReasons(t, verdict, ReasonTimestampIndexMissing)
	assertSteps(t, verdict)
	must.Contain(t, verdict.Findings[0].Message, "is currently being built")

	// A role without access to the progress details still detects the build.
	assertSteps(t, watcher.compare(defaultContract))

	b.releaseWriter()
	must.Succeed(t, <-b.done)
	assertReasons(t, db.compare(defaultContract))
}

func TestInspect_DoesNotMistakeVacuumForBuild(t *testing.T) {
	t.Parallel()
	b := startBuild(t, newDatabase(t, symfony.InboxTable), ApplyOptions{})
	b.terminate()
	assertCode(t, <-b.done, "57P01")
	b.releaseWriter()
	other := pgtest.Connect(t, b.db.url)
	pgtest.Execute(t, other, "BEGIN; LOCK TABLE messenger_inbox IN SHARE UPDATE EXCLUSIVE MODE")
	assertSteps(t, b.db.compare(defaultContract), DropInvalidIndex, CreateTimestampIndex)
}

func TestIndexBuild_DropsIndexAfterConcurrentDuplicate(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, keylessTable, oneRecord)
	b := startBuild(t, db, ApplyOptions{})
	b.releaseWriter()
	assertFailure(t, <-b.done, errclass.WaitingOnUser, errclass.ReasonSchemaMismatch, "recorded twice")
	verdict := db.compare(defaultContract)
	assertReasons(t, verdict, ReasonDuplicateRecords, ReasonTimestampIndexMissing)
	assertSteps(t, verdict)
	if indexes := db.inspect(defaultContract).Indexes; len(indexes) > 0 {
		t.Errorf("indexes are %+v", indexes)
	}
}

func TestApply_KeepsIndexThatBecameValid(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, symfony.InboxTable, symfony.InboxIndex)
	drop := Step{Kind: DropInvalidIndex, SQL: "DROP INDEX CONCURRENTLY public.idx_45cfa50d705b37276f4b26c",
		Concurrent: true, index: "idx_45cfa50d705b37276f4b26c"}
	must.Succeed(t, applyConcurrently(t.Context(), db.Conn, defaultContract, drop, ApplyOptions{}.withDefaults()))
	assertReasons(t, db.compare(defaultContract))
}

func TestInspect_IgnoresBuildOnOtherTable(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, symfony.InboxTable, symfony.InboxIndex,
		"UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'idx_45cfa50d705b37276f4b26c'::regclass", "CREATE TABLE other (a int)")
	watcher := connectAs(t, pgtest.NewRole(t, db.url))
	writer := pgtest.Connect(t, db.url)
	pgtest.Execute(t, writer, "BEGIN; INSERT INTO other VALUES (1)")
	builder := pgtest.Connect(t, db.url)
	done := async.Run(t, func(ctx context.Context) error {
		_, err := builder.Exec(ctx, "CREATE INDEX CONCURRENTLY ON other (a)")
		return err
	})
	db.eventually("the other build waits",
		"SELECT EXISTS (SELECT FROM pg_stat_progress_create_index WHERE phase LIKE 'waiting for writers%' AND "+
			"datname = current_database())")
	assertSteps(t, watcher.compare(defaultContract), DropInvalidIndex, CreateTimestampIndex)
	pgtest.Execute(t, writer, "ROLLBACK")
	must.Succeed(t, <-done)
}

func TestApply_DetectsConcurrentlyCreatedIndex(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, symfony.InboxTable)
	digest := db.compare(defaultContract).Plan.Digest()
	other := pgtest.Connect(t, db.url)
	pgtest.Execute(t, other, "BEGIN; "+symfony.InboxIndex)
	applied := db.startBlockedApply(digest)
	pgtest.Execute(t, other, "COMMIT")
	assertFailure(t, <-applied, errclass.Transient, reasonProgressing, "is in use")
	assertReasons(t, db.compare(defaultContract))
}

// Dropping a transient index would make the REINDEX fail.
func TestCompare_IgnoresRunningReindex(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, symfony.InboxTable, symfony.InboxIndex)
	writer := pgtest.Connect(t, db.url)
	pgtest.Execute(t, writer, "BEGIN", oneRecord)
	builder := pgtest.Connect(t, db.url)
	done := async.Run(t, func(ctx context.Context) error {
		_, err := builder.Exec(ctx, "REINDEX TABLE CONCURRENTLY messenger_inbox")
		return err
	})
	db.eventually("the REINDEX waits for the writer",
		"SELECT count(*) = 2 FROM pg_index WHERE NOT indisvalid AND indrelid = 'messenger_inbox'::regclass")
	assertReasons(t, db.compare(defaultContract))
	pgtest.Execute(t, writer, "ROLLBACK")
	must.Succeed(t, <-done)
}
