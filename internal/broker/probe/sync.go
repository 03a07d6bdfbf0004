package probe

import "github.com/messaginginbox/operator/internal/redelivery"

// Sync transports cannot be probed: they store no messages.
func init() { register(redelivery.Sync, kind{}) }
