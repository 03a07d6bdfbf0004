//go:build integration

package cli

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/inbox/audit"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// withParkedTable returns a spec whose only queue table is a declared copy.
func withParkedTable(table string) string {
	return "discardsFailedMessages: true, transports: [{name: orders, type: amqp}, " +
		"{name: parked, type: doctrine, inbox: false, queue: {table: " + table + "}}], "
}

// newParkedApplication moves the failed message to archive.parked, and drops the queue table. It returns the
// database's URL, and that of a role that can read the copy unless the statements change this.
func newParkedApplication(t *testing.T, statements ...string) (url, roleURL string) {
	t.Helper()
	url = newApplication(t)
	setup := []string{
		"CREATE SCHEMA archive", "CREATE TABLE archive.parked AS TABLE messenger_messages", "DROP TABLE messenger_messages",
		"GRANT ALL ON messenger_inbox, archive.parked TO {role}", "GRANT USAGE ON SCHEMA archive TO {role}",
	}
	return url, pgtest.NewRole(t, url, append(setup, statements...)...).URL
}

const archiveInSearchPath = "ALTER ROLE {role} SET search_path = public, archive"

func TestPrune_RenewsFromNamedTable(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		table      string
		statements []string
	}{
		"another schema": {"archive.parked", nil},
		"search_path":    {"parked", []string{archiveInSearchPath}},
		"fewer columns": {"parked", []string{
			"ALTER TABLE archive.parked DROP delivered_at, DROP available_at", "ALTER TABLE archive.parked SET SCHEMA public",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url, role := newParkedApplication(t, test.statements...)
			spec := withParkedTable(test.table)
			file := writeManifest(t, spec)
			audited := decode[audit.Report](t, finish(t, command(role, "audit", "-f", file, "-o", "json"), nil).must(t, exitFailure).stdout)
			must.Equal(t, audited.WithRecord, 1, "messages with a record")
			must.EqualList(t, audited.Problems, nil)
			finish(t, command(role, "check", "-f", file), nil).must(t, exitDone, "Records to renew: 1")
			pruneWith(t, role, spec).must(t, exitDone)
			mustHaveRecords(t, url, 1000, 1)
		})
	}
}

func TestPrune_DeletesNothingWithUnreadableNamedTable(t *testing.T) {
	t.Parallel()
	const noUsage = "REVOKE USAGE ON SCHEMA archive FROM {role}"
	const lacksHeaders = "lacks the column headers of a Symfony Doctrine transport table: add it, or correct queue.table"
	for name, test := range map[string]struct {
		table, problem string
		statements     []string
	}{
		"no SELECT":               {"archive.parked", "GRANT SELECT", []string{"REVOKE ALL ON archive.parked FROM {role}"}},
		"no USAGE":                {"archive.parked", "GRANT USAGE", []string{noUsage}},
		"no USAGE in search_path": {"parked", "GRANT USAGE", []string{archiveInSearchPath, noUsage}},
		"no headers":              {"archive.parked", lacksHeaders, []string{"ALTER TABLE archive.parked DROP headers"}},
		"ambiguous name":          {"parked", "also have a table", []string{"CREATE TABLE parked (LIKE archive.parked)"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url, role := newParkedApplication(t, test.statements...)
			spec := withParkedTable(test.table)
			scan := pruneWith(t, role, spec).must(t, exitFailure, test.problem, "scan: false").report(t).Scan
			must.Equal(t, scan.UnreadableMessagesAndSources, 1)
			mustHaveRecords(t, url, 1000, 0)
			finish(t, command(role, "audit", "-f", writeManifest(t, spec)), nil).must(t, exitFailure, test.problem)
		})
	}
}

func TestPrune_OnlyWarnsOfMissingNamedTable(t *testing.T) {
	t.Parallel()
	const warning = "archive.parked does not exist"
	spec := withParkedTable("archive.parked")
	url := seedInbox(t, pgtest.Shared(t).NewDatabase(t))
	must.Contain(t, finish(t, command(url, "prune", "--quiet", "-f", writeManifest(t, spec)), nil).must(t, exitDone).stderr, warning)
	mustHaveRecords(t, url, 0, 0)

	pgtest.ExecuteAt(t, url, symfony.MessagesTable)
	must.Contain(t, pruneWith(t, url, spec).must(t, exitDone).report(t).Message, warning)
	finish(t, command(url, "audit", "-f", writeManifest(t, spec)), nil).must(t, exitDone, warning)
}

