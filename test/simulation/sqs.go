package simulation

import (
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

const (
	// visibilityTimeout is the most that SQS allows.
	visibilityTimeout = 43200 * time.Second
	// receivedAtOnce is the most messages that SQS gives a worker at once.
	receivedAtOnce = 10
)

func init() {
	brokersByType[redelivery.SQS] = func(t redelivery.Transport, longest time.Duration) broker {
		return sqs{visibilityTimeout: or(t.VisibilityTimeout, visibilityTimeout), handlerTime: longest}
	}
}

// sqs hides a message for its timeout. The next worker receives it with others, and handles those first.
type sqs struct {
	visibilityTimeout time.Duration
	handlerTime       time.Duration
	plain
}

func (s sqs) redelivery(a Adversary) time.Duration {
	after := s.visibilityTimeout
	for range receivedAtOnce - 1 {
		after += a.Takes(InHandlers, s.handlerTime)
	}
	return after
}

// waitsFor counts in whole seconds, up to 15 minutes.
func (sqs) waitsFor(delay time.Duration) time.Duration {
	return min((delay + time.Second - 1).Truncate(time.Second), 15*time.Minute)
}
