package lint

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/symfony/importer"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/test/support/must"
)

const sound = `
messenger:
    identity_stamps: true
    failure_transport: failed
    transports:
        orders: { dsn: 'amqp://u:S3cr3t@rabbit/%2f/orders', inbox: true }
        failed: 'doctrine://default?queue_name=failed'
    buses: { main: { middleware: [doctrine_transaction] } }
doctrine:
    orm: { entity_managers: { default: ~, books: { connection: ledger } } }
`

// load merges the overrides into the sound configuration.
func load(t *testing.T, overrides ...string) *messenger.Configuration {
	t.Helper()
	var sources []messenger.Source
	for _, content := range append([]string{sound}, overrides...) {
		sources = append(sources, messenger.Source{Name: "m.yaml", Content: []byte(content)})
	}
	return must.Get(messenger.Load(sources, messenger.Options{})).Or(t)
}

func transports(content string) string { return "messenger: {transports: {" + content + "}}" }
func orders(content string) string     { return transports("orders: {" + content + "}") }
func middleware(list string) string {
	return "messenger: {buses: {main: {middleware: [" + list + "]}}}"
}

func onlyMiddleware(list string) string {
	return "messenger: {buses: {main: {default_middleware: false, middleware: [" + list + "]}}}"
}

func ids(report Report) string {
	var list []string
	for _, finding := range report.Findings {
		list = append(list, finding.ID)
	}
	return strings.Join(list, " ")
}

