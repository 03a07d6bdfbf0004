package simulation

import (
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// ttr is the time to run when nothing is declared.
const ttr = 90 * time.Second

func init() {
	brokersByType[redelivery.Beanstalkd] = func(t redelivery.Transport, _ time.Duration) broker {
		return timer{timeout: or(t.TTR, ttr)}
	}
}
