// Package probe reads the current state of a transport: message counts, the age of the oldest
// message, and the broker settings that affect the redelivery window. Probes are read-only. They
// never consume a message or cause it to be marked as redelivered.
package probe

import (
	"context"
	"time"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// DefaultTimeout limits one probe.
const DefaultTimeout = 3 * time.Second

// Observation is the result of one probe. A nil field is unknown or does not apply.
type Observation struct {
	// Pending messages are ready to be delivered for the first time.
	Pending int64
	// InFlight messages are delivered and neither acknowledged nor stuck.
	InFlight int64
	// Stuck messages have exceeded their redelivery timeout, or are buried in beanstalkd.
	Stuck int64
	// Oldest is when the oldest message that is due entered the transport.
	Oldest *time.Time
	// OldestRow is the id of that message's row. Only Doctrine transports have one.
	OldestRow string
	// AgeUnknown is true if there may be due messages whose age the probe could not read.
	AgeUnknown bool
	// Settings are the broker settings that affect the redelivery window.
	Settings Settings
	// Gaps describes the data that the probe could not read, one sentence per item.
	Gaps []string

	oldestJob uint64 // ID of the oldest beanstalkd job, for the next probe; 0 if unknown
}

// Settings are values read from the broker. A nil field is unknown or does not apply.
type Settings struct {
	// VisibilityTimeout of an SQS queue.
	VisibilityTimeout *time.Duration
	// ConsumerTimeout of a RabbitMQ queue, from its arguments or policy. The management API does not
	// expose the node-wide setting.
	ConsumerTimeout *time.Duration
	// TTR is the time to run of the job at the head of a beanstalkd tube.
	TTR *time.Duration
	// PendingEntries of a redis consumer group.
	PendingEntries *int64
	// KeepsHandled is true if the broker retains messages that may have been handled, in a
	// dead-letter queue or because of a DSN option.
	KeepsHandled bool
}

// Probe observes the target once, within its timeout. On error it returns a *Failure and an
// Observation with any settings that it could read.
func Probe(ctx context.Context, target Target) (Observation, error) {
	ctx, cancel := context.WithTimeout(ctx, target.Timeout)
	defer cancel()
	seen, err := run(ctx, target)
	seen.Settings.KeepsHandled = seen.Settings.KeepsHandled || target.dsn.KeepsHandled()
	if err != nil {
		return Observation{Settings: seen.Settings}, Explain(target, err)
	}
	return seen, nil
}

// run recovers from panics, because a malformed response can crash a client library.
func run(ctx context.Context, target Target) (seen Observation, err error) {
	defer func() {
		if recover() != nil {
			seen, err = Observation{}, egress.WrongProtocol(string(target.Type))
		}
	}()
	switch target.Type {
	case redelivery.AMQP:
		return probeAMQP(ctx, target)
	case redelivery.Beanstalkd:
		return probeBeanstalkd(ctx, target)
	case redelivery.Doctrine:
		return probeDoctrine(ctx, target)
	case redelivery.Redis:
		return probeRedis(ctx, target)
	case redelivery.SQS:
		return probeSQS(ctx, target)
	default:
		return Observation{}, failed(ReasonNotObservable, "a transport of type %s cannot be probed: remove observe", target.Type)
	}
}

// AgesFromPublish reports whether message ages of type t count from the first publish. If so, an
// initial delay cannot be distinguished from time spent waiting for a worker.
func AgesFromPublish(t redelivery.Type) bool { return t == redelivery.AMQP }

func (o *Observation) addGap(sentence string) { o.Gaps = append(o.Gaps, sentence) }

// updateOldest sets Oldest to entered if that is earlier and not zero.
func (o *Observation) updateOldest(entered time.Time) {
	entered = entered.UTC()
	if !entered.IsZero() && (o.Oldest == nil || entered.Before(*o.Oldest)) {
		o.Oldest = &entered
	}
}
