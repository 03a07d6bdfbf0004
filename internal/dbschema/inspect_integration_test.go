//go:build integration

package dbschema

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestInspect_DescribesDoctrineTable(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, symfony.InboxTable,
		"CREATE INDEX covering ON messenger_inbox (handled_at, lower(consumer)) INCLUDE (message_id) WHERE consumer <> ''",
		"INSERT INTO messenger_inbox SELECT 'orders', n::text, now() FROM generate_series(1, 1000) n", "ANALYZE messenger_inbox")

	o := db.inspect(defaultContract)

	if !o.SchemaExists || !o.Exists || o.OID == 0 || o.Kind != KindTable || o.Persistence != Permanent {
		t.Errorf("table is %+v", o)
	}
	must.Equal(t, o.Bytes, db.count("SELECT pg_total_relation_size('messenger_inbox')"), "bytes")
	transport, _ := o.Column("consumer")
	if transport.Type != "character varying(190)" || transport.MaxLength != 190 || transport.Nullable ||
		transport.HasDefault || transport.NondeterministicCollation {
		t.Errorf("column is %+v", transport)
	}
	if len(o.Indexes) != 2 {
		t.Fatalf("indexes are %+v", o.Indexes)
	}
	covering, key := o.Indexes[0], o.Indexes[1]
	if strings.Join(covering.Columns, "|") != "handled_at|" ||
		!covering.Partial || covering.Unique || !covering.Valid || !covering.Ready || covering.Method != "btree" || covering.BeingBuilt {
		t.Errorf("index is %+v", covering)
	}
	if !key.Unique || !key.Immediate {
		t.Errorf("index is %+v", key)
	}
	if o.Duplicates != nil {
		t.Error("duplicates were counted though the key rules them out")
	}
}

func TestInspect_NeedsNoTablePrivileges(t *testing.T) {
	t.Parallel()
	o := connectAs(t, pgtest.NewRole(t, newDatabase(t, symfony.InboxTable).url)).inspect(defaultContract)
	if verdict := Compare(defaultContract, o); !verdict.Met() || o.Bytes == 0 {
		t.Errorf("findings %+v, %d bytes", verdict.Findings, o.Bytes)
	}
}

func TestInspect_DoesNotWaitForTableLock(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, symfony.InboxTable,
		"INSERT INTO messenger_inbox SELECT 'orders', n::text, now() FROM generate_series(1, 1000) n", "VACUUM ANALYZE messenger_inbox")
	other := pgtest.Connect(t, db.url)
	pgtest.Execute(t, other, "BEGIN; LOCK TABLE messenger_inbox")
	db.run("SET lock_timeout = '1ms'")
	if o := db.inspect(defaultContract); !o.Exists || o.Bytes == 0 {
		t.Errorf("%d bytes", o.Bytes)
	}
}

func TestInspect_RejectsInvalidNames(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	c := defaultContract
	c.Table = "inbox\x00"
	if _, err := Inspect(t.Context(), db, c); !errors.Is(err, ErrInvalidContract) {
		t.Errorf("error is %v", err)
	}
}

