package writerclock

import "time"

const (
	// WidestDifference is the largest difference between two time zones: from UTC-12 to UTC+14.
	WidestDifference = 26 * time.Hour
	// clockSlack is how much an application's clock may differ from the database's. It includes
	// the rounding of a timestamp(0) to a second.
	clockSlack = 5 * time.Minute
	// finestZone is the smallest difference between the offsets of two time zones in use,
	// such as Asia/Kolkata (5:30) and Asia/Kathmandu (5:45).
	finestZone = 15 * time.Minute
)

// Sample is one sample of the table.
type Sample struct {
	// Start and End are the database's clock before and after the records were read.
	Start, End time.Time
	// Times are the times of the sampled records, read in the declared zone.
	Times []time.Time
	// Turning says that the zone's clock is put forward or back at most 26 hours before or after
	// the look. A time may then mean two moments, so nothing is concluded.
	Turning bool

	// ranges are the sampled keys by transport. See TakeInserted.
	ranges map[string]keyRange
}

// Range of deviations: how much later than its real time a record is dated. With a negative
// deviation a record is dated too early, and expires too early.
type Range struct {
	Least, Most time.Duration
}

func (r Range) contains(d time.Duration) bool { return r.Least <= d && d <= r.Most }

// meet is the intersection of two ranges.
func (r Range) meet(other Range) (common Range, some bool) {
	common = Range{max(r.Least, other.Least), min(r.Most, other.Most)}
	return common, common.Least <= common.Most
}

// hull is the smallest range that contains both.
func (r Range) hull(other Range) Range {
	return Range{min(r.Least, other.Least), max(r.Most, other.Most)}
}

// evidence is what follows from the records that appeared between two looks.
type evidence struct {
	fitting  int   // records whose date is right, and at most a quarter of an hour too early
	off      int   // records whose date is wrong
	common   Range // the deviations that explain all wrong dates
	agree    bool  // whether there is such a deviation
	farthest Range // all deviations of the wrong dates
}

// compare judges the records that appeared between two looks. untilCommit is the longest time
// from when a record is dated until it is committed.
func compare(before, after Sample, untilCommit time.Duration) evidence {
	var found evidence
	if after.Turning || before.Turning || after.Start.Before(before.End) {
		return found
	}
	for _, at := range after.Times {
		// It was dated at the earliest so long before the first look, and at the latest at the second look.
		deviation := Range{
			Least: at.Sub(after.End) - clockSlack,
			Most:  at.Sub(before.Start) + untilCommit + clockSlack,
		}
		switch {
		case !deviation.contains(0):
			found.addOff(deviation)
		case deviation.Least > -finestZone:
			found.fitting++
		}
	}
	return found
}

func (e *evidence) addOff(deviation Range) {
	if e.off++; e.off == 1 {
		e.common, e.farthest, e.agree = deviation, deviation, true
		return
	}
	e.farthest = e.farthest.hull(deviation)
	if e.agree {
		e.common, e.agree = e.common.meet(deviation)
	}
}
