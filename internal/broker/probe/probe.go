// Package probe reads the current state of a transport: message counts, the age of the oldest
// message, and the broker settings that affect the redelivery window. Probes are read-only. They
// never consume a message or cause it to be marked as redelivered.
package probe

import (
	"context"
	"errors"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// DefaultTimeout limits one probe.
const DefaultTimeout = 3 * time.Second

// Probe observes the target once, within its timeout. On error it returns a *Failure and an
// Observation with any settings that it could read.
func Probe(ctx context.Context, target Target) (queuestate.Observation, error) {
	seen, err := run(ctx, target)
	seen.Settings.KeepsHandled = seen.Settings.KeepsHandled || target.dsn.KeepsHandled()
	if err != nil {
		return queuestate.Observation{Settings: seen.Settings}, Explain(target, err)
	}
	return seen, nil
}

// NewResult combines the return values of a probe that ended at the given time.
func NewResult(target Target, seen queuestate.Observation, err error, at time.Time) queuestate.Result {
	result := queuestate.Result{Transport: target.Transport, Declared: target.Declared(), Settings: seen.Settings, At: at}
	if !errors.As(err, &result.Failure) {
		result.Seen = &seen
	}
	return result
}

// run recovers from panics, because a malformed response can crash a client library.
func run(ctx context.Context, target Target) (seen queuestate.Observation, err error) {
	defer func() {
		if recover() != nil {
			seen = queuestate.Observation{}
			err = egress.WrongProtocol(string(target.Type))
		}
	}()
	if target.Type == redelivery.Doctrine {
		return probeDoctrine(ctx, target) // starts the timeout itself
	}
	ctx, cancel := context.WithTimeout(ctx, target.Timeout)
	defer cancel()
	switch target.Type {
	case redelivery.AMQP:
		return probeAMQP(ctx, target)
	case redelivery.Redis:
		return probeRedis(ctx, target)
	default: // The API refuses observe for other types.
		return queuestate.Observation{}, failed(ReasonUnexpectedError, "a transport of type %s cannot be probed: remove observe", target.Type)
	}
}
