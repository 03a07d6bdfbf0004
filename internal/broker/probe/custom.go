package probe

import "github.com/messaginginbox/operator/internal/redelivery"

// Custom transports cannot be probed: their protocol is unknown.
func init() { register(redelivery.Custom, kind{}) }
