//go:build integration

package dbschema

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

const keylessTable = `CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL,
	handled_at timestamp NOT NULL)`

func TestApply_CreatesTable(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	o := db.mustApply(defaultContract)

	verdict := Compare(defaultContract, o)
	assertReasons(t, verdict)
	assertSteps(t, verdict)
	if index, found := o.TransportIndex(); !found || index.Name != "idx_45cfa50d705b37276f4b26c" {
		t.Errorf("timestamp index is %+v", index)
	}
	var types []string
	for _, col := range o.Columns {
		types = append(types, col.Type)
	}
	must.Equal(t, strings.Join(types, ", "), "character varying(190), character varying(190), timestamp(0) without time zone", "types")
	must.Equal(t,
		db.count("SELECT count(*) FROM pg_class WHERE relname = 'messenger_inbox' AND "+
			"'autovacuum_vacuum_scale_factor=0.02' = ANY (reloptions)"), 1, "the storage parameters are not set")
	db.run("INSERT INTO messenger_inbox VALUES ('orders', '1', now())")
	_, err := db.Exec(t.Context(), "INSERT INTO messenger_inbox VALUES ('orders', '1', now())")
	assertCode(t, err, uniqueViolation)
}

// Consumers use the unqualified name. If an empty table shadowed theirs, they would handle every
// redelivery again.
func TestApply_DoesNotShadowExistingTable(t *testing.T) {
	t.Parallel()
	insert := "INSERT INTO messenger_inbox VALUES ('orders', '1', now())"
	db := newDatabase(t, "CREATE SCHEMA app", "SET search_path = app", symfony.InboxTable, "SET search_path = public, app", insert)
	assertSteps(t, db.compare(defaultContract))
	must.Get(db.apply(defaultContract, ApplyOptions{})).Fails(t)
	_, err := db.Exec(t.Context(), insert)
	assertCode(t, err, uniqueViolation)
}

func TestApply_LeavesCompleteTableUnchanged(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	db.mustApply(defaultContract)
	before := db.count("SELECT count(*) FROM pg_class")
	if _, err := Apply(t.Context(), db.Conn, defaultContract, "sha256:whatever", ApplyOptions{}); err != nil {
		t.Error(err)
	}
	if after := db.count("SELECT count(*) FROM pg_class"); after != before {
		t.Errorf("%d relations, before %d", after, before)
	}
}

func TestApply_AdoptsDoctrineTable(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, symfony.InboxTable, "INSERT INTO messenger_inbox VALUES ('orders', '1', now())")
	c := defaultContract
	o := db.mustApply(c)
	if verdict := Compare(c, o); len(verdict.Findings) > 0 {
		t.Errorf("findings %+v", verdict.Findings)
	}
	if index, _ := o.TransportIndex(); index.Name != c.TimestampIndexName() {
		t.Errorf("timestamp index is %+v", index)
	}
	if db.count("SELECT count(*) FROM messenger_inbox") != 1 ||
		db.count("SELECT count(*) FROM pg_class WHERE relname = 'messenger_inbox' AND reloptions IS NOT NULL") != 0 {
		t.Error("more than the index was changed")
	}
}

func TestApply_AddsMissingUniqueKey(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, keylessTable, "INSERT INTO messenger_inbox SELECT 'orders', n::text, now() FROM generate_series(1, 1000) n")
	o := db.mustApply(defaultContract)
	if verdict := Compare(defaultContract, o); len(verdict.Findings) > 0 {
		t.Errorf("findings %+v", verdict.Findings)
	}
}

func TestApply_QuotesIdentifiers(t *testing.T) {
	t.Parallel()
	c := Contract{
		Schema: `Sch"ema; DROP`, Table: strings.Repeat("ü", 20) + ` "T'able" %s --$1;/*`,
	}
	schema := "CREATE SCHEMA " + quote(c.Schema)
	for name, statements := range map[string][]string{
		"new": {schema},
		"adopted": {
			schema, fmt.Sprintf("CREATE TABLE %s (consumer text NOT NULL, message_id text NOT NULL, handled_at timestamp NOT NULL)",
				c.QualifiedTable()),
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := newDatabase(t, statements...)
			if verdict := Compare(c, db.mustApply(c)); len(verdict.Findings) > 0 || !verdict.Plan.Empty() {
				t.Errorf("findings %+v, steps %+v", verdict.Findings, verdict.Plan.Steps)
			}
		})
	}
}

func TestApply_SerializesConcurrentCallers(t *testing.T) {
	t.Parallel()
	for name, statements := range map[string][]string{"new table": nil, "table without key and index": {keylessTable}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := newDatabase(t, statements...)
			digest := db.compare(defaultContract).Plan.Digest()
			var operators sync.WaitGroup
			for range 10 {
				conn := pgtest.Connect(t, db.url)
				operators.Go(func() {
					o, err := Apply(t.Context(), conn, defaultContract, digest, ApplyOptions{AdvisoryLockTimeout: time.Minute})
					if err != nil {
						t.Error(err)
					}
					if verdict := Compare(defaultContract, o); len(verdict.Findings) > 0 {
						t.Errorf("findings %+v", verdict.Findings)
					}
				})
			}
			operators.Wait()
			must.Equal(t, db.count("SELECT count(*) FROM pg_tables WHERE schemaname = 'public'"), 1, "tables")
			must.Equal(t, db.count("SELECT count(*) FROM pg_indexes WHERE schemaname = 'public'"), 2, "indexes")
		})
	}
}

