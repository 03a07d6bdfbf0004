package redelivery

// MongoDB is the MongoDB transport.
const MongoDB Type = "mongodb"

var mongoDBKind = kind{
	redelivery:  func(t Transport, _ kind) part { return known(RedeliverTimeout.of(t)) },
	retryDelays: strategyDelays,
	settings:    []*Definition{RedeliverTimeout},
	ackTimeout:  RedeliverTimeout,
}
