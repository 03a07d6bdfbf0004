package importer

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/test/support/must"
)

// Messages returns the TODOs and the notes.
func (r *Result) Messages() string { return strings.Join(append(r.Todos(), r.Notes()), "\n") }

func load(t *testing.T, transports string, more ...string) *messenger.Configuration {
	t.Helper()
	content := "messenger: {transports: {" + transports + "}}\n" + strings.Join(more, "\n")
	return must.Get(messenger.Load([]messenger.Source{{Name: "m.yaml", Content: []byte(content)}}, messenger.Options{})).Or(t)
}

func render(t *testing.T, config *messenger.Configuration, options Options) (*Result, string) {
	t.Helper()
	result := must.Get(Import(config, options)).Or(t)
	return result, string(must.Get(result.Manifest()).Or(t))
}

func TestImport_ConvertsOptions(t *testing.T) {
	for _, test := range []struct{ dsn, options, want string }{
		{"doctrine://default", "redeliver_timeout: 3600", ""},
		{"doctrine://default", "check_delayed_interval: 5000", ""},
		{"doctrine://default", "check_delayed_interval: 90000", "checkDelayedInterval: 1m30s"},
		{"doctrine://default", "get_notify_timeout: 300000", "checkDelayedInterval: 6m"},
		{"doctrine://default", "check_delayed_interval: 5000, get_notify_timeout: 5000", "checkDelayedInterval: 10s"},
		{"doctrine://default", "use_notify: false, get_notify_timeout: 90000", "checkDelayedInterval: 0s"},
		{"doctrine://default", "use_notify: 'false'", ""},
		{"doctrine://default?use_notify=0", "", ""},
		{"sqs://default/q", "retry_delay: 600", ""},
		{"sqs://default/q", "visibility_timeout: 60, retry_delay: 600", "visibilityTimeout: 1m"},
		{"sqs://default/q", "visibility_timeout: 60, retry_delay: 600, delete_on_rejection: false", "visibilityTimeout: 11m"},
		{"sqs://default/q", "retry_delay: 600, delete_on_rejection: '%env(bool:A)%'", "visibilityTimeout: 12h10m"},
		{"sync://", "", ""},
		{"sync://", "retry: true", "maxRetries: 3"},
	} {
		_, text := render(t, load(t, "a: {dsn: '"+test.dsn+"', options: {"+test.options+"}}"), Options{})
		must.Contain(t, text, test.want+"\n")
		must.Equal(t, strings.Contains(text, "redelivery:"), test.want != "", text)
	}
}

// The operator reads no setting from a DSN, so a setting that the manifest lacks shortens the window.
func TestImport_CopiesWindowSettingsOfDSN(t *testing.T) {
	for _, test := range []struct{ dsn, query, field, want string }{
		{"doctrine://default", "redeliver_timeout=7200", "redeliverTimeout", "2h"},
		{"doctrine://default", "check_delayed_interval=300000", "checkDelayedInterval", "5m"},
		{"redis://h/a", "redeliver_timeout=7200", "redeliverTimeout", "2h"},
		{"redis://h/a", "claim_interval=300000", "claimInterval", "5m"},
		{"amqp://h", "heartbeat=30", "heartbeat", "30s"},
		{"amqp://h", "queues[q][arguments][x-consumer-timeout]=21600000", "consumerTimeout", "6h"},
	} {
		config := load(t, "a: {inbox: true, dsn: '"+test.dsn+"?"+test.query+"'}")
		result, text := render(t, config, Options{})
		must.Contain(t, text, test.field+": "+test.want+"\n")
		must.EqualList(t, must.Get(Compare(config, &v1alpha1.MessagingInbox{Spec: *result.Spec})).Or(t), nil, test.query)

		shorter := strings.Replace(text, test.field+": "+test.want, test.field+": 1s", 1)
		stale := must.Get(manifest.Parse("m", []byte(shorter))).Or(t)[0]
		want := Difference{Transport: "a", Field: "redelivery." + test.field, Configured: test.want, Declared: "1s"}
		must.EqualList(t, must.Get(Compare(config, stale)).Or(t), []Difference{want})
	}
}

