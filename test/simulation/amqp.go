package simulation

import (
	"math"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// What RabbitMQ does when nothing is declared.
const (
	consumerTimeout = 1800 * time.Second
	consumerLatency = 60 * time.Second
)

func init() {
	brokersByType[redelivery.AMQP] = func(t redelivery.Transport, _ time.Duration) broker {
		return amqp{hang: hangOf(t), reject: !t.HandlesRedelivered}
	}
}

// amqp redelivers a message as soon as the worker's connection ends: at once
// when the worker dies, later when it hangs or is cut off.
type amqp struct {
	hang   time.Duration
	reject bool
	plain
}

func (q amqp) redelivery(a Adversary) time.Duration { return a.Takes(UntilConnectionEnds, q.hang) }

func (q amqp) rejectsRedelivered() bool { return q.reject }

// waitsFor rounds a delay up to two significant digits of its milliseconds.
func (amqp) waitsFor(delay time.Duration) time.Duration {
	count := float64(delay.Milliseconds())
	if count < 100 {
		return delay
	}
	unit := math.Pow(10, math.Floor(math.Log10(count))-1)
	return milliseconds(math.Ceil(count/unit) * unit)
}

// hangOf is how long a worker that hangs or is cut off can keep its connection to RabbitMQ.
func hangOf(t redelivery.Transport) time.Duration {
	if heartbeat := or(t.Heartbeat, 0); heartbeat > 0 {
		return 3 * heartbeat
	}
	return max(or(t.ConsumerTimeout, consumerTimeout)+consumerLatency, or(t.MaxWorkerHang, maxWorkerHang))
}
