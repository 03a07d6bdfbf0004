//go:build integration

package pruner

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/notices"
	"github.com/messaginginbox/operator/test/must"
)

// UIDs of two resources in two clusters.
const (
	blue  = "3f2a91bc-07d1-4c2e-9f3a-000000000001"
	green = "a1b2c3d4-e5f6-4a5b-8c9d-000000000002"
)

// say writes the notices of a resource, as the operator of its cluster does.
func (i *inbox) say(uid string, needs time.Duration, transports ...string) {
	i.t.Helper()
	observed, err := dbschema.Inspect(context.Background(), i.conn, i.contract)
	if err != nil {
		i.t.Fatal(err)
	}
	table := notices.Of(i.contract, observed)
	reading, err := notices.Read(context.Background(), i.conn, table)
	if err == nil {
		err = notices.Write(context.Background(), i.conn, table, notices.DueNow(reading.Notices, notices.Need{UID: uid, Transports: transports, For: needs}, reading.Clock))
	}
	if err != nil {
		i.t.Fatal(err)
	}
}

// ago dates all notices back by whole days: a notice of another time of day is none.
func (i *inbox) ago(days int) {
	i.t.Helper()
	i.exec(fmt.Sprintf("UPDATE %s SET handled_at = handled_at - %d * interval '1 day' WHERE consumer = '%s'", i.table, days, notices.TransportName))
}

func (i *inbox) mustSay(r Report, parts ...string) {
	i.t.Helper()
	for _, part := range parts {
		if !strings.Contains(r.Message, part) {
			i.t.Errorf("the report does not say %q: %s", part, r.Message)
		}
	}
}

func TestAResourceOfAnotherClusterNeedsTheProofs(t *testing.T) {
	for _, columnType := range []string{"timestamp(0)", "timestamptz"} {
		t.Run(columnType, func(t *testing.T) {
			i := newInbox(t, columnType)
			const expired = 1500
			i.fill(expired, week+time.Hour)
			i.exec("INSERT INTO messenger_inbox VALUES ('orders', 'young', now())")
			i.say(green, 300*time.Hour, "orders", "mail")
			here := i.options()
			here.Resource = blue

			refused := i.prune(here)
			i.expect(refused, ResultRefused, ReasonTooShortForOthers, 0)
			i.mustSay(refused, "metadata.uid begins with a1b2c3d4-e5", "needs the proofs of a transport for 300h, but the retention is 168h", "If none of its messages can come back any more")
			byHand := i.options()
			byHand.Transports = []string{"orders"}
			byHand.ZoneMargin = nil
			refused = i.prune(byHand)
			i.expect(refused, ResultRefused, ReasonTooShortForOthers, 0)
			if !strings.HasPrefix(refused.Message, "a MessagingInbox that is not known here") {
				t.Errorf("the report does not begin with the cause: %s", refused.Message)
			}
			byHand.DryRun = true
			i.expect(i.prune(byHand), ResultRefused, ReasonTooShortForOthers, 0)

			elsewhere := i.options()
			elsewhere.Transports = []string{"reports"}
			i.expect(i.prune(elsewhere), ResultDone, ReasonCompleted, 0)

			i.ago(15) // 360 hours: longer than its window and two days
			i.expect(i.prune(here), ResultDone, ReasonCompleted, expired+2)
			if left := i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = $1", notices.TransportName); left != 0 {
				t.Errorf("%d expired notices are left", left)
			}
		})
	}
}

func TestNoticesAreNoProofs(t *testing.T) {
	i := newInbox(t, "timestamp(0)")
	i.say(green, 100*time.Hour, "orders")
	i.ago(8) // it held until two days and a bit ago
	i.say(blue, week, "orders", "mail")
	i.ago(8) // it holds for another day
	all := i.options()
	all.Resource = blue
	report := i.prune(all)
	i.expect(report, ResultDone, ReasonCompleted, 1)
	if report.OldestRemaining != nil || len(report.Uncovered) > 0 {
		t.Errorf("oldest %v, uncovered %+v", report.OldestRemaining, report.Uncovered)
	}
	some := all
	some.Transports = []string{"orders"}
	if report = i.prune(some); report.OldestRemaining != nil || len(report.Uncovered) > 0 || report.RowsDeleted != 0 {
		t.Errorf("oldest %v, uncovered %+v, %d deleted", report.OldestRemaining, report.Uncovered, report.RowsDeleted)
	}
	if left := i.count(); left != 2 {
		t.Errorf("%d notices are left, want the 2 that hold", left)
	}
}

