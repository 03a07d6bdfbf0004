//go:build integration && extended

package probe_test

import (
	"fmt"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

const ageUnknown = "the age of the oldest message is not known: only classic queues with timestamps report it"

func openChannel(t testing.TB, address string) *amqp.Channel {
	t.Helper()
	connection := must.Get(amqp.Dial(address)).Or(t)
	t.Cleanup(func() { _ = connection.Close() })
	return must.Get(connection.Channel()).Or(t)
}

func publish(t testing.TB, channel *amqp.Channel, queue string, arguments amqp.Table, messages ...amqp.Publishing) {
	t.Helper()
	must.Get(channel.QueueDeclare(queue, true, false, false, false, arguments)).Or(t)
	for _, message := range messages {
		must.Succeed(t, channel.PublishWithContext(t.Context(), "", queue, false, false, message))
	}
}

func TestProbe_AMQP(t *testing.T) {
	server := brokers.SharedRabbitMQ(t)
	createPolicies(t, server)
	for name, test := range map[string]func(*testing.T, *brokers.RabbitMQ){
		"counts messages by state":              testAMQPCounts,
		"explains failures":                     testAMQPFailures,
		"does not mark messages as redelivered": testAMQPReadOnly,
		"uses the transport's DSN":              testAMQPDSN,
		"detects dead-lettering":                testAMQPDeadLetters,
		"counts many messages":                  testAMQPLongQueue,
		"probes each queue type":                testAMQPQueueTypes,
		"does not treat missing counts as zero": testAMQPMissingCounts,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // the subtests mostly wait for RabbitMQ's statistics
			test(t, server)
		})
	}
}

func testAMQPCounts(t *testing.T, server *brokers.RabbitMQ) {
	channel := openChannel(t, server.URL())
	first := time.Unix(1700000000, 0).UTC()
	var messages []amqp.Publishing
	for n := range 7 {
		messages = append(messages,
			amqp.Publishing{Timestamp: first.Add(time.Duration(n) * time.Second), Body: []byte("x")})
	}
	publish(t, channel, "orders", amqp.Table{"x-message-ttl": int64(7_200_000), "x-expires": int64(86_400_000),
		"x-consumer-timeout": int64(7_200_000)}, messages...)
	for n := range 3 { // fetch messages; one is requeued and fetched again
		delivery, ok, err := channel.Get("orders", false)
		if err != nil || !ok {
			t.Fatal(ok, err)
		}
		if n == 2 {
			must.Succeed(t, delivery.Nack(false, true))
		}
	}
	if _, ok, err := channel.Get("orders", false); err != nil || !ok {
		t.Fatal(ok, err)
	}
	want := queuestate.Observation{
		Pending: 4, InFlight: 3, Oldest: new(first), Settings: queuestate.Settings{ConsumerTimeout: new(2 * time.Hour)},
	}
	awaitObservation(t, newTarget(t, redelivery.AMQP, server.ManagementURL(), probe.Place{Queue: "orders"}), want)
}

// testAMQPQueueTypes probes each queue type with three messages: one acknowledged, one in flight and
// one ready. Only a stream keeps all three.
func testAMQPQueueTypes(t *testing.T, server *brokers.RabbitMQ) {
	first := time.Unix(1700000000, 0).UTC()
	for kind, test := range map[string]struct {
		consumer amqp.Table // consumer arguments
		want     queuestate.Observation
	}{
		"classic": {nil, queuestate.Observation{Pending: 1, InFlight: 1, Oldest: new(first)}},
		"quorum":  {nil, queuestate.Observation{Pending: 1, InFlight: 1, AgeUnknown: true, Gaps: []string{ageUnknown}}},
		"stream":  {amqp.Table{"x-stream-offset": "first"}, queuestate.Observation{Pending: 3, AgeUnknown: true, Gaps: []string{ageUnknown}}},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			server.Manage(t, "vhosts/"+kind, "")
			server.Manage(t, "permissions/"+kind+"/guest", `{"configure": ".*", "write": ".*", "read": ".*"}`)
			channel, message := openChannel(t, server.URL()+kind), amqp.Publishing{Timestamp: first}
			publish(t, channel, "a "+kind, amqp.Table{"x-queue-type": kind}, message, message, message)
			must.Succeed(t, channel.Qos(1, 0, false))
			deliveries := must.Get(channel.Consume("a "+kind, "", false, false, false, false, test.consumer)).Or(t)
			handled := <-deliveries
			must.Succeed(t, handled.Ack(false))
			<-deliveries
			awaitObservation(t, newTarget(t, redelivery.AMQP, server.ManagementURL()+"?vhost="+kind,
				probe.Place{Queue: "a " + kind}), test.want)
		})
	}
}

