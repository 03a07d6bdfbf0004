package writerclock

import "time"

// Ahead returns how far the sample's newest timestamp is ahead of the database clock. This is a
// lower bound on the writers' deviation, and exact if a record was just written. To ignore manual
// inserts, Ahead returns 0 unless at least three records are ahead by no more than
// WidestDifference.
func Ahead(sample Sample) time.Duration {
	var farthest time.Duration
	count := 0
	for _, at := range sample.Times {
		if ahead := at.Sub(sample.End); ahead > clockSlack && ahead <= WidestDifference {
			count, farthest = count+1, max(farthest, ahead)
		}
	}
	if count < minEvidence || sample.NearTransition {
		return 0
	}
	return farthest
}

// maxRounding bounds the rounding error of a timestamp(0) column.
const maxRounding = time.Second

// ZonesAhead returns the time zones that would explain a result of Ahead, assuming that the newest
// record was just written.
func ZonesAhead(zone string, ahead time.Duration, at time.Time) []string {
	offset := (ahead - maxRounding + minZoneStep - time.Nanosecond).Truncate(minZoneStep)
	if offset-ahead > clockSlack {
		return nil
	}
	return FittingZones(zone, offset, at)
}
