//go:build e2e

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// createExpiredRecords creates Symfony's inbox table with the 40-day-old records "1" to count.
func (app team) createExpiredRecords(t *testing.T, count int) {
	t.Helper()
	app.execute(t, symfony.InboxTable)
	app.execute(t, `INSERT INTO messenger_inbox SELECT 'orders', n::text, now() - interval '40 days' - n * interval '1s'
		FROM generate_series(1, $1::int) n`, count)
	app.execute(t, symfony.InboxIndex)
}

func (app team) recordIDs(t *testing.T) string {
	t.Helper()
	return app.text(t, `SELECT coalesce(string_agg(message_id, ' ' ORDER BY message_id), '')
		FROM messenger_inbox WHERE consumer = 'orders'`)
}

func wantRun(t *testing.T, run *v1alpha1.PruningRun, renewed, deleted int64) {
	t.Helper()
	if run.Result != v1alpha1.RunDone || run.Scan == nil || run.Scan.Problem != "" ||
		run.Scan.RecordsRenewed != renewed || run.RowsDeleted != deleted {
		t.Fatalf("run = %+v, scan = %+v, want %d records renewed and %d deleted", run, run.Scan, renewed, deleted)
	}
}

// awaitEndOfHold waits until the time from which the run's report says that the next run deletes.
func awaitEndOfHold(t *testing.T, run *v1alpha1.PruningRun) {
	t.Helper()
	if run.HoldUntil == nil || time.Until(run.HoldUntil.Time) > 3*time.Minute {
		t.Fatalf("run = %+v, want a hold of at most three minutes", run)
	}
	time.Sleep(time.Until(run.HoldUntil.Time))
}

// The pruning role has no privilege on the queue table.
func TestRenewal_DeletesOtherRecordsAfterHold(t *testing.T) {
	t.Parallel()
	const password = "hunter2-of-the-pruner"
	app := newTeam(t)
	app.createExpiredRecords(t, 1000)
	app.execute(t, symfony.MessagesTable)
	const send = `INSERT INTO messenger_messages (queue_name, headers, body, created_at)
		VALUES ($1, $2, $3, now() - interval '40 days')`
	headers, body := symfony.PHP("1")
	app.execute(t, send, "failed", headers, body)
	headers, body = symfony.JSON("2")
	app.execute(t, send, "undeclared", headers, body)
	role := pgtest.NewRole(t, app.url, "ALTER ROLE {role} PASSWORD '"+password+"'",
		"GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}")
	app.putSecret(t, "pruner", pgtest.As(t, app.serviceURL, role.Name, password))
	app.apply(t, `pruning: {`+idleSchedule()+`}
database: {secretRef: {name: database}, pruningSecretRef: {name: pruner}}
redelivery: {maxHandlerTime: 1s}
transports:
- {name: orders, type: doctrine, failureTransport: failed}
- {name: failed, type: doctrine, inbox: false}`)
	first := app.awaitRun(t)
	wantRun(t, first, 2, 0)
	app.awaitReady(t)

	awaitEndOfHold(t, first)
	wantRun(t, app.prune(t), 0, 998)
	must.Equal(t, app.recordIDs(t), "1 2", "remaining records")
	app.mustNotLeak(t, env.Postgres.Password(), password)
}

func TestRenewal_ScansRedis(t *testing.T) {
	t.Parallel()
	const password = "hunter2-of-redis"
	app, host := newTeam(t), env.Postgres.Host()
	broker := brokers.RunRedis(t, "--bind", "127.0.0.1", host, "--protected-mode", "no")
	admin := redis.NewClient(must.Get(redis.ParseURL(broker.URL())).Or(t))
	must.Cleanup(t, admin.Close)
	do := func(command ...any) {
		t.Helper()
		must.Succeed(t, admin.Do(t.Context(), command...).Err())
	}
	do("ACL", "SETUSER", "inbox", "on", ">"+password, "~failed", "~failed__queue",
		"+xinfo|groups", "+xlen", "+xpending", "+xrange", "+zcount", "+zcard", "+zrevrange")
	do("XGROUP", "CREATE", "failed", "symfony", "0", "MKSTREAM")
	do("XADD", "failed", "*", "message", symfony.Entry(symfony.JSON("1")))
	do("XREADGROUP", "GROUP", "symfony", "consumer", "STREAMS", "failed", ">")
	do("XADD", "failed", "*", "message", symfony.Entry(symfony.PHP("2")))
	do("ZADD", "failed__queue", time.Now().Add(time.Hour).UnixMilli(), symfony.Entry(symfony.JSON("3")))

	app.createExpiredRecords(t, 1000)
	must.Succeed(t, env.CreateService(t.Context(), app.namespace, "broker"))
	url := strings.Replace(broker.URL(), "127.0.0.1", "inbox:"+password+"@broker", 1)
	app.putSecret(t, "failed", url+"/failed/symfony")
	app.apply(t, `pruning: {`+idleSchedule()+`}
transports:
- {name: orders, type: amqp, failureTransport: failed}
- {name: failed, type: redis, inbox: false, redelivery: {maxAge: 48h}, queue: {secretRef: {name: failed}}}`)
	wantRun(t, app.awaitRun(t), 3, 0)

	// With a broker, the third mark permits the first deletion.
	const betweenMarks = 80 * time.Hour // over the spacing, and within the deadline
	backdate.Leases(t, app.url, betweenMarks)
	wantRun(t, app.prune(t), 0, 0)
	backdate.Leases(t, app.url, betweenMarks)
	wantRun(t, app.prune(t), 0, 997)
	must.Equal(t, app.recordIDs(t), "1 2 3", "remaining records")

	do("CONFIG", "SET", "bind", "127.0.0.1") // refuses connections from pods
	run := app.prune(t)
	app.awaitCondition(t, v1alpha1.ConditionRecordsRenewed, metav1.ConditionFalse, v1alpha1.ReasonRenewalIncomplete)
	must.Contain(t, run.Scan.Problem, "broker:")

	do("CONFIG", "SET", "bind", "127.0.0.1 "+host)
	wantRun(t, app.prune(t), 0, 0)
	app.awaitCondition(t, v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	app.mustNotLeak(t, env.Postgres.Password(), password)
}

// The kernel kills a container that exceeds its memory limit.
func TestRenewal_RenewsMillionRecordsIn64MiB(t *testing.T) {
	t.Parallel()
	const messages = 1_000_000
	app := newTeam(t)
	app.createExpiredRecords(t, messages)
	app.execute(t, symfony.MessagesTable)
	app.execute(t, `INSERT INTO messenger_messages (queue_name, headers, body)
		SELECT 'failed', json_build_object('message_id', n::text), '{}' FROM generate_series(1, $1::int) n`, messages)
	app.apply(t, `pruning: {`+idleSchedule()+`}
job: {resources: {requests: {memory: 30Mi}, limits: {memory: 64Mi}}}
transports:
- {name: orders, type: doctrine, failureTransport: failed}
- {name: failed, type: doctrine, inbox: false}`)
	// On a busy machine, this run takes longer than awaitRun waits.
	kubectl(t, "-n", app.namespace, "wait", "--for=jsonpath={.status.pruning.lastRun.job}", "inbox/orders",
		"--timeout=15m")
	wantRun(t, app.awaitRun(t), messages, 0)
}
