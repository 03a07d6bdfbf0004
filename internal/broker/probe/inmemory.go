package probe

import "github.com/messaginginbox/operator/internal/redelivery"

// In-memory transports cannot be probed: their messages exist only inside the application.
func init() { register(redelivery.InMemory, kind{}) }