// Each mistake must give exactly one finding: the cause, without its consequences.
func TestRun_ReportsEachMistakeOnce(t *testing.T) {
	cases := map[string][]string{
		"": {
			"", middleware("doctrine_dbal_transaction"), middleware("{id: messenger.middleware.doctrine_transaction}"),
			onlyMiddleware("flow_context, doctrine_transaction, send_message, inbox, handle_message"),
			middleware("doctrine_ping_connection, doctrine_close_connection, {inbox_transaction: [mail, orders]}"),
			middleware("{inbox_transaction: [mail]}, doctrine_transaction"),
			onlyMiddleware("flow_context, {inbox_transaction: [orders]}, send_message, inbox, handle_message"),
			orders("serializer: app.gzip, claim_check: {cache_pool: claims}"), // not scanned
			transports("failed: {serializer: messenger.transport.interop_serializer, claim_check: false}"),
			"messenger: {serializer: {default_serializer: a}, transports: {failed: {serializer: messenger.transport.symfony_serializer}}}",
			transports("a: 'amqp://h', b: {dsn: 'amqp://h', options: {queues: false}}, c: {dsn: 'amqp://h', options: {queues: false}}"),
			transports("a: 'amqp://h', b: {dsn: 'amqp://h', options: {queues: []}}"),
			transports("nightly: 'schedule://nightly'"),
			"messenger: {buses: {main: {default_middleware: allow_no_handlers}}}",
			"messenger: {buses: {query: {default_middleware: false, middleware: [handle_message]}}}",
			"messenger: {reject_redelivered_messages: false, transports: {orders: {retry_strategy: {max_retries: 0}}}}",
			orders("dsn: 'redis://h/orders/app/%env(HOSTNAME)%?redeliver_timeout=61'"),
		},
		"file-not-read": {
			"imports: ['@Acme/a.yaml']\nmessenger: {identity_stamps: false, transports: {orders: '%acme.dsn%'}}",
		},
		"value-unknown": {orders("dsn: '%env(DSN)%'"), orders("inbox: {retention: '%retention%'}")},
		"value-invalid": {
			orders("failure_transport: typo"), orders("outbox: typo"), orders("options: {heartbeat: S3cr3t}"),
		},
		"inbox-absent":                  {orders("inbox: false")},
		"inbox-without-identity-stamps": {"messenger: {identity_stamps: false}"},
		"inbox-without-transaction": {
			middleware("validation"), "messenger: {default_bus: b, buses: {a: ~, b: ~}}",
			middleware("inbox_transaction"), middleware("inbox_transaction: [failed]"),
		},
		"other-bus-without-transaction": {
			"messenger: {default_bus: main, buses: {a: ~, b: ~}}",
			"messenger: {default_bus: main, buses: {a: {middleware: [inbox_transaction: [failed]]}}}",
		},
		"inbox-middleware-misplaced": {
			onlyMiddleware("flow_context, doctrine_transaction, send_message, handle_message, inbox"),
			onlyMiddleware("flow_context, inbox, doctrine_transaction, handle_message"),
			onlyMiddleware("flow_context, doctrine_transaction, handle_message"),
			onlyMiddleware("doctrine_transaction, inbox, handle_message"),
			middleware("doctrine_transaction, handle_message"),
			middleware("{inbox_transaction: [orders]}, doctrine_ping_connection"),
			middleware("{inbox_transaction: [orders]}, doctrine_dbal_ping_connection"),
			middleware("{inbox_transaction: [orders]}, {doctrine_dbal_close_connection: [default]}"),
			middleware("doctrine_ping_connection, {inbox_transaction: [orders]}, doctrine_close_connection"),
			onlyMiddleware("flow_context, inbox, {inbox_transaction: [orders]}, handle_message"),
		},
		"inbox-on-another-connection": {
			orders("inbox: {connection: ledger}"), middleware("doctrine_transaction: [books]"),
			middleware("doctrine_dbal_transaction: [ledger]"),
		},
		"work-in-two-databases":       {middleware("doctrine_transaction, {doctrine_transaction: [books]}")},
		"connection-unknown":          {middleware("doctrine_transaction: [other]")},
		"failure-transport-absent":    {"messenger: {failure_transport: ~}"},
		"failure-transport-cycle":     {transports("failed: {failure_transport: b}, b: 'doctrine://default'")},
		"failure-transport-chained":   {transports("orders: {failure_transport: b}, b: 'doctrine://default'")},
		"amqp-without-retries":        {orders("retry_strategy: {max_retries: 0}")},
		"transports-share-queue":      {orders("dsn: 'doctrine://default?queue_name=failed'")},
		"redis-consumer-shared":       {transports("a: 'redis://h/a', b: 'redis://h/b/app/worker'")},
		"redeliver-timeout-too-short": {orders("dsn: 'doctrine://default?redeliver_timeout=60'")},
		"window-unbounded":            {transports("failed: 'amqp://h'"), orders("retry_strategy: app.retry")},
		"inbox-retention-too-short":   {orders("inbox: {retention: 3600}")},
		"message-ids-hidden": {
			transports("failed: {serializer: app.gzip}"), transports("failed: {claim_check: {cache_pool: claims}}"),
			"messenger: {serializer: {default_serializer: app.gzip}}",
			orders("outbox: out") + "\nframework: {messenger: {transports: {out: {dsn: 'doctrine://default', serializer: a}}}}",
		},
		"handled-messages-kept": {orders("dsn: 'beanstalkd://h?bury_on_reject=1'")},
	}
	for want, overrides := range cases {
		for _, override := range overrides {
			report := must.Get(Run(load(t, override), nil, []string{failureQueueNotRenewed.ID})).Or(t)
			must.Equal(t, ids(report), want, override)
			must.Equal(t, strings.Contains(report.String(), "S3cr3t"), false, report)
		}
	}
}

func TestRun_WarnsOfMissingTransactionDespiteUnreadFile(t *testing.T) {
	config := load(t, "imports: [a.php]\n"+middleware("validation"))
	report := must.Get(Run(config, nil, []string{failureQueueNotRenewed.ID})).Or(t)
	must.Equal(t, ids(report), "file-not-read transaction-not-found")
	must.Equal(t, report.Count(Warning), 1)

	report = must.Get(Run(config, nil, []string{fileNotRead.ID, failureQueueNotRenewed.ID})).Or(t)
	must.Equal(t, ids(report), transactionMissing.ID, "if the file is known to be irrelevant")
}

func TestRun_IgnoresRules(t *testing.T) {
	config := load(t, "imports: [a.php]\nmessenger: {identity_stamps: false}")
	report := must.Get(Run(config, nil, []string{fileNotRead.ID, failureQueueNotRenewed.ID})).Or(t)
	must.Equal(t, ids(report), identityStampsOff.ID)
	must.Get(Run(config, nil, []string{"typo"})).Fails(t, `no rule "typo"`)
}