func TestImport_AsksForUnknownConsumerTimeout(t *testing.T) {
	config := load(t, "a: {dsn: 'amqp://h', inbox: true, options: {queues: {q: {arguments: '%env(json:A)%'}}}}")
	result, _ := render(t, config, Options{})
	must.Contain(t, result.Messages(), "redelivery.consumerTimeout")
}

func TestImport_WritesQueueForDoctrineAndScannedRedisQueues(t *testing.T) {
	config := load(t, `async: {dsn: 'amqp://h/%2f/async', inbox: true, outbox: out, failure_transport: failed},
		mail: {dsn: 'doctrine://default?queue_name=mails', failure_transport: dead}, dead: 'amqp://h/%2f/dead',
		out: 'redis://h/waiting', failed: 'redis://h/failures', events: 'redis://other/%env(STREAM)%',
		cache: {dsn: 'redis://h/cache', options: {dbindex: 2}}`)
	result, _ := render(t, config, Options{Namespace: "shop"})
	var queues []string
	for _, transport := range result.Spec.Transports {
		if transport.Queue != nil {
			queues = append(queues, string(transport.Name)+"="+transport.Queue.Name)
		}
	}
	must.EqualList(t, queues, []string{"mail=mails", "out=waiting", "failed=failures"})
	must.Equal(t, strings.Count(result.Messages(), "kubectl create secret"), 2, result.Messages())
	must.Equal(t, strings.Contains(result.Messages(), "cache"), false, result.Messages())
}

// withFailureQueue returns a configuration whose second transport is a failure transport with this DSN.
func TestImport_ScansOtherDatabaseOnlyIfItHasFailureQueue(t *testing.T) {
	for failedConnection, wantScan := range map[string]bool{"default": false, "legacy": true} {
		config := load(t, "a: {dsn: 'amqp://h', inbox: true, failure_transport: failed}, reports: 'doctrine://legacy', "+
			"failed: 'doctrine://"+failedConnection+"?queue_name=failed'")
		result, text := render(t, config, Options{})
		must.Equal(t, strings.Contains(text, "scan: false"), !wantScan, text)
		must.Equal(t, strings.Contains(result.Messages(), "INBOX_QUEUE_REPORTS_URL"), wantScan, result.Messages())
		must.Equal(t, strings.Contains(result.secretCommands(), "database-2"), wantScan, result.secretCommands())
		for _, scan := range []bool{false, true} {
			result.Spec.Transports[1].Scan = &scan
			must.EqualList(t, must.Get(Compare(config, &v1alpha1.MessagingInbox{Spec: *result.Spec})).Or(t), nil, "scan", scan)
		}
	}
}

func TestImport_KeepsOldFailureQueueThatNamesItself(t *testing.T) {
	for _, old := range []string{"redis://h/failed", "doctrine://legacy"} {
		result, text := render(t, load(t, "a: {dsn: 'amqp://h', inbox: true, failure_transport: dead}, dead: 'doctrine://default', "+
			"failed: {dsn: '"+old+"', failure_transport: failed}"), Options{})
		must.Equal(t, len(policy.ScannedTransports(result.Spec)), 2, text)
		must.Equal(t, strings.Contains(result.Messages(), "Set failure_transport"), false, result.Messages())
	}
}

