//go:build integration

package samedatabase_test

import (
	"os"
	"testing"

	"github.com/messaginginbox/operator/internal/postgres/samedatabase"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

func compare(t *testing.T, inbox, handler string) samedatabase.Verdict {
	t.Helper()
	return must.Get(samedatabase.Compare(t.Context(), connect.Open(t, inbox), connect.Open(t, handler), "public",
		"messenger_inbox")).Or(t)
}

func wantReason(t *testing.T, verdict samedatabase.Verdict, reason string, says ...string) {
	t.Helper()
	must.Contain(t, verdict.Message, says...)
	if verdict.Reason != reason || verdict.Shared != (reason == samedatabase.ReasonShared) {
		t.Errorf("verdict is %+v, want the reason %s", verdict, reason)
	}
}

func TestCompare_DirectConnections(t *testing.T) {
	t.Parallel()
	inbox, other := pgtest.Shared(t).NewDatabase(t), pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, inbox, symfony.InboxTable)
	pgtest.ExecuteAt(t, other, symfony.InboxTable)
	wantReason(t, compare(t, inbox, inbox), samedatabase.ReasonShared)
	wantReason(t, compare(t, inbox, other), samedatabase.ReasonDatabaseMismatch, "is not the inbox")
}

func TestCompare_OtherServer(t *testing.T) {
	t.Parallel()
	other := pgtest.Run(t, pgtest.Options{})
	wantReason(t, compare(t, pgtest.Shared(t).URL("postgres"), other.URL("postgres")), samedatabase.ReasonDatabaseMismatch,
		"another server")
}

// The owner of a server can override the lock function to refuse every lock.
func TestCompare_DetectsImpostor(t *testing.T) {
	t.Parallel()
	other := pgtest.Run(t, pgtest.Options{})
	pgtest.ExecuteAt(t, other.URL("postgres"),
		"CREATE FUNCTION public.pg_try_advisory_xact_lock(bigint) RETURNS boolean LANGUAGE sql AS 'SELECT false'",
		"ALTER DATABASE postgres SET search_path TO public, pg_catalog")
	wantReason(t, compare(t, pgtest.Shared(t).URL("postgres"), other.URL("postgres")), samedatabase.ReasonDatabaseMismatch,
		"another server")
}

func TestCompare_WithoutSystemIdentifier(t *testing.T) {
	t.Parallel()
	s := pgtest.Run(t, pgtest.Options{})
	for _, name := range []string{"inbox", "other"} {
		must.Succeed(t, s.CreateDatabase(t.Context(), name))
		pgtest.ExecuteAt(t, s.URL(name), symfony.InboxTable, "REVOKE EXECUTE ON FUNCTION pg_control_system() FROM PUBLIC")
	}
	pgtest.ExecuteAt(t, s.URL("inbox"), "CREATE ROLE app LOGIN PASSWORD 'secret'")
	wantReason(t, compare(t, s.URLFor("app", "secret", "inbox"), s.URLFor("app", "secret", "inbox")),
		samedatabase.ReasonShared)
	wantReason(t, compare(t, s.URLFor("app", "secret", "inbox"), s.URLFor("app", "secret", "other")),
		samedatabase.ReasonDatabaseMismatch, "is not the inbox")
}

func TestCompare_ResolvesHandlerTable(t *testing.T) {
	t.Parallel()
	inbox := pgtest.Shared(t).NewDatabase(t)
	handler := inbox + "&options=-csearch_path%3Dapp,public"
	pgtest.ExecuteAt(t, inbox, "CREATE SCHEMA app")
	wantReason(t, compare(t, inbox, handler), samedatabase.ReasonTableMissing)
	pgtest.ExecuteAt(t, inbox, symfony.InboxTable)
	wantReason(t, compare(t, inbox, handler), samedatabase.ReasonShared)
	pgtest.ExecuteAt(t, inbox, "SET search_path TO app", symfony.InboxTable)
	verdict := compare(t, inbox, handler)
	wantReason(t, verdict, samedatabase.ReasonAmbiguousTable)
	must.Contain(t, verdict.Message, "app.messenger_inbox")
	outside := compare(t, inbox, inbox+"&options=-csearch_path%3Dpg_catalog")
	wantReason(t, outside, samedatabase.ReasonShared)
	must.Contain(t, outside.Message, "not in the search_path")
}

func TestCompare_ReadOnlyHandler(t *testing.T) {
	t.Parallel()
	inbox := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, inbox, symfony.InboxTable)
	wantReason(t, compare(t, inbox, inbox+"&options=-cdefault_transaction_read_only%3Don"), samedatabase.ReasonReadOnly,
		"default_transaction_read_only")
}
