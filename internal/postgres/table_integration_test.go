//go:build integration

package postgres_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// lockInTransaction calls LockTable in its own transaction.
func lockInTransaction(t *testing.T, conn *pgx.Conn, name ...string) (locked string, err error) {
	t.Helper()
	err = postgres.Limits{}.Read(t.Context(), conn, func(tx pgx.Tx) (lockErr error) {
		locked, lockErr = postgres.LockTable(t.Context(), tx, name, "")
		return lockErr
	})
	return locked, err
}

func TestLockTable_AcceptsOnlyCompleteTables(t *testing.T) {
	t.Parallel()
	const plain = `CREATE TABLE queue (id bigint)`
	for name, test := range map[string]struct {
		setUp    []string
		table    []string
		locked   string // the expected qualified name
		reason   string
		wantText []string
	}{
		"table":          {setUp: []string{plain}, table: []string{"queue"}, locked: `"public"."queue"`},
		"qualified name": {setUp: []string{plain}, table: []string{"public", "queue"}, locked: `"public"."queue"`},
		"partitioned table": {setUp: []string{`CREATE TABLE queue (id bigint) PARTITION BY LIST (id)`,
			`CREATE TABLE one PARTITION OF queue DEFAULT`},
			table: []string{"queue"}, locked: `"public"."queue"`},
		"one partition": {setUp: []string{`CREATE TABLE all_of_it (id bigint) PARTITION BY LIST (id)`,
			`CREATE TABLE queue PARTITION OF all_of_it DEFAULT`},
			table: []string{"queue"}, reason: errclass.ReasonSchemaMismatch,
			wantText: []string{"one partition", "name the partitioned table"}},
		"view": {setUp: []string{`CREATE TABLE behind (id bigint)`,
			`CREATE VIEW queue AS SELECT * FROM behind WHERE id < 100`}, table: []string{"queue"},
			reason:   errclass.ReasonSchemaMismatch,
			wantText: []string{`"public"."queue" is a view`, "name the table behind it"}},
		"materialized view": {setUp: []string{`CREATE MATERIALIZED VIEW queue AS SELECT 1 AS id`},
			table: []string{"queue"}, reason: errclass.ReasonSchemaMismatch, wantText: []string{"a materialized view"}},
		"foreign table": {setUp: []string{`CREATE FOREIGN DATA WRAPPER nowhere`,
			`CREATE SERVER elsewhere FOREIGN DATA WRAPPER nowhere`,
			`CREATE FOREIGN TABLE queue (id bigint) SERVER elsewhere`}, table: []string{"queue"},
			reason: errclass.ReasonSchemaMismatch, wantText: []string{"a foreign table"}},
		"duplicate name": {setUp: []string{plain, `CREATE SCHEMA shop`,
			`CREATE TABLE shop.queue (id bigint)`}, table: []string{"queue"}, reason: errclass.ReasonAmbiguousTable,
			wantText: []string{`the name resolves to "public"."queue"`, "schemas (shop)", "with its schema, or rename the other if it is a copy"}},
		"qualified duplicate name": {setUp: []string{plain, `CREATE SCHEMA shop`,
			`CREATE TABLE shop.queue (id bigint)`}, table: []string{"shop", "queue"}, locked: `"shop"."queue"`},
		"view shadows table": {setUp: []string{`CREATE SCHEMA shop`, `CREATE TABLE shop.queue (id bigint)`,
			`CREATE VIEW queue AS SELECT * FROM shop.queue WHERE id < 100`}, table: []string{"queue"},
			reason: errclass.ReasonSchemaMismatch, wantText: []string{"a view"}},
		"name that needs quoting": {setUp: []string{`CREATE TABLE "my ""queue.""" (id bigint)`},
			table: []string{`my "queue."`}, locked: `"public"."my ""queue."""`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			conn := connect.Open(t, pgtest.Shared(t).NewDatabase(t))
			pgtest.Execute(t, conn, test.setUp...)
			locked, err := lockInTransaction(t, conn, test.table...)
			if failure := postgres.Classify(err); locked != test.locked || failure.Reason != test.reason {
				t.Fatalf("locked %q with %+v, want %q with reason %q", locked, failure, test.locked, test.reason)
			}
			if err != nil {
				must.Contain(t, err.Error(), test.wantText...)
			}
		})
	}
	t.Run("missing table", func(t *testing.T) {
		t.Parallel()
		conn := connect.Open(t, pgtest.Shared(t).NewDatabase(t))
		if _, err := lockInTransaction(t, conn, "queue"); !errors.Is(err, postgres.ErrNotFound) {
			t.Errorf("got %v, want ErrNotFound", err)
		}
	})
	t.Run("temporary table", func(t *testing.T) {
		t.Parallel()
		conn := connect.Open(t, pgtest.Shared(t).NewDatabase(t))
		pgtest.Execute(t, conn, plain, `CREATE TEMPORARY TABLE queue (id bigint)`)
		if _, err := lockInTransaction(t, conn, "queue"); postgres.Classify(err).Reason != errclass.ReasonSchemaMismatch {
			t.Errorf("error %v, want a refusal of the temporary table", err)
		}
	})
}

