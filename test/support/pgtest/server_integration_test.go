//go:build integration

package pgtest_test

import (
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

func TestNewDatabaseIsEmptyAndNamedAfterTheTest(t *testing.T) {
	url := pgtest.Shared(t).NewDatabase(t)
	if name := pgtest.ValueAt[string](t, url, "SELECT current_database()"); !strings.HasPrefix(name, "t_testnewdatabaseisempty") {
		t.Errorf("database is %s", name)
	}
	if count := pgtest.ValueAt[string](t, url, "SELECT count(*)::text FROM pg_tables WHERE schemaname = 'public'"); count != "0" {
		t.Errorf("%s tables", count)
	}
}

func TestNewDatabaseIsDroppedThoughASessionIsOpen(t *testing.T) {
	s := pgtest.Shared(t)
	t.Run("inner", func(t *testing.T) {
		must.Get(pgx.Connect(t.Context(), s.NewDatabase(t))).Or(t)
	})
	count := pgtest.ValueAt[string](t, s.URL("postgres"), "SELECT count(*)::text FROM pg_database WHERE datname LIKE 't_testnewdatabaseisdropped%'")
	if count != "0" {
		t.Errorf("%s databases are left", count)
	}
}

func TestStartReportsTheServersComplaint(t *testing.T) {
	must.Get(pgtest.Start(t.Context(), pgtest.Options{Settings: map[string]string{"no_such_setting": "1"}})).Fails(t, "no_such_setting")
}
