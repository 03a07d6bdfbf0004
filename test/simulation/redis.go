package simulation

import (
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// What a redis worker does when nothing is declared, and the operator's own default.
const (
	claimInterval = 60000 * time.Millisecond
	maxPending    = 100
)

func init() {
	brokersByType[redelivery.Redis] = func(t redelivery.Transport, longest time.Duration) broker {
		return redis{
			redeliverTimeout: or(t.RedeliverTimeout, redeliverTimeout), claimInterval: or(t.ClaimInterval, claimInterval),
			pending: or(t.MaxPending, maxPending), handlerTime: longest,
		}
	}
}

// redis claims only the oldest pending entry of the group, once per interval, and
// the worker that is to look may be busy. So the entries ahead of the message hold it up.
type redis struct {
	redeliverTimeout time.Duration
	claimInterval    time.Duration
	pending          int64
	handlerTime      time.Duration
	plain
}

func (r redis) redelivery(a Adversary) time.Duration {
	if a.Agrees(ToWorkerRestart) {
		return 0 // a worker that restarts under the same consumer name gets its pending entries at once
	}
	after := r.redeliverTimeout
	for range r.pending {
		after += a.Takes(UntilCheck, r.claimInterval) + a.Takes(InHandlers, r.handlerTime)
	}
	return after
}