func TestRun_UsesManifest(t *testing.T) {
	config := load(t)
	must.Equal(t, ids(must.Get(Run(config, nil, nil)).Or(t)), failureQueueNotRenewed.ID)

	resources := []*v1alpha1.MessagingInbox{{Spec: *must.Get(importer.Import(config, importer.Options{})).Or(t).Spec}}
	must.Equal(t, ids(must.Get(Run(config, resources, nil)).Or(t)), "")

	for _, change := range []string{transports("failed: {options: {table_name: moved}}"), orders("inbox: {retention: 600000}")} {
		must.Equal(t, ids(must.Get(Run(load(t, change), resources, nil)).Or(t)), manifestDiffers.ID, change)
	}

	resources[0].Spec.Redelivery.MaxHandlerTime.Duration.Duration = 100 * time.Hour
	must.Equal(t, ids(must.Get(Run(config, resources, nil)).Or(t)), redeliverTimeoutTooShort.ID+" "+retentionTooShort.ID)
}

// imported returns the resource that inbox import writes.
func imported(t *testing.T, config *messenger.Configuration, name string) *v1alpha1.MessagingInbox {
	t.Helper()
	resource := &v1alpha1.MessagingInbox{Spec: *must.Get(importer.Import(config, importer.Options{})).Or(t).Spec}
	resource.Name = name
	return resource
}

const year = "inbox: {retention: 31536000}"

func TestRun_RequiresPeriodIfRetentionsDiffer(t *testing.T) {
	for name, added := range map[string]string{
		"mail":   "mail: {dsn: 'amqp://h/%2f/mail', inbox: true}",
		"failed": "failed: {inbox: true}",
	} {
		config := load(t, orders(year), transports(added))
		run := func(resource *v1alpha1.MessagingInbox) Report {
			return must.Get(Run(config, []*v1alpha1.MessagingInbox{resource}, nil)).Or(t)
		}
		stale := imported(t, load(t, orders(year)), "shop")
		must.Equal(t, ids(run(stale)), "inbox-retentions-differ manifest-differs", name)
		must.Contain(t, run(stale).String(), "applicationPeriod is 7d in the configuration, but 365d in the manifest")

		resource := imported(t, config, "shop")
		must.Equal(t, ids(run(resource)), "", name)

		resource.Spec.Retention.Period = nil
		report := run(resource)
		must.Equal(t, ids(report), "inbox-retentions-differ", name)
		must.Equal(t, report.Count(Error), 1, name)
		must.Contain(t, report.String(), name+`" keeps records for only 7d. Give it the same retention as "orders"`)
	}
}

func TestRun_WarnsOfPeriodThatNoTransportReaches(t *testing.T) {
	const warning = "period-exceeds-retention"
	mail := func(inbox string) string { return transports("mail: {dsn: 'amqp://h/%2f/mail', " + inbox + "}") }
	for name, test := range map[string]struct{ override, want string }{
		"seven days":        {"", warning},
		"a second less":     {orders("inbox: {retention: 2591999}"), warning},
		"as long":           {orders("inbox: {retention: 2592000}"), ""},
		"another transport": {mail("inbox: {retention: 2592000}"), ""},
		"another table":     {mail("inbox: {retention: 31536000, table_name: other}"), warning},
	} {
		config := load(t, test.override)
		spec := must.Get(importer.Import(config, importer.Options{Transport: "orders"})).Or(t).Spec
		must.Succeed(t, json.Unmarshal([]byte(`{"period": "30d"}`), &spec.Retention))
		report := must.Get(Run(config, []*v1alpha1.MessagingInbox{{Spec: *spec}}, []string{failureQueueNotRenewed.ID})).Or(t)
		must.Equal(t, ids(report), test.want, name)
		must.Equal(t, report.Count(Error), 0, name)
	}
}

func TestRun_WarnsOfImportedPeriodAfterRetentionWasRaised(t *testing.T) {
	mail := transports("mail: {dsn: 'amqp://h/%2f/mail', inbox: true}")
	resource := imported(t, load(t, orders("inbox: {retention: 2592000}"), mail), "shop")
	report := must.Get(Run(load(t, orders(year), mail), []*v1alpha1.MessagingInbox{resource}, nil)).Or(t)
	must.Equal(t, ids(report), "period-between-retentions")
	must.Contain(t, report.String(), `"orders" keeps records for 365d, but they are pruned after 30d`)
}

