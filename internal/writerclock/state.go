package writerclock

import "time"

// Verdict on the clock and the zone of the writers.
type Verdict string

// Verdicts.
const (
	// Unverified means that too few records appeared between two looks.
	Unverified Verdict = "Unverified"
	// Verified means that new records are dated as the mapping says.
	Verified Verdict = "Verified"
	// Contradicted means that new records are dated differently.
	Contradicted Verdict = "Contradicted"
)

const (
	// enough is the number of looks with the same outcome that make a verdict, so that a record
	// which a person wrote by hand does not.
	enough = 3
	// recovered is the number of looks without a deviation after which earlier deviations are
	// forgotten.
	recovered = 12
)

// Subject is what the evidence is about. Evidence about another subject does not count.
type Subject struct {
	// Table identifies the table.
	Table string
	// Zone that a column without time zone is read in; "" for a column with time zone.
	Zone string
}

// State is the result of all looks. A manager needs nothing else to continue after a restart.
type State struct {
	Subject
	Verdict Verdict
	// Fitting is the number of looks since the last deviation whose new records had the right
	// dates. It stops counting when a higher number would not matter.
	Fitting int
	// Deviating is the number of looks whose new records had wrong dates. It stops counting in
	// the same way, and is 0 once the deviations are forgotten.
	Deviating int
	// Deviation of those records. If Scattered, they have no deviation in common, and the range
	// contains all their deviations.
	Deviation Range
	Scattered bool
	// LastDeviation is when such a record last appeared.
	LastDeviation time.Time
	// HoldUntil is the end of the time in which the table may have records that are dated too
	// early, because they were written before the zone was corrected; zero: it has none. Misdated
	// is how much too early.
	HoldUntil time.Time
	Misdated  time.Duration
}

// Begin returns the state for a new subject, without any evidence. If the mapping was not contradicted and has changed, the records written
// until now may be read in another zone than they were written in. The state then has a margin until they have all expired. This also
// holds for another table, to which they may have been copied: a database that moved. retention is how long a record is kept.
func Begin(former *State, subject Subject, now time.Time, retention time.Duration) *State {
	next := &State{Subject: subject, Verdict: Unverified}
	if former == nil {
		return next
	}
	next.HoldUntil, next.Misdated = former.HoldUntil, former.Misdated
	if former.Verdict != Contradicted && former.Zone != subject.Zone {
		next.hold(now.Add(retention), WidestDifference)
	}
	return next
}

// Advance adds the records that appeared between two looks. handler is the longest time from when
// a record is dated until it is committed, retention is how long a record is kept.
func (s State) Advance(before, after Sample, handler, retention time.Duration) *State {
	found := compare(before, after, handler)
	switch {
	case s.deviates(found):
		s.deviated(found, after.End, retention)
	case found.fitting > 0:
		s.fitted(retention)
	}
	return &s
}

// deviates says whether the look is evidence against the mapping. It is if all new records have
// wrong dates. It also is if some dates are right and the others are all wrong by the same amount
// as in earlier looks: then some of the writers are wrong. Wrong dates without a common deviation
// beside right ones are no evidence, because somebody may import old records.
func (s State) deviates(found evidence) bool {
	if found.off == 0 || found.fitting == 0 {
		return found.off > 0
	}
	_, same := s.Deviation.meet(found.common)
	return found.agree && (s.Deviating == 0 || same && !s.Scattered)
}

func (s *State) deviated(found evidence, now time.Time, retention time.Duration) {
	common, same := s.Deviation.meet(found.common)
	switch {
	case s.Deviating == 0 && found.agree:
		s.Deviation, s.Scattered = found.common, false
	case s.Deviating == 0:
		s.Deviation, s.Scattered = found.farthest, true
	case same && found.agree && !s.Scattered:
		s.Deviation = common
	default:
		s.Deviation, s.Scattered = s.Deviation.hull(found.farthest), true
	}
	s.Fitting, s.Deviating, s.LastDeviation = 0, min(s.Deviating+1, enough), now
	if s.Deviating < enough {
		return
	}
	if s.Verdict == Verified { // if the mapping follows the writers, it is wrong for what they wrote before
		s.hold(now.Add(retention), WidestDifference)
	}
	s.Verdict = Contradicted
}

func (s *State) fitted(retention time.Duration) {
	if s.Deviating == 0 {
		if s.Fitting = min(s.Fitting+1, enough); s.Fitting == enough {
			s.Verdict = Verified
		}
		return
	}
	if s.Fitting++; s.Fitting < recovered {
		return
	}
	if s.Verdict == Contradicted && s.Deviation.Least < 0 {
		s.hold(s.LastDeviation.Add(retention), max(WidestDifference, (-s.Deviation.Least).Truncate(time.Hour)+time.Hour))
	}
	s.Verdict, s.Fitting, s.Deviating = Verified, enough, 0
	s.Deviation, s.Scattered, s.LastDeviation = Range{}, false, time.Time{}
}

// hold remembers that the table has records that are dated too early by misdated. A margin of the
// same length delays their expiry, so they are all gone that much later than expired.
func (s *State) hold(expired time.Time, misdated time.Duration) {
	s.Misdated = max(s.Misdated, misdated)
	if until := expired.Add(s.Misdated); until.After(s.HoldUntil) {
		s.HoldUntil = until
	}
}

// Margin is how much longer than the retention records are kept, because they may be dated too
// early. This also holds for a column with time zone: a text without an offset, as Doctrine's type datetime writes it, is read in
// the time zone of the session.
func (s State) Margin(now time.Time) time.Duration {
	var margin time.Duration
	if s.Verdict != Verified {
		margin = WidestDifference
	}
	if now.Before(s.HoldUntil) {
		margin = max(margin, s.Misdated)
	}
	return margin
}
