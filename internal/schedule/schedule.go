// Package schedule computes the ticks of a cron expression in a time zone.
//
// A tick is every minute at which the zone's wall clock matches the expression. A time that a
// daylight saving change repeats has two ticks. Times that a change skips share one tick at the
// moment of the change, so that a daily schedule does not lose a day.
//
// As in Jenkins, H in the minute or hour field is a per-resource value. It spreads the Jobs of
// resources that share a schedule.
package schedule

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // The operator's image has no time zone database of its own.

	"github.com/robfig/cron/v3"
)

// horizon is how far ahead Next searches. It exceeds the longest gap between two ticks. Leap days
// can be eight years apart, as in 2096 and 2104.
const horizon = 9 * 366 * 24 * time.Hour

const day = 24 * time.Hour

// Schedule is a parsed cron expression with its time zone. It is immutable.
type Schedule struct {
	spec *cron.SpecSchedule
	zone *time.Location
	// sparsest is spec with the values of H that give the fewest ticks.
	sparsest *cron.SpecSchedule
}

// Parse parses a five-field cron expression, or one of @yearly, @annually, @monthly, @weekly,
// @daily, @midnight and @hourly, in an IANA time zone. It returns an error if either is invalid or
// the schedule never fires.
//
// minuteOfDay is a per-resource value from 0 to 1439 that determines H. For example, with 17:38, H
// is 17 in the hour field and 38 in the minute field, where H/15 is 8,23,38,53.
func Parse(expression, timeZone string, minuteOfDay int) (*Schedule, error) {
	zone, err := loadZone(timeZone)
	if err != nil {
		return nil, err
	}
	spec, err := parseExpression(expression, minuteOfDay)
	if err != nil {
		return nil, err
	}
	sparsest, err := parseExpression(expression, lastOfStep)
	if err != nil {
		return nil, err
	}
	s := &Schedule{spec: spec, zone: zone, sparsest: sparsest}
	// The start date is arbitrary: any schedule that fires does so within the horizon.
	if s.Next(time.Date(2024, time.January, 1, 0, 0, 0, 0, time.UTC)).IsZero() {
		return nil, fmt.Errorf("the schedule %q never fires, because its date does not exist; use one such as \"0 3 1 * *\"", expression)
	}
	return s, nil
}

func loadZone(name string) (*time.Location, error) {
	// time.LoadLocation accepts "" and "Local", which are not IANA names.
	if name == "" || name == "Local" {
		return nil, fmt.Errorf("the time zone %q is not an IANA name; use one such as UTC or Europe/Berlin", name)
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("the time zone %q is unknown; write an IANA name, for example UTC or Europe/Berlin", name)
	}
	return zone, nil
}

// lastOfStep is a special minuteOfDay that makes each H/n start at n-1, which gives the fewest
// ticks.
const lastOfStep = -1

// expandHash replaces H with the resource's values.
func expandHash(expression string, minuteOfDay int) (string, error) {
	fields := strings.Fields(expression)
	for n, field := range []struct{ value, length int }{{minuteOfDay % 60, 60}, {minuteOfDay / 60, 24}} {
		if n >= len(fields) {
			break
		}
		if fields[n] == "H" {
			fields[n] = strconv.Itoa(max(field.value, 0))
		} else if step, found := strings.CutPrefix(fields[n], "H/"); found {
			stride, err := strconv.Atoi(step)
			if err != nil || stride < 1 || stride > field.length {
				return "", fmt.Errorf("the schedule %q has H with the step %q; write a number from 1 to %d, for example H/%d",
					expression, step, field.length, field.length/4)
			}
			if minuteOfDay == lastOfStep {
				field.value = stride - 1
			}
			fields[n] = fmt.Sprintf("%d-%d/%d", field.value%stride, field.length-1, stride)
		}
	}
	return strings.Join(fields, " "), nil
}

func parseExpression(expression string, minuteOfDay int) (*cron.SpecSchedule, error) {
	if strings.Contains(expression, "TZ=") {
		return nil, fmt.Errorf("the schedule %q names a time zone; the time zone has its own field, "+
			"so write only the five fields, for example \"H/15 * * * *\"", expression)
	}
	standard, err := expandHash(expression, minuteOfDay)
	if err != nil {
		return nil, err
	}
	parsed, err := cron.ParseStandard(standard)
	if err != nil {
		return nil, fmt.Errorf("the schedule %q is not a cron expression (%v); write five fields, "+
			"for example \"H/15 * * * *\", or @hourly. H and H/n are valid "+
			"only in the minute and hour fields", expression, err)
	}
	spec, ok := parsed.(*cron.SpecSchedule)
	if !ok {
		return nil, fmt.Errorf("the schedule %q is an interval, which has no fixed ticks; write five fields, "+
			"for example \"H/15 * * * *\"", expression)
	}
	return spec, nil
}