func testAMQPReadOnly(t *testing.T, server *brokers.RabbitMQ) {
	channel := openChannel(t, server.URL())
	publish(t, channel, "untouched", nil, amqp.Publishing{Body: []byte("x")})
	target := newTarget(t, redelivery.AMQP, server.ManagementURL(), probe.Place{Queue: "untouched"})
	awaitObservation(t, target, queuestate.Observation{Pending: 1, AgeUnknown: true, Gaps: []string{ageUnknown}})
	delivery, ok, err := channel.Get("untouched", true)
	if err != nil || !ok || delivery.Redelivered {
		t.Errorf("got ok=%v, redelivered=%v, %v; want a first delivery", ok, delivery.Redelivered, err)
	}
	must.Get(channel.QueueDelete("untouched", false, false, false)).Or(t)
	mustFail(t, target, probe.ReasonQueueNotFound, "the queue untouched")
}

func testAMQPFailures(t *testing.T, server *brokers.RabbitMQ) {
	publish(t, openChannel(t, server.URL()), "orders", amqp.Table{"x-message-ttl": int64(7_200_000),
		"x-expires": int64(86_400_000), "x-consumer-timeout": int64(7_200_000)})
	server.Manage(t, "vhosts/shop", "")
	server.Manage(t, "users/untagged", `{"password": "hunter2", "tags": ""}`)
	server.Manage(t, "users/stranger", `{"password": "hunter2", "tags": "management"}`)
	as := func(user string) string {
		parsed := must.Get(url.Parse(server.ManagementURL())).Or(t)
		parsed.User = url.UserPassword(user, "hunter2")
		return parsed.String()
	}
	for name, test := range map[string]struct {
		url      string
		place    probe.Place
		reason   string
		wantText []string
	}{
		"no such queue": {
			server.ManagementURL(), probe.Place{Queue: "nothing"}, probe.ReasonQueueNotFound, []string{"queue nothing"},
		},
		"no such virtual host": {
			server.ManagementURL() + "?vhost=nowhere", probe.Place{Queue: "orders"}, probe.ReasonQueueNotFound,
			[]string{"virtual host nowhere"},
		},
		"queue in another virtual host": {
			server.ManagementURL() + "?vhost=shop", probe.Place{Queue: "orders"}, probe.ReasonQueueNotFound,
			[]string{"shop"},
		},
		"wrong password": {
			as("guest"), probe.Place{Queue: "orders"}, probe.ReasonAuthenticationFailed, []string{"user or the password"},
		},
		"user without monitoring tag": {
			as("untagged"), probe.Place{Queue: "orders"}, probe.ReasonAuthenticationFailed, []string{"monitoring"},
		},
		"no access to the virtual host": {
			as("stranger"), probe.Place{Queue: "orders"}, probe.ReasonPermissionDenied, []string{"permission", "/"},
		},
		"connection refused": {
			"http://guest:hunter2@127.0.0.1:1", probe.Place{Queue: "orders"}, probe.ReasonUnreachable,
			[]string{"127.0.0.1:1"},
		},
		"TLS on a plaintext port": {
			strings.Replace(server.ManagementURL(), "http:", "https:", 1), probe.Place{Queue: "orders"},
			probe.ReasonTLSFailed, nil,
		},
		"name that needs escaping": {
			server.ManagementURL(), probe.Place{Queue: "or/de?rs%"}, probe.ReasonQueueNotFound, []string{"or/de?rs%"},
		},
		"AMQP port": {
			strings.Replace(strings.TrimSuffix(server.URL(), "/"), "amqp:", "http:", 1), probe.Place{Queue: "orders"},
			probe.ReasonProtocolViolation, nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			mustFail(t, newTarget(t, redelivery.AMQP, test.url, test.place), test.reason, test.wantText...)
		})
	}
}

// RabbitMQ maintains the counts, so the response size does not depend on the queue length. The
// benchmark covers a million messages.
func testAMQPLongQueue(t *testing.T, server *brokers.RabbitMQ) {
	fillQueue(t, server, "many", 10_000)
}

