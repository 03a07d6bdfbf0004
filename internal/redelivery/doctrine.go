package redelivery

import "time"

// Doctrine is the transport that stores messages in a table of the application's database.
const Doctrine Type = "doctrine"

// DefaultQueueTable is the table of a doctrine transport without the option table_name.
const DefaultQueueTable = "messenger_messages"

// CheckDelayedInterval is how often a doctrine worker on PostgreSQL checks for messages that
// trigger no notification; 0 means that it polls. Up to Symfony 8.0 a worker checks when the
// interval has elapsed, but may already be waiting for a notification. Since 8.1 that wait lasts
// get_notify_timeout, by default a minute.
var CheckDelayedInterval = &Definition{
	Field: "checkDelayedInterval", Option: "check_delayed_interval", Unit: time.Millisecond,
	Default:     time.Minute,
	ZeroWithout: "use_notify", // Without LISTEN, workers poll instead of waiting for notifications.
	Addend:      "get_notify_timeout",
	In:          func(t *Transport) *Setting { return &t.CheckDelayedInterval },
}

// pollingSlack is how late a doctrine worker may run its check, as measured with real workers.
const pollingSlack = 2 * time.Second

var doctrineKind = kind{
	redelivery: func(t Transport, _ kind) part {
		return known(RedeliverTimeout.of(t).plus(CheckDelayedInterval.of(t)).plus(byDefault(pollingSlack)))
	},
	retryDelays: func(t Transport, k kind) part { return strategyDelays(t, k).plus(delayedWakeUps(t)) },
	settings:    []*Definition{RedeliverTimeout, CheckDelayedInterval},
	ackTimeout:  RedeliverTimeout,
}

// delayedWakeUps returns the extra retry delay of Doctrine on PostgreSQL. Workers are not notified
// when a delayed message is due, so each retry can wait for the next periodic check.
func delayedWakeUps(t Transport) part {
	interval := CheckDelayedInterval.of(t)
	if interval.Value == 0 {
		return known(interval)
	}
	if t.Retry.Service != "" && !t.Retry.MaxRetries.IsSet() {
		return unknown(retryField(t, "maxRetries"))
	}
	retries := t.Retry.MaxRetries.or(DefaultMaxRetries)
	return known(interval.plus(byDefault(pollingSlack)).times(retries))
}
