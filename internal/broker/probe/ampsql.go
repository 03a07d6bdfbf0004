package probe

import "github.com/messaginginbox/operator/internal/redelivery"

// Amp SQL transports cannot be probed: the operator has no client for them.
func init() { register(redelivery.AmpSQL, kind{}) }