func TestCompare_RequiresScanOfOldFailureQueue(t *testing.T) {
	for _, old := range []string{"redis://h/failed", "doctrine://legacy"} {
		config := load(t, "failed: {dsn: '"+old+"', failure_transport: failed}, "+
			"a: {dsn: 'amqp://h', inbox: true, failure_transport: dead}, dead: 'doctrine://default'")
		for field, edit := range map[string]func(*v1alpha1.Transport){
			"scan":                 func(failed *v1alpha1.Transport) { failed.Scan = new(false) },
			"queue.secretRef.name": func(failed *v1alpha1.Transport) { failed.Queue = nil },
		} {
			result, _ := render(t, config, Options{})
			edit(&result.Spec.Transports[0])
			differences := must.Get(Compare(config, &v1alpha1.MessagingInbox{Spec: *result.Spec})).Or(t)
			must.Equal(t, len(differences), 1, old, field)
			must.Equal(t, differences[0].Field, field, old)
		}
	}
}

func withFailureQueue(t *testing.T, dsn string) *messenger.Configuration {
	t.Helper()
	return load(t, "a: {dsn: 'amqp://h', inbox: true, failure_transport: f}, f: '"+dsn+"'")
}

func TestImport_IsIndependentOfRedisPassword(t *testing.T) {
	for _, form := range []string{
		"redis://PASSWORD@h/s", "redis://app:PASSWORD@h/s", "redis:PASSWORD@/redis.sock?stream=s",
		"redis:PASSWORD@?host[h:26379]&sentinel=m&stream=s", "redis://h/s?auth[]=app&auth[]=PASSWORD",
	} {
		output := func(password string) string {
			result, text := render(t, withFailureQueue(t, strings.ReplaceAll(form, "PASSWORD", password)), Options{})
			return text + result.Messages()
		}
		for _, password := range []string{"a/b/c/d", "1/b/c/d", "a?b", "a#b"} {
			must.Equal(t, output(password), output("hunter2"), form, password)
		}
	}
}

func TestImport_TakesStreamFromEachFormOfRedisDSN(t *testing.T) {
	for dsn, want := range map[string]string{
		"redis://h/":                                                   "messages",
		"redis://h:6379/orders?auth=a@b/c":                             "orders",
		"rediss://user:password@h:6380/tls/app/worker":                 "tls",
		"redis:///run/redis.sock?stream=socket":                        "socket",
		"redis://a:6379/cluster,redis://b:6379/cluster,c:6379/cluster": "cluster",
		"redis:?host[a:26379]&sentinel_master=main&stream=sentinel":    "sentinel",
	} {
		result, _ := render(t, withFailureQueue(t, dsn), Options{})
		must.Equal(t, result.Spec.Transports[1].Queue.Name, want, dsn)
	}
}

func TestImport_AssertsAbsenceOnlyIfComplete(t *testing.T) {
	for _, transports := range []string{
		"a: {dsn: 'doctrine://default', inbox: true}",
		"a: {dsn: 'amqp://h', inbox: true, outbox: o, failure_transport: f}, o: 'redis://h/o', f: 'redis://h/f'",
	} {
		for _, complete := range []bool{false, true} {
			config := load(t, transports)
			config.Complete = complete
			result, text := render(t, config, Options{})
			must.Equal(t, result.Spec.DiscardsFailedMessages, complete, text)
			must.Equal(t, policy.Requirement(result.Spec).Bounded, complete, text)
			must.Equal(t, strings.Contains(text, "TODO"), !complete, text)
			must.Equal(t, strings.Contains(text, "set spec.discardsFailedMessages: true"), !complete, text)
		}
	}
}

func TestImport_BlocksPruningUntilTodoIsDone(t *testing.T) {
	for failed, field := range map[string]string{
		"'kafka://h'":      "window",
		"'amqp://h'":       "maxAge",
		"'doctrine://old'": "maxAge",
		"{dsn: 'redis://h', options: {dbindex: 2}}": "maxAge",
	} {
		config := load(t, "a: {dsn: 'doctrine://default', inbox: true, failure_transport: f}, unrelated: 'kafka://x', f: "+failed,
			"doctrine: {dbal: {connections: {default: ~, old: {url: 'mysql://db'}}}}")
		result, text := render(t, config, Options{})
		must.Contain(t, text, "Set redelivery."+field)
		must.Equal(t, strings.Count(text, "TODO"), 1, text)
		must.Equal(t, policy.Requirement(result.Spec).Bounded, false, text)
	}
}

