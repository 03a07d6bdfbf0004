//go:build integration

package pruner

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestPrune_RefusesInvalidOptionsAndTables(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(100, week+time.Hour)
	i.exec("CREATE VIEW a_view AS SELECT * FROM messenger_inbox")
	i.exec("CREATE TABLE no_key (LIKE messenger_inbox)")
	cases := []struct {
		name   string
		change func(*Options)
		reason string
		says   string
	}{
		{"retention one nanosecond below the window", func(o *Options) { o.Required = week + 1 }, ReasonTooShort, "7d0.000000001s"},
		{"retention of 0", func(o *Options) { o.Retention, o.Required = 0, 0 }, ReasonRetentionZero, "every record"},
		{"negative retention", func(o *Options) { o.Retention, o.Required = -time.Hour, -time.Hour }, ReasonRetentionZero, "-1h"},
		{"no transport", func(o *Options) { o.Transports = nil }, ReasonInvalidOptions, "no transport"},
		{"negative window", func(o *Options) { o.Required = -1 }, ReasonInvalidOptions, "negative"},
		{"negative batch size", func(o *Options) { o.BatchSize = -1 }, ReasonInvalidOptions, "at least 1"},
		{"no time", func(o *Options) { o.MaxDuration = 0 }, ReasonInvalidOptions, "must be positive"},
		{"a view", func(o *Options) { o.Contract.Table = "a_view" }, dbschema.ReasonNotATable, "view"},
		{"a table without the unique key", func(o *Options) { o.Contract.Table = "no_key" }, dbschema.ReasonUniqueKeyMissing, "no_key"},
		{"no table", func(o *Options) { o.Contract.Table = "nothing" }, dbschema.ReasonTableMissing, "nothing"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			o := i.options()
			c.change(&o)
			r := i.prune(o)
			i.expect(r, ResultRefused, c.reason, 0)
			must.Contain(t, r.Message, c.says)
			if left := i.count(); left != 100 {
				t.Errorf("%d records are left, want all 100", left)
			}
		})
	}
}

func TestPrune_RenewsButRefusesToDeleteWithoutIndex(t *testing.T) {
	t.Parallel()
	const drop = "DROP INDEX messenger_inbox_consumer_handled_at_idx"
	for name, prepare := range map[string]func(*inbox){
		"no index":   func(i *inbox) { i.exec(drop) },
		"time alone": func(i *inbox) { i.exec(drop + "; CREATE INDEX ON messenger_inbox (handled_at)") },
		"partitions": func(i *inbox) {
			i.exec("CREATE TABLE saved AS TABLE messenger_inbox")
			i.partitioned("HASH (message_id)", fourByHash...)
			i.exec(drop + "; INSERT INTO messenger_inbox TABLE saved")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i, o := newApplication(t)
			prepare(i)
			i.markedAgo(o, time.Minute)
			r := i.prune(o)
			i.expect(r, ResultRefused, dbschema.ReasonTimestampIndexMissing, 0)
			must.Equal(t, i.ageInHours("orders"), 0, "age of the waiting message's record")

			o.RenewOnly = true
			i.expect(i.prune(o), ResultDone, ReasonCompleted, 0)

			_, statement, _ := strings.Cut(r.Message, "CREATE INDEX")
			i.exec("CREATE INDEX" + statement)
			o.RenewOnly = false
			i.expect(i.prune(o), ResultDone, ReasonCompleted, 999)
		})
	}
}

func TestPrune_NeedsOnlySelectAndDelete(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(1000, week+time.Hour)
	i.url = i.as("GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}").URL
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 1000)
}

func TestPrune_NamesMissingPrivilege(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.url = i.as("GRANT SELECT ON messenger_inbox TO {role}").URL
	r := i.prune(i.options())
	i.expect(r, ResultRefused, errclass.ReasonPermissionDenied, 0)
	if !strings.Contains(r.Message, "lacks INSERT, UPDATE, DELETE on") ||
		!strings.Contains(r.Message, `GRANT INSERT, UPDATE, DELETE ON "public"."messenger_inbox" TO "r_`) {
		t.Errorf("message: %s", r.Message)
	}
}

