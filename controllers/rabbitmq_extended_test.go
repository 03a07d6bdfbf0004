//go:build integration && extended

package controllers

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

// A broker policy retains the rejected messages of mail, and orders has been stalled for twelve
// days. The spec declares neither.
func TestRabbitMQ_StalledQueuesBlockPruning(t *testing.T) {
	t.Parallel()
	broker, target, namespace := brokers.SharedRabbitMQ(t), pgtest.Shared(t).NewDatabase(t), newManagedNamespace(t)
	broker.Manage(t, "policies/%2F/dead",
		`{"pattern": "^mail$", "definition": {"dead-letter-exchange": "dead"}, "apply-to": "queues"}`)
	broker.Manage(t, "queues/%2F/mail", `{"durable": true}`)
	broker.Manage(t, "queues/%2F/orders", `{"durable": true}`)
	connection := must.Get(amqp.Dial(broker.URL())).Or(t)
	t.Cleanup(func() { _ = connection.Close() })
	queue := must.Get(connection.Channel()).Or(t)
	stalledSince := time.Now().Add(-12 * 24 * time.Hour)
	must.Succeed(t,
		queue.PublishWithContext(t.Context(), "", "orders", false, false,
			amqp.Publishing{Timestamp: stalledSince.Add(time.Minute)}))
	awaitOrders(t, broker, `"head_message_timestamp":1`)
	pgtest.ExecuteAt(t, target, symfony.InboxTable, symfony.InboxIndex,
		`INSERT INTO messenger_inbox VALUES ('orders', 'a', now() AT TIME ZONE 'UTC' - interval '12 days'), `+
			`('mail', 'a', now() AT TIME ZONE 'UTC')`)
	putSecretValues(t, namespace, "database", map[string]string{"url": target})
	putSecretValues(t, namespace, "rabbitmq", map[string]string{"url": broker.ManagementURL()})
	inbox := newInbox(t, namespace, `
  database: {secretRef: {name: database}}
  transports:
  - {name: orders, type: amqp, queue: {secretRef: {name: rabbitmq}, queue: orders}}
  - {name: mail, type: amqp, queue: {secretRef: {name: rabbitmq}, queue: mail}}`)
	apply(t, inbox)

	await(t, inbox, v1alpha1.ConditionRetentionSafe, metav1.ConditionFalse, v1alpha1.ReasonUnbounded,
		"Declare spec.transports[mail].redelivery.replayWindow.")
	change(t, inbox, func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Transports[1].Redelivery = &v1alpha1.TransportRedelivery{ReplayWindow: &v1alpha1.Duration{}}
	})
	await(t, inbox, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonBlocked, v1alpha1.ReasonBacklog)
	await(t, inbox, v1alpha1.ConditionRecordsProtected, metav1.ConditionFalse, v1alpha1.ReasonBacklog,
		"transport orders", "longer than the maxDowntime of 24h", "Symfony may delete")

	_, found, err := queue.Get("orders", true)
	must.Succeed(t, err)
	must.Equal(t, found, true, "a message was consumed")
	awaitOrders(t, broker, `"messages_ready":0`)
	putSecretValues(t, namespace, "rabbitmq", map[string]string{"url": broker.ManagementURL() + "?revision=2"})
	await(t, inbox, v1alpha1.ConditionRecordsProtected, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

// awaitOrders waits until the management API's response for the orders queue contains the given
// text. Its statistics lag by a few seconds.
func awaitOrders(t *testing.T, broker *brokers.RabbitMQ, want string) {
	t.Helper()
	var body []byte
	if !wait.Within(waitTimeout, 200*time.Millisecond, func() bool {
		request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet,
			broker.ManagementURL()+"/api/queues/%2F/orders", http.NoBody)).Or(t)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return false
		}
		defer func() { _ = response.Body.Close() }()
		body, _ = io.ReadAll(response.Body)
		return strings.Contains(string(body), want)
	}) {
		t.Fatalf("timed out waiting for the queue statistics; last response: %s", body)
	}
}
