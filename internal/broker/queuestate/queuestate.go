// Package queuestate holds the results of transport probes. It is separate from package probe, so that
// code that evaluates them needs no broker client.
package queuestate

import (
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// Failure describes why a probe failed. It never contains credentials.
type Failure struct {
	// Reason is one of the Reason constants of packages probe and errclass.
	Reason string
	// Message says what failed, where, and what to do.
	Message string
}

// Error returns the message.
func (f *Failure) Error() string { return f.Message }

// Result is the latest known state of one target.
type Result struct {
	Transport string
	// Seen is the latest successful observation, or nil if no probe has succeeded. It is stale if
	// Failure is set.
	Seen *Observation
	// Declared holds the settings from the DSN.
	Declared Declared
	// Settings holds the broker settings from the latest probe, even if it failed.
	Settings Settings
	// Failure is the latest probe's error, or nil if it succeeded.
	Failure *Failure
	// At is when the latest probe ended. It is zero until the first probe ends.
	At time.Time
}

// Observation is the result of one probe. A nil field is unknown or does not apply.
type Observation struct {
	// Pending messages are ready to be delivered for the first time.
	Pending int64
	// InFlight messages are delivered and neither acknowledged nor stuck.
	InFlight int64
	// Stuck messages have exceeded their redelivery timeout.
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
}

// Settings are values read from the broker. A nil field is unknown or does not apply.
type Settings struct {
	// ConsumerTimeout of a RabbitMQ queue, from its arguments or policy. The management API does not
	// expose the node-wide setting.
	ConsumerTimeout *time.Duration
	// PendingEntries of a redis consumer group.
	PendingEntries *int64
	// KeepsHandled is true if the broker retains messages that may have been handled, in a
	// dead-letter queue or because of a DSN option.
	KeepsHandled bool
}

// AgesFromPublish reports whether message ages of type t count from the first publish. If so, an
// initial delay cannot be distinguished from time spent waiting for a worker.
func AgesFromPublish(t redelivery.Type) bool { return t == redelivery.AMQP }

// AddGap appends a sentence to Gaps.
func (o *Observation) AddGap(sentence string) { o.Gaps = append(o.Gaps, sentence) }

// UpdateOldest sets Oldest to entered if that is earlier and not zero.
func (o *Observation) UpdateOldest(entered time.Time) {
	entered = entered.UTC()
	if !entered.IsZero() && (o.Oldest == nil || entered.Before(*o.Oldest)) {
		o.Oldest = &entered
	}
}

// Declared are the settings of the transport that its DSN declares.
type Declared map[*redelivery.Definition]time.Duration
