//go:build integration && extended

package drill_test

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestRun_TimesOutWithoutSynchronousStandby(t *testing.T) {
	t.Parallel()
	inbox := pgtest.Run(t, pgtest.Options{}).URL("postgres")
	pgtest.ExecuteAt(t, inbox, symfony.InboxTable, `ALTER SYSTEM SET synchronous_standby_names = 'elsewhere'`, `SELECT pg_reload_conf()`)
	wait.Until(t, "the setting is read", func() bool {
		return pgtest.ValueAt[string](t, inbox, `SHOW synchronous_standby_names`) == "elsewhere"
	})
	report := runWithShortTimeout(t, inbox)
	wantResult(t, report, drill.ResultNotTried, drill.ReasonNoAnswer)
	must.Contain(t, report.Message, "synchronous standby")
	wantNothingLeft(t, inbox)
}

func TestRun_ReportsStatementPooling(t *testing.T) {
	t.Parallel()
	s := pgtest.Shared(t)
	inbox := newInbox(t, symfony.InboxTable)
	statement := pgbouncer.Run(t, s, pgbouncer.Options{Mode: pgbouncer.Statement})
	for name, report := range map[string]drill.Report{
		"of the inbox": run(t, statement.URL(pgtest.DatabaseOf(t, inbox))),
		"of a handler": run(t, inbox, statement.URL(pgtest.DatabaseOf(t, inbox))),
	} {
		t.Run(name, func(t *testing.T) {
			wantResult(t, report, drill.ResultNotTried, errclass.ReasonInvalidURL)
			if !strings.Contains(report.Message, "the pooler is in statement mode") ||
				!strings.Contains(report.Message, "set pool_mode to transaction or session") {
				t.Errorf("the message is %s", report.Message)
			}
			wantNothingLeft(t, inbox)
		})
	}
}