func TestNoticesThatCannotBeRead(t *testing.T) {
	for name, id := range map[string]string{"of a later version": "1b02" + strings.Repeat("0", 28), "of nobody": "'; DROP TABLE messenger_inbox; --"} {
		t.Run(name, func(t *testing.T) {
			i := newInbox(t, "timestamptz")
			i.fill(100, week+time.Hour)
			i.say(green, time.Hour, "orders")
			i.exec("INSERT INTO messenger_inbox SELECT consumer, $1, handled_at FROM messenger_inbox WHERE consumer = $2", id, notices.TransportName)
			report := i.prune(i.options())
			i.expect(report, ResultRefused, ReasonNoticeUnreadable, 0)
			_, advice, _ := strings.Cut(report.Message, "otherwise run ")
			if strings.Contains(report.Message, id) || advice == "" {
				t.Errorf("the message repeats what somebody wrote, or has no advice: %s", report.Message)
			}
			i.exec(advice)
			i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 100)
		})
	}
}

// A notice that appears between the look of a run and its statement: the statement itself refuses.
func TestTheStatementAsksForNotices(t *testing.T) {
	const byPages, oneMoment = "DROP INDEX messenger_inbox_handled_at_idx", "UPDATE messenger_inbox SET handled_at = '2020-01-01'"
	for name, test := range map[string]struct {
		prepare   string // after the table was filled
		needs     time.Duration
		transport string
		stops     bool
	}{
		"by time":                            {"", 300 * time.Hour, "orders", true},
		"by pages":                           {byPages, 300 * time.Hour, "orders", true},
		"by pages, id first":                 {byPages + "; ALTER TABLE messenger_inbox DROP CONSTRAINT messenger_inbox_pkey, ADD PRIMARY KEY (message_id, consumer)", 300 * time.Hour, "orders", true},
		"a crowd of one time":                {oneMoment, 300 * time.Hour, "orders", true},
		"one that needs them less long":      {"", 100 * time.Hour, "orders", false},
		"one that needs another transport's": {"", 300 * time.Hour, "mail", false},
		"less long, a crowd":                 {oneMoment, 100 * time.Hour, "orders", false},
		"less long, by pages":                {byPages, 100 * time.Hour, "orders", false},
	} {
		t.Run(name, func(t *testing.T) {
			i := newInbox(t, "timestamptz")
			i.fill(2000, week+time.Hour)
			i.exec(test.prepare, pgx.QueryExecModeSimpleProtocol)
			o := i.options()
			o.BatchSize, o.Transports = 100, []string{"orders"}
			report, thereThen := i.pruneWhile(o, func() { i.say(green, test.needs, test.transport) })
			if !test.stops {
				i.expect(report, ResultDone, ReasonCompleted, 2000)
				return
			}
			i.expect(report, ResultRefused, ReasonTooShortForOthers, 2000-thereThen)
			i.mustSay(report, fmt.Sprintf("%d records were deleted before", 2000-thereThen))
			if left := i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'orders'"); thereThen == 0 || left != thereThen {
				t.Errorf("%d records were there when the notice appeared, %d are left", thereThen, left)
			}
		})
	}
}