func TestLockTable_BlocksRename(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	conn, other := connect.Open(t, target),
		connect.Limited(t, connect.Config(t, target), postgres.Limits{LockTimeout: 100 * time.Millisecond})
	pgtest.Execute(t, conn, `CREATE TABLE queue (id bigint)`)
	err := postgres.Limits{}.Read(t.Context(), conn, func(tx pgx.Tx) error {
		if _, err := postgres.LockTable(t.Context(), tx, pgx.Identifier{"queue"}, ""); err != nil {
			return err
		}
		_, err := other.Exec(t.Context(), `ALTER TABLE queue RENAME TO former`)
		must.Equal(t, postgres.Classify(err).Reason, errclass.ReasonLockTimeout, "renaming the locked table:", err)
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestLockTable_RejectsRowLevelSecurity(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		statements []string // {role} is the role
		refused    string   // the expected advice; "" if the role sees all rows
	}{
		"restrictive policy": {[]string{`CREATE POLICY tenant ON queue USING (id <= 100)`},
			"ALTER ROLE {role} BYPASSRLS, or connect as the table's owner"},
		"policy that allows all rows": {[]string{`CREATE POLICY tenant ON queue USING (true)`},
			"a policy does not help, not even USING (true)"},
		"no policy": {nil, "BYPASSRLS"},
		"BYPASSRLS": {[]string{`CREATE POLICY tenant ON queue USING (id <= 100)`,
			`ALTER ROLE {role} BYPASSRLS`}, ""},
		"owner": {[]string{`CREATE POLICY tenant ON queue USING (id <= 100)`,
			`ALTER TABLE queue OWNER TO {role}`}, ""},
		"member of the owner": {[]string{`CREATE POLICY tenant ON queue USING (id <= 100)`,
			`CREATE ROLE {role}_owner`, `ALTER TABLE queue OWNER TO {role}_owner`, `GRANT {role}_owner TO {role}`}, ""},
		"owner with FORCE": {[]string{`CREATE POLICY tenant ON queue USING (id <= 100)`,
			`ALTER TABLE queue OWNER TO {role}`, `ALTER TABLE queue FORCE ROW LEVEL SECURITY`},
			`ALTER TABLE "public"."queue" NO FORCE ROW LEVEL SECURITY`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := pgtest.Shared(t).NewDatabase(t)
			pgtest.ExecuteAt(t, target, `CREATE TABLE queue AS SELECT id FROM generate_series(1, 500) AS id`,
				`ALTER TABLE queue ENABLE ROW LEVEL SECURITY`)
			role := pgtest.NewRole(t, target, append([]string{`GRANT SELECT ON queue TO {role}`}, test.statements...)...)
			conn := connect.Open(t, role.URL)
			_, err := lockInTransaction(t, conn, "queue")
			var rows int
			countErr := conn.QueryRow(t.Context(), `SELECT count(*) FROM queue`).Scan(&rows)
			if test.refused != "" {
				assertRowSecurityErrors(t, err, role.In(test.refused), countErr)
			} else if err != nil || countErr != nil || rows != 500 {
				t.Fatalf("refused with %v and %v, %d rows seen; want all 500", err, countErr, rows)
			}
		})
	}
}

// assertRowSecurityErrors checks that both LockTable and a plain query failed because of row-level security.
func assertRowSecurityErrors(t *testing.T, refused error, advice string, queryErr error) {
	t.Helper()
	if failure := postgres.Classify(refused); failure.Reason != errclass.ReasonRowLevelSecurity ||
		!strings.Contains(failure.Message, advice) {
		t.Errorf("%+v, want the reason %s and %q", failure, errclass.ReasonRowLevelSecurity, advice)
	}
	if !postgres.HidesRows(queryErr) || postgres.Classify(queryErr).Reason != errclass.ReasonRowLevelSecurity {
		t.Errorf("a plain query returned %v, want a row-level security error", queryErr)
	}
}

// A prepared transaction has no session, and its locks survive a server restart.
func TestLockHolders_NamesPreparedTransaction(t *testing.T) {
	t.Parallel()
	url := pgtest.Run(t, pgtest.Options{Settings: map[string]string{"max_prepared_transactions": "1"}}).URL("postgres")
	conn := pgtest.Connect(t, url)
	pgtest.Execute(t, conn, "CREATE TABLE inbox (id int)", "BEGIN", "LOCK TABLE inbox IN SHARE MODE",
		"PREPARE TRANSACTION 'forgotten'")
	holders := must.Get(postgres.LockHolders(t.Context(), conn,
		pgtest.Value[uint32](t, conn, "SELECT 'inbox'::regclass::oid"))).Or(t)
	must.Equal(t, holders, "the prepared transaction 'forgotten' (role postgres, application ?, ShareLock on inbox)")
	pgtest.Execute(t, conn, "ROLLBACK PREPARED 'forgotten'")
}