func TestImport_AcceptsAnyRetriesOfScannedFailureTransport(t *testing.T) {
	for strategy, want := range map[string]string{
		"{max_retries: 20}":                      "maxRetries: 20\n",
		"{max_retries: 9999}":                    "maxRetries: 9999\n",
		"{max_retries: 9999999}":                 "maxRetries: 1000000\n",
		"{max_retries: 9223372036854775807}":     "maxRetries: 1000000\n",
		"{max_retries: !php/const PHP_INT_MAX }": "maxRetries: 1000000\n",
		"app.retry":                              "service: app.retry\n",
	} {
		config := load(t, "a: {dsn: 'doctrine://default', inbox: true, failure_transport: f}, "+
			"f: {dsn: 'doctrine://default?queue_name=failed', retry_strategy: "+strategy+"}")
		result, text := render(t, config, Options{})
		must.Contain(t, text, want)
		must.Equal(t, strings.Contains(text, "TODO") || strings.Contains(result.Messages(), "max_retries"), false, text)
		required, _ := policy.Requirement(result.Spec).Recommended(10, 0)
		must.Equal(t, required, 56*time.Hour, strategy)
		inbox := must.Get(manifest.Parse("m", []byte(text))).Or(t)[0]
		must.EqualList(t, must.Get(Compare(config, inbox)).Or(t), nil, strategy)
	}
}

func TestImport_ReportsUnstatedRetriesOfWorkQueue(t *testing.T) {
	for strategy, want := range map[string]string{
		"{max_retries: 9999999}": "only 1000000 retries",
		"app.retry":              "Set redelivery.retryStrategy.maxTotal",
	} {
		config := load(t, "a: {dsn: 'doctrine://default', inbox: true, failure_transport: f, retry_strategy: "+strategy+"}, "+
			"f: 'doctrine://default?queue_name=failed'")
		result, text := render(t, config, Options{})
		must.Contain(t, result.Messages(), want)
		must.Equal(t, policy.Requirement(result.Spec).Bounded, false, text)
	}
}

func TestImport_SuspendsPruningIfFilesAreUnread(t *testing.T) {
	for _, unread := range [][]string{nil, {"messenger.php"}} {
		config := load(t, "a: {dsn: 'doctrine://default', inbox: true, failure_transport: f}, f: 'redis://h/f'")
		config.Unread = unread
		_, text := render(t, config, Options{})
		must.Equal(t, must.Get(manifest.Parse("m", []byte(text))).Or(t)[0].Spec.Pruning.Suspend, unread != nil, text)
	}
}

func TestImport_CommentsOnCodeWithoutSuspending(t *testing.T) {
	config := load(t, "a: {dsn: 'doctrine://default', inbox: true, failure_transport: f}, f: 'redis://h/f'")
	plain, _ := render(t, config, Options{})
	config.Code.BatchHandlers = []messenger.Position{{File: "src/A\nkind: Secret\xff.php", Line: 3}}
	config.Code.AfterCurrentBus = []messenger.Position{{File: "src/B.php"}, {File: "src/C.php"}, {File: "src/D.php"}}
	result, text := render(t, config, Options{})
	must.Contain(t, text, "# src/A kind: Secret", "uses BatchHandlerInterface.", "batchHandlers: true",
		"# src/B.php and 2 other files use DispatchAfterCurrentBusStamp.", "# Remove the stamp, or send", "dispatchesAfterCurrentBus")
	must.Equal(t, reflect.DeepEqual(result.Spec, plain.Spec), true, text)
}

