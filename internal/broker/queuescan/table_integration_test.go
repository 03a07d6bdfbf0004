//go:build integration

package queuescan

import (
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// queueForRole returns a queue of 500 messages, read by a role that the statements set up.
func queueForRole(t *testing.T, statements string) Target {
	t.Helper()
	target := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, target, symfony.MessagesTable,
		`INSERT INTO messenger_messages (headers, body, queue_name)
		SELECT format('{"message_id":"%s"}', n), '{}', 'failed' FROM generate_series(1, 500) AS n`)
	return doctrineTarget(t, pgtest.NewRole(t, target, statements).URL)
}

func TestScan_ReadsAndReportsPartlyVisibleTable(t *testing.T) {
	const (
		rowSecurity = `GRANT SELECT ON messenger_messages TO {role};
			ALTER TABLE messenger_messages ENABLE ROW LEVEL SECURITY;
			CREATE POLICY tenant ON messenger_messages USING (id <= 100)`
		renamed = `ALTER TABLE messenger_messages RENAME TO all_messages; `
	)
	// The records of these messages can be renewed although the scan fails.
	visible := map[string]int{"row-level security": 100, "forced row-level security": 100, "view": 100, "subscription": 500}
	for name, test := range map[string]struct {
		setUp    string
		wantText string // "" when all messages are read
	}{
		"row-level security": {rowSecurity, "BYPASSRLS"},
		"BYPASSRLS":          {rowSecurity + `; ALTER ROLE {role} BYPASSRLS`, ""},
		"table owner":        {rowSecurity + `; ALTER TABLE messenger_messages OWNER TO {role}`, ""},
		"forced row-level security": {
			rowSecurity + `; ALTER TABLE messenger_messages OWNER TO {role};
			ALTER TABLE messenger_messages FORCE ROW LEVEL SECURITY`,
			"NO FORCE ROW LEVEL SECURITY",
		},
		"view": {
			renamed + `CREATE VIEW messenger_messages AS SELECT * FROM all_messages WHERE id <= 100;
			GRANT SELECT ON messenger_messages TO {role}`,
			"is a view",
		},
		"another table in the search_path": {
			`CREATE SCHEMA {role} AUTHORIZATION {role};
			CREATE TABLE {role}.messenger_messages (LIKE messenger_messages);
			GRANT SELECT ON messenger_messages, {role}.messenger_messages TO {role}`,
			"queue.table",
		},
		"one partition": {
			renamed + `CREATE TABLE parts (LIKE all_messages) PARTITION BY LIST (queue_name);
			CREATE TABLE messenger_messages PARTITION OF parts DEFAULT;
			GRANT SELECT ON messenger_messages TO {role}`,
			"one partition",
		},
		"subscription": {
			`GRANT SELECT ON messenger_messages TO {role};
			INSERT INTO pg_subscription_rel VALUES (1, 'messenger_messages'::regclass, 'r', NULL)`,
			"is filled by a subscription and may lack messages: point the URL at the publisher, or drop the subscription",
		},
		"column privileges": {
			`GRANT SELECT (id, headers, body, queue_name, created_at) ON messenger_messages TO {role}`, "",
		},
		"too few column privileges": {
			`GRANT SELECT (headers) ON messenger_messages TO {role}`,
			"GRANT SELECT",
		},
		"no privileges": {``, "GRANT SELECT"},
		"inheritance parent": {
			`GRANT SELECT ON messenger_messages TO {role};
			CREATE TABLE more () INHERITS (messenger_messages)`, "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var visited int
			target := queueForRole(t, test.setUp)
			err := retryTimeouts(func() error {
				visited = 0
				_, err := Scan(t.Context(), []Target{target}, func(m Message) error { visited += len(m.IDs); return nil })
				return err
			})
			if test.wantText == "" {
				if err != nil || visited != 500 {
					t.Fatalf("%d messages and %v, want all 500", visited, err)
				}
				return
			}
			must.Fail(t, err, test.wantText)
			must.Equal(t, visited, visible[name], "visited messages")
		})
	}
}

// A SQL_ASCII database accepts any bytes in a text column.
func TestScan_ToleratesInvalidUTF8(t *testing.T) {
	url := pgtest.Shared(t).NewDatabase(t, "TEMPLATE template0 ENCODING 'SQL_ASCII' LC_COLLATE 'C' LC_CTYPE 'C'")
	conn := pgtest.Connect(t, url)
	pgtest.Execute(t, conn, symfony.MessagesTable)
	headers, body := symfony.JSON("stamped")
	_, envelope := symfony.PHP("serialized")
	for _, message := range [][2]string{
		{headers, body + "\xff"}, {"[]", envelope[:len(envelope)-1] + "\xff}"},
		{"\xff\xfe", "{}"}, {"[]", "\xff\xfe"}, {`{"message_id":"` + "\xff" + `"}`, "{}"},
	} {
		must.Get(conn.Exec(t.Context(), `INSERT INTO messenger_messages (headers, body, queue_name) VALUES ($1, $2, 'failed')`,
			pgx.QueryExecModeExec, message[0], message[1])).Or(t)
	}
	target := doctrineTarget(t, url)
	messages := mustScan(t, target)
	// The JSON decoder replaces invalid UTF-8, which yields an id that matches no record.
	if want := []string{"serialized", "stamped", "\ufffd"}; !slices.Equal(messages.IDs, want) || messages.Unreadable != 2 {
		t.Errorf("ids %q and %d unreadable, want %q and 2", messages.IDs, messages.Unreadable, want)
	}
}
