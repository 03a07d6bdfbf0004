package simulation

import (
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

func init() {
	brokersByType[redelivery.AmpSQL] = func(t redelivery.Transport, _ time.Duration) broker {
		return timer{timeout: or(t.RedeliverTimeout, redeliverTimeout)}
	}
}
