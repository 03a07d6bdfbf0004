//go:build integration

package dbschema

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// sortedByICU creates an inbox whose key uses an ICU collation with an outdated version.
var sortedByICU = []string{"CREATE COLLATION sorted (provider = icu, locale = 'und')",
	"CREATE TABLE messenger_inbox (consumer varchar(190) COLLATE sorted NOT NULL, message_id varchar(190) COLLATE " +
		"sorted NOT NULL, handled_at timestamp(0) NOT NULL, PRIMARY KEY (consumer, message_id))",
	"CREATE INDEX ON messenger_inbox (handled_at)",
	"INSERT INTO messenger_inbox SELECT consumer, n::text, now() FROM generate_series(1, 500) n, " +
		"unnest('{async,Async_low,async-high,Orders,order-items}'::text[]) consumer",
	"UPDATE pg_collation SET collversion = 'former' WHERE collname = 'sorted'"}

func TestInspect_TestsKeyAfterCollationChange(t *testing.T) {
	t.Parallel()
	if !pgtest.Supports(t, sortedByICU...) {
		t.Skip("this PostgreSQL has no ICU")
	}
	db := newDatabase(t, sortedByICU...)
	verdict := db.compare(defaultContract)
	assertReasons(t, verdict, ReasonCollationChanged)
	must.Equal(t, verdict.Met(), true, "met while all records are found")
	must.Contain(t, verdict.Findings[0].Message, "may miss records", `REINDEX TABLE CONCURRENTLY "public"."messenger_inbox"`)

	// Simulate an ICU upgrade: rebuild the index in byte order, then restore its collation in the
	// catalog.
	db.run(`ALTER TABLE messenger_inbox ALTER consumer TYPE varchar(190) COLLATE "C", ALTER message_id TYPE varchar(190) COLLATE "C"`,
		`UPDATE pg_attribute SET attcollation = 'sorted'::regcollation WHERE attcollation = '"C"'::regcollation
			AND attrelid IN ('messenger_inbox'::regclass, 'messenger_inbox_pkey'::regclass)`,
		"UPDATE pg_index SET indcollation = array_to_string(array_fill('sorted'::regcollation::oid, '{2}'), "+
			"' ')::oidvector WHERE indexrelid = 'messenger_inbox_pkey'::regclass")
	later := &testDatabase{Conn: pgtest.Connect(t, db.url), t: t, url: db.url}
	verdict = later.compare(defaultContract)
	assertReasons(t, verdict, ReasonCollationChanged)
	must.Equal(t, verdict.Met(), false, "met while records are not found")
	must.Contain(t, verdict.Findings[0].Message, "misses existing records")

	later.run("REINDEX TABLE CONCURRENTLY messenger_inbox", "ALTER COLLATION sorted REFRESH VERSION")
	assertReasons(t, later.compare(defaultContract))
}

// PostgreSQL 15 does not report the current version of the default collation like that of other
// collations.
func TestInspect_DetectsDefaultCollationChange(t *testing.T) {
	t.Parallel()
	const options = "TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C' ICU_LOCALE 'en' LOCALE_PROVIDER icu"
	if !pgtest.Supports(t, options, "provider = icu") {
		t.Skip("this PostgreSQL has no databases that are sorted by ICU")
	}
	url := pgtest.Shared(t).NewDatabase(t, options)
	db := &testDatabase{Conn: pgtest.Connect(t, url), t: t, url: url}
	db.run("CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT NULL, "+
		"handled_at timestamp(0) NOT NULL, PRIMARY KEY (consumer, message_id))",
		"CREATE INDEX ON messenger_inbox (handled_at)")
	assertReasons(t, db.compare(defaultContract))
	db.run("UPDATE pg_database SET datcollversion = 'former' WHERE datname = current_database()")
	verdict := db.compare(defaultContract)
	assertReasons(t, verdict, ReasonCollationChanged)
	must.Contain(t, verdict.Findings[0].Message, "may miss records")
}