func TestRun_WarnsOfImportedPeriodAfterAllRetentionsWereRaised(t *testing.T) {
	mail := func(inbox string) string { return transports("mail: {dsn: 'amqp://h/%2f/mail', " + inbox + "}") }
	resource := imported(t, load(t, orders("inbox: {retention: 2592000}"), mail("inbox: true")), "shop")
	raised := load(t, orders(year), mail(year))
	for declared, want := range map[string]string{
		"7d":   "manifest-differs period-between-retentions",
		"30d":  "manifest-differs period-between-retentions",
		"365d": "",
	} {
		resource.Spec.Retention.ApplicationPeriod = v1alpha1.NewDuration(must.Get(v1alpha1.ParseDuration(declared)).Or(t))
		must.Equal(t, ids(must.Get(Run(raised, []*v1alpha1.MessagingInbox{resource}, nil)).Or(t)), want, declared)
	}
}

func TestRun_AcceptsYearWithoutManifest(t *testing.T) {
	must.Equal(t, ids(must.Get(Run(load(t, orders(year)), nil, nil)).Or(t)), "")

	for _, shorter := range []string{orders("inbox: {retention: 31535999}"), transports("mail: {dsn: 'amqp://h', inbox: true}")} {
		report := must.Get(Run(load(t, orders(year), shorter), nil, nil)).Or(t)
		must.Equal(t, ids(report), failureQueueNotRenewed.ID, shorter)
		must.Contain(t, report.String(), "fix: Set inbox.retention to 31536000 (a year)")
	}
}

func TestRun_ReportsRedisGroupsOnOneStream(t *testing.T) {
	const keeps = "?delete_after_ack=0&delete_after_reject=0"
	for _, test := range []struct{ a, b, want string }{
		{"messages", "messages/failed", transportsShareQueue.ID},
		{"messages" + keeps, "messages/failed", transportsShareQueue.ID},
		{"messages", "messages/failed" + keeps, transportsShareQueue.ID},
		{"messages" + keeps, "messages/symfony" + keeps, transportsShareQueue.ID},
		{"messages?delete_after_ack=0", "messages/failed?delete_after_ack=0", transportsShareQueue.ID},
		{"messages" + keeps, "messages/failed" + keeps, ""},
		{"messages", "failed", ""},
	} {
		config := load(t, orders(year), transports("a: 'redis://r/"+test.a+"', b: 'redis://r/"+test.b+"'"))
		report := must.Get(Run(config, nil, []string{redisConsumerShared.ID, handledMessagesKept.ID})).Or(t)
		must.Equal(t, ids(report), test.want, test.a, test.b)
	}
}

func TestRun_AcceptsConsumerNameWithDefaultInDotenv(t *testing.T) {
	const option = "consumer: '%env(MESSENGER_CONSUMER_NAME)%'"
	must.Contain(t, redisConsumerShared.Fix, option)
	config := must.Get(messenger.Load([]messenger.Source{
		{Name: "m.yaml", Content: []byte(sound)},
		{Name: "redis.yaml", Content: []byte(orders("dsn: 'redis://h/orders', options: {" + option + "}, " + year))},
	}, messenger.Options{Dotenv: map[string]string{"MESSENGER_CONSUMER_NAME": "default"}})).Or(t)
	must.Equal(t, config.Transport("orders").Option("consumer").Text(), "default")
	must.Equal(t, ids(must.Get(Run(config, nil, nil)).Or(t)), "")
}

func TestRun_NamesTransportThatInboxTransactionLacks(t *testing.T) {
	config := load(t, orders(year), transports("mail: {dsn: 'amqp://h', "+year+"}"), middleware("inbox_transaction: [orders]"))
	report := must.Get(Run(config, nil, nil)).Or(t)
	must.Equal(t, ids(report), "inbox-without-transaction")
	must.Equal(t, len(report.Findings[0].Locations), 1)
	must.Contain(t, report.String(), `inbox_transaction of bus "main" does not list transport "mail"`)
}

