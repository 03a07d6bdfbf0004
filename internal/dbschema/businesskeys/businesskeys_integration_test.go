//go:build integration

package businesskeys_test

import (
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema/businesskeys"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

func newDatabase(t *testing.T) *pgx.Conn {
	t.Helper()
	return connect.Open(t, pgtest.Shared(t).NewDatabase(t))
}

// check evaluates one key of the table pay"ments, whose name needs quoting.
func check(t *testing.T, connection *pgx.Conn, columns ...string) businesskeys.Finding {
	t.Helper()
	keys := []businesskeys.Key{{Schema: "public", Table: `pay"ments`, Columns: columns}}
	return must.Get(businesskeys.Check(t.Context(), connection, keys)).Or(t)[0]
}

const table = `CREATE TABLE "pay""ments" (id bigint PRIMARY KEY, attempt text NOT NULL, tenant text NOT NULL, note text)`

func TestCheck_EnforcedKeys(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		statements []string
		columns    []string
	}{
		"a primary key": {[]string{table}, []string{"id"}},
		"a unique constraint": {
			[]string{table, `ALTER TABLE "pay""ments" ADD UNIQUE (attempt)`}, []string{"attempt"},
		},
		"a unique index": {
			[]string{table, `CREATE UNIQUE INDEX ON "pay""ments" (attempt)`}, []string{"attempt"},
		},
		"columns in another order": {
			[]string{table, `CREATE UNIQUE INDEX ON "pay""ments" (tenant, attempt)`}, []string{"attempt", "tenant"},
		},
		"an index with included columns": {
			[]string{table, `CREATE UNIQUE INDEX ON "pay""ments" (attempt) INCLUDE (note)`}, []string{"attempt"},
		},
		"a nullable column with nulls equal": {
			[]string{table, `CREATE UNIQUE INDEX ON "pay""ments" (note) NULLS NOT DISTINCT`}, []string{"note"},
		},
		"a full and a partial index": {
			[]string{table, `CREATE UNIQUE INDEX a ON "pay""ments" (attempt) WHERE id > 1`,
				`CREATE UNIQUE INDEX b ON "pay""ments" (attempt)`}, []string{"attempt"},
		},
		"a partitioned table with a key": {
			[]string{`CREATE TABLE "pay""ments" (attempt text PRIMARY KEY) PARTITION BY HASH (attempt)`},
			[]string{"attempt"},
		},
	} {
		if !pgtest.Supports(t, test.statements...) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			connection := newDatabase(t)
			pgtest.Execute(t, connection, test.statements...)
			if finding := check(t, connection, test.columns...); !finding.Enforced || finding.Index == "" ||
				finding.Missing != "" {
				t.Errorf("got %+v", finding)
			}
		})
	}
}

func TestCheck_SuggestsWorkingFix(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		statements []string
		columns    []string
		missing    string
		sql        string
	}{
		"no index at all": {
			[]string{table}, []string{"attempt"}, `no unique index on exactly ("attempt")`,
			`CREATE UNIQUE INDEX CONCURRENTLY ON "public"."pay""ments" ("attempt")`,
		},
		"an index that is not unique": {
			[]string{table, `CREATE INDEX ON "pay""ments" (attempt)`}, []string{"attempt"}, "no unique index",
			`CREATE UNIQUE INDEX CONCURRENTLY ON "public"."pay""ments" ("attempt")`,
		},
		"an index on more columns": {
			[]string{table, `CREATE UNIQUE INDEX ON "pay""ments" (attempt, tenant)`}, []string{"attempt"},
			"no unique index", `CREATE UNIQUE INDEX CONCURRENTLY ON "public"."pay""ments" ("attempt")`,
		},
		"an index on fewer columns": {
			[]string{table, `CREATE UNIQUE INDEX ON "pay""ments" (attempt)`}, []string{"attempt", "tenant"},
			"no unique index", `CREATE UNIQUE INDEX CONCURRENTLY ON "public"."pay""ments" ("attempt", "tenant")`,
		},
		"an index on an expression": {
			[]string{table, `CREATE UNIQUE INDEX ON "pay""ments" (lower(attempt))`}, []string{"attempt"},
			"no unique index", `CREATE UNIQUE INDEX CONCURRENTLY ON "public"."pay""ments" ("attempt")`,
		},
		"a partial index": {
			[]string{table, `CREATE UNIQUE INDEX p ON "pay""ments" (attempt) WHERE tenant = 'a'`}, []string{"attempt"},
			`"p" is partial`, `CREATE UNIQUE INDEX CONCURRENTLY ON "public"."pay""ments" ("attempt")`,
		},
		"a deferrable constraint": {
			[]string{table, `ALTER TABLE "pay""ments" ADD CONSTRAINT d UNIQUE (attempt) DEFERRABLE`},
			[]string{"attempt"}, `"d" is deferrable`,
			`CREATE UNIQUE INDEX CONCURRENTLY ON "public"."pay""ments" ("attempt")`,
		},
		"an invalid index": {
			[]string{table, `CREATE UNIQUE INDEX i ON "pay""ments" (attempt)`,
				`UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'i'::regclass`}, []string{"attempt"},
			`"i" is invalid`, `CREATE UNIQUE INDEX CONCURRENTLY ON "public"."pay""ments" ("attempt")`},
		"a nullable column": {
			[]string{table, `CREATE UNIQUE INDEX n ON "pay""ments" (note)`}, []string{"note"}, `"note" can be NULL`,
			`ALTER TABLE "public"."pay""ments" ALTER COLUMN "note" SET NOT NULL`,
		},
		"a nullable column and no index": {
			[]string{table}, []string{"note"}, "can be NULL",
			`CREATE UNIQUE INDEX CONCURRENTLY ON "public"."pay""ments" ("note") NULLS NOT DISTINCT`,
		},
		"a partitioned table without a key": {
			[]string{`CREATE TABLE "pay""ments" (attempt text NOT NULL) PARTITION BY HASH (attempt)`},
			[]string{"attempt"}, "no unique index", `CREATE UNIQUE INDEX ON "public"."pay""ments" ("attempt")`,
		},
	} {
		if !pgtest.Supports(t, test.sql) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			connection := newDatabase(t)
			pgtest.Execute(t, connection, test.statements...)
			finding := check(t, connection, test.columns...)
			if finding.Enforced || !strings.Contains(finding.Missing, test.missing) || finding.SQL != test.sql {
				t.Fatalf("got %+v", finding)
			}
			pgtest.Execute(t, connection, finding.SQL)
			if after := check(t, connection, test.columns...); !after.Enforced {
				t.Errorf("after %s: %+v", finding.SQL, after)
			}
		})
	}
}

