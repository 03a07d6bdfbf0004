package simulation

import (
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// A custom transport has no broker model. It is opaque if it declares a window, and unbounded
// otherwise.
func init() {
	brokersByType[redelivery.Custom] = func(redelivery.Transport, time.Duration) broker { return nil }
}
