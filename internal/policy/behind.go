package policy

import "time"

// updateBehind sets State.BehindSince to the end of the first of the last runs that all reported a lasting
// hold. The time is stored, so that the alert InboxPruningBehind survives a restart of the manager.
func (e *evaluation) updateBehind() {
	paused := e.Spec.Suspend || e.Spec.Pruning.Suspend
	switch run := e.Status.Pruning.LastRun; {
	case paused || run == nil || !run.LastingHold:
		e.State.BehindSince = time.Time{}
	case e.State.BehindSince.IsZero():
		e.State.BehindSince = run.CompletedAt.UTC()
	}
}
