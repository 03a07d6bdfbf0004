//go:build integration && extended

package controllers

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/redis/go-redis/v9"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// anotherPassword is set on the servers to make the resource's password invalid.
const anotherPassword = "another-0-Word"

// passwordSpec uses password authentication for every database role.
const passwordSpec = `
  database: {secretRef: {name: database}, pruningSecretRef: {name: database}, ` +
	`migrationSecretRef: {name: database}, handlerSecretRefs: [{name: database}]}
  pruning: {schedule: '* * * * *'}
  businessKeys: [{table: payments, columns: [id]}]
  transports:
  - {name: orders, type: amqp}
  - {name: unscanned, type: doctrine, inbox: false, scan: false, queue: {table: messenger_messages}}`

// queuePasswordSpec uses password authentication for every kind of scanned queue.
const queuePasswordSpec = `
  pruning: {schedule: '* * * * *'}
  transports:
  - {name: orders, type: amqp, failureTransport: parked}
  - {name: late, type: amqp, failureTransport: replicated}
  - {name: mail, type: amqp, failureTransport: failed}
  - {name: parked, type: redis, inbox: false, queue: {secretRef: {name: redis}, name: parked}}
  - {name: replicated, type: redis, inbox: false, queue: {secretRef: {name: sentinels}}}
  - {name: failed, type: doctrine, inbox: false, queue: {secretRef: {name: failed}}}`

// servers holds real Redis and Redis Sentinel servers.
type servers struct {
	redis        *redis.Client
	sentinel     *brokers.RedisSentinel
	redisAddress string
}

// account is a user that exists on all servers under the name of its PostgreSQL role, and has its
// own database.
type account struct {
	*servers
	target   string // the administrator's URL
	database string // the database name
	role     pgtest.Role
}

func startServers(t *testing.T) *servers {
	t.Helper()
	broker := brokers.RunRedis(t)
	w := &servers{
		redis: broker.Client(), redisAddress: broker.Address(),
		sentinel: brokers.RunRedisSentinel(t, brokers.SentinelOptions{Password: anotherPassword}),
	}
	host, port, err := net.SplitHostPort(w.redisAddress)
	must.Succeed(t, err)
	must.Succeed(t, w.sentinel.Watch(t.Context(), "shop", host, port))
	t.Cleanup(func() { _ = w.redis.Close() })
	must.Succeed(t, w.redis.XGroupCreateMkStream(t.Context(), "parked", "symfony", "0").Err())
	return w
}

func (w *servers) newAccount(t *testing.T) *account {
	t.Helper()
	target := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, target, "CREATE TABLE payments (id int PRIMARY KEY); "+symfony.MessagesTable)
	role := pgtest.NewRole(t, target,
		"GRANT CREATE ON SCHEMA public TO {role}; GRANT SELECT ON messenger_messages, payments TO {role}")
	return &account{
		servers:  w,
		target:   target,
		database: pgtest.ValueAt[string](t, target, "SELECT current_database()"),
		role:     role,
	}
}

// setPassword sets the account's password on all servers and terminates its PostgreSQL sessions.
func (w *account) setPassword(t *testing.T, password string) {
	t.Helper()
	pgtest.ExecuteAt(t, w.target,
		w.role.In(
			"ALTER ROLE {role} PASSWORD '"+password+"'; SELECT pg_terminate_backend(pid) FROM pg_stat_activity "+
				"WHERE usename = '{role}'",
		))
	must.Succeed(t, w.redis.ACLSetUser(t.Context(), w.role.Name, "reset", "on", ">"+password, "~*", "+@all").Err())
	must.Succeed(t, w.sentinel.SetUser(t.Context(), w.role.Name, "on", ">"+password, "+@all"))
}

