//go:build integration && extended

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// The scenarios consist of these commands, and those of testdata/workers/driver.php. A worker stops
// when its queues are empty. Only the transport async has an inbox, except after the split.
const (
	consume     = "messenger:consume async plain --sleep=0"
	retryFailed = "messenger:failed:retry --force"
	sendOrder   = "app send ship async"
)

// The application has the class and the messenger.yaml of "Prepare your application".
func TestInboxTransaction_InRealKernel(t *testing.T) {
	t.Parallel()
	app := phpApplication{postgres: pgtest.Run(t, pgtest.Options{}), redis: brokers.RunRedis(t)}.edited(t, nil)
	for name, test := range map[string]func(*testing.T, phpApplication){
		"changes nothing else":     testChangesNothingElse,
		"wraps listed transport":   testWrapsListedTransport,
		"recovers from handler":    testRecoversFromHandler,
		"depends on configuration": testDependsOnConfiguration,
	} {
		t.Run(name, func(t *testing.T) { test(t, app) })
	}
}

// Some scenarios edit these parts of the page's messenger.yaml.
const (
	documentedMiddleware = "{inbox_transaction: [async]}"
	middlewareLine       = "middleware: [" + documentedMiddleware + "]"
)

// Each scenario ends as it did before the setup. With doctrine_transaction, it would not.
func testChangesNothingElse(t *testing.T, app phpApplication) {
	before := app.edited(t, map[string]string{middlewareLine: "", inboxLine: ""})
	busWide := app.edited(t, map[string]string{documentedMiddleware: "doctrine_transaction"})
	statusStored := outcome{work: []string{"status"}, failure: "warehouse is closed"}
	statusLost := outcome{failure: "warehouse is closed"}
	for name, test := range map[string]struct {
		commands      []string
		want, busWide outcome
	}{
		"request sends and never flushes": {
			[]string{"app call changeWithoutFlushAndSend"},
			outcome{work: []string{"original"}, waiting: 1},
			outcome{work: []string{"changed"}, waiting: 1},
		},
		"preUpdate listener sends": {
			[]string{"app call sendFromPreUpdate"},
			outcome{work: []string{"changed"}, waiting: 1},
			outcome{work: []string{"original"}, failure: "recurses"},
		},
		"postFlush listener sends": {
			[]string{"app call sendFromPostFlush"},
			outcome{work: []string{"changed"}, waiting: 1},
			outcome{work: []string{"changed"}, failure: "recurses"},
		},
		"follow-up through a broker": {
			[]string{"app send followUpThroughBroker plain", consume},
			outcome{work: []string{"shipped", "followed up"}},
			outcome{work: []string{"shipped", "followed up too early"}},
		},
		"status without a transport": {[]string{"app dispatch saveStatusAndThrow"}, statusStored, statusLost},
		"status on sync":             {[]string{"app send saveStatusAndThrow sync"}, statusStored, statusLost},
		"status on an unlisted transport": {
			[]string{"app send saveStatusAndThrow plain", consume},
			outcome{work: []string{"status"}, failure: "warehouse is closed", waiting: 1},
			outcome{failure: "warehouse is closed", waiting: 1},
		},
	} {
		before.check(t, name+", before", test.commands, test.want)
		app.check(t, name+", after", test.commands, test.want)
		busWide.check(t, name+", bus-wide", test.commands, test.busWide)
	}
}