func TestCheck_UnsuitableTables(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		statements []string
		missing    string
	}{
		"no table":       {nil, "does not exist"},
		"a view":         {[]string{`CREATE VIEW "pay""ments" AS SELECT 1 AS attempt`}, "is a view"},
		"no such column": {[]string{`CREATE TABLE "pay""ments" (id int)`}, `no column "attempt"`},
		"a table with inheritance children": {
			[]string{table, `CREATE TABLE heir () INHERITS ("pay""ments")`,
				`CREATE UNIQUE INDEX ON "pay""ments" (attempt)`}, "inherit",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			connection := newDatabase(t)
			pgtest.Execute(t, connection, test.statements...)
			if finding := check(t, connection, "attempt"); finding.Enforced ||
				!strings.Contains(finding.Missing, test.missing) || finding.SQL != "" {
				t.Errorf("got %+v", finding)
			}
		})
	}
}

func TestCheck_NeedsNoTablePrivileges(t *testing.T) {
	t.Parallel()
	s := pgtest.Run(t, pgtest.Options{})
	pgtest.ExecuteAt(t, s.URL("postgres"), table, `REVOKE ALL ON SCHEMA public FROM PUBLIC`)
	connection := pgtest.Connect(t, pgtest.NewRole(t, s.URL("postgres")).URL)
	if finding := check(t, connection, "id"); !finding.Enforced {
		t.Errorf("got %+v", finding)
	}
}

// After an operating system or ICU upgrade, an index's order may no longer match its collation.
func TestCheck_DetectsCollationChange(t *testing.T) {
	t.Parallel()
	created := []string{"CREATE COLLATION sorted (provider = icu, locale = 'und')",
		`CREATE TABLE "pay""ments" (attempt text COLLATE sorted UNIQUE NULLS NOT DISTINCT, id int PRIMARY KEY)`}
	if !pgtest.Supports(t, created...) {
		t.Skip("this PostgreSQL has no ICU, or no NULLS NOT DISTINCT")
	}
	connection := newDatabase(t)
	pgtest.Execute(t, connection, created...)
	pgtest.Execute(t, connection,
		`INSERT INTO "pay""ments" SELECT nullif(word || n, 'a1'), row_number() OVER ()
			FROM generate_series(1, 500) n, unnest('{a,B,c,D}'::text[]) word`)
	must.Equal(t, check(t, connection, "attempt").CollationChanged, false, "changed before the upgrade")

	pgtest.Execute(t, connection, "UPDATE pg_collation SET collversion = 'former' WHERE collname = 'sorted'")
	finding := check(t, connection, "attempt")
	if !finding.Enforced || !finding.CollationChanged || finding.SQL != `REINDEX TABLE CONCURRENTLY "public"."pay""ments"` {
		t.Errorf("an index that finds its rows: %+v", finding)
	}
	must.Equal(t, check(t, connection, "id").CollationChanged, false, "an index without texts has changed")

	// Simulate an ICU upgrade: build the index in byte order, then restore its collation.
	pgtest.Execute(t, connection, `ALTER TABLE "pay""ments" ALTER attempt TYPE text COLLATE "C"`,
		`UPDATE pg_attribute SET attcollation = 'sorted'::regcollation WHERE attcollation = '"C"'::regcollation
			AND attrelid IN (SELECT indrelid FROM pg_index WHERE indnullsnotdistinct UNION SELECT indexrelid
			FROM pg_index WHERE indnullsnotdistinct)`,
		"UPDATE pg_index SET indcollation = 'sorted'::regcollation::oid::text::oidvector WHERE indnullsnotdistinct")
	later := pgtest.Connect(t, connection.Config().ConnString())
	again := must.Get(later.Begin(t.Context())).Or(t)
	accepted := must.Get(again.Exec(t.Context(),
		`INSERT INTO "pay""ments" SELECT attempt, id + 10000 FROM "pay""ments" ON CONFLICT (attempt) DO NOTHING`)).Or(t)
	must.Succeed(t, again.Rollback(t.Context()))
	if accepted.RowsAffected() == 0 {
		t.Fatal("the index still rejects duplicates, so the simulated upgrade had no effect")
	}
	finding = check(t, later, "attempt")
	if finding.Enforced || !strings.Contains(finding.Missing, "does not find existing rows") {
		t.Fatalf("an index that misses rows: %+v", finding)
	}
	pgtest.Execute(t, later, finding.SQL, "ALTER COLLATION sorted REFRESH VERSION")
	if finding = check(t, later, "attempt"); !finding.Enforced || finding.CollationChanged {
		t.Errorf("after the REINDEX: %+v", finding)
	}
}