// fillQueue publishes messages and waits until RabbitMQ's statistics include them.
func fillQueue(t testing.TB, server *brokers.RabbitMQ, queue string, messages int) probe.Target {
	t.Helper()
	channel := openChannel(t, server.URL())
	publish(t, channel, queue, nil)
	entered := time.Unix(1700000000, 0).UTC()
	for range messages {
		must.Succeed(t, channel.PublishWithContext(t.Context(), "", queue, false, false,
			amqp.Publishing{Body: []byte("x"), Timestamp: entered}))
	}
	target := newTarget(t, redelivery.AMQP, server.ManagementURL(), probe.Place{Queue: queue})
	awaitObservation(t, target, queuestate.Observation{Pending: int64(messages), Oldest: &entered})
	return target
}

// createPolicies creates all policies before any queue. A queue that is declared while policies
// change can end up without its policy.
func createPolicies(t *testing.T, server *brokers.RabbitMQ) {
	t.Helper()
	server.Manage(t, "policies/%2F/dead",
		`{"pattern": "^dead by policy$", "definition": {"dead-letter-exchange": "dead"}, "apply-to": "queues"}`)
}

// testAMQPDeadLetters covers dead-lettering that the application's options do not reveal.
func testAMQPDeadLetters(t *testing.T, server *brokers.RabbitMQ) {
	channel := openChannel(t, server.URL())
	for queue, arguments := range map[string]amqp.Table{
		"dead by policy": nil, "dead by argument": {"x-dead-letter-exchange": "dead"},
		"dead by the default exchange": {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"},
	} {
		publish(t, channel, queue, arguments)
		awaitObservation(t, newTarget(t, redelivery.AMQP, server.ManagementURL(), probe.Place{Queue: queue}), queuestate.Observation{
			Settings: queuestate.Settings{KeepsHandled: true},
		})
	}
}

// testAMQPMissingCounts simulates management.disable_stats. A newly started node also omits counts.
func testAMQPMissingCounts(t *testing.T, server *brokers.RabbitMQ) {
	publish(t, openChannel(t, server.URL()), "no-stats", amqp.Table{"x-consumer-timeout": int64(43_200_000)}, amqp.Publishing{})
	management := must.Get(url.Parse(server.ManagementURL())).Or(t)
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(request *httputil.ProxyRequest) {
		request.SetURL(management)
		request.Out.URL.RawQuery += "&disable_stats=true"
	}})
	t.Cleanup(proxy.Close)
	target := newTarget(t, redelivery.AMQP, strings.Replace(proxy.URL, "://", "://guest:guest@", 1), probe.Place{Queue: "no-stats"})
	mustFail(t, target, probe.ReasonUnexpectedError, "the queue no-stats", "management.disable_stats")
	wait.Until(t, "the probe reports the setting", func() bool {
		seen, _ := probe.Probe(t.Context(), target)
		settingsOnly := queuestate.Observation{Settings: queuestate.Settings{ConsumerTimeout: new(12 * time.Hour)}}
		return formatObservation(seen) == formatObservation(settingsOnly)
	})
}

// testAMQPDSN probes through a DSN that sets the virtual host and several queues.
func testAMQPDSN(t *testing.T, server *brokers.RabbitMQ) {
	server.Manage(t, "vhosts/shop%2Feu", "")
	server.Manage(t, "permissions/shop%2Feu/guest", `{"configure": ".*", "write": ".*", "read": ".*"}`)
	channel := openChannel(t, server.URL()+"shop%2Feu")
	first := time.Unix(1700000000, 0).UTC()
	publish(t, channel, "high", nil, amqp.Publishing{Timestamp: first.Add(time.Minute)})
	publish(t, channel, "low", amqp.Table{"x-message-ttl": int64(7_200_000)}, amqp.Publishing{Timestamp: first},
		amqp.Publishing{Timestamp: first})
	publish(t, channel, "other", nil, amqp.Publishing{})
	throughDSN := func(format string) probe.Target {
		target := newTarget(t, redelivery.AMQP, fmt.Sprintf(format, server.ManagementHost()), probe.Place{})
		return probe.WithManagementPort(target, server.ManagementPort())
	}
	awaitObservation(t, throughDSN("amqp://guest:guest@%s:5672/shop%%2Feu/orders?queues[high][binding_keys][]=a&queues[low]"),
		queuestate.Observation{Pending: 3, Oldest: new(first)})
	mustFail(t, throughDSN("amqp://guest:hunter2@%s/shop%%2Feu/orders?queues[high]"), probe.ReasonAuthenticationFailed)
}
