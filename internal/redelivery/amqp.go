package redelivery

import "time"

// AMQP is a queue of RabbitMQ.
const AMQP Type = "amqp"

// Heartbeat is the heartbeat interval of a RabbitMQ connection; 0 disables heartbeats.
var Heartbeat = &Definition{
	Field: "heartbeat", Option: "heartbeat", Unit: time.Second,
	Default:       0,
	Observed:      OriginDSN,
	ZeroIsLongest: true, // without a heartbeat nothing ends the connection of a hung worker
	In:            func(t *Transport) *Setting { return &t.Heartbeat },
}

// ConsumerTimeout is RabbitMQ's consumer_timeout.
var ConsumerTimeout = &Definition{
	Field:    "consumerTimeout",
	Default:  30 * time.Minute,
	Observed: OriginObserved,
	In:       func(t *Transport) *Setting { return &t.ConsumerTimeout },
}

// RejectRedelivered is framework.messenger.reject_redelivered_messages, which is no option
// of one transport.
var RejectRedelivered = &Switch{Field: "rejectRedeliveredMessages", Default: true}

// These values were measured with real workers.
const (
	// consumerTimeoutSlack is how late RabbitMQ may enforce consumer_timeout, which it checks once a
	// minute.
	consumerTimeoutSlack = time.Minute
	// missedHeartbeats is after how many heartbeats a connection surely counts as dead.
	missedHeartbeats int64 = 3
)

func init() {
	register(AMQP, kind{
		redelivery: func(t Transport) part {
			if t.HandlesRedelivered {
				return known(connectionLoss(t))
			}
			// Symfony rejects what RabbitMQ redelivers and sends it again through the retry
			// strategy: handlers see it one retry delay later.
			return known(connectionLoss(t)).plus(firstRetryDelay(t))
		},
		retryDelays: strategyDelays,
		// Each delay has a queue of its own. Since Symfony 8.2 it rounds them, to need fewer queues.
		rounding: rounding{delay: twoDigits, total: func(all time.Duration, _ int64) time.Duration { return add(all, add(all, 9)/10) }},
		settings: []*Definition{Heartbeat, ConsumerTimeout},
		switches: []*Switch{RejectRedelivered},
	})
}

// connectionLoss is how long RabbitMQ can keep a message for a hung or cut-off worker.
// Without a heartbeat only the worker's death is certain to release it: when
// consumer_timeout closes a channel, what was fetched with basic.get stays unacknowledged.
func connectionLoss(t Transport) Setting {
	heartbeat := Heartbeat.of(t)
	if heartbeat.Value > 0 {
		return heartbeat.times(byDefault(missedHeartbeats))
	}
	consumerTimeout := ConsumerTimeout.of(t).plus(byDefault(consumerTimeoutSlack))
	workerHang := t.MaxWorkerHang.or(DefaultMaxWorkerHang)
	if consumerTimeout.Value > workerHang.Value {
		consumerTimeout.Origin = mostInformative(consumerTimeout.Origin, workerHang.Origin)
		return consumerTimeout
	}
	return workerHang
}

// firstRetryDelay is part of R on amqp. Without retries there is none: what is
// redelivered goes to the failure transport at once.
func firstRetryDelay(t Transport) part {
	if t.Retry.Service != "" {
		return serviceDelays(t)
	}
	slowest := backoffOf(t)
	return known(slowest.total(min(slowest.retries, 1)))
}
