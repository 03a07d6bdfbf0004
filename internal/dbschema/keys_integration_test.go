//go:build integration

package dbschema

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// The verdict must agree with whether PostgreSQL accepts two distinct messages with equal
// timestamps.
func TestCompare_ReportsNarrowKeys(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name    string
		alter   string
		message string // substring of the finding; empty if no finding is expected
	}{
		{"one record per second", "ADD UNIQUE (handled_at)", `Unique index "messenger_inbox_handled_at_key"`},
		{"an exclusion of equal times", "ADD CONSTRAINT apart EXCLUDE (handled_at WITH =)", `Exclusion constraint "apart"`},
		{"an exclusion of other transports", "ADD CONSTRAINT alike EXCLUDE USING gist (consumer WITH <>)", `Exclusion constraint "alike"`},
		{"an exclusion of the same message", "ADD EXCLUDE (consumer WITH =, message_id WITH =)", ""},
	} {
		if !pgtest.Supports(t, test.alter) {
			continue
		}
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			db := newDatabase(t, "CREATE EXTENSION btree_gist",
				symfony.InboxTable, symfony.InboxIndex, "ALTER TABLE messenger_inbox "+test.alter)
			verdict := db.compare(defaultContract)
			_, err := db.Exec(t.Context(),
				"INSERT INTO messenger_inbox (consumer, message_id, handled_at) VALUES ('orders', '1', "+
					"'2026-12-09'), ('mail', '2', '2026-12-09')")
			if test.message == "" {
				assertReasons(t, verdict)
				if err != nil {
					t.Error(err)
				}
				return
			}
			assertReasons(t, verdict, ReasonUniqueKeyTooNarrow)
			if err == nil || verdict.Met() || !strings.Contains(verdict.Findings[0].Message, test.message) {
				t.Errorf("findings %+v; PostgreSQL says %v", verdict.Findings, err)
			}
		})
	}
}