func TestRun_ComparesConnectionOfInboxTransaction(t *testing.T) {
	service := func(arguments string) string { return "services: {inbox_transaction: {arguments: " + arguments + "}}" }
	for _, test := range []struct{ inbox, service, want string }{
		{"default", service("['@doctrine.dbal.default_connection']"), ""},
		{"default", service("['@doctrine.dbal.ledger_connection']"), "inbox-on-another-connection"},
		{"default", service("['@database_connection']"), ""},
		{"default", "", ""},
		{"ledger", service("['@doctrine.dbal.ledger_connection']"), ""},
		{"ledger", service("['@doctrine.dbal.default_connection']"), "inbox-on-another-connection"},
		{"ledger", service("['@app.connection']"), "connection-unknown"},
		{"ledger", "", "connection-unknown"},
	} {
		inbox := orders("inbox: {connection: " + test.inbox + "}")
		config := load(t, orders(year), inbox, middleware("inbox_transaction: [orders]"), test.service)
		must.Equal(t, ids(must.Get(Run(config, nil, nil)).Or(t)), test.want, test.inbox, test.service)
	}
}

func TestRun_AcceptsBatchHandlersOnlyOutsideInboxTransaction(t *testing.T) {
	for _, test := range []struct{ declaredOn, buses, want string }{
		{"bulk", middleware("inbox_transaction: [orders]"), "errors: 0, warnings: 0, notes: 0"},
		{"bulk", "messenger: {buses: {events: {middleware: [inbox_transaction: [orders, bulk]]}}}", "inbox_transaction lists it"},
		{"", middleware("inbox_transaction: [orders]"), "src/Indexer.php: uses BatchHandlerInterface"},
		{"orders", middleware("inbox_transaction: [orders]"), `"orders" has batch handlers and an inbox`},
		{"bulk", middleware("inbox_transaction: [orders, bulk]"), `"bulk" has batch handlers, but inbox_transaction lists it`},
		{"bulk", middleware("doctrine_transaction"), "errors: 0, warnings: 0, notes: 0"},
		{"bulk", middleware("doctrine_dbal_transaction"), "errors: 0, warnings: 0, notes: 0"},
	} {
		config := load(t, transports("bulk: 'amqp://h'"), test.buses)
		config.Code.BatchHandlers = []messenger.Position{{File: "src/Indexer.php"}}
		resource := imported(t, config, "shop")
		for i, transport := range resource.Spec.Transports {
			resource.Spec.Transports[i].BatchHandlers = string(transport.Name) == test.declaredOn
		}
		must.Contain(t, must.Get(Run(config, []*v1alpha1.MessagingInbox{resource}, nil)).Or(t).String(), test.want)
	}
}

func TestRun_AcceptsPeriodOfKeptTransport(t *testing.T) {
	resource := imported(t, load(t, transports("mail: {dsn: 'amqp://h/%2f/mail', "+year+"}")), "shop")
	resource.Annotations = map[string]string{"messaginginbox.dev/keep": "mail"}
	report := must.Get(Run(load(t), []*v1alpha1.MessagingInbox{resource}, nil)).Or(t)
	must.Equal(t, ids(report), "")
}

func TestRun_FailsIfManifestCannotBeCompared(t *testing.T) {
	resources := []*v1alpha1.MessagingInbox{imported(t, load(t), "shop")}
	for override, want := range map[string]string{
		orders("dsn: '%env(DSN)%'"):                        "manifest-not-compared",
		"imports: [a.php]\n" + orders("dsn: '%env(DSN)%'"): "file-not-read manifest-not-compared",
		"imports: [a.php]\n" + orders("outbox: typo"):      "file-not-read manifest-not-compared",
		orders("outbox: typo"):                             "value-invalid",
	} {
		report := must.Get(Run(load(t, override), resources, nil)).Or(t)
		must.Equal(t, ids(report), want, override)
		must.Equal(t, report.Count(Error), 1, override)
	}
}

func TestRun_NamesDifferingResourceIfThereAreSeveral(t *testing.T) {
	config := load(t, orders("retry_strategy: {max_retries: 5}"))
	resources := []*v1alpha1.MessagingInbox{imported(t, config, "current"), imported(t, load(t), "stale")}
	must.Contain(t, must.Get(Run(config, resources, nil)).Or(t).String(), `but 3 in the manifest of "stale"`)
}

