//go:build integration

package probe_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// messagesTable is the table that Symfony's Doctrine transport creates.
const messagesTable = `CREATE TABLE messenger_messages (id bigserial PRIMARY KEY, body text NOT NULL, headers text NOT NULL,
	queue_name varchar(190) NOT NULL, created_at timestamp(0) NOT NULL, available_at timestamp(0) NOT NULL, delivered_at timestamp(0));
	CREATE INDEX ON messenger_messages (queue_name, available_at, delivered_at, id)`

// doctrineTarget returns a Doctrine target in the database at databaseURL.
func doctrineTarget(t testing.TB, dsn, databaseURL string, place probe.Place) probe.Target {
	t.Helper()
	return must.Get(probe.NewDoctrineTarget("orders", dsn, place, connect.Config(t, databaseURL))).Or(t)
}

func TestDoctrine_CountsMessagesByState(t *testing.T) {
	server := pgtest.Shared(t)
	target := server.NewDatabase(t)
	pgtest.ExecuteAt(t, target, messagesTable+`; ALTER DATABASE `+pgx.Identifier{pgtest.DatabaseOf(t,
		target)}.Sanitize()+` SET timezone = 'America/New_York'`)
	pgtest.ExecuteAt(t, target,
		`INSERT INTO messenger_messages (body, headers, queue_name, created_at, available_at, delivered_at)
		SELECT '', '[]', queue, u - age, u - age + later, u - delivered FROM (SELECT now() AT TIME ZONE 'utc' AS u) now, (VALUES
		('orders', interval '3 hours',   interval '0',      NULL::interval),
		('orders', interval '2 hours',   interval '0',      NULL),
		('orders', interval '1 minute',  interval '2 hour', NULL),
		('orders', interval '1 day',     interval '0',      interval '30 minutes'),
		('orders', interval '2 days',    interval '0',      interval '2 hours'),
		('orders', interval '2 days',    interval '0',      interval '3 hours'),
		('failed', interval '30 days',   interval '0',      NULL)) seed (queue, age, later, delivered)`)
	pgtest.ExecuteAt(t, target,
		`INSERT INTO messenger_messages (body, headers, queue_name, created_at, available_at, delivered_at)
		VALUES ('', '[]', 'orders', '2020-01-01', '2020-01-01', '9999-12-31')`) // a tombstone
	for name, test := range map[string]struct {
		dsn             string
		place           probe.Place
		stuck, inFlight int64
	}{
		"DSN query":  {"doctrine://default?queue_name=orders", probe.Place{}, 2, 1},
		"spec field": {"", probe.Place{Queue: "orders"}, 2, 1},
		"qualified table": {
			"doctrine://default?table_name=public.messenger_messages&queue_name=orders", probe.Place{}, 2, 1,
		},
		"redeliver_timeout of 1m": {
			"doctrine://default?redeliver_timeout=60&queue_name=orders", probe.Place{}, 3, 0,
		},
		"fractional redeliver_timeout": {
			"doctrine://default?redeliver_timeout=0.0005&queue_name=orders", probe.Place{}, 3, 0,
		},
	} {
		t.Run(name, func(t *testing.T) {
			seen := mustProbe(t, doctrineTarget(t, test.dsn, target, test.place))
			if age := time.Since(*seen.Oldest); age < 48*time.Hour-time.Minute || age > 48*time.Hour+time.Minute {
				t.Errorf("the oldest message is %s old, want 48h", age)
			}
			seen.Oldest = nil
			mustObserve(t, seen, queuestate.Observation{OldestRow: "5", Pending: 2, InFlight: test.inFlight, Stuck: test.stuck})
		})
	}
	t.Run("empty queue", func(t *testing.T) {
		mustObserve(t, mustProbe(t, doctrineTarget(t, "doctrine://default?queue_name=nothing", target, probe.Place{})),
			queuestate.Observation{})
	})
}

