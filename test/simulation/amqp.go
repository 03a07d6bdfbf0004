package simulation

import (
	"math"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// RabbitMQ's default consumer_timeout and the interval at which it is enforced.
const (
	consumerTimeout = 1800 * time.Second
	consumerLatency = 60 * time.Second
)

func init() {
	brokersByType[redelivery.AMQP] = func(t redelivery.Transport, _ time.Duration) broker {
		return amqp{hang: maxHang(t)}
	}
}

// amqp redelivers a message when the worker's connection closes. That is immediate if the worker
// dies, and delayed if it hangs or is unreachable.
type amqp struct {
	hang time.Duration
	baseBroker
}

func (q amqp) redelivery(a Adversary) time.Duration { return a.Duration(UntilDisconnect, q.hang) }

func (amqp) rejectsRedelivered() bool { return true }

// effectiveDelay rounds a delay in milliseconds up to two significant digits.
func (amqp) effectiveDelay(delay time.Duration) time.Duration {
	count := float64(delay.Milliseconds())
	if count < 100 {
		return delay
	}
	unit := math.Pow(10, math.Floor(math.Log10(count))-1)
	return milliseconds(math.Ceil(count/unit) * unit)
}

// maxHang returns how long a hung or unreachable worker can keep its RabbitMQ connection.
func maxHang(t redelivery.Transport) time.Duration {
	if heartbeat := or(t.Heartbeat, 0); heartbeat > 0 {
		return 3 * heartbeat
	}
	return max(or(t.ConsumerTimeout, consumerTimeout)+consumerLatency, or(t.MaxWorkerHang, maxWorkerHang))
}