func TestImport_OffersPeriodOnlyAsComment(t *testing.T) {
	const (
		year    = "inbox: {retention: 31536000}"
		scanned = "'doctrine://default?queue_name=failed'"
		slow    = ", retry_strategy: {max_retries: 1, delay: 3456000000, jitter: 0}" // 40 days
	)
	for name, test := range map[string]struct{ settings, failed, want string }{
		"a year":               {year, scanned, "30d"},
		"long window":          {year + slow, scanned, "47d"},
		"just below default":   {"inbox: {retention: 2613601}", scanned, "30d"},
		"equal to default":     {"inbox: {retention: 2613600}", scanned, ""}, // 30 days and 6 hours
		"window above default": {"inbox: {retention: 3888000}" + slow, scanned, ""},
		"seven days":           {"inbox: true" + slow, scanned, ""},
		"unbounded":            {year, "'amqp://h'", ""},
		"replay window to set": {year, "{dsn: 'redis://h/f', options: {delete_after_ack: false}}", ""},
	} {
		config := load(t, "a: {dsn: 'doctrine://default', failure_transport: f, "+test.settings+"}, f: "+test.failed)
		result, text := render(t, config, Options{})
		must.Equal(t, result.Spec.Retention.Period, nil, name)
		must.Equal(t, strings.Contains(result.Messages(), "period"), false, name)
		if test.want == "" {
			must.Equal(t, strings.Contains(text, "period:"), false, name, text)
			continue
		}
		must.Contain(t, text, "\n    #period: "+test.want+"\n    "+periodConditions+"\n  transports:\n")

		accepted := must.Get(manifest.Parse("m", []byte(strings.Replace(text, "#period", "period", 1)))).Or(t)[0]
		spec := &accepted.Spec
		must.Equal(t, policy.Period(spec), must.Get(v1alpha1.ParseDuration(test.want)).Or(t), name)
		must.Equal(t, policy.RetentionSafe(spec, policy.Requirement(spec)).Reason, v1alpha1.ReasonSucceeded, name)
		must.EqualList(t, must.Get(Compare(config, accepted)).Or(t), nil, name)
	}
}

func TestImport_AlwaysWritesApplicationPeriod(t *testing.T) {
	for inbox, want := range map[string]string{"true": "7d", "false": "7d", "{retention: 31536000}": "365d"} {
		_, text := render(t, load(t, "a: {dsn: 'amqp://h', inbox: "+inbox+"}"), Options{})
		must.Contain(t, text, "\n    applicationPeriod: "+want+"\n")
	}
}

func TestImport_PrunesAtLongestRetention(t *testing.T) {
	const year = "{retention: 31536000}"
	for _, test := range []struct{ mail, failed, shorter, applicationPeriod string }{
		{"true", "false", "mail", "7d"},
		{"{retention: 7776000}", "false", "mail", "90d"},
		{year, "true", "failed", "7d"},
		{"{retention: 7776000}", "true", "mail failed", "7d"},
	} {
		config := load(t, "async: {dsn: 'amqp://h', failure_transport: failed, inbox: "+year+"}, "+
			"mail: {dsn: 'amqp://h/%2f/mail', failure_transport: failed, inbox: "+test.mail+"}, "+
			"failed: {dsn: 'doctrine://default', inbox: "+test.failed+"}")
		result, text := render(t, config, Options{})
		must.Contain(t, text, "\n    applicationPeriod: "+test.applicationPeriod+"\n    period: 365d\n")
		for _, unwanted := range []string{"#period", "suspend", "recommend"} {
			must.Equal(t, strings.Contains(text, unwanted), false, text)
		}
		for _, name := range []string{"mail", "async", "failed"} {
			isNamed := strings.Contains(result.Messages(), name+`" keeps records for only`)
			must.Equal(t, isNamed, strings.Contains(test.shorter, name), result.Messages())
		}
		must.Contain(t, result.Messages(), `Give it the same retention as "async": 31536000 seconds`)
	}
}

