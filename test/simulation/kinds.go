package simulation

import (
	"maps"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// brokersByType make the broker of a transport with every default filled in, by its type; longest
// is the time of the longest handling of any message that it holds. Each type has a file of
// its own, named after it. Of a type that has none nothing is known: it is opaque, or unbounded.
var brokersByType = map[redelivery.Type]func(t redelivery.Transport, longest time.Duration) broker{}

func brokerOf(t redelivery.Transport, longest time.Duration) broker {
	if broker := brokersByType[t.Type]; broker != nil {
		return broker(t, longest)
	}
	return nil
}

// hasBroker is false for a type of which the process that dispatches a message handles it.
func hasBroker(t redelivery.Type) bool {
	_, within := brokerOf(redelivery.Transport{Type: t}, 0).(inProcess)
	return !within
}

// Types are those of which it is known what their broker does.
func Types() []redelivery.Type { return slices.Sorted(maps.Keys(brokersByType)) }
