package redelivery

import "time"

// AMQP is the RabbitMQ transport.
const AMQP Type = "amqp"

// Heartbeat is the heartbeat interval of a RabbitMQ connection; 0 disables heartbeats.
var Heartbeat = &Definition{
	Field: "heartbeat", Option: "heartbeat", Unit: time.Second,
	Default:       0,
	ZeroIsLongest: true, // Without heartbeats, a hung worker's connection stays open.
	In:            func(t *Transport) *Setting { return &t.Heartbeat },
}

// ConsumerTimeout is RabbitMQ's consumer_timeout.
var ConsumerTimeout = &Definition{
	Field:   "consumerTimeout",
	Default: 30 * time.Minute,
	In:      func(t *Transport) *Setting { return &t.ConsumerTimeout },
}

// These values were measured with real workers.
const (
	// consumerTimeoutSlack is how late RabbitMQ may enforce consumer_timeout, which it checks once a
	// minute.
	consumerTimeoutSlack = time.Minute
	// missedHeartbeats is the maximum number of heartbeat intervals until RabbitMQ closes a dead
	// connection.
	missedHeartbeats int64 = 3
)

var amqpKind = kind{
	redelivery: func(t Transport, k kind) part {
		// Symfony rejects a redelivered message and resends it through the retry strategy, so
		// handlers receive it one retry delay later. With reject_redelivered_messages: false, they
		// receive it sooner, so this bound covers both settings.
		return known(connectionLoss(t)).plus(firstRetryDelay(t, k))
	},
	retryDelays: strategyDelays,
	// Each distinct delay needs a queue. Since 8.2, Symfony rounds delays to use fewer queues.
	rounding: rounding{
		delay: twoDigits, total: func(all time.Duration, _ int64) time.Duration { return add(all, add(all, 9)/10) },
	},
	settings: []*Definition{Heartbeat, ConsumerTimeout},
}

// connectionLoss returns how long RabbitMQ can hold a message for a hung or unreachable worker.
// Without heartbeats, only the worker's exit reliably releases it: messages fetched with basic.get
// stay unacknowledged when consumer_timeout closes the channel.
func connectionLoss(t Transport) Setting {
	heartbeat := Heartbeat.of(t)
	if heartbeat.Value > 0 {
		return heartbeat.times(byDefault(missedHeartbeats))
	}
	consumerTimeout := ConsumerTimeout.of(t).plus(byDefault(consumerTimeoutSlack))
	workerHang := t.MaxWorkerHang.or(DefaultMaxWorkerHang)
	if consumerTimeout.Value > workerHang.Value {
		consumerTimeout.Origin = derivedOrigin(consumerTimeout.Origin, workerHang.Origin)
		return consumerTimeout
	}
	return workerHang
}

// firstRetryDelay returns the delay with which Symfony resends a message that RabbitMQ redelivered.
// It is 0 without retries, because a redelivered message then moves directly to the failure
// transport.
func firstRetryDelay(t Transport, k kind) part {
	if t.Retry.Service != "" {
		return serviceDelays(t, k)
	}
	slowest := backoffOf(t, k)
	return known(slowest.total(min(slowest.retries, 1)))
}
