//go:build integration

package queuescan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// describeOutboxes reads the outboxes, and truncates their ages to hours.
func describeOutboxes(t *testing.T, targets ...OutboxTarget) string {
	t.Helper()
	var lines []string
	outboxes, unmeasured := ReadOutboxes(t.Context(), targets)
	for _, outbox := range outboxes {
		lines = append(lines, fmt.Sprintf("%s: %d waiting, %dh", outbox.Transport, outbox.Waiting, outbox.OverdueSeconds/3600))
	}
	return strings.Join(append(lines, unmeasured...), "; ")
}

const notMeasured = `Outbox "outbox" is not measured: `

// outboxDatabase returns a database whose messages were all created ten days ago.
func outboxDatabase(t *testing.T) string {
	t.Helper()
	url := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, url, symfony.MessagesTable, `
		INSERT INTO messenger_messages (headers, body, queue_name, created_at, available_at, delivered_at)
		SELECT '{}', '{}', queue, utc - interval '10 days', utc - overdue::interval, CASE WHEN taken THEN utc END
		FROM timezone('utc', now()) AS utc, (VALUES
			('events', '150 minutes', true), ('events', '1 minute', false), ('events', '-2 hours', false),
			('delayed', '-2 hours', false), ('default', '570 minutes', false)
		) AS messages (queue, overdue, taken)`)
	return url
}

func tableOutbox(t *testing.T, url, transport, queue string) OutboxTarget {
	t.Helper()
	target := NewDoctrineTarget(transport, InboxDSN, Place{Queue: queue}, connect.Config(t, url))
	return OutboxTarget{Target: target}
}

func TestReadOutboxes_CountsDueRowsOfItsQueue(t *testing.T) {
	url := outboxDatabase(t)
	for name, test := range map[string]struct {
		transport, queue string
		sharesTable      bool
		want             string
	}{
		"stated name":                {"outbox", "events", true, "outbox: 2 waiting, 2h"},
		"only delayed messages":      {"outbox", "delayed", true, "outbox: 0 waiting, 0h"},
		"empty":                      {"outbox", "empty", true, "outbox: 0 waiting, 0h"},
		"named like the transport":   {"events", "", true, "events: 2 waiting, 2h"},
		"default queue of own table": {"outbox", "", false, "outbox: 1 waiting, 9h"},
		"backlog of a work queue":    {"outbox", "", true, ""},
	} {
		target := tableOutbox(t, url, test.transport, test.queue)
		target.SharesTable = test.sharesTable
		target.DeclaredQueues = []string{"events", "delayed"}
		must.Equal(t, describeOutboxes(t, target), test.want, name)
	}
}

func TestReadOutboxes_AsksForQueueNameIfTableHasUndeclaredQueue(t *testing.T) {
	target := tableOutbox(t, outboxDatabase(t), "outbox", "")
	target.SharesTable = true
	must.Equal(t, describeOutboxes(t, target),
		notMeasured+`its rows in "messenger_messages" cannot be told from the others: set queue.name to its queue_name`)
}

func TestReadOutboxes_ReturnsMostOverdueFirst(t *testing.T) {
	url := outboxDatabase(t)
	got := describeOutboxes(t, tableOutbox(t, url, "a", "events"), tableOutbox(t, url, "b", "default"))
	must.Equal(t, got, "b: 1 waiting, 9h; a: 2 waiting, 2h")
}

func TestReadOutboxes_DependsOnPrivilegesButNotOnTimeZone(t *testing.T) {
	const noColumn = notMeasured + `available_at of "messenger_messages" cannot be read`
	const grant = "GRANT SELECT ON messenger_messages TO {role}; "
	for name, test := range map[string]struct{ setUp, want string }{
		"time zone":          {grant + "ALTER ROLE {role} SET timezone = 'Asia/Tokyo'", "outbox: 2 waiting, 2h"},
		"no column":          {grant + "ALTER TABLE messenger_messages DROP available_at", noColumn},
		"no privilege":       {"GRANT SELECT (id, queue_name, created_at, headers, body) ON messenger_messages TO {role}", noColumn},
		"row-level security": {grant + "ALTER TABLE messenger_messages ENABLE ROW LEVEL SECURITY", notMeasured},
	} {
		t.Run(name, func(t *testing.T) {
			role := pgtest.NewRole(t, outboxDatabase(t), test.setUp)
			must.Contain(t, describeOutboxes(t, tableOutbox(t, role.URL, "outbox", "events")), test.want)
		})
	}
}

func TestReadOutboxes_CountsDueAndUnacknowledgedRedisMessages(t *testing.T) {
	ctx := t.Context()
	broker := brokers.RunRedis(t)
	client := brokers.Dial(t, broker.URL())
	target := must.Get(dialableRedisTarget("outbox", broker.URL()+"/events", Place{})).Or(t)
	target.timeout = time.Minute
	expect := func(want, state string) {
		t.Helper()
		must.Equal(t, describeOutboxes(t, OutboxTarget{Target: target}), want, state)
	}
	do := func(command ...any) {
		t.Helper()
		must.Succeed(t, client.Do(ctx, command...).Err())
	}
	hoursAgo := func(hours time.Duration) int64 { return time.Now().Add(-hours*time.Hour - time.Minute).UnixMilli() }
	first, second := fmt.Sprint(hoursAgo(5), "-0"), fmt.Sprint(hoursAgo(3), "-0")

	expect("", "missing stream")

	do("XADD", "events", first, "message", "a")
	do("XADD", "events", second, "message", "b")
	expect("outbox: 2 waiting, 5h", "no relay has started")

	do("XGROUP", "CREATE", "events", "relay", "0")
	read := &redis.XReadGroupArgs{Group: "relay", Consumer: "a", Streams: []string{"events", ">"}, Count: 1, Block: -1}
	must.Succeed(t, client.XReadGroup(ctx, read).Err())
	expect("outbox: 2 waiting, 5h", "taken and not acknowledged")

	do("XACK", "events", "relay", first)
	expect("outbox: 1 waiting, 3h", "acknowledged and not deleted")

	do("XGROUP", "SETID", "events", "relay", "$")
	do("ZADD", "events__queue", hoursAgo(-2), "later")
	expect("outbox: 0 waiting, 0h", "delayed and not due")

	do("ZADD", "events__queue", hoursAgo(2), "due")
	expect("outbox: 1 waiting, 2h", "delayed and due")

	do("XGROUP", "CREATE", "events", "other", "0")
	expect(notMeasured+"the stream events has several groups, and none is named symfony: name the relay's group in the DSN",
		"several groups, and the DSN names neither")

	do("XGROUP", "CREATE", "events", "symfony", "$")
	expect("outbox: 1 waiting, 2h", "several groups, including that of the DSN")

	do("XADD", "events", "*", "message", "c")
	read.Group = "symfony"
	must.Succeed(t, client.XReadGroup(ctx, read).Err())
	do("ACL", "SETUSER", "default", "-xpending")
	expect(notMeasured+target.Server()+": a command is denied: grant it with ACL SETUSER (+xpending)", "refused command")
}