func TestImport_RequiresReplayWindow(t *testing.T) {
	for _, transport := range []string{
		"dsn: 'redis://h', options: {delete_after_ack: false}",
		"dsn: 'redis://h?delete_after_reject=0'",
		"dsn: 'amqp://h?queues[q][arguments][x-dead-letter-exchange]=dead'",
	} {
		_, text := render(t, load(t, "a: {inbox: true, "+transport+"}"), Options{})
		must.Get(manifest.Parse("m", []byte(text))).Fails(t, "replayWindow")
		must.Get(manifest.Parse("m", []byte(strings.Replace(text, "replayWindow: TODO", "replayWindow: 0s", 1)))).Or(t)
	}
}

func TestImport_SharesSecretsPerBroker(t *testing.T) {
	config := load(t, `a: {dsn: 'amqp://u:S3cr3t@h/%2f/a', outbox: 'redis://S3cr3t@h/a'},
		b: {dsn: 'amqp://h/%2f/b', outbox: 'redis://h:6379/b/group'}, c: {dsn: 'amqp://h/%2f/c', outbox: 'redis://other/c'},
		d: {dsn: 'doctrine://ledger', outbox: 'redis://h/d?dbindex=1'}`)
	result, text := render(t, config, Options{Name: "s", Namespace: "shop"})
	var names []string
	for _, transport := range result.Spec.Transports {
		if transport.Queue != nil {
			names = append(names, transport.Queue.SecretRef.Name)
		}
	}
	must.Equal(t, strings.Join(names, " "), "s-redis s-redis s-redis-2 s-database-2 s-redis-3")
	must.Equal(t, strings.Count(result.Messages(), "kubectl create secret"), 5)
	must.Equal(t, strings.Contains(text+result.Messages(), "S3cr3t"), false, "the password is printed")
}

func TestImport_MentionsKubectlOnlyWithSecretOrNamespace(t *testing.T) {
	config := load(t, `async: {dsn: 'doctrine://default', inbox: true, failure_transport: failed-mail},
		failed-mail: 'redis://S3cr3t@h/failed', events: 'redis://S3cr3t@h/events'`)
	for _, options := range []Options{{Secret: "shop-env"}, {Namespace: "shop"}} {
		result, _ := render(t, config, options)
		must.Contain(t, result.Messages(), "kubectl create secret")
		must.Equal(t, strings.Contains(result.Messages(), "INBOX_"), false, result.Messages())
	}

	result, _ := render(t, config, Options{})
	must.Contain(t, result.Messages(), `--secret.
  INBOX_QUEUE_FAILED_MAIL_URL='<the DSN of failed-mail>'
`)
	for _, unwanted := range []string{"kubectl", "Secret", "S3cr3t", "EVENTS"} {
		must.Equal(t, strings.Contains(result.Messages(), unwanted), false, unwanted)
	}
}

func TestImport_SelectsInbox(t *testing.T) {
	config := load(t, `a: {dsn: 'amqp://h', inbox: true},
		b: {dsn: 'amqp://h', inbox: {connection: ledger, table_name: Books.Inbox, retention: 259200}}`,
		"doctrine: {dbal: {connections: {default: ~, ledger: {url: '%env(resolve:LEDGER_URL)%'}}}}")
	must.Get(Import(config, Options{})).Fails(t, "--transport")
	result, text := render(t, config, Options{Transport: "b", Secret: "env"})
	must.Contain(t, text, "key: LEDGER_URL", "schema: books", "name: inbox", "applicationPeriod: 3d")
	must.EqualList(t, []bool{result.Spec.Transports[0].HasInbox(), result.Spec.Transports[1].HasInbox()}, []bool{false, true})
	resources := must.Get(manifest.Parse("m", []byte(text))).Or(t)
	must.EqualList(t, must.Get(Compare(config, resources[0])).Or(t), nil)
}

