package simulation

import (
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// checkInterval is check_delayed_interval when nothing is declared.
const checkInterval = 60000 * time.Millisecond

// workerLatency is how much later than its periodic check a doctrine worker was seen to look.
const workerLatency = 2 * time.Second

func init() {
	brokersByType[redelivery.Doctrine] = func(t redelivery.Transport, _ time.Duration) broker {
		return doctrine{redeliverTimeout: or(t.RedeliverTimeout, redeliverTimeout), checkInterval: or(t.CheckDelayedInterval, checkInterval)}
	}
}

// doctrine looks for delayed and for stuck messages only at a periodic check; with
// checkInterval 0 it polls.
type doctrine struct {
	redeliverTimeout time.Duration
	checkInterval    time.Duration
	plain
}

func (d doctrine) redelivery(a Adversary) time.Duration {
	return d.redeliverTimeout + a.Takes(UntilCheck, d.checkInterval) + a.Takes(UntilCheck, workerLatency)
}

func (d doctrine) wakesUpLate() bool { return d.checkInterval > 0 }

func (d doctrine) wakeUp(a Adversary) time.Duration {
	if !d.wakesUpLate() {
		return 0
	}
	return a.Takes(UntilCheck, d.checkInterval) + a.Takes(UntilCheck, workerLatency)
}
