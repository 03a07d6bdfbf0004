package simulation

import (
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// Of a custom transport nothing is known: it is opaque when its window is declared, else unbounded.
func init() {
	brokersByType[redelivery.Custom] = func(redelivery.Transport, time.Duration) broker { return nil }
}
