package writerclock

import "time"

// Verdict is the result of verifying the writers' clock and time zone.
type Verdict string

// Verdicts.
const (
	// Unverified means that too few records appeared between two samples.
	Unverified Verdict = "Unverified"
	// Verified means that new timestamps match the database clock in the declared zone.
	Verified Verdict = "Verified"
	// Contradicted means that new timestamps deviate from the database clock.
	Contradicted Verdict = "Contradicted"
)

const (
	// minEvidence is the number of agreeing samples that a verdict requires, so that a single manual
	// insert cannot decide it.
	minEvidence = 3
	// recoverySamples is the number of consecutive matching samples that clears earlier deviations.
	recoverySamples = 12
)

// Subject is the table and zone under verification. Evidence does not carry over between subjects.
type Subject struct {
	// Table identifies the table.
	Table string `json:"table,omitzero"`
	// Zone that a column without time zone is read in; "" for a column with time zone.
	Zone string `json:"zone,omitzero"`
}

// State accumulates the evidence of all samples. It is sufficient to resume after a manager
// restart.
type State struct {
	Subject
	Verdict Verdict `json:"verdict,omitzero"`
	// Matching counts the samples with correct timestamps since the last deviation, up to the number
	// that a verdict requires.
	Matching int `json:"matching,omitzero"`
	// Deviating counts the samples with wrong timestamps, up to the number that a verdict requires.
	Deviating int `json:"deviating,omitzero"`
	// Deviation is the range that explains all wrong timestamps. If there is no common range,
	// Scattered is true and Deviation spans all their deviations.
	Deviation Range `json:"deviation,omitzero"`
	Scattered bool  `json:"scattered,omitzero"`
	// LastDeviation is when a wrong timestamp was last seen.
	LastDeviation time.Time `json:"lastDeviation,omitzero"`
	// HoldUntil is when the last records written before a zone correction expire, or zero if there
	// are no such records. Their timestamps may be early by up to Misdated.
	HoldUntil time.Time     `json:"holdUntil,omitzero"`
	Misdated  time.Duration `json:"misdated,omitzero"`
}

// Begin returns the initial state for a subject. If the declared zone changed without having been
// contradicted, existing records may now be read in the wrong zone, so the state keeps a zone margin
// until they expire. The zone margin carries over to a different table, because the records may have
// been copied.
func Begin(previous *State, subject Subject, now time.Time, retention time.Duration) *State {
	next := &State{Subject: subject, Verdict: Unverified}
	if previous == nil {
		return next
	}
	next.HoldUntil, next.Misdated = previous.HoldUntil, previous.Misdated
	if previous.Verdict != Contradicted && previous.Zone != subject.Zone {
		next.hold(now.Add(retention), WidestDifference)
	}
	return next
}

// Advance returns the state after evaluating the records inserted between two samples. handler is
// the maximum delay between a record's timestamp and its commit.
func (s State) Advance(before, after Sample, handler, retention time.Duration) *State {
	found := compare(before, after, handler)
	switch {
	case s.deviates(found):
		s.recordDeviation(found, after.End, retention)
	case found.matching > 0:
		s.recordMatch(retention)
	}
	return &s
}

// deviates reports whether the evidence counts against the declared zone: either no timestamp is
// correct, or the wrong timestamps share the deviation of earlier samples, which indicates that
// some writers are misconfigured. Scattered timestamps among correct ones are ignored, because they
// may come from an import of old records.
func (s State) deviates(found evidence) bool {
	if found.deviating == 0 || found.matching == 0 {
		return found.deviating > 0
	}
	_, same := s.Deviation.intersect(found.common)
	return found.agree && (s.Deviating == 0 || same && !s.Scattered)
}

func (s *State) recordDeviation(found evidence, now time.Time, retention time.Duration) {
	common, same := s.Deviation.intersect(found.common)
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
	s.Matching, s.Deviating, s.LastDeviation = 0, min(s.Deviating+1, minEvidence), now
	if s.Deviating < minEvidence {
		return
	}
	if s.Verdict == Verified {
		// The application appears to have changed its zone. Once the user declares the new zone, the
		// older records will be read in the wrong one, so keep a zone margin until they expire.
		s.hold(now.Add(retention), WidestDifference)
	}
	s.Verdict = Contradicted
}

func (s *State) recordMatch(retention time.Duration) {
	if s.Deviating == 0 {
		if s.Matching = min(s.Matching+1, minEvidence); s.Matching == minEvidence {
			s.Verdict = Verified
		}
		return
	}
	if s.Matching++; s.Matching < recoverySamples {
		return
	}
	if s.Verdict == Contradicted && s.Deviation.Least < 0 {
		s.hold(s.LastDeviation.Add(retention), max(WidestDifference, (-s.Deviation.Least).Truncate(time.Hour)+time.Hour))
	}
	s.Verdict, s.Matching, s.Deviating = Verified, minEvidence, 0
	s.Deviation, s.Scattered, s.LastDeviation = Range{}, false, time.Time{}
}

// hold makes ZoneMargin return at least misdated, the amount by which existing timestamps may be too
// early. expired is when the last affected record reaches its retention. The zone margin postpones that
// record's deletion, so HoldUntil is later than expired by the zone margin.
func (s *State) hold(expired time.Time, misdated time.Duration) {
	s.Misdated = max(s.Misdated, misdated)
	if until := expired.Add(s.Misdated); until.After(s.HoldUntil) {
		s.HoldUntil = until
	}
}

// ZoneMargin returns the extra retention that compensates for possibly early timestamps. It also
// applies to timestamptz columns, because Doctrine's datetime type writes no offset and PostgreSQL
// then assumes the session's time zone.
func (s State) ZoneMargin(now time.Time) time.Duration {
	var margin time.Duration
	if s.Verdict != Verified {
		margin = WidestDifference
	}
	if now.Before(s.HoldUntil) {
		margin = max(margin, s.Misdated)
	}
	return margin
}