func TestPrune_RefusesRowLevelSecurity(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		statements []string
		advice     string // "" when the run deletes all that is expired
	}{
		"a policy by transport":   {[]string{`CREATE POLICY tenant ON messenger_inbox USING (consumer = 'mails')`}, "BYPASSRLS"},
		"a policy that shows all": {[]string{`CREATE POLICY tenant ON messenger_inbox USING (true)`}, "not even USING (true)"},
		"BYPASSRLS":               {[]string{`CREATE POLICY tenant ON messenger_inbox USING (false)`, `ALTER ROLE {role} BYPASSRLS`}, ""},
		"the owner": {[]string{`CREATE POLICY tenant ON messenger_inbox USING (false)`,
			`ALTER TABLE messenger_inbox OWNER TO {role}`}, ""},
		"the owner, forced": {[]string{`ALTER TABLE messenger_inbox OWNER TO {role}`,
			`ALTER TABLE messenger_inbox FORCE ROW LEVEL SECURITY`}, "NO FORCE ROW LEVEL SECURITY"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := newInbox(t)
			i.fill(3000, week+24*time.Hour)
			role := i.as(append([]string{`GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}`,
				`ALTER TABLE messenger_inbox ENABLE ROW LEVEL SECURITY`}, test.statements...)...)
			report := must.Get(Prune(context.Background(), i.connect(role.URL), i.options(), nil)).Or(t)
			if test.advice == "" {
				i.expect(report, ResultDone, ReasonCompleted, 3000)
				return
			}
			i.expect(report, ResultRefused, errclass.ReasonRowLevelSecurity, 0)
			must.Contain(t, report.Message, test.advice)
			if left := i.count(); left != 3000 {
				t.Errorf("%d records are left, want all 3000", left)
			}
		})
	}
}

// With such a rule, the server would report the row count of the rule's statement.
func TestPrune_RefusesInsteadRule(t *testing.T) {
	t.Parallel()
	for name, rule := range map[string]string{
		"nothing instead":              `DO INSTEAD NOTHING`,
		"another DELETE instead":       `DO INSTEAD DELETE FROM other WHERE message_id = OLD.message_id`,
		"something instead for some":   `WHERE OLD.consumer = 'mails' DO INSTEAD NOTHING`,
		"an UPDATE of another instead": `DO INSTEAD UPDATE other SET consumer = 'gone' WHERE message_id = OLD.message_id`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := newInbox(t)
			i.exec("CREATE TABLE other (LIKE messenger_inbox)")
			i.fill(3000, week+time.Hour)
			i.exec("INSERT INTO other SELECT * FROM messenger_inbox")
			i.exec(`CREATE RULE "Keep" AS ON DELETE TO messenger_inbox ` + rule)
			r := i.prune(i.options())
			i.expect(r, ResultRefused, ReasonDeleteSwallowed, 0)
			if !strings.Contains(r.Message, `rule "Keep" of "public"."messenger_inbox"`) || i.count() != 3000 ||
				i.number("SELECT count(*) FROM other WHERE consumer = 'orders'") != 3000 {
				t.Errorf("%d records are left: %s", i.count(), r.Message)
			}
			i.exec(`DROP RULE "Keep" ON messenger_inbox`)
			i.exec(`CREATE RULE also AS ON DELETE TO messenger_inbox DO ALSO DELETE
				FROM other WHERE message_id = OLD.message_id`)
			i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 3000)
		})
	}
}

func TestPrune_RefusesMissingReplicaIdentity(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.exec("ALTER TABLE messenger_inbox REPLICA IDENTITY NOTHING; CREATE PUBLICATION all_of_it FOR TABLE messenger_inbox")
	i.fill(100, week+time.Hour)
	r := i.prune(i.options())
	i.expect(r, ResultRefused, dbschema.ReasonReplicaIdentityMissing, 0)
	advice := "ALTER TABLE public.messenger_inbox REPLICA IDENTITY FULL"
	if !strings.Contains(r.Message, advice) || i.count() != 100 {
		t.Fatalf("%d records and %s", i.count(), r.Message)
	}
	i.exec(advice)
	i.expect(i.prune(i.options()), ResultDone, ReasonCompleted, 100)
}

func TestPrune_LeavesDeletionToConcurrentRun(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(2000, week+time.Hour)
	o := i.options()
	o.BatchSize = 1000
	overlapped := false
	r, err := Prune(context.Background(), i.connect(i.url), o, func(Progress) {
		if !overlapped {
			overlapped = true
			second := i.prune(o)
			i.expect(second, ResultDone, ReasonAlreadyRunning, 0)
			must.Equal(t, second.Cutoff, nil, "the cutoff of a run that is not complete")
			trial := o
			trial.DryRun = true
			must.Equal(t, i.prune(trial).Result, ResultDone, "a dry run needs no lock")
		}
	})
	must.Succeed(t, err)
	i.expect(r, ResultDone, ReasonCompleted, 2000)
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 0) // the lock was released
}

func TestPrune_RefusesTableWithExtraColumn(t *testing.T) {
	t.Parallel()
	i := newInbox(t)
	i.fill(100, week+time.Hour)
	i.exec("ALTER TABLE messenger_inbox ADD note text")
	i.expect(i.prune(i.options()), ResultRefused, dbschema.ReasonExtraColumn, 0)
	must.Equal(t, i.count(), 100, "remaining records")
}