func testWrapsListedTransport(t *testing.T, app phpApplication) {
	const sendToTwoHandlers = "app send shipWithSecondHandler async"
	bothHandlersOnce := outcome{work: []string{"shipped", "billed"}, records: 1, failure: "second handler"}

	app.check(t, "duplicate", []string{sendOrder, sendOrder, consume}, outcome{work: []string{"shipped"}, records: 1})
	app.check(t, "retry runs both handlers", []string{sendToTwoHandlers, consume, retryFailed}, bothHandlersOnce)
	app.check(t, "retry of a duplicate", []string{sendToTwoHandlers, sendToTwoHandlers, consume, retryFailed}, bothHandlersOnce)

	// Without Symfony's default middleware, no second ReceivedStamp names the original transport.
	bare := app.edited(t, map[string]string{
		middlewareLine: "default_middleware: false\n        middleware: [" + documentedMiddleware + ", handle_message]",
		inboxLine:      "",
	})
	bare.check(t, "only the failure stamp names the transport",
		[]string{"app send saveStatusAndThrow async", consume, "messenger:consume failed --limit=1"},
		outcome{failure: "warehouse is closed", waiting: 1})

	// These are examples and remedies from the page's tables.
	app.check(t, "duplicate key in transactional", []string{"app send catchDuplicateKeyOfTransactional async", consume},
		outcome{work: []string{"shipped"}, records: 1})
	app.check(t, "follow-up through a broker", []string{"app send followUpThroughBroker async", consume},
		outcome{work: []string{"shipped", "followed up too early"}, records: 1})
	app.check(t, "follow-up through Doctrine", []string{"app send followUpThroughDoctrine async", consume},
		outcome{work: []string{"shipped", "followed up"}, records: 2})
}

// The first message fails and stores nothing. The same worker then handles the next one.
func testRecoversFromHandler(t *testing.T, app phpApplication) {
	for method, failure := range map[string]string{
		"saveStatusAndThrow":           "warehouse is closed",
		"catchDuplicateKey":            "SQLSTATE[25P02]",
		"leaveTransactionOpen":         "left a transaction open",
		"leaveTransactionOpenAndThrow": "warehouse is closed",
		"closeConnection":              "ended the inbox transaction",
		"loseConnection":               "connection",
		"loseConnectionAndThrow":       "warehouse is closed",
	} {
		app.check(t, method, []string{"app send " + method + " async", sendOrder, consume},
			outcome{work: []string{"shipped"}, records: 1, failure: failure, waiting: 1})
	}
}

func testDependsOnConfiguration(t *testing.T, app phpApplication) {
	const pingAndClose = "doctrine_ping_connection, doctrine_close_connection"
	withMiddleware := func(list string) phpApplication {
		return app.edited(t, map[string]string{documentedMiddleware: list})
	}
	withMiddleware(pingAndClose+", "+documentedMiddleware).check(t, "ping and close come first",
		[]string{sendOrder, sendOrder, consume}, outcome{work: []string{"shipped"}, records: 1})
	withMiddleware(documentedMiddleware+", "+pingAndClose).check(t, "ping and close come last",
		[]string{sendOrder, consume}, outcome{failure: "ended the inbox transaction", waiting: 1})
	withMiddleware("{inbox_transaction: [plain]}").check(t, "inbox transport is not listed",
		[]string{sendOrder, consume}, outcome{failure: "database transaction", waiting: 1})
}

// The test reads the envelope, because the worker's use of NoAutoAckStamp differs between patch releases.
func TestInboxTransaction_RethrowsIncomingEnvelopeWithBatchStamps(t *testing.T) {
	t.Parallel()
	url := phpApplication{postgres: pgtest.Run(t, pgtest.Options{})}.newDatabase(t)
	for scenario, want := range map[string]string{
		"batch":  "BatchItem: AckStamp NoAutoAckStamp ReceivedStamp",
		"nested": "BatchItem: AckStamp ReceivedStamp",
		"stale":  "BatchItem: AckStamp ReceivedStamp",
	} {
		php := exec.CommandContext(t.Context(), "php", "testdata/workers/rethrow.php", scenario)
		php.Env = append(os.Environ(), "DATABASE_URL="+url)
		output, err := php.CombinedOutput()
		must.Equal(t, string(output), want, scenario)
		must.Succeed(t, err)
	}
}

