package brokers

import (
	"context"
	"fmt"
	"time"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/consumer"
)

// Kind is a type of broker.
type Kind string

// Supported brokers.
const (
	RabbitMQ     Kind = "rabbitmq"
	RedisStreams Kind = "redis"
	Doctrine     Kind = "doctrine"
)

// Address holds a broker's location and redelivery settings. Workers receive it as JSON.
type Address struct {
	Kind Kind
	URL  string
	// Consumer is the Redis consumer name.
	Consumer string
	// RedeliverTimeout applies to Redis and Doctrine.
	RedeliverTimeout time.Duration
	// ClaimInterval applies to Redis.
	ClaimInterval time.Duration
	// Heartbeat applies to RabbitMQ.
	Heartbeat time.Duration
	// RetryDelay is the delay before the first retry. It doubles with each retry.
	RetryDelay time.Duration
	// MaxRetries is the maximum number of times that a failed message is republished.
	MaxRetries int
}

// Open connects to one queue. On error, the broker is nil.
func (a Address) Open(ctx context.Context, queue string) (consumer.Broker, error) {
	switch a.Kind {
	case RabbitMQ:
		var delays []time.Duration
		for retry := range a.MaxRetries {
			delays = append(delays, a.RetryDelay<<retry)
		}
		return OpenAMQP(a.URL, queue, a.Heartbeat, delays)
	case RedisStreams:
		return OpenRedis(ctx, a.URL, queue, a.Consumer, a.RedeliverTimeout, a.ClaimInterval)
	case Doctrine:
		return a.openDoctrine(ctx, queue)
	}
	return nil, fmt.Errorf("unknown broker %q", a.Kind)
}

func (a Address) openDoctrine(ctx context.Context, queue string) (consumer.Broker, error) {
	target, err := connect.Parse(a.URL)
	if err != nil {
		return nil, err
	}
	connection, err := target.Connect(ctx, postgres.Limits{ApplicationName: "consumer"})
	if err != nil {
		return nil, err
	}
	return consumer.NewDoctrine(connection, queue, a.RedeliverTimeout), nil
}
