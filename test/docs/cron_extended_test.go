//go:build integration && extended

package docs

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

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
	r.prepareApplication(t)
	r.follow(t, "6. Set the database URL", "7. Check the database", "8. Run it once")
	r.requirePrivateURL(t)
	must.Equal(t, r.hold(t).Round(time.Minute), 2*time.Minute, "first hold")

	trial := r.blocks(t, "9. See a record renewed")
	must.Equal(t, len(trial), 4, "blocks of the trial")
	r.do(t, trial[0])
	r.do(t, trial[1])
	renewedAt := pgtest.ValueAt[time.Time](t, r.database, trial[2].text)
	must.Equal(t, time.Since(renewedAt).Abs() < time.Hour, true, "handled_at", renewedAt)
	r.do(t, trial[3])
	must.Equal(t, pgtest.ValueAt[int](t, r.database, "SELECT count(*) FROM messenger_messages"), 1, "messages after the trial")

	r.follow(t, "10. Schedule it")
	must.Equal(t, r.runFromCron(t, r.crontab[0], 0), "", "output of a healthy run")
	r.follow(t, "Monitor")
	must.Equal(t, len(r.crontab), 3, "lines of the crontab")
	heartbeat, agent := r.crontab[1], r.crontab[2]
	r.requireMonitoredRuns(t, heartbeat)

	watched := filepath.Join(r.home, "inbox.last-success")
	r.runFromCron(t, agent, 0)
	must.Succeed(t, os.Remove(watched))

	// A misconfigured run gives no sign of life.
	for file, code := range map[string]int{
		"export DATABASE_URL='" + r.database + "'":                                            1,
		"export INBOX_DATABASE_URL='" + r.server.URLFor("app", appPassword, "postgres") + "'": 4,
	} {
		r.save(t, "# ~/.inbox.env\n"+file)
		r.runFromCron(t, heartbeat, code)
		r.runFromCron(t, agent, code)
	}
	must.Equal(t, r.heartbeats.Load(), 2, "heartbeats")
	must.Get(os.Stat(watched)).Fails(t, "no such file")
}

func TestCronGuide_RunsWithCompose(t *testing.T) {
	t.Parallel()
	r := newCronReader(t)
	r.prepareApplication(t)
	r.follow(t, "Build the image", "Add the service")
	r.requirePrivateURL(t)
	r.installDocker(t)
	r.follow(t, "Check and run it once")

	r.follow(t, "Schedule and monitor it")
	must.Equal(t, len(r.crontab), 1, "lines of the crontab")
	r.requireMonitoredRuns(t, r.crontab[0])
}

func TestCronGuide_RenewsForRedis(t *testing.T) {
	t.Parallel()
	server := brokers.RunRedis(t)
	entry := symfony.Entry(symfony.JSON("waiting"))
	client := brokers.Dial(t, server.URL())
	must.Succeed(t, client.Do(t.Context(), "XADD", "failed", "*", "message", entry).Err())
	r := newCronReader(t, "localhost:6379", server.Address())
	pgtest.ExecuteAt(t, r.database, symfony.InboxTable, symfony.InboxIndex, recordOfFailedMessage)

	r.follow(t, "1. Install the CLI", "Redis")
	r.requireRenewedRecord(t)
	must.Equal(t, r.hold(t).Round(24*time.Hour), 48*time.Hour, "first hold")

	r.installDocker(t)
	r.follow(t, "10. Schedule it")
	r.follow(t, "Schedule and monitor it")
	for _, job := range r.crontab {
		must.Equal(t, r.runFromCron(t, job, 0), "", job)
	}

	must.Succeed(t, client.Del(t.Context(), "failed").Err())
	for _, job := range r.crontab {
		must.Contain(t, r.runFromCron(t, job, 1), "does not exist", "messenger:setup-transports")
	}
	must.Equal(t, r.heartbeats.Load(), 1, "heartbeats")

	r.terminal.run(t, command{text: "sed -i 's/queue: failed/queue: messages/' inbox.yaml"})
	r.terminal.run(t, command{"inbox lint --project . -f inbox.yaml", "...\n... failed/observe.queue is failed in the configuration...\n...\ninbox: lint failed"})
}

func TestCronGuide_RenewsForAnotherDatabase(t *testing.T) {
	t.Parallel()
	r := newCronReader(t)
	must.Succeed(t, r.server.CreateDatabase(t.Context(), "queues", "OWNER app"))
	pgtest.ExecuteAt(t, r.server.URLFor("app", appPassword, "queues"), symfony.MessagesTable, failedMessage)
	pgtest.ExecuteAt(t, r.database, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable, recordOfFailedMessage)

	r.follow(t, "1. Install the CLI", "Your failure queue is in another database", "10. Schedule it")
	must.Equal(t, r.runFromCron(t, r.crontab[0], 0), "", "output of a healthy run")
	r.requireRenewedRecord(t)
}

func TestCronGuide_ExplainsMissingTable(t *testing.T) {
	t.Parallel()
	r := newCronReader(t)
	pgtest.ExecuteAt(t, r.database, symfony.MessagesTable)
	r.follow(t, "1. Install the CLI", "4. Write the manifest", "6. Set the database URL", "The table is missing")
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

// prepareApplication follows the steps that precede the work on the server.
func (r cronReader) prepareApplication(t *testing.T) {
	t.Helper()
	r.follow(t, "1. Install the CLI", "2. Enable Symfony's inbox", "3. Create the table and deploy")
	// The installed Symfony predates the inbox, so these statements stand for its migration.
	pgtest.ExecuteAt(t, r.database, symfony.InboxTable, symfony.InboxIndex)
	pgtest.ExecuteAt(t, r.database, symfony.MessagesTable, failedMessage,
		`INSERT INTO messenger_inbox VALUES ('async', 'handled', now() AT TIME ZONE 'utc')`)
	r.follow(t, "4. Write the manifest", "5. Lint both files")
}

// installDocker stands in for "docker compose run", because the tests have no Docker engine. The
// CLI gets only the variables and the file that the guide's service gives its container.
func (r cronReader) installDocker(t *testing.T) {
	t.Helper()
	var compose struct {
		Services map[string]struct {
			Image                string
			Environment, Volumes []string
		}
	}
	must.Succeed(t, yaml.UnmarshalStrict(must.Get(os.ReadFile(filepath.Join(r.app, "compose.inbox.yaml"))).Or(t), &compose))
	service := compose.Services["inbox"]
	must.Equal(t, service.Image, search(t, `make docker-image IMG=(\S+)`, cronGuide)[0].text, "image")
	mount := strings.Split(service.Volumes[0], ":")
	r.installScript(t, "docker", fmt.Sprintf(`set -e
		case "$*" in "compose "*"-f compose.inbox.yaml run "*) ;; *) exit 125;; esac
		until [ "$1" = inbox ]; do shift; done
		cp %[1]s '%[2]s%[3]s'
		cd '%[2]s'
		DATABASE_URL=postgresql://placeholder.invalid/app # from Symfony's committed .env
		exec env -i PATH="$PATH" %[4]s "$@"`, mount[0], t.TempDir(), mount[1], strings.Join(service.Environment, " ")))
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

// hold returns the time from the last run to the end of the hold.
func (r cronReader) hold(t *testing.T) time.Duration {
	t.Helper()
	return pgtest.ValueAt[time.Duration](t, r.database, `
		SELECT substring(message_id, ' hold=(\S+)')::timestamptz - substring(message_id, ' last=(\S+)')::timestamptz
		FROM messenger_inbox WHERE message_id LIKE '% hold=%'`)
}