// putSecrets writes the resource's Secrets.
func (w *account) putSecrets(t *testing.T, namespace, password string) {
	t.Helper()
	role := url.UserPassword(w.role.Name, password)
	login := func(raw string) map[string]string {
		return map[string]string{"url": editURL(raw, func(u *url.URL) { u.User = role })}
	}
	putSecretValues(t, namespace, "database", login(w.target))
	putSecretValues(t, namespace, "failed", login(w.target))
	putSecretValues(t, namespace, "redis", login("redis://"+w.redisAddress))
	sentinelSecret := login("redis://" + w.sentinel.Address() + "/parked?sentinel=shop")
	sentinelSecret["sentinel-username"], sentinelSecret["sentinel-password"] = w.role.Name, password
	putSecretValues(t, namespace, "sentinels", sentinelSecret)
}

// transcript records all of the operator's output for a resource.
type transcript struct {
	*harness
	account *account
	stage   string
	lines   []string
}

func (w *transcript) record(kind, text string) {
	placeholders := strings.NewReplacer(w.inbox.Namespace, "NAMESPACE", w.account.role.Name, "ROLE", w.account.database, "DATABASE")
	w.lines = append(w.lines, fmt.Sprintf("%s: %s: %s", w.stage, kind, normalized(placeholders.Replace(text))))
}

