//go:build integration && extended

package docs

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

const (
	failedMessage = `INSERT INTO messenger_messages (queue_name, headers, body, created_at, available_at)
		SELECT 'failed', '{"message_id":"waiting"}', '{}', failed, failed
		FROM (SELECT now() AT TIME ZONE 'utc' - interval '2 days 1 minute') AS message (failed)`
	recordOfFailedMessage = `INSERT INTO messenger_inbox VALUES ('async', 'waiting', now() - interval '2 days')`
)

func TestCronGuide_RunsAsDocumented(t *testing.T) {
	t.Parallel()
	r := newCronReader(t)
	r.prepare(t)
	r.deploy(t)
	r.follow(t, "1. Set the database URL", "2. Run it once")
	r.requirePrivateURL(t)
	must.Equal(t, r.hold(t).Round(time.Minute), 2*time.Minute, "first hold")

	r.follow(t, "3. Schedule and monitor it")
	handleMessage(t, r.database)
	r.follow(t, "4. See the first record", "Monitor")
	must.Equal(t, len(r.crontab), 2, "lines of the crontab")
	heartbeat, agent := r.crontab[0], r.crontab[1]
	r.requireMonitoredRuns(t, heartbeat)

	watched := filepath.Join(r.home, "inbox.last-success")
	r.runFromCron(t, agent, 0)
	must.Succeed(t, os.Remove(watched))

	// A misconfigured run gives no sign of life.
	for file, code := range map[string]int{
		"export INBOX_URL='" + r.database + "'":                                               1,
		"export INBOX_DATABASE_URL='" + r.server.URLFor("app", appPassword, "postgres") + "'": 4,
	} {
		r.save(t, "# ~/.inbox.env\n"+file)
		r.runFromCron(t, heartbeat, code)
		r.runFromCron(t, agent, code)
	}
	must.Equal(t, r.heartbeats.Load(), 2, "heartbeats")
	must.Get(os.Stat(watched)).Fails(t, "no such file")
}

func TestCronGuide_DeletesEarlyOnlyAfterLastStep(t *testing.T) {
	t.Parallel()
	r := newCronReader(t)
	r.prepare(t)
	r.deploy(t)
	r.follow(t, "1. Set the database URL", "2. Run it once", "3. Schedule and monitor it")
	backdate.Leases(t, r.database, time.Hour) // ends the hold
	prune := func() { must.Equal(t, r.runFromCron(t, r.crontab[0], 0), "", "output of a healthy run") }

	must.EqualList(t, survivorsOf(t, r.database, prune, "finished", "waiting"), []string{"finished", "waiting"})
	blocks := r.onPrepareGuide().blocks(t, smallTableStep)
	edit, check := blocks[0], blocks[1] // The third block is for Kubernetes.
	r.do(t, edit)
	r.do(t, check)
	dryRun := search(t, "`(inbox prune .*--dry-run)`", prepareGuide)[0].text
	r.terminal.run(t, command{dryRun, "...\nDone: ... Would delete 1 record ..."})
	must.EqualList(t, survivorsOf(t, r.database, prune, "finished", "waiting"), []string{"waiting"})
}

func TestCronGuide_RunsWithCompose(t *testing.T) {
	t.Parallel()
	r := newCronReader(t)
	r.installDocker(t, "DATABASE_URL='"+r.symfonyURL()+"'")
	r.follow(t, "Build the CLI's image")
	r.onPrepareGuide().follow(t, "2. Enable Symfony's inbox")
	r.follow(t, "Prepare the application")
	must.Equal(t, r.dockerfile, "COPY --from="+cliImage(t)+" "+entrypoint(t)+" /usr/bin/inbox")
	r.deploy(t)
	r.follow(t, "Build on the server", "Run it in the container")
	must.Equal(t, len(r.crontab), 1, "lines of the crontab")
	r.requireMonitoredRuns(t, r.crontab[0])

	r.installDocker(t, "")
	must.Contain(t, r.runFromCron(t, r.crontab[0], 1), "INBOX_DATABASE_URL is unset or empty")
	r.follow(t, "If the container lacks a URL")
	must.Equal(t, r.runFromCron(t, r.crontab[1], 0), "", "output with the URL from the host")
	must.Equal(t, r.heartbeats.Load(), 3, "heartbeats")
}

