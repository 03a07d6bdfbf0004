package policy

import "time"

// behindTolerance is how much older than pruneAfter a record may be before pruning counts as behind.
const behindTolerance = 24 * time.Hour

// updateBehind sets State.BehindSince. Pruning is behind while a covered transport has a record that expired
// more than behindTolerance ago. The time is stored, so that the alert InboxPruningBehind survives a
// restart of the manager.
func (e *evaluation) updateBehind() {
	paused := e.Spec.Suspend || e.Spec.Pruning.Suspend
	sampled := e.facts.Records.Sample != nil
	switch {
	case paused, sampled && !e.hasLongExpiredRecord():
		e.State.BehindSince = time.Time{}
	case sampled && e.State.BehindSince.IsZero():
		e.State.BehindSince = e.now.UTC().Truncate(time.Second)
	}
}

func (e *evaluation) hasLongExpiredRecord() bool {
	oldest := e.facts.Records.Sample.OldestCovered()
	retention := e.Status.Retention
	if oldest == nil || retention == nil || retention.PruneAfter == nil {
		return false
	}
	expired := oldest.Add(retention.PruneAfter.Duration)
	return e.clock.Sub(expired) > behindTolerance
}
