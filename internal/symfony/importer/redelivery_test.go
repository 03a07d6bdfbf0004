package importer

import (
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// A worker on PostgreSQL waits for a notification, and none comes for a redelivery: both options decide
// how long. Without get_notify_timeout it waits a minute since Symfony 8.1, whatever the other one says.
func TestDeclare_CombinesDoctrineIntervals(t *testing.T) {
	for options, want := range map[string]string{
		"auto_setup: false":                                        "",
		"check_delayed_interval: 5000":                             "1m",
		"check_delayed_interval: 0":                                "1m",
		"check_delayed_interval: 90000":                            "1m30s",
		"get_notify_timeout: 300000":                               "6m",
		"get_notify_timeout: 0":                                    "1m",
		"check_delayed_interval: 5000, get_notify_timeout: 5000":   "10s",
		"check_delayed_interval: 0, get_notify_timeout: 0":         "0s",
		"check_delayed_interval: 60000, get_notify_timeout: 90000": "2m30s",
		"use_notify: false, get_notify_timeout: 90000":             "0s",
	} {
		must.Equal(t, imported(t, "doctrine://default", options, "redelivery.checkDelayedInterval"), want, options)
	}
}

// A rejected message that SQS does not delete is only hidden, and comes back beside its retry.
func TestDeclare_AddsSQSRetryDelay(t *testing.T) {
	for options, want := range map[string]string{
		"retry_delay: 600":                         "",
		"visibility_timeout: 60, retry_delay: 600": "1m",
		"visibility_timeout: 60, retry_delay: 600, delete_on_rejection: true":               "1m",
		"visibility_timeout: 60, retry_delay: 600, delete_on_rejection: false":              "11m",
		"visibility_timeout: 60, retry_delay: 600, delete_on_rejection: '%env(bool:KEEP)%'": "11m",
		"visibility_timeout: 60, delete_on_rejection: false":                                "1m",
		"retry_delay: 600, delete_on_rejection: false":                                      "12h10m",
		"retry_delay: 0, delete_on_rejection: false":                                        "",
	} {
		must.Equal(t, imported(t, "sqs://default/q", options, "redelivery.visibilityTimeout"), want, options)
	}
}

// What a broker keeps can have been handled, and nothing says when it comes back.
func TestDeclare_AsksForReplayWindow(t *testing.T) {
	for transport, option := range map[string]string{
		"'amqp://h'": "",
		"{ dsn: 'amqp://h', options: { queues: false } }":                                                "",
		"{ dsn: 'amqp://h', options: { queues: { q: ~, r: { arguments: { x-max-priority: 5 } } } } }":    "",
		"{ dsn: 'amqp://h', options: { queues: { q: { arguments: { x-dead-letter-exchange: ~ } } } } }":  "",
		"{ dsn: 'amqp://h', options: { queues: { q: { arguments: { x-dead-letter-exchange: '' } } } } }": "transports.a.options.queues.q.arguments.x-dead-letter-exchange",
		"{ dsn: 'amqp://h', options: { queues: { q: { arguments: '%env(json:ARGUMENTS)%' } } } }":        "transports.a.options.queues.q.arguments",
		"{ dsn: 'amqp://h', options: { queues: !php/const App\\QUEUES } }":                               "transports.a.options.queues",
		"'amqp://h?queues[q][arguments][x-dead-letter-exchange]=dead'":                                   "transports.a (query queues)",
		"'amqp://h?queues[q][arguments][x-max-priority]=5'":                                              "",
		"'beanstalkd://h'":                                                           "",
		"'beanstalkd://h?bury_on_reject=false'":                                      "",
		"'beanstalkd://h?bury_on_reject=true'":                                       "transports.a (query bury_on_reject)",
		"'redis://h?delete_after_ack=1'":                                             "",
		"'redis://h?delete_after_reject=0'":                                          "transports.a (query delete_after_reject)",
		"{ dsn: 'redis://h', options: { delete_after_ack: ~ } }":                     "",
		"{ dsn: 'redis://h', options: { delete_after_ack: false } }":                 "transports.a.options.delete_after_ack",
		"{ dsn: 'beanstalkd://h', options: { bury_on_reject: '%env(bool:BURY)%' } }": "transports.a.options.bury_on_reject",
	} {
		_, declarations, _ := importText(t, "framework: { messenger: { transports: { a: "+transport+" } } }", nil)
		asked := slices.IndexFunc(declarations[0].Notes, func(note Note) bool { return note.Field == replayWindow })
		_, unbounded := declarations[0].Field(window)
		must.Equal(t, asked >= 0, option != "", transport, "is asked for")
		must.Equal(t, unbounded, option != "", transport, "is unbounded")
		if asked >= 0 && !strings.HasPrefix(declarations[0].Notes[asked].Message, "with "+option+" the broker") {
			t.Errorf("%s: %s", transport, declarations[0].Notes[asked].Message)
		}
	}
}

// imported is what the import declares as a field of a transport with these options; "" when it leaves that to the default.
func imported(t *testing.T, dsn, options, field string) string {
	t.Helper()
	_, declarations, _ := importText(t, "framework: { messenger: { transports: { a: { dsn: '"+dsn+"', options: { "+options+" } } } } }", nil)
	declared, _ := declarations[0].Field(field)
	return declared.Value
}
