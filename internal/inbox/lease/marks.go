package lease

import "time"

// Marks are the last three marks of a row. The zero value has none.
type Marks struct {
	// Cutoffs has one time for each mark, oldest first, or zero. It is the scan's start minus the threshold:
	// no message that the scan saw has an older record. After two snapshots, the first two are equal.
	Cutoffs [3]time.Time
	// LastEnded is when the scan of the last mark ended.
	LastEnded time.Time
	// Snapshots reports that the last mark and every scan since were snapshots.
	Snapshots bool
}

// Cutoff returns the time before which no record is needed. If it is zero, any record may be needed.
func (m Marks) Cutoff() time.Time { return m.Cutoffs[0] }

// after returns the marks after a scan that ended at end.
func (m Marks) after(rule Rule, scan Scan, end time.Time) Marks {
	if !scan.isComplete() {
		return Marks{} // Nothing renews the records that the scan missed, so they can be older than every mark.
	}
	m.Snapshots = m.Snapshots && scan.isSnapshot(rule)
	if scan.Start.Before(m.nextMark(rule)) {
		return m
	}
	first := m.Cutoffs[1]
	if m.Snapshots { // No message escapes two snapshots in a row, so the earlier one counts twice.
		first = m.Cutoffs[2]
	}
	return Marks{
		Cutoffs:   [3]time.Time{first, m.Cutoffs[2], scan.Start.Add(-rule.Threshold)},
		LastEnded: end,
		Snapshots: scan.isSnapshot(rule),
	}
}

// nextMark returns the time from which a scan is a mark again.
func (m Marks) nextMark(rule Rule) time.Time {
	if m.Snapshots {
		return m.LastEnded.Add(rule.SnapshotSpacing)
	}
	return m.LastEnded.Add(rule.Spacing())
}

// NextAdvance returns the earliest time at which a scan advances the cutoff, or zero if there is no mark.
func (m Marks) NextAdvance(rule Rule) time.Time {
	needsTwoMarks := m.Cutoffs[1].IsZero() && !m.Snapshots
	switch {
	case m.LastEnded.IsZero():
		return time.Time{}
	case needsTwoMarks:
		return m.nextMark(rule).Add(rule.Spacing())
	default:
		return m.nextMark(rule)
	}
}
