package brokers_test

import (
	"testing"

	"github.com/messaginginbox/operator/test/faults/brokers"
)

func TestOpen_ReturnsNilBrokerOnError(t *testing.T) {
	for _, kind := range []brokers.Kind{brokers.RabbitMQ, brokers.RedisStreams, brokers.Doctrine} {
		broker, err := brokers.Address{Kind: kind, URL: "invalid://"}.Open(t.Context(), "orders")
		if broker != nil || err == nil {
			t.Errorf("%s: got %#v and %v, want nil and an error", kind, broker, err)
		}
	}
}
