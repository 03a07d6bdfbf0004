package probe

import "github.com/messaginginbox/operator/internal/redelivery"

// MongoDB transports cannot be probed: the operator has no client for them.
func init() { register(redelivery.MongoDB, kind{}) }