func TestCompare_ReportsFindingsOnRealTables(t *testing.T) {
	t.Parallel()
	queue := "CREATE TABLE messenger_inbox (id bigserial PRIMARY KEY, body text NOT NULL, headers text NOT NULL, " +
		"queue_name varchar(190) NOT NULL, " +
		"created_at timestamp(0) NOT NULL, available_at timestamp(0) NOT NULL, delivered_at timestamp(0))"
	keyless := "CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, " +
		"handled_at timestamp NOT NULL)"
	timestampIndex := "CREATE INDEX ON messenger_inbox (consumer, handled_at)"
	for _, test := range []struct {
		name       string
		statements []string
		contract   func(*Contract)
		met        bool
		reasons    []string
		steps      []StepKind
		message    string // substring of the first finding
	}{
		{name: "no table", reasons: []string{ReasonTableMissing}, steps: []StepKind{CreateTable, CreateTimestampIndex}},
		{name: "no schema", contract: func(c *Contract) { c.Schema = "absent" },
			reasons: []string{ReasonSchemaNotFound}, message: `Schema "absent"`},
		{name: "no table, and the search_path finds a table of another schema",
			statements: []string{"CREATE SCHEMA app", "SET search_path = public, app", "CREATE TABLE app.messenger_inbox (id int)"},
			reasons:    []string{ReasonAmbiguousTable},
			message:    `Table "public"."messenger_inbox" does not exist, but app.messenger_inbox does`},
		{name: "the search_path finds a table of another schema first",
			statements: []string{symfony.InboxTable, timestampIndex, "CREATE SCHEMA app",
				"SET search_path = app, public", symfony.InboxTable},
			met: true, reasons: []string{ReasonAmbiguousTable},
			message: "do not use \"public\".\"messenger_inbox\" but app.messenger_inbox"},
		{name: "same name later in the search_path",
			statements: []string{symfony.InboxTable, timestampIndex, "CREATE SCHEMA app",
				"CREATE TABLE app.messenger_inbox (id int)", "SET search_path = public, app"}, met: true},
		{name: "Symfony's table with its own index", statements: []string{symfony.InboxTable, symfony.InboxIndex}, met: true},
		{name: "Doctrine's table", statements: []string{symfony.InboxTable},
			met: true, reasons: []string{ReasonTimestampIndexMissing}, steps: []StepKind{CreateTimestampIndex}},
		{name: "freyr/message-broker", statements: []string{queue}, reasons: []string{ReasonColumnMissing}, message: `no column "consumer"`},
		{name: "view", statements: []string{"CREATE VIEW messenger_inbox AS SELECT 'x' AS consumer"},
			reasons: []string{ReasonNotATable}, message: "found: view"},
		{name: "materialized view",
			statements: []string{"CREATE MATERIALIZED VIEW messenger_inbox AS SELECT 'x' AS consumer"},
			reasons:    []string{ReasonNotATable}, message: "found: materialized view"},
		{name: "foreign table", statements: []string{"CREATE FOREIGN DATA WRAPPER w",
			"CREATE SERVER s FOREIGN DATA WRAPPER w", "CREATE FOREIGN TABLE messenger_inbox (consumer text) SERVER s"},
			reasons: []string{ReasonNotATable}, message: "found: foreign table"},
		{name: "sequence", statements: []string{"CREATE SEQUENCE messenger_inbox"},
			reasons: []string{ReasonNotATable}, message: "found: sequence"},
		{name: "index", statements: []string{"CREATE TABLE other (a int)", "CREATE INDEX messenger_inbox ON other (a)"},
			reasons: []string{ReasonNotATable}, message: "found: index"},
		{name: "enum type", statements: []string{"CREATE TYPE messenger_inbox AS ENUM ('a')"},
			reasons: []string{ReasonNotATable}, message: "found: type"},
		{name: "composite type", statements: []string{"CREATE TYPE messenger_inbox AS (a int)"},
			reasons: []string{ReasonNotATable}, message: "found: type"},
		{name: "partition",
			statements: []string{strings.Replace(symfony.InboxTable, "messenger_inbox", "whole", 1) + " PARTITION BY HASH (message_id)",
				"CREATE TABLE messenger_inbox PARTITION OF whole FOR VALUES WITH (MODULUS 1, REMAINDER 0)"},
			reasons: []string{ReasonNotATable}, message: "found: partition"},
		{name: "inheritance",
			statements: []string{symfony.InboxTable, "CREATE TABLE child () INHERITS (messenger_inbox)"},
			reasons:    []string{ReasonNotATable}, message: "inheriting"},
		{name: "partitioned and complete", statements: []string{symfony.InboxTable + " PARTITION BY HASH (message_id)",
			"CREATE TABLE part PARTITION OF messenger_inbox FOR VALUES WITH (MODULUS 1, REMAINDER 0)", timestampIndex}, met: true},
		{name: "partitioned by time", statements: []string{keyless + " PARTITION BY RANGE (handled_at)",
			"CREATE UNIQUE INDEX ON messenger_inbox (consumer, message_id, handled_at)"},
			reasons: []string{ReasonUniqueKeyMissing, ReasonTimestampIndexMissing}, message: "has more columns"},
		{name: "unlogged", statements: []string{strings.Replace(symfony.InboxTable, "CREATE", "CREATE UNLOGGED", 1),
			timestampIndex}, reasons: []string{ReasonUnloggedTable}, message: "SET LOGGED"},
		{name: "missing columns", statements: []string{`CREATE TABLE messenger_inbox (consumer text, "Mid" text)`},
			reasons: []string{ReasonColumnMissing}, message: `has no column "message_id", "handled_at"`},
		{name: "no columns", statements: []string{"CREATE TABLE messenger_inbox ()"},
			reasons: []string{ReasonColumnMissing}, message: "has no column"},
		{name: "wrong types",
			statements: []string{"CREATE TABLE messenger_inbox (consumer name NOT NULL, message_id varchar(31) NOT " +
				"NULL, handled_at date NOT NULL, PRIMARY KEY (consumer, message_id))", timestampIndex},
			reasons: []string{ReasonColumnTypeMismatch, ReasonColumnTypeMismatch, ReasonColumnTypeMismatch}, message: `"consumer"`},
		{name: "a collation that ignores case",
			statements: []string{"CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false)",
				"CREATE TABLE messenger_inbox (consumer text NOT NULL, message_id text COLLATE ci NOT NULL, " +
					"handled_at timestamp NOT NULL, PRIMARY KEY (consumer, message_id))", timestampIndex},
			reasons: []string{ReasonColumnTypeMismatch, ReasonUniqueKeyTooNarrow, ReasonUniqueKeyMissing},
			message: "deterministic collation"},
		{name: "nullable key",
			statements: []string{keyless, "ALTER TABLE messenger_inbox ALTER message_id DROP NOT NULL",
				"CREATE UNIQUE INDEX ON messenger_inbox (consumer, message_id)", timestampIndex},
			reasons: []string{ReasonColumnNullable}, message: "accepts NULL"},
		{name: "nullable key, nulls not distinct",
			statements: []string{keyless, "ALTER TABLE messenger_inbox ALTER message_id DROP NOT NULL",
				"CREATE UNIQUE INDEX ON messenger_inbox (consumer, message_id) NULLS NOT DISTINCT", timestampIndex}, met: true},
		{name: "nullable time",
			statements: []string{symfony.InboxTable, "ALTER TABLE messenger_inbox ALTER handled_at DROP NOT NULL",
				timestampIndex}, met: true, reasons: []string{ReasonColumnNullable}, message: "never pruned"},
		{name: "no key", statements: []string{keyless},
			reasons: []string{ReasonUniqueKeyMissing, ReasonTimestampIndexMissing},
			steps:   []StepKind{CreateUniqueIndex, CreateTimestampIndex}, message: "no duplicates"},
		{name: "id first",
			statements: []string{keyless, "ALTER TABLE messenger_inbox ADD PRIMARY KEY (message_id, consumer)", timestampIndex},
			reasons:    []string{ReasonUniqueKeyMissing}, steps: []StepKind{CreateUniqueIndex}, message: "opposite order"},
		{name: "uuid id",
			statements: []string{symfony.InboxTable, timestampIndex, "ALTER TABLE messenger_inbox ALTER message_id TYPE uuid USING NULL"},
			reasons:    []string{ReasonColumnTypeMismatch}, message: "is uuid, but must be varchar(190) or text"},
		{name: "deferrable key",
			statements: []string{keyless,
				"ALTER TABLE messenger_inbox ADD CONSTRAINT late UNIQUE (consumer, message_id) DEFERRABLE", timestampIndex},
			reasons: []string{ReasonUniqueKeyMissing}, steps: []StepKind{CreateUniqueIndex}, message: `"late" is deferrable`},
		{name: "partial key",
			statements: []string{keyless,
				"CREATE UNIQUE INDEX part ON messenger_inbox (consumer, message_id) WHERE consumer <> 'x'", timestampIndex},
			reasons: []string{ReasonUniqueKeyMissing}, steps: []StepKind{CreateUniqueIndex}, message: `"part" is partial`},
		{name: "key on the id alone",
			statements: []string{keyless, "ALTER TABLE messenger_inbox ADD PRIMARY KEY (message_id)", timestampIndex},
			reasons:    []string{ReasonUniqueKeyTooNarrow, ReasonUniqueKeyMissing},
			message:    "messenger_inbox_pkey"},
		{name: "duplicates",
			statements: []string{keyless,
				"INSERT INTO messenger_inbox VALUES ('a', '1', now()), ('a', '1', now()), ('a', '1', now()), ('b', " +
					"'1', now()), ('b', '2', now()), ('b', '2', now())"},
			reasons: []string{ReasonDuplicateRecords, ReasonTimestampIndexMissing},
			message: "2 messages are recorded more than once, in 5 rows"},
		{name: "an index that starts with the time",
			statements: []string{symfony.InboxTable, "CREATE INDEX ON messenger_inbox (handled_at, consumer)"},
			met:        true, reasons: []string{ReasonTimestampIndexMissing}, steps: []StepKind{CreateTimestampIndex}},
		{name: "partial timestamp index",
			statements: []string{symfony.InboxTable,
				"CREATE INDEX p ON messenger_inbox (consumer, handled_at) WHERE consumer = 'x'"},
			met: true, reasons: []string{ReasonTimestampIndexMissing}, steps: []StepKind{CreateTimestampIndex}},
		{name: "foreign key",
			statements: []string{symfony.InboxTable, timestampIndex,
				"CREATE TABLE payments (t varchar, m varchar, CONSTRAINT inbox_fk FOREIGN KEY (t, " +
					"m) REFERENCES messenger_inbox ON DELETE CASCADE)"},
			reasons: []string{ReasonReferencedTable}, message: "inbox_fk of payments"},
		{name: "trigger and rule",
			statements: []string{symfony.InboxTable, timestampIndex,
				"CREATE TRIGGER watch BEFORE UPDATE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()",
				"CREATE RULE hush AS ON UPDATE TO messenger_inbox DO INSTEAD NOTHING"},
			met: true, reasons: []string{ReasonTriggersOrRules}, message: "watch, hush"},
		{name: "DO INSTEAD rules",
			statements: []string{symfony.InboxTable, timestampIndex,
				`CREATE RULE "Drop" AS ON INSERT TO messenger_inbox DO INSTEAD NOTHING`,
				"CREATE RULE keep AS ON DELETE TO messenger_inbox WHERE OLD.consumer = 'mails' DO INSTEAD NOTHING"},
			reasons: []string{ReasonInsertSwallowed, ReasonDeleteSwallowed, ReasonTriggersOrRules},
			message: `rule "Drop" of "public"."messenger_inbox"`},
		{name: "DO ALSO and disabled rules",
			statements: []string{symfony.InboxTable, timestampIndex,
				"CREATE RULE tell AS ON INSERT TO messenger_inbox DO ALSO NOTIFY inbox",
				"CREATE RULE keep AS ON DELETE TO messenger_inbox DO INSTEAD NOTHING", "ALTER TABLE messenger_inbox DISABLE RULE keep"},
			met: true, reasons: []string{ReasonTriggersOrRules}, message: "tell"},
		{name: "required column without default",
			statements: []string{symfony.InboxTable, timestampIndex, "ALTER TABLE messenger_inbox ADD tenant text NOT NULL"},
			reasons:    []string{ReasonColumnsWithoutDefault, ReasonExtraColumn}, message: `"tenant"`},
		{name: "columns with defaults",
			statements: []string{symfony.InboxTable, timestampIndex, "CREATE DOMAIN zero AS int DEFAULT 0 NOT NULL",
				"ALTER TABLE messenger_inbox ADD a int NOT NULL DEFAULT 1, ADD b int NOT NULL GENERATED ALWAYS AS " +
					"IDENTITY, ADD c int NOT NULL GENERATED ALWAYS AS (1) STORED, ADD d zero NOT NULL, ADD e text"},
			met: true, reasons: []string{ReasonExtraColumn}, message: `extra column "a", "b", "c", "d", "e"`},
		{name: "column of a domain that refuses NULL",
			statements: []string{symfony.InboxTable, timestampIndex, "CREATE DOMAIN strict AS text NOT NULL",
				"CREATE DOMAIN stricter AS strict", "ALTER TABLE messenger_inbox ADD tenant stricter",
				"CREATE TRIGGER fill BEFORE INSERT ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()"},
			reasons: []string{ReasonColumnsWithoutDefault, ReasonExtraColumn, ReasonTriggersOrRules}, message: `"tenant"`},
		{name: "column that a trigger may fill",
			statements: []string{symfony.InboxTable, timestampIndex, "ALTER TABLE messenger_inbox ADD tenant text NOT NULL",
				"CREATE TRIGGER fill BEFORE INSERT ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()"},
			reasons: []string{ReasonColumnsWithoutDefault, ReasonExtraColumn, ReasonTriggersOrRules}},
		{name: "generated time",
			statements: []string{"CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, " +
				"message_id varchar(190) NOT NULL, made timestamp DEFAULT now(), handled_at timestamp GENERATED ALWAYS AS (made) " +
				"STORED NOT NULL, PRIMARY KEY (consumer, message_id))", timestampIndex},
			reasons: []string{ReasonColumnGenerated, ReasonExtraColumn}, message: `"handled_at"`},
		{name: "exclusion constraint on the id alone",
			statements: []string{symfony.InboxTable, timestampIndex,
				"ALTER TABLE messenger_inbox ADD CONSTRAINT one EXCLUDE (message_id WITH =)"},
			reasons: []string{ReasonUniqueKeyTooNarrow}, message: `Exclusion constraint "one"`},
		{name: "interrupted key of another name",
			statements: []string{keyless, timestampIndex,
				"CREATE UNIQUE INDEX mine ON messenger_inbox (consumer, message_id)",
				"UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'mine'::regclass"},
			reasons: []string{ReasonUniqueKeyMissing}, steps: []StepKind{CreateUniqueIndex},
			message: `"mine" is invalid`},
		{name: "interrupted index on the time of another name",
			statements: []string{symfony.InboxTable, "CREATE INDEX mine ON messenger_inbox (consumer, handled_at)",
				"UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'mine'::regclass"},
			met: true, reasons: []string{ReasonTimestampIndexMissing}, steps: []StepKind{CreateTimestampIndex}},
		{name: "interrupted REINDEX",
			statements: []string{symfony.InboxTable, timestampIndex,
				"CREATE INDEX mine_ccnew ON messenger_inbox (consumer, handled_at)",
				"UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'mine_ccnew'::regclass"},
			met: true},
	} {
		if !pgtest.Supports(t, test.statements...) {
			continue
		}
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			db := newDatabase(t, test.statements...)
			c := defaultContract
			if test.contract != nil {
				test.contract(&c)
			}
			verdict := db.compare(c)
			assertReasons(t, verdict, test.reasons...)
			assertSteps(t, verdict, test.steps...)
			must.Equal(t, verdict.Met(), test.met, "met:", verdict.Findings)
			if test.message != "" && !strings.Contains(verdict.Findings[0].Message, test.message) {
				t.Errorf("message is %q, want %q in it", verdict.Findings[0].Message, test.message)
			}
		})
	}
}

