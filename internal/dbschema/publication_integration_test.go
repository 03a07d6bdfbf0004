//go:build integration

package dbschema

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// The finding must appear if and only if PostgreSQL rejects the DELETE.
func TestCompare_ReportsMissingReplicaIdentity(t *testing.T) {
	t.Parallel()
	const (
		withKey = symfony.InboxTable
		keyed   = "CREATE TABLE messenger_inbox (consumer varchar(190) NOT NULL, message_id varchar(190) NOT " +
			"NULL, handled_at timestamp(0) NOT NULL, CONSTRAINT pair UNIQUE (consumer, message_id))"
		nothing   = "ALTER TABLE messenger_inbox REPLICA IDENTITY NOTHING"
		published = "CREATE PUBLICATION feed FOR TABLE messenger_inbox"
		useIndex  = `ALTER TABLE public.messenger_inbox REPLICA IDENTITY USING INDEX "pair"`
		useFull   = "ALTER TABLE public.messenger_inbox REPLICA IDENTITY FULL"
	)
	partitioned := []string{symfony.InboxTable + " PARTITION BY HASH (message_id)",
		"CREATE TABLE part PARTITION OF messenger_inbox FOR VALUES WITH (MODULUS 1, REMAINDER 0)",
		"ALTER TABLE part REPLICA IDENTITY NOTHING"}
	for _, test := range []struct {
		name       string
		statements []string
		fix        string // empty: PostgreSQL deletes
	}{
		{"no publication", []string{keyed}, ""},
		{"primary key", []string{withKey, published}, ""},
		{"unique key, no identity", []string{keyed, published}, useFull},
		{"identity by the index", []string{keyed, useIndex, published}, ""},
		{"identity full", []string{keyed, "ALTER TABLE messenger_inbox REPLICA IDENTITY FULL", published}, ""},
		{"identity nothing", []string{withKey, nothing, published}, useFull},
		{"inserts only", []string{keyed, published + " WITH (publish = 'insert')"}, ""},
		{"all tables", []string{keyed, "CREATE PUBLICATION feed FOR ALL TABLES"}, useFull},
		{"tables of the schema", []string{keyed, "CREATE PUBLICATION feed FOR TABLES IN SCHEMA public"}, useFull},
		{"tables of another schema", []string{keyed, "CREATE SCHEMA other", "CREATE PUBLICATION feed FOR TABLES IN SCHEMA other"}, ""},
		{"another table", []string{keyed, "CREATE TABLE other (a int)", "CREATE PUBLICATION feed FOR TABLE other"}, ""},
		{"partitioned, by the parent", append(partitioned, published), "ALTER TABLE public.part REPLICA IDENTITY FULL"},
		{"partitioned, via the root", append(partitioned, published+" WITH (publish_via_partition_root)"),
			"ALTER TABLE public.part REPLICA IDENTITY FULL"},
		{"partitioned, by the partition", append(partitioned, "CREATE PUBLICATION feed FOR TABLE part"),
			"ALTER TABLE public.part REPLICA IDENTITY FULL"},
		{"partitioned, the parent without identity", []string{partitioned[0], partitioned[1], nothing, published}, ""},
	} {
		if !pgtest.Supports(t, test.statements...) {
			continue
		}
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			db := newDatabase(t, append(test.statements, "CREATE INDEX ON messenger_inbox (consumer, handled_at)",
				"INSERT INTO messenger_inbox VALUES ('orders', '1', now())")...)
			verdict := db.compare(defaultContract)
			_, err := db.Exec(t.Context(), "DELETE FROM messenger_inbox")
			if test.fix == "" {
				assertReasons(t, verdict)
				if err != nil {
					t.Error(err)
				}
				return
			}
			assertCode(t, err, "55000")
			assertReasons(t, verdict, ReasonReplicaIdentityMissing)
			if verdict.Met() || !strings.Contains(verdict.Findings[0].Message, "Run "+test.fix+" to") {
				t.Error(verdict.Findings[0].Message)
			}
			db.run(test.fix, "DELETE FROM messenger_inbox")
			assertReasons(t, db.compare(defaultContract))
		})
	}
}
