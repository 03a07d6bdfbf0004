package writerclock

import "time"

// Ahead is how far the newest records of a single look are dated after the database's clock. No
// record can have been written in the future, so the writers deviate by at least this much, and by
// exactly this much if a record was written a moment ago. It is 0 unless at least three records are
// ahead by no more than the largest difference between two zones: one or two may have been written
// by hand.
func Ahead(look Sample) time.Duration {
	var farthest time.Duration
	count := 0
	for _, at := range look.Times {
		if ahead := at.Sub(look.End); ahead > clockSlack && ahead <= WidestDifference {
			count, farthest = count+1, max(farthest, ahead)
		}
	}
	if count < enough || look.Turning {
		return 0
	}
	return farthest
}

// roundedUp is how much later than it was written a record is dated at most, if its column has no
// fractions of a second, such as timestamp(0).
const roundedUp = time.Second

// ZonesAhead are zones in which the dates of records that are ahead by this much would be right,
// if one of them was written a moment ago. Empty when no zone has this difference.
func ZonesAhead(zone string, ahead time.Duration, at time.Time) []string {
	offset := (ahead - roundedUp + finestZone - time.Nanosecond).Truncate(finestZone)
	if offset-ahead > clockSlack {
		return nil
	}
	return FittingZones(zone, offset, at)
}