func TestCronGuide_RenewsForRedis(t *testing.T) {
	t.Parallel()
	server := brokers.RunRedis(t)
	entry := symfony.Entry(symfony.JSON("waiting"))
	client := brokers.Dial(t, server.URL())
	must.Succeed(t, client.Do(t.Context(), "XADD", "failed", "*", "message", entry).Err())
	must.Succeed(t, client.Do(t.Context(), "XGROUP", "CREATE", "failed", "symfony", "0").Err())
	r := newCronReader(t, "localhost:6379", server.Address())
	pgtest.ExecuteAt(t, r.database, symfony.InboxTable, symfony.InboxIndex, recordOfFailedMessage)

	r.onPrepareGuide().follow(t, "1. Install the CLI", "2. Enable Symfony's inbox")
	r.followQueuesGuide(t, "Redis from cron")
	r.requireRenewedRecord(t)
	must.Equal(t, r.hold(t).Round(24*time.Hour), 96*time.Hour, "first hold")

	r.terminal.run(t, command{"inbox lint -f inbox.yaml", "Taken from ...\nerrors: 0, warnings: 0, notes: 0 (searched src)"})
	r.installDocker(t, "")
	r.follow(t, "3. Schedule and monitor it")
	must.Equal(t, len(r.crontab), 2, "lines of the crontab, with and without Compose")
	for _, job := range r.crontab {
		must.Equal(t, r.runFromCron(t, job, 0), "", job)
	}

	must.Succeed(t, client.Del(t.Context(), "failed").Err())
	for _, job := range r.crontab {
		must.Contain(t, r.runFromCron(t, job, 1), "does not exist", "messenger:setup-transports")
	}
	must.Equal(t, r.heartbeats.Load(), 2, "heartbeats")

	r.terminal.run(t, command{text: "sed -i 's/^        name: failed/        name: messages/' inbox.yaml"})
	r.terminal.run(t, command{"inbox lint -f inbox.yaml", "...\n... failed/queue.name is failed in the configuration...\n...\ninbox: lint failed"})
}

func TestCronGuide_RenewsForAnotherDatabase(t *testing.T) {
	t.Parallel()
	r := newCronReader(t)
	must.Succeed(t, r.server.CreateDatabase(t.Context(), "queues", "OWNER app"))
	pgtest.ExecuteAt(t, r.server.URLFor("app", appPassword, "queues"), symfony.MessagesTable, failedMessage)
	pgtest.ExecuteAt(t, r.database, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable, recordOfFailedMessage)

	r.onPrepareGuide().follow(t, "1. Install the CLI")
	r.followQueuesGuide(t, "Another database from cron")
	r.follow(t, "3. Schedule and monitor it")
	must.Equal(t, r.runFromCron(t, r.crontab[0], 0), "", "output of a healthy run")
	r.requireRenewedRecord(t)
}

func TestCronGuide_NeedsNoURLForRabbitMQ(t *testing.T) {
	t.Parallel()
	r := newCronReader(t)
	pgtest.ExecuteAt(t, r.database, symfony.InboxTable, symfony.InboxIndex)
	r.save(t, `# inbox.yaml
{apiVersion: messaginginbox.dev/v1alpha1, kind: MessagingInbox, metadata: {name: orders},
  spec: {retention: {applicationPeriod: 7d},
    discardsFailedMessages: true, transports: [{name: async, type: amqp}]}}`)

	r.onPrepareGuide().follow(t, "1. Install the CLI")
	r.follow(t, "1. Set the database URL", "3. Schedule and monitor it")
	must.Equal(t, r.runFromCron(t, r.crontab[0], 0), "", "output of a healthy run")
	must.Equal(t, r.heartbeats.Load(), 1, "heartbeats")
}

// appPassword needs an escape in a URL, whose % Symfony's DATABASE_URL doubles.
const appPassword, appPasswordInURL = "pass/word", "pass%%2Fword"

// cronReader has the cron guide's application, an empty database and a heartbeat service.
type cronReader struct {
	*reader
	server     *pgtest.Server
	heartbeats *atomic.Int32
}

func newCronReader(t *testing.T, replacements ...string) cronReader {
	t.Helper()
	r := cronReader{server: pgtest.Run(t, pgtest.Options{}), heartbeats: new(atomic.Int32)}
	must.Succeed(t, r.server.Exec(t.Context(), "postgres", "CREATE ROLE app LOGIN PASSWORD '"+appPassword+"'"))
	must.Succeed(t, r.server.CreateDatabase(t.Context(), "app", "OWNER app"))
	heartbeat := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { r.heartbeats.Add(1) }))
	t.Cleanup(heartbeat.Close)

	login := fmt.Sprintf("%s@%s:%d", appPasswordInURL, r.server.Host(), r.server.Port())
	replacements = append(replacements,
		"password@localhost:5432", login,
		"password@database:5432", login,
		"https://heartbeat.example.com", heartbeat.URL)
	r.reader = newReader(t, cronGuide, r.server.URLFor("app", appPassword, "app"), replacements...)
	must.Succeed(t, os.CopyFS(r.app, os.DirFS("testdata/application")))
	return r
}

// symfonyURL returns the application's DATABASE_URL.
func (r cronReader) symfonyURL() string {
	return fmt.Sprintf("postgresql://app:%s@%s:%d/app?serverVersion=16", appPasswordInURL, r.server.Host(), r.server.Port())
}

