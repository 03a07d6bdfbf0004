package messenger

import (
	"slices"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func transport(t *testing.T, content string) *Transport {
	t.Helper()
	return load(t, withTransport(content)).Transports[0]
}

func TestTransport_OptionPrecedence(t *testing.T) {
	for address, want := range map[string]string{
		"doctrine://default": "query", "redis://h": "query", "redis://h/path": "path", "redis:///run/socket": "query",
		"amqp://h": "query", "sqs://h": "query", "amp-mysql://h": "query",
		"beanstalkd://h": "options", "mongodb://h": "options", "sync://": "options",
	} {
		got := transport(t, "{dsn: '"+address+"?stream=first&stream=query', options: {stream: options}}").Option("stream")
		must.Equal(t, got.Text(), want, address)
	}
}

func TestTransport_DoesNotAssumeAbsenceOfBroker(t *testing.T) {
	sources := []Source{{Name: "m.yaml", Content: []byte(withTransport("'%env(DSN)%'"))}}
	for address, assumed := range map[string]bool{
		"sync://": false, "in-memory://": false, "doctrine://default": true, "kafka://h": true,
	} {
		variables := map[string]string{"DSN": address}
		config := must.Get(Load(sources, Options{Dotenv: variables})).Or(t)
		must.Equal(t, config.Transports[0].DSNKnown(), assumed, address)
		if !assumed {
			must.Contain(t, config.Advice(config.Transports[0].DSN), "--set-env DSN=")
		}
		config = must.Get(Load(sources, Options{Variables: variables})).Or(t)
		must.Equal(t, config.Transports[0].DSNKnown(), true, address)
	}
}

func TestTransport_DoesNotAssumeAbsenceOfBrokerBeforeSuffix(t *testing.T) {
	files := sources("parameters: {dsn: '%env(DSN)%'}", withTransport(
		"'%env(DSN)%?queue_name=a', b: '%dsn%?queue_name=b', c: '%env(DSN)%?queue_name=%env(QUEUE)%'"))
	config := must.Get(Load(files, Options{Dotenv: map[string]string{"DSN": "sync://"}})).Or(t)
	for _, each := range config.Transports {
		must.Equal(t, each.DSNKnown(), false, each.Name)
		must.Contain(t, config.Advice(each.DSN), "--set-env DSN=")
	}
	must.Equal(t, slices.Equal(config.Transports[0].QueueIDs(), config.Transports[1].QueueIDs()), false, "same queue")
}

func TestTransport_DSNKnown(t *testing.T) {
	for address, want := range map[string]bool{
		"amqp://%env(USER)%:%env(PASSWORD)%@%env(HOST)%/shop/orders": true,
		"redis://h/orders?consumer=%env(HOSTNAME)%":                  true,
		"kafka://%env(HOST)%":                                        true,
		"%env(DSN)%?queue_name=a":                                    false,
		"redis://%env(REST)%":                                        false,
		"redis://h/orders?%env(OPTIONS)%":                            false,
		"doctrine://default?auto_setup=%env(A)%":                     false,
	} {
		must.Equal(t, transport(t, "'"+address+"'").DSNKnown(), want, address)
	}
}

func TestTransport_QueueIDs(t *testing.T) {
	for _, test := range []struct {
		a, b string
		same bool
	}{
		{"'doctrine://default'", "'doctrine://default?queue_name=default&auto_setup=0'", true},
		{"'doctrine://default'", "'doctrine://other'", false},
		{"'doctrine://default'", "'doctrine://default?table_name=t'", false},
		{"'redis://h'", "'redis://u:p@h:6379/messages/symfony'", true},
		{"'redis://h'", "'redis://h?dbindex=2'", false},
		{"'redis:?host[a]'", "'redis:?host[b]'", false},
		{"'redis:///a.sock'", "'redis:///b.sock'", false},
		{"'sqs://default/1/q'", "'sqs://default/2/q'", false},
		{"'amqp://h/shop/q'", "{dsn: 'amqp://h:5672', options: {vhost: shop, queues: {q: ~}}}", true},
		{"'amqp://h/shop/q'", "'amqp://h/other/q'", false},
		{"'amqp://h'", "{dsn: 'amqp://h', options: {exchange: {name: own}}}", true},
		{"'amqp://h'", "'amqp://h?queues[own][flags]=1'", false},
		{"'%env(A)%'", "'%env(A)%'", true},
		{"'%env(A)%'", "'%env(B)%'", false},
		{"{dsn: 'gps://h', options: {topic: {name: a}}}", "{dsn: 'gps://h', options: {topic: {name: b}}}", false},
	} {
		must.Equal(t, slices.Equal(transport(t, test.a).QueueIDs(), transport(t, test.b).QueueIDs()), test.same, test.a, test.b)
	}
}

func TestTransport_HasNoQueueIDIfItOnlyPublishes(t *testing.T) {
	for content, want := range map[string]int{
		"dsn: 'amqp://h', options: {queues: false}":                    0,
		"dsn: 'amqp://h', options: {queues: []}":                       0,
		"dsn: 'amqp://h', options: {queues: {}}":                       0,
		"dsn: 'amqp://h?queues=false', options: {queues: {q: ~}}":      0,
		"dsn: 'amqp://h', options: {queues: true}":                     1,
		"dsn: 'amqp://h', options: {queues: ~}":                        1,
		"dsn: 'amqp://h?queues[q][flags]=2', options: {queues: false}": 1,
	} {
		must.Equal(t, len(transport(t, "{"+content+"}").QueueIDs()), want, content)
	}
}

func TestTransport_KeepsHandled(t *testing.T) {
	for content, want := range map[string]bool{
		"'amqp://h?queues[q][arguments][x-max-priority]=5'":                                    false,
		"'amqp://h?queues[q][arguments][x-dead-letter-exchange]=dead'":                         true,
		"{dsn: 'amqp://h', options: {queues: {q: {arguments: {x-dead-letter-exchange: ''}}}}}": true,
		"{dsn: 'amqp://h', options: {queues: {q: {arguments: '%env(json:A)%'}}}}":              true,
		"{dsn: 'amqp://h', options: {queues: '%queues%'}}":                                     true,
		"'beanstalkd://h?bury_on_reject=false'":                                                false,
		"'beanstalkd://h?bury_on_reject=%env(A)%'":                                             true,
		"'redis://h?delete_after_ack=1'":                                                       false,
		"'redis://h?delete_after_reject=0'":                                                    true,
		"{dsn: 'redis://h', options: {delete_after_ack: false}}":                               true,
	} {
		must.Equal(t, transport(t, content).KeepsHandled().IsSet(), want, content)
	}
}