func TestPrune_RenewsButFailsOnAssumedDefaultStream(t *testing.T) {
	t.Parallel()
	url, broker := seedInbox(t, pgtest.Shared(t).NewDatabase(t)), brokers.RunRedis(t)
	client := redis.NewClient(must.Get(redis.ParseURL(broker.URL())).Or(t))
	must.Cleanup(t, client.Close)
	entry := &redis.XAddArgs{Stream: "messages", Values: []any{"message", symfony.Entry(symfony.JSON("42"))}}
	must.Succeed(t, client.XAdd(t.Context(), entry).Err())
	env := "INBOX_QUEUE_FAILED_URL=" + broker.URL() + "/messages"

	pruneWith(t, url, withFailureQueue("type: redis, queue: {}"), env).must(t, exitFailure, "queue.name")
	mustHaveRecords(t, url, 1000, 1)
	pruneWith(t, url, withFailureQueue("type: redis, queue: {name: messages}"), env).must(t, exitDone)
}

func TestPrune_TreatsOtherRedisDatabaseAsOtherQueue(t *testing.T) {
	t.Parallel()
	url, broker := seedInbox(t, pgtest.Shared(t).NewDatabase(t)), brokers.RunRedis(t)
	file := writeManifest(t, withFailureQueue(inRedis))
	run := func(query string, arguments ...string) outcome {
		c := command(url, append(arguments, "-f", file, "-o", "json")...)
		c.Env = append(c.Env, "INBOX_QUEUE_FAILED_URL="+broker.URL()+query)
		return finish(t, c, nil).must(t, exitDone)
	}
	addStream := func(database int) *redis.Client {
		options := must.Get(redis.ParseURL(broker.URL())).Or(t)
		options.DB = database
		client := redis.NewClient(options)
		must.Cleanup(t, client.Close)
		must.Succeed(t, client.XGroupCreateMkStream(t.Context(), "failed", "symfony", "0").Err())
		return client
	}
	addStream(0)
	failed := symfony.Entry(symfony.FailedJSON(symfony.UUIDv7(time.Now().AddDate(0, 0, -9)), "orders"))
	must.Succeed(t, addStream(1).XAdd(t.Context(), &redis.XAddArgs{Stream: "failed", Values: []any{"message", failed}}).Err())

	for range 5 {
		pgtest.ExecuteAt(t, url, "INSERT INTO messenger_inbox VALUES ('orders', gen_random_uuid(), now() - interval '1 hour')")
		run("", "prune")
		backdate.Leases(t, url, 2*24*time.Hour)
		pgtest.ExecuteAt(t, url, "UPDATE messenger_inbox SET handled_at = handled_at - interval '2 days' WHERE consumer = 'orders'")
	}
	run("?dbindex=0", "prune")
	must.Equal(t, len(leaseRows(t, url)), 1, "lease rows with database 0 stated")

	run("?dbindex=1", "prune")
	must.Contain(t, run("?dbindex=1", "audit", "--list").stdout, `"`+string(audit.Unknown)+`"`)
	must.Equal(t, len(leaseRows(t, url)), 2, "lease rows with database 1")
}

func TestPrune_KeepsMarksWhenLoginOfQueueChanges(t *testing.T) {
	t.Parallel()
	url, queues := seedInbox(t, pgtest.Shared(t).NewDatabase(t)), seedTable(t, pgtest.Shared(t).NewDatabase(t))
	for range 3 {
		login := pgtest.NewRole(t, queues, "GRANT SELECT ON messenger_messages TO {role}")
		pruneWith(t, url, withFailureQueue(inOtherDatabase), "INBOX_QUEUE_FAILED_URL="+login.URL).must(t, exitDone)
		backdate.Leases(t, url, 3*day)
	}
	mustHaveRecords(t, url, 1, 1)
}
