package messenger

import (
	"fmt"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestLoad_ReportsUnrecognizedKeys(t *testing.T) {
	for name, test := range map[string]struct {
		messenger string
		want      []string
	}{
		"all valid keys": {
			messenger: "{ enabled: true, deduplication: { lock_factory: f }, default_bus: b, failure_transport: ~, " +
				"identity-stamps: true, reject_redelivered_messages: true, reset_on_message: true, routing: {}, " +
				"serializer: {}, stop_worker_on_signals: [], transports: { t: { claim-check: { cache_pool: p, " +
				"max_size: 1 }, cooldown_strategy: { enabled: true, service: ~, failure_threshold: 1, delay: 0, " +
				"multiplier: 1, max_delay: 0, jitter: 0 }, dsn: x, failure_transport: ~, inbox: { enabled: true, " +
				"connection: c, retention: 5, table_name: t }, options: {}, outbox: ~, priority: 1, " +
				"rate_limiter: r, retry_strategy: ~, serializer: s, sign: true } }, " +
				"buses: { b: { default_middleware: {}, message: x, messages: [], middleware: [], unwrap_exceptions: true } } }",
		},
		"a letter is missing": {
			messenger: "{ transports: { orders: { inbx: true } } }",
			want:      []string{"m.yaml:1:51: transports.orders.inbx is not a valid transport key: did you mean inbox?"},
		},
		"the singular": {
			messenger: "{ transport: ~ }",
			want:      []string{"m.yaml:1:27: transport is not a valid messenger key: did you mean transports?"},
		},
		"with dashes": {
			messenger: "{ transports: { orders: { failure-transprot: x } } }",
			want: []string{
				"m.yaml:1:51: transports.orders.failure_transprot is not a valid transport key: did you mean failure_transport?",
			},
		},
		"no similar key": {
			messenger: "{ transports: { orders: { lease: 5 } } }",
			want:      []string{"m.yaml:1:51: transports.orders.lease is not a valid transport key"},
		},
		"bus key": {
			messenger: "{ buses: { b: { midleware: [] } } }",
			want:      []string{"m.yaml:1:41: buses.b.midleware is not a valid bus key: did you mean middleware?"},
		},
		"inbox key": {
			messenger: "{ transports: { orders: { inbox: { connectoin: x, lease: 5 } } } }",
			want: []string{
				"m.yaml:1:60: transports.orders.inbox.connectoin is not a valid inbox key: did you mean connection?",
				"m.yaml:1:75: transports.orders.inbox.lease is not a valid inbox key",
			},
		},
		"a scheme alone": {messenger: "{ 'e://': {} }", want: []string{"m.yaml:1:27: e:// is not a valid messenger key"}},
		"misplaced DSN": {
			messenger: "{ 'amqp://u:secret@h': {} }",
			want:      []string{"m.yaml:1:27: amqp://***@h is not a valid messenger key"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, key := range load(t, "framework: { messenger: "+test.messenger+" }").Unrecognized {
				got = append(got, fmt.Sprintf("%s: %s", key.At, key))
			}
			must.EqualList(t, got, test.want)
		})
	}
}

func TestTransport_ReportsUnrecognizedOptions(t *testing.T) {
	for name, test := range map[string]struct {
		transport string
		want      []string
	}{
		"all Doctrine options": {
			transport: "{ dsn: 'doctrine://default?table_name=a&queue_name=b&redeliver_timeout=1', " +
				"options: { auto_setup: false, use_notify: false, check_delayed_interval: 1, get_notify_timeout: 1 } }",
		},
		"Redis sentinels": {transport: "'redis:?host[a:1]&host[b:2]&sentinel_master=m'"},
		"nested AMQP options": {
			transport: "{ dsn: 'amqp://?queues[q][binding_keys][]=k', options: { exchange: { name: e, " +
				"bindings: {} }, queues: { q: { arguments: { x-max-priority: 5 }, bindings: { other: {} } } }, " +
				"delay: { anything: 1 } } }",
		},
		"AMQP queues disabled": {transport: "{ dsn: 'amqp://', options: { queues: false } }"},
		"third-party bridge":   {transport: "{ dsn: 'kafka://h?anything=1', options: { more: 1 } }"},
		"a scheme from a variable": {
			transport: "{ dsn: '%env(DSN)%?anything=1', options: { more: 1 } }",
		},
		"a name from a variable":      {transport: "'amqp://h/%%2f/x?%env(NAME)%=1'"},
		"options from an unread file": {transport: "{ dsn: 'amqp://', options: '%amqp.options%' }"},
		"misspelled in the DSN": {
			transport: "'amqp://h?hearbeat=60'",
			want:      []string{"m.yaml:1:45: transports.t (query hearbeat) is not a valid amqp option: did you mean heartbeat?"},
		},
		"misspelled in options": {
			transport: "{ dsn: 'redis://h', options: { redelivery_timeout: 60 } }",
			want: []string{
				"m.yaml:1:76: transports.t.options.redelivery_timeout is not a valid redis option: did you mean redeliver_timeout?",
			},
		},
		"option of another type": {
			transport: "{ dsn: 'sqs://default/q', options: { redeliver_timeout: 60 } }",
			want:      []string{"m.yaml:1:82: transports.t.options.redeliver_timeout is not a valid sqs option"},
		},
		"not in a DSN": {
			transport: "{ dsn: 'doctrine://default?use_notify=false', options: { use_notify: false } }",
			want:      []string{"m.yaml:1:52: transports.t.dsn (query use_notify) is not a valid doctrine DSN option"},
		},
		"name may be a password": {
			transport: "'amqp://h?h$nter2=1'",
			want:      []string{"m.yaml:1:45: transports.t (query ***) is not a valid amqp option"},
		},
		"exchange option": {
			transport: "'amqp://?exchange[nme]=e'",
			want:      []string{"m.yaml:1:45: transports.t (query exchange[nme]) is not a valid exchange option: did you mean name?"},
		},
		"queue option": {
			transport: "{ dsn: 'amqp://', options: { queues: { q: { binding_key: [k] } } } }",
			want: []string{
				"m.yaml:1:89: transports.t.options.queues.q.binding_key is not a valid queue option: did you mean binding_keys?",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, option := range load(t,
				"framework: { messenger: { transports: { t:  "+test.transport+" } } }").Transports[0].Unrecognized() {
				got = append(got, fmt.Sprintf("%s: %s", option.At, option))
			}
			must.EqualList(t, got, test.want)
		})
	}
}

func TestTransport_InvalidNumbers(t *testing.T) {
	for transport, want := range map[string]string{
		"{ dsn: 'amqp://', options: { heartbeat: '60' } }":                      "",
		"{ dsn: 'amqp://', options: { heartbeat: 60, read_timeout: 0.5 } }":     "",
		"{ dsn: 'amqp://', options: { heartbeat: ~ } }":                         "",
		"{ dsn: 'amqp://', options: { heartbeat: '%env(int:HEARTBEAT)%' } }":    "",
		"{ dsn: 'amqp://', options: { heartbeat: !php/const App\\HEARTBEAT } }": "",
		"{ dsn: 'kafka://h', options: { heartbeat: abc } }":                     "",
		"{ dsn: 'amqp://', options: { heartbeat: abc } }":                       "transports.t.options.heartbeat",
		"{ dsn: 'amqp://', options: { heartbeat: true } }":                      "transports.t.options.heartbeat",
		"{ dsn: 'amqp://', options: { heartbeat: [60] } }":                      "transports.t.options.heartbeat",
		"{ dsn: 'amqp://', options: { heartbeat: -1 } }":                        "transports.t.options.heartbeat",
		"'doctrine://default?redeliver_timeout=1h'":                             "transports.t (query redeliver_timeout)",
		"'doctrine://default?redeliver_timeout='":                               "transports.t (query redeliver_timeout)",
		"'beanstalkd://h?ttr=NaN'":                                              "transports.t (query ttr)",
	} {
		var got []string
		for _, option := range load(t, "framework: { messenger: { transports: { t: "+transport+" } } }").Transports[0].InvalidNumbers() {
			got = append(got, option.Field.Key)
		}
		must.Equal(t, strings.Join(got, ", "), want, transport)
	}
}

// Symfony declares these nodes as booleans, so it rejects even the string "true".
func TestLoad_RequiresBooleans(t *testing.T) {
	transport := func(inbox string) string { return "transports: { t: { dsn: 'amqp://', inbox: " + inbox + " } }" }
	for content, want := range map[string]string{
		transport("true"):                "",
		transport("False"):               "",
		transport("~"):                   "",
		transport("{ enabled: true }"):   "",
		transport("'%env(bool:INBOX)%'"): "transports.t.inbox cannot be a variable, because it is a list or map",
		transport("{ enabled: '%env(INBOX)%' }"): "transports.t.inbox.enabled is a variable that is not a boolean: " +
			"use %env(bool:VARIABLE)%",
		"identity_stamps: '%env(DEFAULTED)%'":   "identity_stamps is a variable that is not a boolean",
		transport("'%parameter%'"):              "",
		transport("!php/const App\\INBOX"):      "",
		transport("yes"):                        "transports.t.inbox is a string",
		transport("on"):                         "transports.t.inbox is a string",
		transport(`"true"`):                     "transports.t.inbox is a string",
		transport("1"):                          "transports.t.inbox is a number",
		transport("[]"):                         "",
		transport("[true]"):                     "transports.t.inbox is a list",
		transport("'%text%'"):                   "transports.t.inbox is a string",
		transport("{ enabled: 'false' }"):       "transports.t.inbox.enabled is a string",
		"identity_stamps: 'true'":               "identity_stamps is a string",
		"enabled: off":                          "enabled is a string",
		"identity_stamps: '%env(bool:STAMPS)%'": "",
	} {
		_, err := Load([]Source{
			{
				Name: "m.yaml",
				Content: []byte("parameters: { env(DEFAULTED): 'yes', parameter: true, text: 'yes' }\n" +
					"framework: { messenger: { " + content + " } }"),
			},
		}, Options{})
		if (want == "") != (err == nil) || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", content, err, want)
		}
	}
}

func TestLoad_AcceptsRetryServiceName(t *testing.T) {
	retry := load(t, "framework: { messenger: { transports: { t: { dsn: 'amqp://', "+
		"retry_strategy: app.retries } } } }").Transports[0].Retry
	if retry.Service.Text() != "app.retries" || retry.Service.Key != "transports.t.retry_strategy" {
		t.Errorf("the service is %+v", retry.Service)
	}
}