// The retention was raised while the node of an old run could reach the database and not the API server.
func TestTheOwnNeedGrowsDuringTheRun(t *testing.T) {
	i := newInbox(t, "timestamptz")
	i.fill(2000, week+time.Hour)
	i.say(blue, week, "orders")
	o := i.options()
	o.BatchSize, o.Transports, o.Resource = 100, []string{"orders"}, blue
	report, thereThen := i.pruneWhile(o, func() { i.say(blue, 4*week, "orders") })
	i.expect(report, ResultRefused, ReasonTooShort, 2000-thereThen)
	i.mustSay(report, "the retention of this run is 168h", "needs the proofs of transport \"orders\" for 672h", fmt.Sprintf("%d records were deleted before", 2000-thereThen))
	if left := i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'orders'"); thereThen == 0 || left != thereThen {
		t.Errorf("%d records were there when the need grew, %d are left", thereThen, left)
	}
	o.Retention = 4 * week
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 0)
}

// pruneWhile does something after the first slice of a run, and counts the records that are there then.
func (i *inbox) pruneWhile(o Options, something func()) (report Report, thereThen int64) {
	i.t.Helper()
	done := false
	report, err := Prune(context.Background(), i.connect(i.url), o, func(p Progress) {
		if !done && p.RowsDeleted > 0 {
			done = true
			something()
			thereThen = i.number("SELECT count(*) FROM messenger_inbox WHERE consumer = 'orders'")
		}
	})
	if err != nil {
		i.t.Fatal(err)
	}
	return report, thereThen
}

// Without the look, the DELETE alone must not delete.
func TestADeleteAloneHeedsANotice(t *testing.T) {
	i := newInbox(t, "timestamp(0)")
	i.fill(100, week+time.Hour)
	i.say(green, 300*time.Hour, "orders")
	v, deletion := i.deletion()
	var rows int64
	deletion.deletes = &rows
	if err := v.session.transaction(context.Background(), deletion); err != nil || rows != 0 {
		t.Errorf("%d records are deleted: %v", rows, err)
	}
	if err := v.checkRefused(context.Background()); err != errNoticesChanged { //nolint:errorlint // it is not wrapped
		t.Errorf("the check says %v", err)
	}
}

// deletion is a deleter that heeds no notice, and its DELETE of all expired records.
func (i *inbox) deletion() (*deleter, statement) {
	i.t.Helper()
	conn := i.connect(i.url)
	o := i.options().withDefaults()
	db, err := openSession(context.Background(), conn, o)
	if err != nil {
		i.t.Fatal(err)
	}
	table, err := preflight(context.Background(), conn, o)
	if err != nil {
		i.t.Fatal(err)
	}
	v := &deleter{knownLeases: []string{}, session: db, table: table}
	var rows int64
	where := predicate{condition: `{time} < $1`, arguments: []any{table.value(time.Now().Add(-week))}}
	deletion := v.delete(table.onlyCovered(where), &rows)
	return v, deletion
}

// EXPLAIN shows that the question is asked once for a statement, by the index on the time, and not
// for each record.
func TestTheQuestionIsAskedOncePerStatement(t *testing.T) {
	i := newInbox(t, "timestamp(0)")
	i.fill(20_000, 0)
	i.exec("VACUUM ANALYZE messenger_inbox")
	i.say(green, time.Hour, "orders")
	v, deletion := i.deletion()
	v.knownLeases = []string{"x"}
	var plan []string
	must.Succeed(t, v.session.transaction(context.Background(), statementOf("EXPLAIN (ANALYZE, BUFFERS) "+deletion.sql, deletion.arguments, &plan)))
	text := strings.Join(plan, "\n")
	inner := slices.IndexFunc(plan, func(line string) bool { return strings.Contains(line, "on messenger_inbox notice") })
	if inner < 0 || !strings.Contains(plan[inner], "loops=1)") || !strings.Contains(plan[inner], "messenger_inbox_handled_at_idx") || !strings.Contains(text, "One-Time Filter") {
		t.Errorf("the plan is\n%s", text)
	}
	t.Log(text)
}

func statementOf(sql string, arguments []any, lines *[]string) statement {
	return statement{sql: sql, arguments: arguments, each: func(rows pgx.Rows) error {
		var line string
		err := rows.Scan(&line)
		*lines = append(*lines, line)
		return err
	}}
}
