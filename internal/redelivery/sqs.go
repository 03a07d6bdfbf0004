package redelivery

import "time"

// SQS is the Amazon SQS transport.
const SQS Type = "sqs"

// VisibilityTimeout is how long SQS hides a message that a worker received.
var VisibilityTimeout = &Definition{
	Field: "visibilityTimeout", Option: "visibility_timeout", Unit: time.Second,
	Default:        12 * time.Hour, // the SQS maximum
	DefaultIsLimit: true,
	In:             func(t *Transport) *Setting { return &t.VisibilityTimeout },
}

// maxBufferedAhead is the maximum number of messages ahead of a message in a worker's buffer.
// Symfony fetches up to buffer_size messages (default 9, SQS maximum 10) and handles them in order,
// even after SQS has redelivered them to another worker
// (Messenger/Bridge/AmazonSqs/Transport/Connection.php).
const maxBufferedAhead int64 = 9

var sqsKind = kind{
	redelivery: func(t Transport, _ kind) part {
		inBuffer := t.MaxHandlerTime.or(DefaultMaxHandlerTime).times(byDefault(maxBufferedAhead))
		return known(VisibilityTimeout.of(t).plus(inBuffer))
	},
	retryDelays:  strategyDelays,
	longestDelay: 15 * time.Minute,
	// SQS delays are whole seconds, and Symfony rounds up (AmazonSqsSender.php).
	rounding: rounding{delay: wholeSeconds, total: func(all time.Duration, retries int64) time.Duration {
		return add(all, multiply(time.Second, retries))
	}},
	settings:   []*Definition{VisibilityTimeout},
	ackTimeout: VisibilityTimeout,
}