// prepare follows "Prepare your application" up to the deployment.
func (r cronReader) prepare(t *testing.T) {
	t.Helper()
	guide := r.onPrepareGuide()
	guide.follow(t, "1. Install the CLI", "2. Enable Symfony's inbox")
	importForCron := guide.blocks(t, importStep)[1]
	guide.do(t, importForCron)
	guide.follow(t, lintStep)
}

// deploy creates the tables of an application in which one message failed before the inbox existed.
func (r cronReader) deploy(t *testing.T) {
	t.Helper()
	r.onPrepareGuide().follow(t, "5. Create the table and deploy")
	// The installed Symfony predates the inbox, so these statements stand for its migration.
	pgtest.ExecuteAt(t, r.database, symfony.InboxTable, symfony.InboxIndex)
	pgtest.ExecuteAt(t, r.database, symfony.MessagesTable, failedMessage)
}

// installDocker stands in for "docker run" and "docker compose exec", because the tests have no Docker
// engine. A command gets only the variables that -e names, and in the service php also the assignments
// in serviceEnv.
func (r cronReader) installDocker(t *testing.T, serviceEnv string) {
	t.Helper()
	cli := must.Get(exec.LookPath("inbox")).Or(t)
	r.installScript(t, "docker", fmt.Sprintf(`set -e
		case "$*" in
		"run --rm -u $(id -u) -v $PWD:/app:ro -w /app %[1]s "*)
			shift 9
			exec env -i '%[2]s' "$@";;
		"compose exec -T "*)
			shift 3
			passed=
			while [ "$1" = -e ]; do passed="$passed $2=$(printenv "$2")"; shift 2; done
			[ "$1" = php ] && [ "$PWD" = '%[3]s' ] || exit 125
			shift
			exec env -i PATH='%[4]s:/usr/bin:/bin' %[5]s $passed "$@";;
		esac
		exit 125`, cliImage(t), cli, r.app, filepath.Dir(cli), serviceEnv))
}

// cliImage returns the name of the image that the guide builds.
func cliImage(t *testing.T) string {
	t.Helper()
	return search(t, `make docker-image IMG=(\S+)`, cronGuide)[0].text
}

// entrypoint returns the path of the binary in that image.
func entrypoint(t *testing.T) string {
	t.Helper()
	return search(t, `ENTRYPOINT \["(.+)"\]`, "Dockerfile")[0].text
}

// requireMonitoredRuns runs a line of the crontab before, while and after deletion is suspended.
func (r cronReader) requireMonitoredRuns(t *testing.T, job string) {
	t.Helper()
	must.Equal(t, r.runFromCron(t, job, 0), "", "output of a healthy run")
	must.Equal(t, r.heartbeats.Load(), 1, "heartbeats")

	pgtest.ExecuteAt(t, r.database, recordOfFailedMessage)
	r.terminal.run(t, command{text: `sed -i 's/^spec:$/&\n  pruning: {suspend: true}/' inbox.yaml`})
	must.Contain(t, r.runFromCron(t, job, 4), "spec.pruning.suspend")
	r.requireRenewedRecord(t)
	must.Equal(t, r.heartbeats.Load(), 1, "heartbeats while deletion is suspended")

	r.terminal.run(t, command{text: "sed -i '/suspend: true/d' inbox.yaml"})
	must.Equal(t, r.runFromCron(t, job, 0), "", "output after resuming")
	must.Equal(t, r.heartbeats.Load(), 2, "heartbeats after resuming")
}

func (r cronReader) requireRenewedRecord(t *testing.T) {
	t.Helper()
	const isRenewed = `SELECT handled_at > now() - interval '1 day' FROM messenger_inbox WHERE message_id = 'waiting'`
	must.Equal(t, pgtest.ValueAt[bool](t, r.database, isRenewed), true, "the failed message's record is renewed")
}

func (r cronReader) requirePrivateURL(t *testing.T) {
	t.Helper()
	file := must.Get(os.Stat(filepath.Join(r.home, ".inbox.env"))).Or(t)
	must.Equal(t, file.Mode().Perm(), 0o600, "mode of the file with the password")
}

// hold returns the time from the last mark to the end of the hold. A run reports that only if a record has expired.
func (r cronReader) hold(t *testing.T) time.Duration {
	t.Helper()
	pgtest.ExecuteAt(t, r.database, `INSERT INTO messenger_inbox VALUES ('async', 'expired', now() - interval '2 years')`)
	output := r.runFromCron(t, ". ~/.inbox.env && inbox prune -o json -f '"+r.app+"/inbox.yaml' 2>/dev/null", 0)
	pgtest.ExecuteAt(t, r.database, `DELETE FROM messenger_inbox WHERE message_id = 'expired'`)

	var report pruner.Report
	must.Succeed(t, json.Unmarshal([]byte(output), &report))
	markEnded := pgtest.ValueAt[time.Time](t, r.database,
		`SELECT substring(message_id, ' ended=(\S+)')::timestamptz FROM messenger_inbox WHERE consumer = 'messaginginbox.lease'`)
	return report.HoldUntil.Sub(markEnded)
}
