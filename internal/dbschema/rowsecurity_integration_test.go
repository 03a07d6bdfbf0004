//go:build integration

package dbschema

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestCompare_ReportsActiveRowLevelSecurity(t *testing.T) {
	t.Parallel()
	const secured = `; ALTER TABLE messenger_inbox ENABLE ROW LEVEL SECURITY; CREATE POLICY everybody ON messenger_inbox USING (true)`
	for name, test := range map[string]struct {
		statements, role string
		fix              string // "" when all rows are seen
	}{
		"another role": {
			symfony.InboxTable + secured, "{role}", "ALTER ROLE \"{role}\" BYPASSRLS, or connect as the table's owner",
		},
		"a role with BYPASSRLS": {symfony.InboxTable + secured + `; ALTER ROLE {role} BYPASSRLS`, "{role}", ""},
		"the owner":             {symfony.InboxTable + secured + `; ALTER TABLE messenger_inbox OWNER TO {role}`, "{role}", ""},
		"the owner, when forced": {
			symfony.InboxTable + secured +
				`; ALTER TABLE messenger_inbox OWNER TO {role}; ALTER TABLE messenger_inbox FORCE ROW LEVEL SECURITY`,
			"{role}", "NO FORCE ROW LEVEL SECURITY",
		},
		"a superuser": {symfony.InboxTable + secured, "postgres", ""},
		"a partitioned table": {strings.Replace(symfony.InboxTable, "PRIMARY KEY (consumer, message_id))",
			"PRIMARY KEY (consumer, message_id)) PARTITION BY LIST (consumer)", 1) + secured, "{role}",
			"BYPASSRLS"},
		// A duplicate count would cover only the visible rows.
		"a table without its key": {
			strings.Replace(symfony.InboxTable, ", PRIMARY KEY (consumer, message_id)", "", 1) + secured, "{role}", "BYPASSRLS",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := newDatabase(t)
			role := pgtest.Role{Name: pgtest.Superuser}
			if test.role != role.Name {
				role = pgtest.NewRole(t, db.url)
			}
			db.run(role.In(test.statements), "SET ROLE "+role.Name)
			verdict := db.compare(defaultContract)
			var message string
			for _, finding := range verdict.Findings {
				if finding.Reason == ReasonRowLevelSecurity && finding.Blocking {
					message = finding.Message
				}
			}
			if (message != "") != (test.fix != "") || !strings.Contains(message, role.In(test.fix)) {
				t.Errorf("the findings are %+v, want row-level security with %q", verdict.Findings, test.fix)
			}
			if test.fix != "" && !verdict.Plan.Empty() {
				t.Errorf("plan despite hidden rows: %+v", verdict.Plan)
			}
		})
	}
}