// After the split, a duplicate order is skipped, and the messages that stay on async are handled as before.
func TestSplitGuide_ProtectsOnlyMovedMessages(t *testing.T) {
	t.Parallel()
	const placeOrder = "app call placeOrder"
	work := search(t, "bin/console (messenger:consume .*)", splitGuide)[0].text + " --sleep=0"
	servers := phpApplication{postgres: pgtest.Run(t, pgtest.Options{}), redis: brokers.RunRedis(t)}
	split := func(transports string) phpApplication {
		app := servers
		app.dir = splitApplication(t)
		mergeConfig(t, app.dir, "framework: {messenger: {transports: {"+transports+"}}}")
		return app
	}
	rabbitMQ := brokers.Run(t, brokers.StartRabbitMQ)
	// With confirmations, a message is in its queue before the worker starts.
	dsn := "dsn: '" + rabbitMQ.URL() + "%2f/messages?confirm_timeout=60'"
	onRabbitMQ := func(options string) phpApplication {
		return split("async: {" + dsn + "}, orders: {" + dsn + ", " + options + "}")
	}

	for name, app := range map[string]phpApplication{
		"Doctrine": split(""),
		"RabbitMQ": onRabbitMQ(search(t, "`(options: .*?)`", splitGuide)[0].text),
	} {
		app.check(t, name+", duplicate order", []string{work, placeOrder, placeOrder, work},
			outcome{work: []string{"ordered"}, records: 1})
		app.check(t, name+", batch", []string{"app send-batch async", work},
			outcome{work: slices.Repeat([]string{"item"}, 10)})
		app.check(t, name+", second handler fails", []string{"app send shipWithSecondHandler async", work},
			outcome{work: []string{"shipped"}, failure: "second handler", waiting: 1})
	}

	// These are mistakes that the guide's check reveals. A first run of the worker declares the queues.
	twice := outcome{work: []string{"ordered", "ordered"}, records: 1}
	onRabbitMQ("options: {queues: {orders: ~}}").check(t, "shared exchange", []string{work, placeOrder, work}, twice)

	app := split("")
	mergeConfig(t, app.dir, `framework: {messenger: {routing: {App\AsyncMessage: async}}}`)
	app.check(t, "route of an interface", []string{placeOrder, work}, twice)
}

// A copy of an order waits in the old stream for longer than the period. Its retry must be skipped.
func TestMoveGuide_RetryFromOldQueueIsSkipped(t *testing.T) {
	t.Parallel()
	const sendToTwoHandlers = "app send shipWithSecondHandler async" // It fails only the first time.
	app := phpApplication{postgres: pgtest.Run(t, pgtest.Options{}), redis: brokers.RunRedis(t)}
	stream := app.redis.URL() + "/failed?delete_after_ack=true" // the default since Symfony 6
	url := app.newDatabase(t)
	before := app.edited(t, map[string]string{"doctrine://default?queue_name=failed": stream})
	for _, text := range []string{sendToTwoHandlers, sendToTwoHandlers, consume} {
		before.console(t, url, text)
	}
	pgtest.ExecuteAt(t, url, symfony.InboxIndex, "INSERT INTO messenger_inbox VALUES ('async', 'not needed', now())",
		"UPDATE messenger_inbox SET handled_at = now() - interval '40 days'")

	transports := search(t, "(?s)    transports:\n(      dead:.*?)```", moveGuide)[0].text
	after := app.edited(t, map[string]string{"failure_transport: failed": "failure_transport: dead"})
	editConfig(t, after.dir, "      failed: 'doctrine://default?queue_name=failed'\n", transports)
	editConfig(t, after.dir, "redis://localhost:6379/failed", stream)
	cron := leasedInbox{url: url, dir: after.dir, terminal: newShell(t, after.dir)}
	cron.terminal.run(t, command{text: "export INBOX_DATABASE_URL='" + url + "' INBOX_QUEUE_FAILED_URL='" + stream + "'"})
	fragment := search(t, fragmentBlock, moveGuide)[0].text
	cron.use(t, completeFragment(t, fragment+"  retention: {applicationPeriod: 365d, period: 30d}"), "orders")
	for range 3 {
		cron.prune(t)
		backdate.Leases(t, url, 3*24*time.Hour)
	}
	must.Equal(t, cron.records(t), 1, "records after the hold")

	after.console(t, url, search(t, "bin/console (messenger:failed:retry .*)", moveGuide)[0].text+" --force")
	must.Equal(t, pgtest.ValueAt[string](t, url, "SELECT string_agg(result, ' ' ORDER BY id) FROM work"), "shipped billed")
	messages := app.redis.Client()
	must.Cleanup(t, messages.Close)
	must.Equal(t, must.Get(messages.XLen(t.Context(), "failed").Result()).Or(t), 0, "messages in the old stream")
}

