//go:build integration

package waiting

import (
	"errors"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/probe"
	"github.com/messaginginbox/operator/test/postgres"
	"github.com/messaginginbox/operator/test/symfony"
)

// fiveHundred messages wait in a queue that a role reads which is made by the statements.
func fiveHundred(t *testing.T, statements string) probe.Target {
	t.Helper()
	target := postgres.Shared(t).NewDatabase(t)
	postgres.ExecuteAt(t, target, symfony.MessagesTable,
		`INSERT INTO messenger_messages (headers, body, queue_name) SELECT format('{"message_id":"%s"}', n), '{}', 'failed' FROM generate_series(1, 500) AS n`)
	return failedIn(t, postgres.NewRole(t, target, statements).URL)
}

func TestAQueueThatIsSeenInPartIsNotRead(t *testing.T) {
	const (
		secured = `GRANT SELECT ON messenger_messages TO {role}; ALTER TABLE messenger_messages ENABLE ROW LEVEL SECURITY; CREATE POLICY tenant ON messenger_messages USING (id <= 100)`
		renamed = `ALTER TABLE messenger_messages RENAME TO all_messages; `
	)
	for name, test := range map[string]struct {
		setUp  string
		reason string // "" when all messages are read
		says   string
	}{
		"a policy that shows 100 of 500":    {secured, database.ReasonRowLevelSecurity, "BYPASSRLS"},
		"the same with BYPASSRLS":           {secured + `; ALTER ROLE {role} BYPASSRLS`, "", ""},
		"the same as the owner":             {secured + `; ALTER TABLE messenger_messages OWNER TO {role}`, "", ""},
		"the same as an owner under force":  {secured + `; ALTER TABLE messenger_messages OWNER TO {role}; ALTER TABLE messenger_messages FORCE ROW LEVEL SECURITY`, database.ReasonRowLevelSecurity, "NO FORCE ROW LEVEL SECURITY"},
		"a view in the place of the table":  {renamed + `CREATE VIEW messenger_messages AS SELECT * FROM all_messages WHERE id <= 100; GRANT SELECT ON messenger_messages TO {role}`, database.ReasonNotATable, "is a view"},
		"another table in the search_path":  {`CREATE SCHEMA {role} AUTHORIZATION {role}; CREATE TABLE {role}.messenger_messages (LIKE messenger_messages); GRANT SELECT ON messenger_messages, {role}.messenger_messages TO {role}`, database.ReasonAmbiguousTable, "observe.table"},
		"one partition":                     {renamed + `CREATE TABLE parts (LIKE all_messages) PARTITION BY LIST (queue_name); CREATE TABLE messenger_messages PARTITION OF parts DEFAULT; GRANT SELECT ON messenger_messages TO {role}`, database.ReasonNotATable, "one partition"},
		"a table that a subscription fills": {`GRANT SELECT ON messenger_messages TO {role}; INSERT INTO pg_subscription_rel VALUES (1, 'messenger_messages'::regclass, 'r', NULL)`, database.ReasonNotATable, "is filled by a subscription"},
		"a right to the needed columns":     {`GRANT SELECT (headers, body, queue_name) ON messenger_messages TO {role}`, "", ""},
		"a right to some columns":           {`GRANT SELECT (headers) ON messenger_messages TO {role}`, database.ReasonPermissionDenied, "GRANT SELECT"},
		"no right":                          {``, database.ReasonPermissionDenied, "GRANT SELECT"},
		"a table with another one inherits": {`GRANT SELECT ON messenger_messages TO {role}; CREATE TABLE more () INHERITS (messenger_messages)`, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			var taken int
			target := fiveHundred(t, test.setUp)
			err := inTime(func() error {
				taken = 0
				_, err := Scan(t.Context(), []probe.Target{target}, func(m Message) error { taken += len(m.IDs); return nil })
				return err
			})
			if test.reason == "" {
				if err != nil || taken != 500 {
					t.Fatalf("%d messages and %v, want all 500", taken, err)
				}
				return
			}
			var failure *probe.Failure
			if !errors.As(err, &failure) || failure.Reason != test.reason || !strings.Contains(failure.Message, test.says) || taken > 0 {
				t.Errorf("%d messages and %v, want none and reason %s that says %q", taken, err, test.reason, test.says)
			}
		})
	}
}
