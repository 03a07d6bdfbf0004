package redelivery

import "time"

// Redis is the transport that reads a Redis or Valkey stream through a consumer group.
const Redis Type = "redis"

// ClaimInterval is how often a redis worker claims the oldest pending entry.
var ClaimInterval = &Definition{
	Field: "claimInterval", Option: "claim_interval", Unit: time.Millisecond,
	Default: time.Minute,
	In:      func(t *Transport) *Setting { return &t.ClaimInterval },
}

// DefaultMaxPending is the operator's assumed limit on pending entries, whose number cannot be
// predicted.
const DefaultMaxPending int64 = 100

var redisKind = kind{
	redelivery: func(t Transport, _ kind) part {
		// Workers claim only the oldest pending entry, once per interval. A slow entry therefore
		// blocks all later entries, even while workers are idle.
		oneEntry := ClaimInterval.of(t).plus(t.MaxHandlerTime.or(DefaultMaxHandlerTime))
		return known(RedeliverTimeout.of(t).plus(oneEntry.times(t.MaxPending.or(DefaultMaxPending))))
	},
	retryDelays: strategyDelays,
	settings:    []*Definition{RedeliverTimeout, ClaimInterval},
	ackTimeout:  RedeliverTimeout,
}