func TestDoctrine_ExplainsFailures(t *testing.T) {
	t.Parallel()
	server := pgtest.Shared(t)
	good := server.NewDatabase(t)
	pgtest.ExecuteAt(t, good, messagesTable+`; CREATE TABLE other (id bigint)`)
	unprivileged := pgtest.NewRole(t, good)
	for name, test := range map[string]struct {
		url      string
		place    probe.Place
		reason   string
		wantText []string
	}{
		"no such table": {good, probe.Place{Table: "nothing"}, probe.ReasonQueueNotFound, []string{`"nothing"`}},
		"no such schema": {
			good, probe.Place{Table: "nowhere.messenger_messages"}, probe.ReasonQueueNotFound, []string{`"nowhere"`},
		},
		"table with other columns": {
			good, probe.Place{Table: "other"}, probe.ReasonQueueNotFound,
			[]string{`"other"`, "lacks the column ", "correct observe.table"},
		},
		"no SELECT privilege": {
			unprivileged.URL, probe.Place{}, probe.ReasonPermissionDenied, []string{"GRANT SELECT", "messenger_messages"},
		},
		"wrong password": {
			pgtest.As(t, good, unprivileged.Name, "hunter2x"), probe.Place{}, probe.ReasonAuthenticationFailed, nil,
		},
		"connection refused": {
			"postgresql://app:hunter2@127.0.0.1:1/shop?sslmode=disable", probe.Place{}, probe.ReasonUnreachable,
			[]string{"127.0.0.1:1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			mustFail(t, doctrineTarget(t, "", test.url, test.place), test.reason, test.wantText...)
		})
	}
}

func TestDoctrine_CountsOldestOfLongQueue(t *testing.T) {
	database := newDatabase(t)
	pgtest.ExecuteAt(t, database, messagesTable+`;
		INSERT INTO messenger_messages (body, headers, queue_name, created_at, available_at)
		SELECT '', '[]', 'default', '2024-01-01', timestamp '2024-01-01' + n * interval '1 s'
		FROM generate_series(120000, 0, -1) n`)
	mustObserve(t, probeWithinLimits(t, doctrineTarget(t, "", database, probe.Place{})), queuestate.Observation{
		Pending: 100_000, OldestRow: "120001", Oldest: new(time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)),
		Gaps: []string{"only the oldest 100000 messages were counted"},
	})
}

// A queue whose rows are hidden must not be reported as empty.
func TestDoctrine_RefusesPartlyVisibleQueue(t *testing.T) {
	t.Parallel()
	adminURL := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, adminURL,
		messagesTable+`; INSERT INTO messenger_messages (body, headers, queue_name, created_at, available_at)
			SELECT '', '', 'failed', now(), now() - interval '1 day' FROM generate_series(1, 500);
		CREATE VIEW shown AS SELECT * FROM messenger_messages; CREATE SCHEMA other;
			CREATE TABLE other.messages (LIKE messenger_messages); CREATE TABLE messages (LIKE messenger_messages)`)
	role := pgtest.NewRole(t, adminURL,
		`GRANT SELECT ON messenger_messages TO {role}; ALTER TABLE messenger_messages ENABLE ROW LEVEL SECURITY;
			CREATE POLICY tenant ON messenger_messages USING (id > 500)`)
	failed := probe.Place{Queue: "failed"}
	mustFail(t, doctrineTarget(t, "", role.URL, failed), errclass.ReasonRowLevelSecurity,
		role.In("ALTER ROLE {role} BYPASSRLS"))
	mustFail(t, doctrineTarget(t, "", adminURL, probe.Place{Table: "shown"}), errclass.ReasonSchemaMismatch, "is a view",
		"observe.table")
	mustFail(t, doctrineTarget(t, "", adminURL, probe.Place{Table: "messages"}), errclass.ReasonAmbiguousTable, "other")
	mustProbe(t, doctrineTarget(t, "", adminURL, probe.Place{Table: "other.messages"}))

	pgtest.ExecuteAt(t, adminURL, role.In(`ALTER ROLE {role} BYPASSRLS`))
	must.Equal(t, mustProbe(t, doctrineTarget(t, "", role.URL, failed)).Pending, 500,
		"pending messages with BYPASSRLS")
}
