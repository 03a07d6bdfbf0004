package simulation

import (
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

func init() {
	brokersByType[redelivery.Sync] = func(redelivery.Transport, time.Duration) broker { return inProcess{} }
}