// Without the key, the operator would manage a table in the database of DATABASE_URL.
func TestImport_AsksForKeyOfUnknownConnection(t *testing.T) {
	for _, test := range []struct {
		connection, key string
		asks            bool
	}{{"ledger", "", true}, {"ledger", "LEDGER_URL", false}, {"default", "", false}} {
		config := load(t, "a: {dsn: 'amqp://h', inbox: {connection: "+test.connection+"}}")
		result, _ := render(t, config, Options{Secret: "env", SecretKey: test.key})
		must.Equal(t, strings.Contains(result.Messages(), "--secret-key"), test.asks, test)
		must.Equal(t, result.Spec.Database.SecretRef.Key, test.key)
	}
}

func TestImport_AllowsFallbackOnlyForApplicationURL(t *testing.T) {
	for connection, wantKey := range map[string]string{"default": "", "ledger": "url"} {
		result, _ := render(t, load(t, "a: {dsn: 'amqp://h', inbox: {connection: "+connection+"}}"), Options{})
		must.Equal(t, result.Spec.Database.SecretRef.Key, wantKey, connection)
		must.Equal(t, strings.Contains(result.Messages(), "INBOX_DATABASE_URL="), wantKey != "", connection)
	}
}

func TestImport_QuotesNames(t *testing.T) {
	for _, name := range []string{"a', spec: {kind: Secret}", "# comment", "yes", "n", "1e3"} {
		result, _ := render(t, load(t, `"`+name+`": 'sync://'`), Options{})
		must.Equal(t, string(result.Spec.Transports[0].Name), name)
	}
}

func TestImport_RejectsUnknownAndInvalidValues(t *testing.T) {
	for transports, want := range map[string]string{
		"a: '%env(DSN)%', b: '%env(DSN)%?queue_name=b'":                     "--set-env DSN=VALUE",
		"a: '%acme.dsn%', b: '%S3cr3t%'":                                    "debug:config",
		"a: {dsn: 'amqp://h', inbox: {retention: !php/const A }}":           "retention is unknown",
		"a: {dsn: 'doctrine://default', options: {table_name: '%env(T)%'}}": "--set-env T=VALUE",
		"a: {dsn: 'amqp://h', outbox: 'redis://h/%env(STREAM)%'}":           "--set-env STREAM=VALUE",
		"a: 'redis://h/a?claim_interval=%env(C)%'":                          "--set-env C=VALUE",
		"a: 'sync://?failure_transport=%env(F)%'":                           "--set-env F=VALUE",
		"a: 'doctrine://default?redeliver_timeout=S3cr3t'":                  "is not a number",
		"a: {dsn: 'amqp://h', retry_strategy: {max_retries: -1}}":           "is not a number",
		"a: {dsn: 'amqp://h', outbox: a}":                                   "another configured transport",
		"a: {dsn: 'amqp://h', failure_transport: b}":                        "another configured transport",
		"a: 'S3cr3t'":                     "is not a DSN",
		"messaginginbox.drill: 'sync://'": "reserved",
	} {
		_, err := Import(load(t, transports), Options{})
		must.Fail(t, err, want)
		must.Equal(t, strings.Count(err.Error(), want), 1, err)
		must.Equal(t, strings.Contains(err.Error(), "S3cr3t"), false, err)
	}
}

