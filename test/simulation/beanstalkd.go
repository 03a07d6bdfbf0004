package simulation

import (
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// ttr is the default time to run.
const ttr = 90 * time.Second

func init() {
	brokersByType[redelivery.Beanstalkd] = func(t redelivery.Transport, _ time.Duration) broker {
		return timer{timeout: or(t.TTR, ttr)}
	}
}
