//go:build integration && extended

package brokers_test

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/faults/brokers"
	services "github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/consumer"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

// startBrokers starts one broker of each kind and returns their addresses.
func startBrokers(t *testing.T) []brokers.Address {
	t.Helper()
	rabbitmq, redis := services.Run(t, services.StartRabbitMQ), services.RunRedis(t)
	common := brokers.Address{
		RedeliverTimeout: time.Second, ClaimInterval: 50 * time.Millisecond, Heartbeat: 10 * time.Second,
		RetryDelay: time.Second, MaxRetries: 1,
	}
	result := []brokers.Address{common, common, common}
	result[0].Kind, result[0].URL = brokers.RabbitMQ, rabbitmq.URL()
	result[1].Kind, result[1].URL = brokers.RedisStreams, redis.URL()
	result[2].Kind, result[2].URL = brokers.Doctrine, databaseWithQueues(t)
	return result
}

func databaseWithQueues(t *testing.T) string {
	t.Helper()
	url := pgtest.Shared(t).NewDatabase(t)
	transport := consumer.NewDoctrine(connect.Open(t, url), "any", time.Second)
	must.Succeed(t, errors.Join(transport.Setup(t.Context()), transport.Close(t.Context())))
	return url
}

// worker is one consumer's connection.
type worker struct {
	t *testing.T
	consumer.Broker
}

func open(t *testing.T, address brokers.Address, queue, name string) worker {
	t.Helper()
	address.Consumer = name
	broker := must.Get(address.Open(t.Context(), queue)).Or(t)
	t.Cleanup(func() { _ = broker.Close(context.Background()) }) // some tests have closed it
	return worker{t, broker}
}

func (w worker) publish(message consumer.Message, delay time.Duration) {
	w.t.Helper()
	must.Succeed(w.t, w.Publish(w.t.Context(), message, delay))
}

// next waits for a message.
func (w worker) next() consumer.Delivery {
	w.t.Helper()
	var delivery consumer.Delivery
	wait.Until(w.t, "a message arrives", func() (ready bool) {
		var err error
		delivery, ready, err = w.Receive(w.t.Context())
		must.Succeed(w.t, err)
		return ready
	})
	return delivery
}

func (w worker) expectNothing() {
	w.t.Helper()
	if delivery, ready, err := w.Receive(w.t.Context()); err != nil || ready {
		w.t.Fatalf("got %+v, %v; want no message", delivery, err)
	}
}

func (w worker) expectWaiting(expected int64) {
	w.t.Helper()
	if waiting, err := w.Waiting(w.t.Context()); err != nil || waiting != expected {
		w.t.Fatalf("got %d waiting messages, want %d (error: %v)", waiting, expected, err)
	}
}

var message = consumer.Message{ID: consumer.NewMessageID(), Retries: 2, Body: `{"order": "é"}`}

func TestBrokers_DeliverAtLeastOnce(t *testing.T) {
	for _, address := range startBrokers(t) {
		name := string(address.Kind)
		t.Run(name+" removes an acknowledged message", func(t *testing.T) { deliversUntilAcknowledged(t, address) })
		t.Run(name+" redelivers an unacknowledged message", func(t *testing.T) { redelivers(t, address) })
		t.Run(name+" drops a rejected message", func(t *testing.T) { dropsRejected(t, address) })
		t.Run(name+" delays a message", func(t *testing.T) { delaysDelivery(t, address) })
	}
}

func deliversUntilAcknowledged(t *testing.T, address brokers.Address) {
	w := open(t, address, "acknowledged", "one")
	w.expectNothing()
	w.publish(message, 0)
	w.expectWaiting(1)
	delivery := w.next()
	if delivery.Message != message {
		t.Errorf("got %+v, want %+v", delivery.Message, message)
	}
	w.expectNothing()
	must.Succeed(t, w.Acknowledge(t.Context(), delivery))
	w.expectWaiting(0)
}

func redelivers(t *testing.T, address brokers.Address) {
	dead := open(t, address, "lost", "dead")
	dead.publish(message, 0)
	first := dead.next()
	must.Succeed(t, dead.Close(t.Context()))
	again := open(t, address, "lost", "alive").next()
	if again.Message != first.Message || again.Redelivered != (address.Kind == brokers.RabbitMQ) {
		t.Errorf("unexpected redelivery: %+v", again)
	}
}

func dropsRejected(t *testing.T, address brokers.Address) {
	w := open(t, address, "rejected", "one")
	w.publish(message, 0)
	must.Succeed(t, w.Reject(t.Context(), w.next()))
	w.expectWaiting(0)
}

func delaysDelivery(t *testing.T, address brokers.Address) {
	w := open(t, address, "delayed", "one")
	published := time.Now().Truncate(time.Millisecond) // Redis due times are truncated to milliseconds
	w.publish(message, time.Second)
	w.publish(message, time.Second) // identical messages must not be merged
	w.expectWaiting(2)
	w.next()
	// Doctrine truncates the publish time to whole seconds, so it may deliver early.
	if early := time.Until(published.Add(time.Second)); early > 0 && address.Kind != brokers.Doctrine {
		t.Errorf("the message arrived %s too early", early)
	}
	w.next()
}