// volatile matches output that varies between runs regardless of the password.
var volatile = []struct {
	pattern     *regexp.Regexp
	replacement string
}{
	{regexp.MustCompile(`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?Z?`), "TIME"},
	{regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`), "UID"},
	{regexp.MustCompile(`orders-(prune|migrate)-[a-z0-9-]+`), "JOB"},
	{regexp.MustCompile(`("[a-zA-Z]*[sS]econds":)[0-9.e-]+`), "${1}NUMBER"},
	{regexp.MustCompile(`[0-9]+(\.[0-9]+)?(ms|µs)\b|[0-9]+\.[0-9]+ ?s\b`), "DURATION"},
	{regexp.MustCompile(`pid \d+`), "pid NUMBER"},
	{regexp.MustCompile(`sha256:[0-9a-f]+`), "DIGEST"},
}

func normalized(text string) string {
	for _, c := range volatile {
		text = c.pattern.ReplaceAllString(text, c.replacement)
	}
	return text
}

// sample reconciles and records the output.
func (w *transcript) sample(t *testing.T) {
	t.Helper()
	w.reconcileOnce(t)
	w.reconcileOnce(t)
	for _, condition := range w.inbox.Status.Conditions {
		w.record("condition", fmt.Sprintf("%s=%s (%s) %s", condition.Type, condition.Status, condition.Reason, condition.Message))
	}
	encoded := must.Get(json.Marshal(w.inbox.Status.Transports)).Or(t)
	w.record("transports", string(encoded))
	encoded = must.Get(json.Marshal(w.inbox.Status.Pruning.LastRun)).Or(t)
	w.record("last run", string(encoded))
}

func (w *transcript) reconcileOnce(t *testing.T) {
	t.Helper()
	log := funcr.NewJSON(func(line string) { w.record("log", line) }, funcr.Options{Verbosity: 4} /* as replacement --verbose */)
	_, err := w.Reconcile(ctrl.LoggerInto(t.Context(), log), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(w.inbox)})
	w.record("error", fmt.Sprint(err))
	w.inbox = get(t, w.inbox)
	for {
		select {
		case event := <-w.events.Events:
			w.record("event", event)
			continue
		default:
		}
		return
	}
}

// runJobs simulates the pods of the active Jobs and finishes the Jobs with their reports.
func (w *transcript) runJobs(t *testing.T) {
	t.Helper()
	config := must.Get(connect.Parse(w.target(t))).Or(t)
	pruned := w.prune(t, config)
	pruned.DurationSeconds = 0
	w.report(t, pruned.JSON, pruned.Result == pruner.ResultDone)
}

func (w *transcript) prune(t *testing.T, config *postgres.Config) pruner.Report {
	t.Helper()
	connection, err := config.Connect(t.Context(), postgres.Limits{})
	if err != nil {
		w.record("connection error", fmt.Sprintf("%v %+v", err, err))
		failure := postgres.Classify(err)
		return pruner.Report{Result: pruner.ResultFailed, Reason: failure.Reason, Message: failure.Message}
	}
	defer func() { _ = connection.Close(context.Background()) }()
	report, err := pruner.Prune(t.Context(), connection, pruner.Options{
		Contract: contractOf(w.inbox), Transports: []string{"orders"}, Retention: 168 * time.Hour, Required: time.Hour,
		BatchSize: 100, MaxDuration: 3 * time.Second,
	}, nil)
	w.record("run error", fmt.Sprintf("%v", err))
	return report
}

func (w *transcript) report(t *testing.T, encode func() ([]byte, error), succeeded bool) {
	t.Helper()
	encoded := must.Get(encode()).Or(t)
	w.record("termination message", string(encoded))
	list := listJobs(t, w.inbox, jobs.Prune)
	for i := range list {
		if !jobs.Finished(&list[i]) {
			apiserver.FinishJob(t, kube, &list[i], map[bool]int32{true: 0, false: 1}[succeeded], string(encoded))
		}
	}
}

// runScanStates executes runs that scan the queues, while one server after the other refuses the login.
func (w *transcript) runScanStates(t *testing.T, password string) []string {
	t.Helper()
	user := w.account.role.Name
	for _, state := range []struct {
		name  string
		begin func()
	}{
		{"connected", func() {}},
		{"the sentinel refuses", func() {
			must.Succeed(t, w.account.sentinel.SetUser(t.Context(), user, "resetpass", ">"+anotherPassword))
		}},
		{"Redis refuses", func() {
			must.Succeed(t, w.account.redis.ACLSetUser(t.Context(), user, "resetpass", ">"+anotherPassword).Err())
		}},
		{"the queue's database refuses", func() {
			putSecretValues(t, w.inbox.Namespace, "failed", map[string]string{"url": pgtest.As(t, w.account.target, "nobody", password)})
		}},
	} {
		w.stage = state.name
		w.account.setPassword(t, password)
		w.account.putSecrets(t, w.inbox.Namespace, password)
		state.begin()
		w.now = w.now.Add(time.Minute)
		w.sample(t)
		report, err := runPod(t, activeJob(t, w.jobs(t)))
		w.record("run error", fmt.Sprint(err))
		w.report(t, report.JSON, err == nil)
		w.sample(t)
	}
	return w.lines
}

// runAllStates drives the operator through its states and returns the output.
func (w *transcript) runAllStates(t *testing.T, password string) []string {
	t.Helper()
	const raise = `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql ` +
		`AS 'BEGIN RAISE EXCEPTION ''a password is wrong: %'', session_user; END'; ` +
		`CREATE TRIGGER refuse BEFORE INSERT OR DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION refuse()`
	target, release := w.account.target, func() {}
	for _, state := range []struct {
		name  string
		begin func()
		end   func()
	}{
		{"connected", func() {
			w.account.setPassword(t, password)
			w.account.putSecrets(t, w.inbox.Namespace, password)
		}, func() {
			pgtest.ExecuteAt(t, target,
				"INSERT INTO messenger_inbox SELECT 'orders', n::text, "+
					"now() AT TIME ZONE 'utc' - interval '1000 hours' FROM generate_series(1, 50) n")
		}},
		{"locked", func() { release = holdLock(t, target, "messenger_inbox") }, func() { release() }},
		{
			"a trigger refuses",
			func() { pgtest.ExecuteAt(t, target, raise) },
			func() { pgtest.ExecuteAt(t, target, "DROP FUNCTION refuse CASCADE") },
		},
		{"without privileges", func() {
			pgtest.ExecuteAt(t, target, w.account.role.In("REVOKE ALL ON messenger_inbox, payments FROM {role}"))
		}, func() { pgtest.ExecuteAt(t, target, w.account.role.In("GRANT ALL ON messenger_inbox TO {role}")) }},
		{"the password changes", func() { w.account.setPassword(t, anotherPassword) }, func() {}},
		{"refused from the start", func() { w.resetReconciler(t) }, func() {}},
	} {
		w.stage = state.name
		state.begin()
		w.now = w.now.Add(time.Hour)
		w.sample(t)
		w.runJobs(t)
		w.sample(t)
		state.end()
	}
	return w.lines
}

// resetReconciler simulates a manager restart.
func (w *transcript) resetReconciler(t *testing.T) {
	t.Helper()
	w.Reconciler = &Reconciler{
		Client: kube, Live: kube, Events: w.events, Egress: connect.Policy(),
		JobTemplate: jobs.Template{Image: "localhost/inbox:test"},
		Clock:       func() time.Time { return w.now }, Recheck: 5 * time.Minute, SlowRecheck: time.Minute,
	}
	w.Gate = postgres.NewGate(postgres.Limits{}, w.Clock)
}

// Apart from times, the operator's output must be identical for every password, so that it reveals
// nothing about the password.
func TestOutput_IsIndependentOfPassword(t *testing.T) {
	t.Parallel()
	mustCoverStates(t, commonTranscript(t, passwordSpec, (*transcript).runAllStates),
		"connected: condition: DatabaseReachable=True", `connected: termination message: {"result":"Done"`,
		`a trigger refuses: termination message: {"result":"Failed"`, "LockTimeout",
		"without privileges: condition: SchemaReady=False (PermissionDenied)",
		"the password changes: condition: DatabaseReachable=False (AuthenticationFailed)",
		"refused from the start: condition: DatabaseReachable=False (AuthenticationFailed)",
		": event: Warning AuthenticationFailed")
}

func TestOutput_IsIndependentOfQueuePassword(t *testing.T) {
	t.Parallel()
	mustCoverStates(t, commonTranscript(t, queuePasswordSpec, (*transcript).runScanStates),
		"connected: condition: RecordsRenewed=True",
		"the sentinels refuse the login", "refused the user or the password", "as nobody: wrong password")
}

// commonTranscript plays the states with several passwords, asserts that the outputs are equal, and
// returns the first.
func commonTranscript(t *testing.T, spec string, play func(*transcript, *testing.T, string) []string) []string {
	t.Helper()
	// The subtests may start minutes later, and their first tick must be due.
	servers, base := startServers(t), time.Now().Add(15*time.Minute).Truncate(time.Hour).Add(time.Hour+10*time.Second)
	passwords := []string{"Xk29-fqLm-77-zzQ4-unusual", "a", "password"}
	outputs := make([][]string, len(passwords))
	t.Run("with", func(t *testing.T) {
		for i, password := range passwords {
			t.Run(password, func(t *testing.T) {
				t.Parallel()
				account := servers.newAccount(t)
				inbox := newInbox(t, newNamespace(t), spec)
				w := &transcript{
					harness: &harness{inbox: inbox, events: events.NewFakeRecorder(1000), now: base}, account: account,
				}
				apply(t, w.inbox)
				w.resetReconciler(t)
				outputs[i] = play(w, t, password)
			})
		}
	})
	first, firstPassword := outputs[0], passwords[0]
	for i, password := range passwords[1:] {
		lines := outputs[i+1]
		for _, line := range slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
			return slices.Contains(first, line)
		}) {
			t.Errorf("only with %q: %s", password, line)
		}
		for _, line := range slices.DeleteFunc(slices.Clone(first), func(line string) bool {
			return slices.Contains(lines, line)
		}) {
			t.Errorf("with %q, and not with %q: %s", firstPassword, password, line)
		}
		if !t.Failed() && !slices.Equal(first, lines) {
			t.Errorf("the output order differs between passwords %q and %q", firstPassword, password)
		}
	}
	return first
}

// mustCoverStates asserts that the transcript covers the intended states.
func mustCoverStates(t *testing.T, lines []string, parts ...string) {
	t.Helper()
	all := strings.Join(lines, "\n")
	for _, part := range parts {
		if !strings.Contains(all, part) {
			t.Errorf("the transcript lacks %q; the conditions are\n%s", part,
				strings.Join(slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
					return !strings.Contains(line, ": condition: ")
				}), "\n"))
		}
	}
}
