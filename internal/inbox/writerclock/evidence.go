package writerclock

import "time"

const (
	// WidestDifference is the largest difference between two time zones: from UTC-12 to UTC+14.
	WidestDifference = 26 * time.Hour
	// clockSlack is how much an application's clock may differ from the database's. It includes
	// the rounding of a timestamp(0) to a second.
	clockSlack = 5 * time.Minute
	// minZoneStep is the smallest difference between the offsets of two time zones in use,
	// such as Asia/Kolkata (5:30) and Asia/Kathmandu (5:45).
	minZoneStep = 15 * time.Minute
)

// Sample holds the record timestamps from one read of the table.
type Sample struct {
	// Start and End are the database's clock before and after the records were read.
	Start, End time.Time
	// Times are the times of the sampled records, read in the declared zone.
	Times []time.Time
	// NearTransition is true within 26 hours of a change in the zone's UTC offset. Timestamps may
	// then be ambiguous, so the sample is ignored.
	NearTransition bool
}

// Range is an interval of deviations. A deviation is a record's timestamp minus the true time, so a
// record with a negative deviation expires early.
type Range struct {
	Least time.Duration `json:"least,omitzero"`
	Most  time.Duration `json:"most,omitzero"`
}

func (r Range) contains(d time.Duration) bool { return r.Least <= d && d <= r.Most }

// intersect returns the intersection of two ranges and whether it is non-empty.
func (r Range) intersect(other Range) (common Range, ok bool) {
	common = Range{max(r.Least, other.Least), min(r.Most, other.Most)}
	return common, common.Least <= common.Most
}

// hull is the smallest range that contains both.
func (r Range) hull(other Range) Range {
	return Range{min(r.Least, other.Least), max(r.Most, other.Most)}
}

// evidence summarizes the records inserted between two samples.
type evidence struct {
	matching  int   // number of plausible timestamps that cannot be minZoneStep or more too early
	deviating int   // number of wrong timestamps
	common    Range // the deviations that explain all wrong timestamps
	agree     bool  // whether common is non-empty
	farthest  Range // all deviations of the wrong timestamps
}

// compare evaluates the records inserted between two samples. untilCommit is the maximum delay
// between a record's timestamp and its commit.
func compare(before, after Sample, untilCommit time.Duration) evidence {
	var found evidence
	if after.NearTransition || before.NearTransition || after.Start.Before(before.End) {
		return found
	}
	for _, at := range after.Times {
		// The true time lies between before.Start - untilCommit and after.End.
		deviation := Range{
			Least: at.Sub(after.End) - clockSlack,
			Most:  at.Sub(before.Start) + untilCommit + clockSlack,
		}
		switch {
		case !deviation.contains(0):
			found.addDeviation(deviation)
		case deviation.Least > -minZoneStep:
			found.matching++
		}
	}
	return found
}

func (e *evidence) addDeviation(deviation Range) {
	if e.deviating++; e.deviating == 1 {
		e.common, e.farthest, e.agree = deviation, deviation, true
		return
	}
	e.farthest = e.farthest.hull(deviation)
	if e.agree {
		e.common, e.agree = e.common.intersect(deviation)
	}
}
