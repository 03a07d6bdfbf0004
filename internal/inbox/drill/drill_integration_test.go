//go:build integration

package drill_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestRun_PassesOnConformingTables(t *testing.T) {
	t.Parallel()
	for name, statements := range map[string][]string{
		"created by Doctrine": {symfony.InboxTable},
		"with more columns": {`CREATE TABLE messenger_inbox (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
			consumer text NOT NULL, message_id text NOT NULL,
			handled_at timestamp NOT NULL, host text, tries int NOT NULL DEFAULT 1, UNIQUE (consumer, message_id))`},
		"with a harmless trigger": {symfony.InboxTable,
			`CREATE FUNCTION harmless() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'`,
			`CREATE TRIGGER harmless BEFORE INSERT ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION harmless()`},
		"with a trigger that writes the time itself": {symfony.InboxTable,
			`CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.handled_at := now(); RETURN NEW; END'`,
			`CREATE TRIGGER stamps BEFORE INSERT ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION stamp()`},
		"with a trigger that is slow once": {symfony.InboxTable, `CREATE SEQUENCE calls`,
			`CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN IF nextval(''calls'') = 1 THEN PERFORM pg_sleep(4); END IF; RETURN NEW; END'`,
			`CREATE TRIGGER slow BEFORE INSERT ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION slow()`},
		"with ambiguous column names": {`CREATE TABLE messenger_inbox (consumer text, message_id text, handled_at timestamp NOT NULL,
			now int, began int, clocks int, record int, PRIMARY KEY (consumer, message_id))`},
		"with a rule on updates": {
			symfony.InboxTable, `CREATE RULE updates AS ON UPDATE TO messenger_inbox DO INSTEAD NOTHING`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inbox := newInbox(t, statements...)
			report := run(t, inbox)
			wantResult(t, report, drill.ResultProven, drill.ReasonProven)
			must.Equal(t, len(report.Checks), 7, "checks:", report.Checks)
			wantNothingLeft(t, inbox)
		})
	}
}

func TestRun_PassesAtEveryIsolationLevel(t *testing.T) {
	t.Parallel()
	for _, level := range []string{"read committed", "repeatable read", "serializable"} {
		t.Run(level, func(t *testing.T) {
			t.Parallel()
			inbox := newInbox(t, symfony.InboxTable, symfony.InboxIndex)
			role := pgtest.NewRole(t, inbox, `GRANT SELECT, INSERT, DELETE ON messenger_inbox TO {role}`,
				`ALTER ROLE {role} SET default_transaction_isolation = '`+level+`'`)
			report := run(t, role.URL, role.URL)
			wantResult(t, report, drill.ResultProven, drill.ReasonProven)
			must.Contain(t, report.Checks[1].Happened, "default_transaction_isolation="+level)
			wantNothingLeft(t, inbox)
		})
	}
}

func TestRun_KeepsOtherRecords(t *testing.T) {
	t.Parallel()
	inbox := newInbox(t, symfony.InboxTable,
		`INSERT INTO messenger_inbox SELECT 'orders', i::text, now() FROM generate_series(1, 100) i`)
	wantResult(t, run(t, inbox), drill.ResultProven, drill.ReasonProven)
	must.Equal(t, pgtest.ValueAt[int](t, inbox, `SELECT count(*) FROM messenger_inbox`), 100, "records")
}

func TestRun_DoesNotWriteToOtherDatabase(t *testing.T) {
	t.Parallel()
	inbox, other := newInbox(t, symfony.InboxTable), newInbox(t, symfony.InboxTable,
		`CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE EXCEPTION ''written to''; END'`,
		`CREATE TRIGGER refuse BEFORE INSERT ON messenger_inbox FOR EACH STATEMENT EXECUTE FUNCTION refuse()`)
	report := run(t, inbox, other)
	wantResult(t, report, drill.ResultBroken, "DatabaseMismatch")
	if last := report.Checks[len(report.Checks)-1]; last.Connection != "handler 0" || last.Passed {
		t.Errorf("the last check is %+v", last)
	}
}

const swallow = `CREATE FUNCTION swallow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'`

