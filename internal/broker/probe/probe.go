// Package probe reads the current state of a transport: message counts, the age of the oldest
// message, and the broker settings that affect the redelivery window. Probes are read-only. They
// never consume a message or cause it to be marked as redelivered.
package probe

import (
	"context"
	"time"

	"github.com/messaginginbox/operator/internal/egress"
)

// DefaultTimeLimit is the timeout of one probe.
const DefaultTimeLimit = 3 * time.Second

// Observation is the result of one probe. A nil field is unknown or does not apply.
type Observation struct {
	// Pending messages are ready to be delivered for the first time.
	Pending int64
	// Delayed messages are not due yet.
	Delayed int64
	// InFlight messages are delivered and neither acknowledged nor stuck.
	InFlight int64
	// Stuck messages have exceeded their redelivery timeout, or are buried in beanstalkd.
	Stuck int64
	// Oldest is when the oldest message that is due entered the transport.
	Oldest *time.Time
	// AgeUnknown is true if there may be due messages whose age the probe could not read.
	AgeUnknown bool
	// Redelivered counts redeliveries since the node started (RabbitMQ), or pending entries that were
	// delivered more than once (Redis).
	Redelivered *int64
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
	// StreamLength is the number of entries of a redis stream.
	StreamLength *int64
	// MessageTTL is how long a message may stay in a RabbitMQ queue.
	MessageTTL *time.Duration
	// QueueExpiry is the time after which RabbitMQ deletes an unused queue.
	QueueExpiry *time.Duration
	// Retention is how long SQS keeps a message.
	Retention *time.Duration
	// DeliveryLimit is how often a RabbitMQ quorum queue or SQS delivers a message.
	DeliveryLimit *int64
	// KeepsHandled is true if the broker retains messages that may have been handled, in a
	// dead-letter queue or because of a DSN option.
	KeepsHandled bool
}

// Probe observes the target once, within DefaultTimeLimit. On error it returns a *Failure and an
// Observation with any settings that it could read.
func Probe(ctx context.Context, target Target) (Observation, error) {
	limited, cancel := context.WithTimeout(ctx, DefaultTimeLimit)
	defer cancel()
	run := kinds[target.Type].run
	if run == nil {
		return Observation{}, failed(ReasonNotObservable, "a transport of type %s cannot be probed: remove observe",
			target.Type)
	}
	observation, err := runRecovering(limited, target, run)
	observation.Settings.KeepsHandled = observation.Settings.KeepsHandled || target.dsn.KeepsHandled()
	if err != nil {
		return Observation{Settings: observation.Settings}, asFailure(target, err)
	}
	return observation, nil
}

// runRecovering calls run and converts a panic into an error. A malformed response that crashes a
// client library must not crash the operator.
func runRecovering(
	ctx context.Context, target Target, run func(context.Context, Target) (Observation, error),
) (seen Observation, err error) {
	defer func() {
		if recover() != nil {
			seen, err = Observation{}, &egress.ResponseError{Problem: "the client library cannot parse the " +
				"server's response: check that the URL names the right server"}
		}
	}()
	return run(ctx, target)
}

// Explain converts an error from reading the target into a *Failure.
func Explain(target Target, err error) error {
	if explain := kinds[target.Type].explain; explain != nil {
		err = explain(target, err)
	}
	return asFailure(target, err)
}

func (o *Observation) addGap(sentence string) { o.Gaps = append(o.Gaps, sentence) }

// updateOldest sets Oldest to entered if that is earlier.
func (o *Observation) updateOldest(entered time.Time) {
	entered = entered.UTC()
	if o.Oldest == nil || entered.Before(*o.Oldest) {
		o.Oldest = &entered
	}
}
