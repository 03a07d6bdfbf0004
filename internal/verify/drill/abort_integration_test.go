//go:build integration

package drill_test

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/verify/drill"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestRun_ReportsMissingSynchronousStandby(t *testing.T) {
	s := pgtest.Run(t, pgtest.Options{})
	must.Succeed(t, s.CreateDatabase(t.Context(), "app"))
	admin := s.URL("app")
	pgtest.ExecuteAt(t, admin, symfony.InboxTable, `CREATE ROLE worker LOGIN PASSWORD 'secret'`,
		`GRANT ALL ON messenger_inbox TO worker`,
		`CREATE ROLE handler LOGIN PASSWORD 'secret'`, `GRANT ALL ON messenger_inbox TO handler`)
	worker, handler := s.URLFor("worker", "secret", "app"), s.URLFor("handler", "secret", "app")
	pgtest.ExecuteAt(t, admin, `ALTER SYSTEM SET synchronous_standby_names = 'elsewhere'`, `SELECT pg_reload_conf()`)
	wait.Until(t, "the setting is read", func() bool {
		return pgtest.ValueAt[string](t, admin, `SHOW synchronous_standby_names`) == "elsewhere"
	})
	for name, report := range map[string]drill.Report{"a superuser": run(t, admin), "another role": run(t, worker)} {
		t.Run(name, func(t *testing.T) {
			wantResult(t, report, drill.ResultNotTried, drill.ReasonNoSynchronousStandby)
			must.Say(t, report.Message, "standby that is not connected (0 WAL receivers are connected)",
				`synchronous_standby_names, which is "elsewhere"`)
			wantNothingLeft(t, admin)
		})
	}
	t.Run("only handlers wait for it", func(t *testing.T) {
		report := run(t, admin+"&options=-csynchronous_commit%3Dlocal", handler)
		wantResult(t, report, drill.ResultNotTried, drill.ReasonNoSynchronousStandby)
		must.Say(t, report.Message, "on the handler 0 connection")
		wantNothingLeft(t, admin)
	})
	pgtest.ExecuteAt(t, admin, `ALTER SYSTEM RESET synchronous_standby_names`, `SELECT pg_reload_conf()`)
	wait.Until(t, "a drill passes", func() bool { return run(t, worker, handler).Result == drill.ResultProven })
}

func TestRun_ReportsStatementPooling(t *testing.T) {
	s := pgtest.Shared(t)
	inbox := newInbox(t, symfony.InboxTable)
	statement := pgbouncer.Run(t, s, pgbouncer.Options{Mode: pgbouncer.Statement})
	for name, report := range map[string]drill.Report{
		"of the inbox": run(t, statement.URL(pgtest.DatabaseOf(t, inbox))),
		"of a handler": run(t, inbox, statement.URL(pgtest.DatabaseOf(t, inbox))),
	} {
		t.Run(name, func(t *testing.T) {
			wantResult(t, report, drill.ResultNotTried, postgres.ReasonInvalidURL)
			if !strings.Contains(report.Message, "the pooler is in statement mode") ||
				!strings.Contains(report.Message, "set pool_mode to transaction or session") {
				t.Errorf("the message is %s", report.Message)
			}
			wantNothingLeft(t, inbox)
		})
	}
}
