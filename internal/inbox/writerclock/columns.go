package writerclock

import "time"

// Columns names the columns of an inbox table.
type Columns struct {
	Transport, MessageID, HandledAt string
	// Zone is the time zone in which HandledAt is read; "" for a column with time zone.
	Zone string
}

// PruneAfter returns the age at which a run deletes records. The zone margin is added to the required
// retention. It is added to the default period too, except on Symfony's own table: Symfony writes UTC
// whatever PHP's time zone is, and the default period must stay ahead of its garbage collection.
func (c Columns) PruneAfter(retention, defaultPeriod, zoneMargin time.Duration) time.Duration {
	if c == (Columns{Transport: "consumer", MessageID: "message_id", HandledAt: "handled_at", Zone: "UTC"}) {
		return max(retention+zoneMargin, defaultPeriod)
	}
	return max(retention, defaultPeriod) + zoneMargin
}