func TestApply_RejectsUnapprovedPlan(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	approved := db.compare(defaultContract).Plan.Digest()
	db.run(symfony.InboxTable)
	_, err := Apply(t.Context(), db.Conn, defaultContract, approved, ApplyOptions{})
	assertFailure(t, err, errclass.Transient, reasonProgressing, db.compare(defaultContract).Plan.Digest())
	assertReasons(t, db.compare(defaultContract), ReasonTimestampIndexMissing)
}

func TestApply_DetectsConcurrentlyCreatedTable(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	digest := db.compare(defaultContract).Plan.Digest()
	other := pgtest.Connect(t, db.url)
	transaction := must.Get(other.Begin(t.Context())).Or(t)
	pgtest.Execute(t, transaction, symfony.InboxTable)
	applied := db.startBlockedApply(digest)
	must.Succeed(t, transaction.Commit(t.Context()))
	err := <-applied
	assertFailure(t, err, errclass.Transient, reasonProgressing, "is in use")
	db.mustApply(defaultContract)
}

func TestApply_ReportsAdvisoryLockHolder(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	other := pgtest.Connect(t, db.url)
	pgtest.Execute(t, other, "SET application_name = 'busy operator'")
	release := must.Get(acquireLock(t.Context(), other, defaultContract, time.Second)).Or(t)
	_, err := db.apply(defaultContract, ApplyOptions{AdvisoryLockTimeout: 50 * time.Millisecond})
	assertFailure(t, err, errclass.Transient, errclass.ReasonLockTimeout,
		fmt.Sprintf("pid %d (role postgres, application busy operator)", other.PgConn().PID()))
	another := defaultContract
	another.Table = "another"
	if _, err := db.apply(another, ApplyOptions{AdvisoryLockTimeout: 50 * time.Millisecond}); err != nil {
		t.Errorf("the lock blocks a different table: %v", err)
	}
	release()
	db.mustApply(defaultContract)
}

func TestApply_LockTimeoutLeavesNoIndex(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, symfony.InboxTable)
	digest := db.compare(defaultContract).Plan.Digest()
	other := pgtest.Connect(t, db.url)
	pgtest.Execute(t, other, "BEGIN; LOCK TABLE messenger_inbox IN SHARE UPDATE EXCLUSIVE MODE")
	_, err := Apply(t.Context(), db.Conn, defaultContract, digest, ApplyOptions{LockTimeout: 200 * time.Millisecond})
	assertFailure(t, err, errclass.Transient, errclass.ReasonLockTimeout, fmt.Sprintf("pid %d ", other.PgConn().PID()))
	if indexes := db.inspect(defaultContract).Indexes; len(indexes) != 1 {
		t.Errorf("indexes are %+v", indexes)
	}
	pgtest.Execute(t, other, "ROLLBACK")
	db.mustApply(defaultContract)
}

func TestApply_StatementTimeoutLeavesNoTable(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	other := pgtest.Connect(t, db.url)
	pgtest.Execute(t, other, "BEGIN; "+symfony.InboxTable)
	_, err := db.apply(defaultContract, ApplyOptions{LockTimeout: time.Minute, StatementTimeout: 200 * time.Millisecond})
	assertCode(t, err, queryCanceled)
	pgtest.Execute(t, other, "ROLLBACK")
	assertReasons(t, db.compare(defaultContract), ReasonTableMissing)
}

func TestApply_RestoresSession(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	config := db.Config()
	config.RuntimeParams["statement_timeout"] = "77s"
	conn := must.Get(pgx.ConnectConfig(t.Context(), config)).Or(t)
	defer func() { _ = conn.Close(t.Context()) }()
	must.Get(Apply(t.Context(), conn, defaultContract, db.compare(defaultContract).Plan.Digest(), ApplyOptions{})).Or(t)
	var statement, lock string
	var locks int
	if err := conn.QueryRow(t.Context(), "SELECT current_setting('statement_timeout'), current_setting('lock_timeout'), "+
		"(SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid())").Scan(&statement, &lock,
		&locks); err != nil {
		t.Fatal(err)
	}
	if statement != "77s" || lock != "0" || locks != 0 {
		t.Errorf("statement_timeout %s, lock_timeout %s, %d advisory locks", statement, lock, locks)
	}
}

// A pooler reports its own process id, and may run each transaction in a different session.
func TestApply_RejectsPooler(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	config := db.Config()
	config.BuildFrontend = func(r io.Reader, w io.Writer) *pgproto3.Frontend {
		return pgproto3.NewFrontend(otherProcess{r}, w)
	}
	conn := must.Get(pgx.ConnectConfig(t.Context(), config)).Or(t)
	defer func() { _ = conn.Close(t.Context()) }()
	_, err := Apply(t.Context(), conn, defaultContract, db.compare(defaultContract).Plan.Digest(), ApplyOptions{})
	assertFailure(t, err, errclass.WaitingOnUser, errclass.ReasonInvalidURL, "pooler")
	assertReasons(t, db.compare(defaultContract), ReasonTableMissing)
}

// otherProcess changes the process id in the server's first answer, as a pooler does.
type otherProcess struct{ io.Reader }

func (r otherProcess) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if at := bytes.Index(p[:n], []byte{'K', 0, 0, 0, 12}); at >= 0 && at+8 < n {
		p[at+8] ^= 1
	}
	return n, err
}

func TestApply_NamesConflictingIndex(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, symfony.InboxTable, symfony.InboxIndex, "ALTER TABLE messenger_inbox RENAME TO old_inbox")
	_, err := db.apply(defaultContract, ApplyOptions{})
	assertFailure(t, err, errclass.Transient, reasonProgressing, defaultContract.TimestampIndexName(), "rename")
}
