//go:build integration && extended

package drill_test

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestRun_ChecksEveryHandlerConnection(t *testing.T) {
	t.Parallel()
	s := pgtest.Shared(t)
	inbox := newInbox(t, symfony.InboxTable)
	name := pgtest.DatabaseOf(t, inbox)
	session := pgbouncer.Run(t, s, pgbouncer.Options{Mode: pgbouncer.Session})
	transaction := pgbouncer.Run(t, s, pgbouncer.Options{Mode: pgbouncer.Transaction, PoolSize: 3})
	report := run(t, transaction.URL(name), inbox, session.URL(name), transaction.URL(name))
	wantResult(t, report, drill.ResultProven, drill.ReasonProven)
	must.Equal(t, len(report.Checks), 7+3*7, "checks:", report.Checks)
	wantNothingLeft(t, inbox)
}

func TestRun_ExplainsWhyNotTried(t *testing.T) {
	t.Parallel()
	s := pgtest.Shared(t)
	t.Run("a role without INSERT", func(t *testing.T) {
		t.Parallel()
		inbox := newInbox(t, symfony.InboxTable)
		role := pgtest.NewRole(t, inbox, `GRANT SELECT, DELETE ON messenger_inbox TO {role}`)
		report := run(t, role.URL)
		wantResult(t, report, drill.ResultNotTried, errclass.ReasonPermissionDenied)
		must.Contain(t, report.Message, role.In(`GRANT INSERT ON "public"."messenger_inbox" TO "{role}"`))
	})
	t.Run("a handler's role without SELECT", func(t *testing.T) {
		t.Parallel()
		inbox := newInbox(t, symfony.InboxTable)
		report := run(t, inbox, pgtest.NewRole(t, inbox, `GRANT INSERT ON messenger_inbox TO {role}`).URL)
		wantResult(t, report, drill.ResultNotTried, errclass.ReasonPermissionDenied)
		if !strings.Contains(report.Message, "handler 0") || !strings.Contains(report.Message, `GRANT SELECT`) {
			t.Errorf("the message names neither the connection nor the remedy: %s", report.Message)
		}
		wantNothingLeft(t, inbox)
	})
	t.Run("row-level security", func(t *testing.T) {
		t.Parallel()
		inbox := newInbox(t, symfony.InboxTable, `ALTER TABLE messenger_inbox ENABLE ROW LEVEL SECURITY`)
		wantResult(t, run(t, pgtest.NewRole(t, inbox, `GRANT ALL ON messenger_inbox TO {role}`).URL),
			drill.ResultNotTried, dbschema.ReasonRowLevelSecurity)
	})
	t.Run("columns that a drill cannot fill", func(t *testing.T) {
		t.Parallel()
		inbox := newInbox(t, symfony.InboxTable,
			`ALTER TABLE messenger_inbox ADD tenant text NOT NULL, ADD "work er" text NOT NULL`)
		report := run(t, inbox)
		wantResult(t, report, drill.ResultBroken, dbschema.ReasonColumnsWithoutDefault)
		must.Contain(t, report.Message, `"tenant", "work er"`)
	})
	t.Run("a publication that refuses to delete the record", func(t *testing.T) {
		t.Parallel()
		inbox := newInbox(t, symfony.InboxTable, `ALTER TABLE messenger_inbox REPLICA IDENTITY NOTHING`,
			`CREATE PUBLICATION feed FOR TABLE messenger_inbox`)
		report := run(t, inbox)
		wantResult(t, report, drill.ResultBroken, dbschema.ReasonReplicaIdentityMissing)
		wantNothingLeft(t, inbox)
	})
	t.Run("a constraint that refuses the record", func(t *testing.T) {
		t.Parallel()
		inbox := newInbox(t, symfony.InboxTable,
			`ALTER TABLE messenger_inbox ADD CONSTRAINT known CHECK (consumer IN ('orders'))`)
		report := run(t, inbox)
		wantResult(t, report, drill.ResultNotTried, drill.ReasonInsertRefused)
		must.Contain(t, report.Message, "known")
	})
	t.Run("transactions that cannot write", func(t *testing.T) {
		t.Parallel()
		wantResult(t, run(t, newInbox(t, symfony.InboxTable)+"&options=-cdefault_transaction_read_only%3Don"),
			drill.ResultNotTried, errclass.ReasonReadOnly)
	})
	t.Run("a wrong password", func(t *testing.T) {
		wantResult(t, run(t, s.URLFor(pgtest.Superuser, "wrong", "postgres")), drill.ResultNotTried,
			errclass.ReasonAuthenticationFailed)
	})
	t.Run("a pooler with two server connections", func(t *testing.T) {
		t.Parallel()
		inbox := newInbox(t, symfony.InboxTable)
		small := pgbouncer.Run(t, s, pgbouncer.Options{Mode: pgbouncer.Transaction, PoolSize: 2})
		report := runWithShortTimeout(t, small.URL(pgtest.DatabaseOf(t, inbox)))
		wantResult(t, report, drill.ResultNotTried, drill.ReasonNoAnswer)
		wantNothingLeft(t, inbox)
	})
}