// Next returns the first tick after the given time, in UTC. It returns the zero time only for a
// schedule that never fires, which Parse rejects.
func (s *Schedule) Next(after time.Time) time.Time {
	// The library can skip ticks or loop forever across offset changes (Africa/Cairo, Pacific/Apia),
	// so query it separately for each period with a constant offset.
	spec := *s.spec
	for from := after.Add(time.Nanosecond); from.Sub(after) < horizon; {
		offset := s.offsetAt(from)
		if before := s.offsetAt(from.Add(-time.Nanosecond)); before < offset {
			if skipped := firstTick(spec, from, before); !skipped.IsZero() && skipped.Sub(from) < offset-before {
				return from.UTC()
			}
		}
		end := s.offsetValidUntil(from)
		if tick := firstTick(spec, from, offset); !tick.IsZero() && tick.Before(end) {
			return tick
		}
		from = end
	}
	return time.Time{}
}

// firstTick returns the first tick at or after from on a clock with a fixed UTC offset, or the zero
// time if there is no tick within five years.
func firstTick(spec cron.SpecSchedule, from time.Time, offset time.Duration) time.Time {
	spec.Location = time.FixedZone("", int(offset.Seconds()))
	return spec.Next(from.Add(-time.Nanosecond)).UTC()
}

func (s *Schedule) offsetAt(t time.Time) time.Duration {
	_, seconds := t.In(s.zone).Zone()
	return time.Duration(seconds) * time.Second
}

// offsetValidUntil returns a time strictly after t until which the zone's offset does not change.
func (s *Schedule) offsetValidUntil(t time.Time) time.Time {
	switch _, end := t.In(s.zone).ZoneBounds(); {
	case end.IsZero():
		return t.Add(365 * day)
	case !end.After(t):
		// With Go's embedded zone data, ZoneBounds ends a leap year one day early.
		return t.Add(day)
	default:
		return end
	}
}

// LongestInterval returns the longest time between consecutive ticks, for any value of H. It does
// not depend on the current time. In a zone with daylight saving time it assumes that the clock is
// set back during the longest interval, so it may be too long by that shift.
func (s *Schedule) LongestInterval() time.Duration {
	var longest int
	// The first and the last tick of a day, in minutes since midnight.
	first := -1
	last := -1
	for minute := range 24 * 60 {
		if s.sparsest.Hour&(1<<(minute/60)) == 0 || s.sparsest.Minute&(1<<(minute%60)) == 0 {
			continue
		}
		if first < 0 {
			first = minute
			last = minute
		}
		longest = max(longest, minute-last)
		last = minute
	}
	interval := max(time.Duration(longest)*time.Minute, s.longestDayGap()-time.Duration(last-first)*time.Minute)
	if interval <= time.Hour {
		return interval + s.daylightShift()%time.Hour // A repeated hour repeats its ticks.
	}
	return interval + s.daylightShift()
}

// reference is the fixed date from which LongestInterval examines the calendar and the zone.
var reference = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// longestDayGap returns the longest time between the starts of consecutive days that have ticks.
func (s *Schedule) longestDayGap() time.Duration {
	const allDays, allMonths = 1<<32 - 2, 1<<13 - 2
	midnights := *s.spec
	midnights.Hour = 1   // the bit of hour 0
	midnights.Minute = 1 // the bit of minute 0

	end := reference.AddDate(28, 0, 0) // Dates and weekdays repeat after 28 years.
	if midnights.Dom&allDays == allDays && midnights.Month&allMonths == allMonths {
		end = reference.Add(7 * day)
	}
	var longest time.Duration
	for tick := firstTick(midnights, reference, 0); !tick.IsZero() && tick.Before(end); {
		next := firstTick(midnights, tick.Add(day), 0)
		longest = max(longest, next.Sub(tick))
		tick = next
	}
	return longest
}

// daylightShift returns the difference between the zone's largest and smallest offset in a year.
func (s *Schedule) daylightShift() time.Duration {
	least := s.offsetAt(reference)
	most := least
	for t := reference; t.Year() == reference.Year(); t = s.offsetValidUntil(t) {
		least = min(least, s.offsetAt(t))
		most = max(most, s.offsetAt(t))
	}
	return most - least
}
