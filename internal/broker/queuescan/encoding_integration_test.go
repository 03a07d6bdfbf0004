//go:build integration

package queuescan

import (
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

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
	var seen probe.Observation
	if err := retryTimeouts(func() (err error) {
		seen, err = probe.Probe(t.Context(), target)
		return err
	}); err != nil || seen.Pending != 5 {
		t.Errorf("seen %+v, %v; want 5 pending", seen, err)
	}
	messages := mustScan(t, target)
	// The JSON decoder replaces invalid UTF-8, which yields an id that matches no record.
	if want := []string{"serialized", "stamped", "\ufffd"}; !slices.Equal(messages.IDs, want) || messages.Unreadable != 2 {
		t.Errorf("ids %q and %d unreadable, want %q and 2", messages.IDs, messages.Unreadable, want)
	}
}