func TestInspect_BoundsDuplicateCount(t *testing.T) {
	t.Parallel()
	db := newDatabase(t,
		"CREATE TABLE messenger_inbox AS SELECT 'orders' AS consumer, n::text AS message_id, "+
			"localtimestamp AS handled_at FROM generate_series(1, 500000) n",
		"ALTER TABLE messenger_inbox ALTER consumer SET NOT NULL, ALTER message_id SET NOT NULL")
	o := must.Get(inspect(t.Context(), db, defaultContract, 20*time.Millisecond)).Or(t)
	verdict := Compare(defaultContract, o)
	assertReasons(t, verdict, ReasonUniqueKeyMissing, ReasonColumnNullable, ReasonTimestampIndexMissing)
	assertSteps(t, verdict)
	must.Contain(t, verdict.Findings[0].Message, "too large to check")
}

func TestResolveSchema_FollowsSearchPath(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, "CREATE SCHEMA t1", "CREATE SCHEMA t2", `CREATE TABLE t2."Inbox" ()`)
	for path, want := range map[string]string{"DEFAULT": "public", "absent, t1, public": "t1", "t1, t2": "t2"} {
		db.run("SET search_path = " + path)
		must.Equal(t, must.Get(ResolveSchema(t.Context(), db, "Inbox")).Or(t), want, path)
	}
	db.run("SET search_path = absent")
	must.Get(ResolveSchema(t.Context(), db, "Inbox")).Fails(t, "spec.database.schema")
}
