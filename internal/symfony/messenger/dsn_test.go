package messenger

import (
	"slices"
	"testing"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

func transportOf(t *testing.T, raw, options string) *Transport {
	t.Helper()
	return load(t, "framework: { messenger: { transports: { a: { dsn: '"+raw+"', options: {"+options+"} } } } }").Transports[0]
}

func TestTransport_TypeFollowsScheme(t *testing.T) {
	for raw, want := range map[string]struct {
		kind  redelivery.Type
		known bool
	}{
		"doctrine://default":                        {redelivery.Doctrine, true},
		"redis://localhost":                         {redelivery.Redis, true},
		"rediss://localhost":                        {redelivery.Redis, true},
		"redis:///run/redis.sock":                   {redelivery.Redis, true},
		"redis:?host[a]&host[b]":                    {redelivery.Redis, true},
		"valkey://localhost":                        {redelivery.Redis, true},
		"valkeys://localhost":                       {redelivery.Redis, true},
		"amqp://localhost":                          {redelivery.AMQP, true},
		"amqps://localhost":                         {redelivery.AMQP, true},
		"sqs://default/q":                           {redelivery.SQS, true},
		"https://sqs.eu-west-3.amazonaws.com/123/q": {redelivery.SQS, true},
		"https://example.org/q":                     {redelivery.Custom, true},
		"beanstalkd://localhost":                    {redelivery.Beanstalkd, true},
		"sync://":                                   {redelivery.Sync, true},
		"in-memory://":                              {redelivery.InMemory, true},
		"in-memory://?serialize=1":                  {redelivery.InMemory, true},
		"mongodb://localhost/app":                   {redelivery.MongoDB, true},
		"mongodb+srv://cluster.example/app":         {redelivery.MongoDB, true},
		"amp-postgres://localhost/app":              {redelivery.AmpSQL, true},
		"amp-mysql://localhost/app":                 {redelivery.AmpSQL, true},
		"amp-sqlite:///var/queue.db":                {redelivery.AmpSQL, true},
		"AMQP://localhost":                          {redelivery.Custom, true},
		"kafka://broker":                            {redelivery.Custom, true},
		"gps:":                                      {redelivery.Custom, true},
		"schedule://default":                        {redelivery.Custom, true},
		"%env(DSN)%":                                {redelivery.Custom, false},
		"%env(DSN)%?queue_name=a:b":                 {redelivery.Custom, false},
		"%env(SCHEME)%://host":                      {redelivery.Custom, false},
		"no scheme at all":                          {redelivery.Custom, false},
		"amqp://%env(USER)%@host":                   {redelivery.AMQP, true},
	} {
		transport := transportOf(t, raw, "")
		if transport.Type() != want.kind || transport.TypeKnown() != want.known {
			t.Errorf("%s is %s (known: %t), want %s (%t)", raw, transport.Type(), transport.TypeKnown(), want.kind, want.known)
		}
	}
}

func TestTransport_OptionPrecedence(t *testing.T) {
	for _, test := range []struct{ raw, options, name, want, key string }{
		{
			"doctrine://default?redeliver_timeout=1", "redeliver_timeout: 2", "redeliver_timeout", "1",
			"transports.a.dsn (query redeliver_timeout)",
		},
		{"redis://h?redeliver_timeout=1", "redeliver_timeout: 2", "redeliver_timeout", "1", "transports.a.dsn (query redeliver_timeout)"},
		{"amqp://h?heartbeat=1", "heartbeat: 2", "heartbeat", "1", "transports.a.dsn (query heartbeat)"},
		{
			"sqs://default/q?visibility_timeout=1", "visibility_timeout: 2", "visibility_timeout", "1",
			"transports.a.dsn (query visibility_timeout)",
		},
		{"beanstalkd://h?ttr=1", "ttr: 2", "ttr", "2", "transports.a.options.ttr"},
		{
			"mongodb://h/app?redeliver_timeout=1", "redeliver_timeout: 2", "redeliver_timeout", "2",
			"transports.a.options.redeliver_timeout",
		},
		{"mongodb+srv://h/app?redeliver_timeout=1", "", "redeliver_timeout", "1", "transports.a.dsn (query redeliver_timeout)"},
		{
			"amp-mysql://h/app?redeliver_timeout=1", "redeliver_timeout: 2", "redeliver_timeout", "1",
			"transports.a.dsn (query redeliver_timeout)",
		},
		{"sync://?retry=true", "retry: false", "retry", "false", "transports.a.options.retry"},
		{"beanstalkd://h?ttr=1", "ttr: ~", "ttr", "1", "transports.a.dsn (query ttr)"},
		{"doctrine://default", "redeliver_timeout: 2", "redeliver_timeout", "2", "transports.a.options.redeliver_timeout"},
		{"doctrine://default?queue_name=a&queue_name=b", "", "queue_name", "b", "transports.a.dsn (query queue_name)"},
		{"doctrine://default?queue.name=a", "", "queue_name", "a", "transports.a.dsn (query queue_name)"},
		{"doctrine://default?queue_name=a%20b+c", "", "queue_name", "a b c", "transports.a.dsn (query queue_name)"},
		{"doctrine://default?queue_name=a%zz", "", "queue_name", "a%zz", "transports.a.dsn (query queue_name)"},
		{"redis://h/s/g/c?stream=other", "stream: third", "stream", "s", "transports.a.dsn (path)"},
		{"redis://h/s/g/c", "", "consumer", "c", "transports.a.dsn (path)"},
		{"redis://h/s", "group: g", "group", "g", "transports.a.options.group"},
		{"redis:///run/redis.sock?stream=s", "", "stream", "s", "transports.a.dsn (query stream)"},
		{"redis://h1/s,redis://h2/s,h3/t?group=g", "", "stream", "t", "transports.a.dsn (path)"},
		{"sqs://default/account/q?queue_name=other", "", "queue_name", "q", "transports.a.dsn (path)"},
		{"redis://h/m?consumer=%env(HOSTNAME)%", "", "consumer", "%env(HOSTNAME)%", "transports.a.dsn (query consumer)"},
		{"doctrine://default?queue_name=a#fragment", "", "queue_name", "a", "transports.a.dsn (query queue_name)"},
	} {
		option, ok := transportOf(t, test.raw, test.options).Option(test.name)
		if !ok || option.Value() != test.want || option.Field.Key != test.key {
			t.Errorf("%s with {%s}: %s is %q from %s, want %q from %s", test.raw, test.options, test.name,
				option.Value(), option.Field.Key, test.want, test.key)
		}
	}
	if _, ok := transportOf(t, "redis:///run/redis.sock", "").Option("stream"); ok {
		t.Error("the path of a socket must not set the stream")
	}
}

func TestTransport_Destinations(t *testing.T) {
	for _, test := range []struct {
		raw, options string
		want         []Destination
	}{
		{"doctrine://default", "", []Destination{{"default", "messenger_messages, queue_name default"}}},
		{"doctrine://other?queue_name=q", "table_name: t", []Destination{{"other", "t, queue_name q"}}},
		{"redis://user:password@h:6379/s/g", "", []Destination{{"h:6379", "s, group g"}}},
		{"redis://a:7000,redis://u:p@b:7001/s/g", "", []Destination{{"a:7000,b:7001", "s, group g"}}},
		{"redis://a,b:7001/s/g", "", []Destination{{"a:6379,b:7001", "s, group g"}}},
		{"valkeys://a,valkeys://b/s", "", []Destination{{"a:6379,b:6379", "s, group symfony"}}},
		{"redis:///run/redis.sock", "", []Destination{{"/run/redis.sock", "messages, group symfony"}}},
		{"amqp://u:p@h/%2f/ex", "", []Destination{{"h:5672/", "ex"}}},
		{"amqp://h", "", []Destination{{"h:5672/", "messages"}}},
		{"amqp://h/shop/ex", "exchange: { name: named }", []Destination{{"h:5672shop", "ex"}}},
		{"amqp://h/%2f/ex", "queues: { one: ~, two: ~ }", []Destination{{"h:5672/", "one"}, {"h:5672/", "two"}}},
		{"amqp://h/%2f/ex?queues[one][binding_keys][0]=x", "", []Destination{{"h:5672/", "one"}}},
		{"amqp://h/%2f/ex?exchange[name]=queried", "exchange: { name: named }", []Destination{{"h:5672/", "ex"}}},
		{"beanstalkd://h", "tube_name: t", []Destination{{"h:11300", "t"}}},
		{"sqs://default/q", "", []Destination{{"default", "q"}}},
		{"amqp://h", "exchange: { name: named }", []Destination{{"h:5672/", "messages"}}},
		{"%env(DSN)%", "queue_name: q", []Destination{{"%env(DSN)% queue_name q", ""}}},
		{"%env(DSN)%?queue_name=q", "", []Destination{{"%env(DSN)% queue_name q", ""}}},
		{
			"gps://default", "topic: { name: orders }, subscription: { name: shop }",
			[]Destination{{"gps://default subscription (name shop), topic (name orders)", ""}},
		},
		{"sync://", "", nil},
		{
			"mongodb://u:p@Mongo,other:27018/app?collection_name=c&replicaSet=r", "",
			[]Destination{{"mongo:27017,other:27018 database app", "c, queue_name default"}},
		},
		{
			"mongodb+srv://cluster.example/app", "database: named, queue_name: q",
			[]Destination{{"cluster.example database named", "messenger_messages, queue_name q"}},
		},
		{"amp-postgres://u:p@db/app?queue_name=q", "table_name: t", []Destination{{"amp-postgres://db/app", "t, queue_name q"}}},
		{"amp-sqlite:////var/queue.db", "", []Destination{{"amp-sqlite:////var/queue.db", "messenger_amp_messages, queue_name default"}}},
		{"kafka://k:9092", "", []Destination{{"kafka://k:9092 ", ""}}},
		{"amqp://", "", []Destination{{"localhost:5672/", "messages"}}},
		{"amqps://MQ", "", []Destination{{"mq:5671/", "messages"}}},
		{"redis://h", "", []Destination{{"h:6379", "messages, group symfony"}}},
		{"redis://h1,redis://h2:6380/messages/symfony", "", []Destination{{"h1:6379,h2:6380", "messages, group symfony"}}},
		{"redis://[::1]/messages?dbindex=2", "", []Destination{{"[::1]:6379 database 2", "messages, group symfony"}}},
		{"doctrine://", "", []Destination{{"default", "messenger_messages, queue_name default"}}},
		{"amqp://%env(HOST)%/%2f/x", "", []Destination{{"%env(HOST)%/", "x"}}},
		{"amqp://user:a/b/S3cr3t@h/%2f/x", "", []Destination{{"h:5672/", "x"}}},
	} {
		if got := transportOf(t, test.raw, test.options).Destinations(); !slices.Equal(got, test.want) {
			t.Errorf("%s with {%s}: %q, want %q", test.raw, test.options, got, test.want)
		}
	}
}

func TestTransport_FindsCredentials(t *testing.T) {
	for _, test := range []struct {
		raw, options string
		credentials  bool
		secrets      []string
	}{
		{"amqp://rabbit/%2f/orders", "", false, nil},
		{"amqp://user:pa%24s@rabbit", "", true, []string{"pa%24s"}},
		{"redis://secret@redis", "", true, []string{"secret"}},
		{"amqp://%env(USER)%:%env(PASSWORD)%@rabbit", "", true, nil},
		{"amqp://user:prefix%env(PASSWORD)%@rabbit", "", true, []string{"prefix"}},
		{"amqp://user:a/b?c#d@rabbit/%2f/orders", "", true, []string{"a/b?c#d"}},
		{"redis://redis:6379/orders@eu", "", false, nil},
		{"redis://redis?auth=sec%20ret", "", true, []string{"sec ret", "sec%20ret"}},
		{"sqs://default/q?access_key=key&secret_key=sec", "", true, []string{"key", "key", "sec", "sec"}},
		{"redis://redis", "auth: hidden", true, []string{"hidden"}},
		{"redis://a:one@h1,redis://b:two@h2", "", true, []string{"one", "two"}},
	} {
		transport := transportOf(t, test.raw, test.options)
		if got := transport.Secrets(); transport.HasCredentials() != test.credentials || !slices.Equal(got, test.secrets) {
			t.Errorf("%s with {%s}: %t %q, want %t %q", test.raw, test.options, transport.HasCredentials(), got,
				test.credentials, test.secrets)
		}
	}
}

func TestTransport_BoolOption(t *testing.T) {
	for _, test := range []struct {
		raw, options string
		on, known    bool
	}{
		{"sync://", "", false, true},
		{"sync://?retry=true", "", true, true},
		{"sync://?retry=1", "", true, true},
		{"sync://?retry=On", "", true, true},
		{"sync://?retry=false", "", false, true},
		{"sync://?retry=", "", false, true},
		{"sync://", "retry: true", true, true},
		{"sync://", "retry: 'yes'", true, true},
		{"sync://", "retry: 0", false, true},
		{"sync://?retry=false", "retry: true", true, true},
		{"sync://?retry=true", "retry: false", false, true},
		{"sync://?retry=%env(RETRY)%", "", false, false},
	} {
		on, known, err := transportOf(t, test.raw, test.options).BoolOption("retry")
		if err != nil || on != test.on || known != test.known {
			t.Errorf("%s with {%s}: on %t, known %t, %v", test.raw, test.options, on, known, err)
		}
	}
	if _, _, err := transportOf(t, "sync://?retry=maybe", "").BoolOption("retry"); err == nil ||
		err.Error() != "m.yaml:1:51: transports.a.dsn (query retry) is neither true nor false" {
		t.Errorf("got %v", err)
	}
}

func TestConfiguration_HandlesRedelivered(t *testing.T) {
	for content, want := range map[string]bool{
		"transports: {}":                                      false,
		"reject_redelivered_messages: true":                   false,
		"reject_redelivered_messages: ~":                      false,
		"reject_redelivered_messages: '%env(bool:REJECT)%'":   false,
		"reject_redelivered_messages: false":                  true,
		"reject-redelivered-messages: false":                  true,
		"reject_redelivered_messages: false, buses: { b: ~ }": true,
		"reject_redelivered_messages: false, default_bus: a, buses: { a: ~, b: { middleware: " +
			"[reject_redelivered_message_middleware] } }": false,
	} {
		must.Equal(t, load(t, "framework: { messenger: { "+content+" } }").HandlesRedelivered(), want, content, "handled at once")
	}
}

// The operator sees only the DSN, while the CLI merges it with options. Without options they must agree.
func TestTransport_AgreesWithPlainDSN(t *testing.T) {
	for raw, keepsHandled := range map[string]bool{
		"amqp://h/shop/orders": false,
		"amqp://h/shop?vhost=other&queues[a][flags]=1&queues[b]":  false,
		"amqp://h?queues[a][arguments][x-dead-letter-exchange]=x": true,
		"beanstalkd://h?bury_on_reject=no":                        false,
		"beanstalkd://h?bury_on_reject=maybe":                     true,
		"redis://h/s?stream=other&delete_after_ack=1":             false,
		"redis://h?stream=a&stream=b&delete_after_ack=":           true,
		"redis://h?delete_after_reject=false":                     true,
		"sqs://default/account/q?queue_name=other":                false,
	} {
		transport, plain := transportOf(t, raw, ""), dsn.Parse(raw)
		must.Equal(t, plain.KeepsHandled(), keepsHandled, raw)
		must.Equal(t, len(transport.KeepsHandled()) > 0, keepsHandled, raw)
		must.Equal(t, plain.VirtualHost(), transport.VirtualHost(), raw)
		must.EqualList(t, plain.Queues(), transport.Queues(), raw)
		for _, name := range []string{"stream", "queue_name"} {
			must.Equal(t, plain.Option(name), transport.Setting(name).Text(), raw, name)
		}
	}
}
