//go:build integration

package drill_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestRun_IgnoresServerTimeZone(t *testing.T) {
	t.Parallel()
	inbox := newInbox(t, symfony.InboxTable)
	pgtest.ExecuteAt(t, inbox,
		fmt.Sprintf(`ALTER ROLE postgres IN DATABASE %q SET timezone = 'Asia/Tokyo'`, pgtest.DatabaseOf(t, inbox)),
		fmt.Sprintf(`ALTER ROLE postgres IN DATABASE %q SET datestyle = 'German'`, pgtest.DatabaseOf(t, inbox)))
	wantResult(t, run(t, inbox), drill.ResultProven, drill.ReasonProven)
}

// The remaining checks are skipped, because they would commit records with a wrong timestamp.
func TestRun_ReportsTriggerThatChangesTime(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		column, time string // time is the value that the trigger writes
		says         string
	}{
		"older":            {"timestamp(0)", "NEW.handled_at - interval '30 days'", `trigger "changes"`},
		"a little younger": {"timestamp(0)", "NEW.handled_at + interval '1 minute'", `trigger "changes"`},
		"eternal":          {"timestamp", "'infinity'", "has the time infinity"},
		"in another zone":  {"timestamp(0)", "clock_timestamp() AT TIME ZONE 'Asia/Kolkata'", `trigger "changes"`},
		"a fixed one":      {"timestamp", "'epoch'", "has the time 1970-01-01 00:00:00 although"},
	} {
		for _, deferred := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, deferred %t", name, deferred), func(t *testing.T) {
				body, trigger := "NEW.handled_at := "+test.time+"; RETURN NEW;", "TRIGGER changes BEFORE INSERT "+
					"ON messenger_inbox"
				if deferred {
					body = "UPDATE messenger_inbox SET handled_at = " + test.time + " WHERE message_id = " +
						"NEW.message_id; RETURN NULL;"
					trigger = "CONSTRAINT TRIGGER changes AFTER INSERT ON messenger_inbox DEFERRABLE INITIALLY DEFERRED"
				}
				inbox := newInbox(t, strings.Replace(symfony.InboxTable, "timestamp(0)", test.column, 1),
					"CREATE FUNCTION change() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN "+body+" END$$",
					"CREATE "+trigger+" FOR EACH ROW EXECUTE FUNCTION change()")
				report := run(t, inbox)
				wantResult(t, report, drill.ResultBroken, drill.ReasonTimeChanged)
				if reasons := failedReasons(report); !slices.Equal(reasons, []string{drill.ReasonTimeChanged}) ||
					!strings.Contains(report.Message, test.says) {
					t.Errorf("the failed checks are %v: %s", reasons, report.Message)
				}
				wantNothingLeft(t, inbox)
			})
		}
	}
}