func TestCompare_ReportsUnsafeDifferences(t *testing.T) {
	const amqp, doctrine = "dsn: 'amqp://h?heartbeat=60'", "dsn: 'doctrine://default'"
	for _, test := range []struct{ configured, declared, want string }{
		{amqp, "type: amqp, redelivery: {heartbeat: 60s}", ""},
		{amqp, "type: amqp, redelivery: {heartbeat: 2m}", ""},
		{amqp, "type: amqp, redelivery: {heartbeat: 30s}", "a/redelivery.heartbeat"},
		{"dsn: 'amqp://h'", "type: amqp, redelivery: {heartbeat: 30s}", "a/redelivery.heartbeat"},
		{amqp, "type: doctrine", "a/type"},
		{doctrine, "type: doctrine, inbox: false", "a/inbox"},
		{doctrine, "type: doctrine, redelivery: {retryStrategy: {maxRetries: 4, multiplier: '2.5'}}", ""},
		{doctrine, "type: doctrine, redelivery: {retryStrategy: {maxRetries: 0}}", "a/redelivery.retryStrategy.maxRetries"},
		{doctrine, "type: doctrine, redelivery: {retryStrategy: {maxDelay: 1h}}", "a/redelivery.retryStrategy.maxDelay"},
		{doctrine + ", retry_strategy: {max_delay: 5}", "type: doctrine", ""},
		{doctrine + ", retry_strategy: app.retry", "type: doctrine", "a/redelivery.retryStrategy.service"},
		{doctrine + ", retry_strategy: {jitter: 1}", "type: doctrine", ""}, // accepted by the annotation
		{doctrine + ", outbox: 'redis://h'", "type: doctrine", "a/outbox a.outbox"},
		{doctrine, "type: doctrine}, {name: b, type: amqp", "b"},
		{"dsn: 'doctrine://default?table_name=T'", "type: doctrine", "a/queue.table"},
		{"dsn: 'doctrine://default?table_name=T'", "type: doctrine, queue: {table: app.t}", ""},
		{"dsn: 'doctrine://other'", "type: doctrine", "a/queue.secretRef.name"},
		{"dsn: 'doctrine://other'", "type: doctrine, scan: false", ""},
		{
			doctrine + ", outbox: 'redis://h/new'",
			"type: doctrine, outbox: a.outbox}, {name: a.outbox, type: redis, inbox: false, " +
				"queue: {secretRef: {name: r}, name: old}",
			"a.outbox/queue.name",
		},
		{"dsn: 'redis://h?redeliver_timeout=7200'", "type: redis", "a/redelivery.redeliverTimeout"},
	} {
		resources := must.Get(manifest.Parse("m", []byte(`apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: shop, annotations: {messaginginbox.dev/keep: 'other, a/redelivery.retryStrategy.jitter'}}
spec: {database: {secretRef: {name: db}}, retention: {applicationPeriod: 7d},
  transports: [{name: a, `+test.declared+`}]}`))).Or(t)
		var paths []string
		for _, difference := range must.Get(Compare(load(t, "a: {inbox: true, "+test.configured+"}"), resources[0])).Or(t) {
			paths = append(paths, difference.Path())
			must.Equal(t, difference.Unconfirmed, test.want == "b", difference, "is unconfirmed")
		}
		must.Equal(t, strings.Join(paths, " "), test.want, test.configured, test.declared)
	}
}

func TestCompare_AcceptsOmittedSyncTransportOnlyIfUnconnected(t *testing.T) {
	resource := must.Get(manifest.Parse("m", []byte(`apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: shop}
spec: {database: {secretRef: {name: db}}, retention: {applicationPeriod: 7d},
  transports: [{name: a, type: doctrine}]}`))).Or(t)[0]
	for transports, differs := range map[string]bool{
		"s: 'sync://'": false,
		"s: {dsn: 'sync://', failure_transport: a}":                        false, // unused without the option
		"s: {dsn: 'sync://?failure_transport=true', failure_transport: a}": true,
		"s: {dsn: 'sync://', outbox: a}":                                   true,
		"s: {dsn: 'sync://', inbox: true}":                                 true,
		"s: 'sync://', b: {dsn: 'amqp://h', failure_transport: s}":         true,
		"s: 'sync://', b: {dsn: 'amqp://h', outbox: s}":                    true,
		"s: 'amqp://h'": true,
	} {
		config := load(t, "a: {dsn: 'doctrine://default', inbox: true}, "+transports)
		differences := must.Get(Compare(config, resource)).Or(t)
		must.Equal(t, slices.Contains(differences, Difference{Transport: "s", Configured: "present"}), differs, transports)
	}
}