func TestRun_ReportsContractViolations(t *testing.T) {
	t.Parallel()
	keyless := strings.Replace(symfony.InboxTable, ", PRIMARY KEY (consumer, message_id)", "", 1)
	for name, test := range map[string]struct {
		statements []string
		reasons    []string // of the failed checks, in their order
		text       string   // expected in one failed check
	}{
		"no unique key": {
			[]string{keyless}, []string{"UniqueKeyMissing", "DuplicateAccepted", "NoLockWait"}, "no immediate unique key",
		},
		"a deferrable key, initially immediate": {
			[]string{keyless, `ALTER TABLE messenger_inbox ADD UNIQUE (consumer, message_id) DEFERRABLE`},
			[]string{"UniqueKeyMissing"}, "is deferrable"},
		"a deferrable key, initially deferred": {
			[]string{keyless,
				`ALTER TABLE messenger_inbox ADD UNIQUE (consumer, message_id) DEFERRABLE INITIALLY DEFERRED`},
			[]string{"UniqueKeyMissing", "UniqueKeyDeferrable", "NoLockWait"}, "only at the commit"},
		"a partial unique index": {
			[]string{keyless, `CREATE UNIQUE INDEX ON messenger_inbox (consumer, message_id) WHERE consumer = 'orders'`},
			[]string{"UniqueKeyMissing", "DuplicateAccepted", "NoLockWait"}, "is partial"},
		"a rule that swallows the insert": {
			[]string{symfony.InboxTable, `CREATE RULE swallow AS ON INSERT TO messenger_inbox DO INSTEAD NOTHING`},
			[]string{"InsertSwallowed"}, `rule "swallow"`},
		"a trigger that swallows the insert": {
			[]string{symfony.InboxTable, swallow,
				`CREATE TRIGGER drops BEFORE INSERT ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION swallow()`},
			[]string{"InsertSwallowed"}, `trigger "drops"`},
		"a trigger that changes the id": {[]string{symfony.InboxTable,
			`CREATE FUNCTION change() RETURNS trigger LANGUAGE plpgsql
				AS 'BEGIN NEW.message_id := upper(NEW.message_id); RETURN NEW; END'`,
			`CREATE TRIGGER changes BEFORE INSERT ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION change()`},
			[]string{"InsertSwallowed"}, `trigger "changes"`},
		"a deferred trigger that deletes the record": {[]string{symfony.InboxTable,
			`CREATE FUNCTION lose() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN DELETE FROM messenger_inbox; RETURN NULL; END'`,
			`CREATE CONSTRAINT TRIGGER loses AFTER INSERT ON messenger_inbox DEFERRABLE INITIALLY DEFERRED
				FOR EACH ROW EXECUTE FUNCTION lose()`},
			[]string{"InsertSwallowed"}, `trigger "loses"`},
		"a trigger that silently drops duplicates": {[]string{symfony.InboxTable,
			`CREATE FUNCTION once() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN IF EXISTS (SELECT FROM messenger_inbox WHERE message_id = NEW.message_id) THEN RETURN NULL; END IF; RETURN NEW; END'`,
			`CREATE TRIGGER once BEFORE INSERT ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION once()`},
			[]string{"InsertSwallowed"}, "treats the message as new"},
		"a rule that keeps expired records": {
			[]string{symfony.InboxTable, `CREATE RULE keeps AS ON DELETE TO messenger_inbox DO INSTEAD NOTHING`},
			[]string{"DeleteSwallowed"}, `rule "keeps"`},
		"a foreign key that deletes records": {[]string{`CREATE TABLE other (consumer varchar(190) PRIMARY KEY)`,
			`INSERT INTO other VALUES ('messaginginbox.drill')`,
			symfony.InboxTable,
			`ALTER TABLE messenger_inbox ADD CONSTRAINT deletes FOREIGN KEY (consumer) REFERENCES other ON DELETE CASCADE`},
			[]string{"ForeignKeyDeletes"}, "deletes (to other, ON DELETE CASCADE)"},
		"a table that the consumers do not use": {[]string{symfony.InboxTable, `CREATE SCHEMA shop`,
			`CREATE TABLE shop.messenger_inbox (LIKE messenger_inbox INCLUDING ALL)`,
			`DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET search_path = shop, public', current_database()); END $$`},
			[]string{"AmbiguousTable"}, "shop.messenger_inbox"},
		"an unlogged table": {
			[]string{strings.Replace(symfony.InboxTable, "CREATE TABLE", "CREATE UNLOGGED TABLE", 1)},
			[]string{"UnloggedTable"}, "crash",
		},
		"a view": {
			[]string{`CREATE VIEW messenger_inbox AS SELECT 1 AS consumer`}, []string{"NotATable"}, "view",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inbox := newInbox(t, test.statements...)
			report := run(t, inbox)
			wantResult(t, report, drill.ResultBroken, test.reasons[0])
			must.EqualList(t, failedReasons(report), test.reasons, "the failed checks:", report.Checks)
			if !slices.ContainsFunc(report.Checks,
				func(check drill.Check) bool { return !check.Passed && strings.Contains(check.Happened, test.text) }) {
				t.Errorf("no failed check says %q: %+v", test.text, report.Checks)
			}
			if test.reasons[0] != "NotATable" {
				wantNothingLeft(t, inbox)
			}
		})
	}
}

// The application qualifies the table name, and public has an unrelated table of the same name.
func TestRun_PassesInDeclaredSchema(t *testing.T) {
	t.Parallel()
	inbox := newInbox(t, symfony.InboxTable, `CREATE SCHEMA audit`,
		`CREATE TABLE audit.messenger_inbox (LIKE messenger_inbox INCLUDING ALL)`)
	declared := contract
	declared.Schema = "audit"
	wantResult(t, drill.Run(t.Context(), drill.Options{Contract: declared, Inbox: connect.Config(t, inbox)}),
		drill.ResultProven, drill.ReasonProven)
}

func TestRun_ReportsUnsafeSettings(t *testing.T) {
	t.Parallel()
	inbox := newInbox(t, symfony.InboxTable)
	for setting, reasons := range map[string][]string{
		"synchronous_commit = off":           {drill.ReasonAsynchronousCommit},
		"synchronous_commit = local":         nil,
		"session_replication_role = replica": {drill.ReasonSessionReplicationRole},
	} {
		t.Run(setting, func(t *testing.T) {
			role := pgtest.NewRole(t, inbox, `GRANT ALL ON messenger_inbox TO {role}`, `ALTER ROLE {role} SET `+setting)
			report := run(t, role.URL)
			must.EqualList(t, failedReasons(report), reasons, report.Message)
			must.Equal(t, len(report.Checks), 7, "checks")
			wantNothingLeft(t, inbox)
		})
	}
}
