package redelivery

import "time"

// Beanstalkd is the beanstalkd transport.
const Beanstalkd Type = "beanstalkd"

// TTR is beanstalkd's time to run: how long a worker may reserve a job.
var TTR = &Definition{
	Field: "ttr", Option: "ttr", Unit: time.Second,
	Default: 90 * time.Second,
	In:      func(t *Transport) *Setting { return &t.TTR },
}

var beanstalkdKind = kind{
	redelivery:  func(t Transport, _ kind) part { return known(TTR.of(t)) },
	retryDelays: strategyDelays,
	settings:    []*Definition{TTR},
	ackTimeout:  TTR,
}