func TestRun_ListsUnconfirmedDifferencesWithoutFinding(t *testing.T) {
	resources := []*v1alpha1.MessagingInbox{imported(t, load(t, transports("extra: 'amqp://h/%2f/extra'")), "shop")}
	report := must.Get(Run(load(t), resources, nil)).Or(t)
	must.Equal(t, ids(report), "")
	must.EqualList(t, report.Unconfirmed, []string{"extra is absent in the configuration, but present in the manifest"})
	must.EqualList(t, must.Get(Run(load(t), resources, []string{manifestDiffers.ID})).Or(t).Unconfirmed, nil)
}

var recommendation = regexp.MustCompile(`"orders" .* needs retention: (\d+)`)

func TestRun_RecommendsRetentionThatOperatorAccepts(t *testing.T) {
	for _, override := range []string{
		"", orders("dsn: 'doctrine://default'"), orders("retry_strategy: {max_retries: 10, delay: 3600000}"),
		transports("slow: {dsn: 'amqp://h', inbox: {retention: 9000000}, retry_strategy: {delay: 36000000}}"),
	} {
		report := must.Get(Run(load(t, override, orders("inbox: {retention: 60}")), nil, nil)).Or(t)
		match := recommendation.FindStringSubmatch(report.String())
		if match == nil {
			t.Fatalf("no recommendation in\n%s", report)
		}
		config := load(t, override, orders("inbox: {retention: "+match[1]+"}"))
		must.Equal(t, must.Get(Run(config, nil, nil)).Or(t).Count(Error), 0, override)

		spec := must.Get(importer.Import(config, importer.Options{})).Or(t).Spec
		spec.Retention.ApplicationPeriod = v1alpha1.NewDuration(must.Get(time.ParseDuration(match[1] + "s")).Or(t))
		must.Equal(t, policy.RetentionSafe(spec, policy.Requirement(spec)).Reason, v1alpha1.ReasonSucceeded, override)
	}
}

func TestRun_FailsForPeriodThatRunsRefuse(t *testing.T) {
	config := load(t, orders(year))
	resource := imported(t, config, "shop")
	spec := &resource.Spec
	required, _ := policy.Requirement(spec).WithMargin(spec.Retention.GetMarginPercent())
	for period, want := range map[time.Duration]string{
		30 * time.Minute:       "inbox-retention-too-short",
		required - time.Second: "inbox-retention-too-short",
		required:               "",
	} {
		spec.Retention.Period = v1alpha1.NewDuration(period)
		must.Equal(t, ids(must.Get(Run(config, []*v1alpha1.MessagingInbox{resource}, nil)).Or(t)), want, period)
		accepted := policy.RetentionSafe(spec, policy.Requirement(spec)).Reason == v1alpha1.ReasonSucceeded
		must.Equal(t, accepted, want == "", period)
	}
}

func TestRun_OnlyWarnsOfPeriodIfWindowIsUnbounded(t *testing.T) {
	config := load(t, orders(year), transports("failed: 'amqp://h'"))
	resource := imported(t, config, "shop")
	resource.Spec.Retention.Period = v1alpha1.NewDuration(30 * time.Minute)
	must.Equal(t, ids(must.Get(Run(config, []*v1alpha1.MessagingInbox{resource}, nil)).Or(t)), "window-unbounded")
}

func TestRun_RecommendsNoRetentionForUnboundedWindow(t *testing.T) {
	report := must.Get(Run(load(t, transports("failed: 'amqp://h', orders: {inbox: {retention: 60}}")), nil, nil)).Or(t)
	must.Equal(t, ids(report), windowUnbounded.ID+" "+retentionTooShort.ID)
	must.Equal(t, recommendation.MatchString(report.String()), false, report)
}

func TestRun_NamesFileThatReplacesMiddleware(t *testing.T) {
	for _, list := range []string{"validation", ""} {
		config := must.Get(messenger.Load([]messenger.Source{
			{Name: "messenger.yaml", Content: []byte(sound)},
			{Name: "prod/messenger.yaml", Content: []byte(middleware(list))},
		}, messenger.Options{})).Or(t)
		report := must.Get(Run(config, nil, nil)).Or(t)
		must.Contain(t, report.String(), `prod/messenger.yaml:1:28: bus "main" has no transaction middleware`)
	}
}