// outcome is the state after a scenario.
type outcome struct {
	// work lists the results that the application has stored, in order.
	work []string
	// records counts the inbox records.
	records int
	// waiting counts the messages in the Doctrine queues, including the failure queue.
	waiting int
	// failure is a part of each error that was thrown. If it is empty, there was no error.
	failure string
}

// phpApplication is the prepared application with the code of testdata/workers.
type phpApplication struct {
	postgres *pgtest.Server
	redis    *brokers.Redis
	dir      string
}

// edited returns a new application on the same servers. Each value replaces its key in the page's messenger.yaml.
func (a phpApplication) edited(t *testing.T, replacements map[string]string) phpApplication {
	t.Helper()
	edited := phpApplication{postgres: a.postgres, redis: a.redis, dir: preparedApplication(t)}
	for before, after := range replacements {
		editConfig(t, edited.dir, before, after)
	}
	return edited
}

// newDatabase returns the URL of a database with the application's tables.
func (a phpApplication) newDatabase(t *testing.T) string {
	t.Helper()
	url := a.postgres.NewDatabase(t)
	pgtest.ExecuteAt(t, url, symfony.InboxTable, symfony.MessagesTable,
		"CREATE TABLE work (id serial PRIMARY KEY, result text NOT NULL)", "CREATE SEQUENCE attempts")
	return url
}

var failureLine = regexp.MustCompile(`(?m)^Failure: .*`)

// check runs console commands in a subtest, with a new database.
func (a phpApplication) check(t *testing.T, name string, commands []string, want outcome) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		url := a.newDatabase(t)
		db := pgtest.Connect(t, url)
		var failures []string
		for _, text := range commands {
			failures = append(failures, failureLine.FindAllString(a.console(t, url, text), -1)...)
			// Doctrine delivers the messages of one second in any order.
			pgtest.Execute(t, db, "UPDATE messenger_messages SET available_at = to_timestamp(id)")
		}
		must.EqualList(t, pgtest.Values[string](t, db, "SELECT result FROM work ORDER BY id"), want.work, "work")
		must.Equal(t, pgtest.Value[int](t, db, "SELECT count(*) FROM messenger_inbox"), want.records, "records")
		must.Equal(t, pgtest.Value[int](t, db, "SELECT count(*) FROM messenger_messages"), want.waiting, "waiting messages")
		must.Equal(t, len(failures) > 0, want.failure != "", "has failures:", failures)
		for _, failure := range failures {
			must.Contain(t, failure, want.failure)
		}
	})
}

// console runs a command that must succeed, and returns its output.
func (a phpApplication) console(t *testing.T, databaseURL, text string) string {
	t.Helper()
	script := must.Get(filepath.Abs("testdata/workers/console.php")).Or(t)
	php := exec.CommandContext(t.Context(), "php", append([]string{script}, strings.Fields(text)...)...)
	php.Dir = a.dir
	php.Env = append(os.Environ(), "DATABASE_URL="+databaseURL, "BROKER_DSN="+a.redis.URL()+"/"+pgtest.DatabaseOf(t, databaseURL))
	output, err := php.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", text, err, output)
	}
	return string(output)
}
