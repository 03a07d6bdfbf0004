package redelivery

// AmpSQL is the SQL transport based on amp-postgres, amp-mysql or amp-sqlite.
const AmpSQL Type = "ampSQL"

var ampSQLKind = kind{
	redelivery:  func(t Transport, _ kind) part { return known(RedeliverTimeout.of(t)) },
	retryDelays: strategyDelays,
	settings:    []*Definition{RedeliverTimeout},
	ackTimeout:  RedeliverTimeout,
}
