package importer

import (
	"github.com/messaginginbox/operator/internal/messenger"
	"github.com/messaginginbox/operator/internal/redelivery"
)

const maxDowntime = "redelivery.maxDowntime"

// noteCooldown asks for the longest time without workers where a cooldown can outlast the default: no message
// comes back before it ends.
func (d *declaring) noteCooldown() {
	cooldown := d.transport.Cooldown
	longest, limited := cooldown.Longest()
	if !cooldown.Enabled.IsTrue() || !d.transport.Type().HasBroker() || d.foreign() || limited && longest <= redelivery.DefaultMaxDowntime {
		return
	}
	counted := redelivery.Human(redelivery.DefaultMaxDowntime)
	at := cooldown.Enabled.At
	switch service := cooldown.Service(); {
	case service.IsSet():
		d.note(maxDowntime, at, "the service %s decides for how long failures stop the workers, and what they left comes back only afterwards: declare the longest time, unless it is below the %s that count by default", messenger.MaskValue(service.Value.String()), counted)
	case limited:
		d.note(maxDowntime, at, "failures can stop the workers for %s, and what they left comes back only afterwards: declare at least that, since %s count by default", redelivery.Human(longest), counted)
	default:
		d.note(maxDowntime, at, "no known max_delay limits for how long failures stop the workers, and what they left comes back only afterwards: set a limit below the %s that count by default, or declare the longest time here", counted)
	}
}
