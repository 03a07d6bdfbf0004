//go:build integration && extended

package pruner

// pruneWhileLocked is like prune, but reaches the time limit after it has waited for a lock several
// times: often enough to shrink the batch to one record and to consider skipping that record.
func (i *inbox) pruneWhileLocked(o Options) Report {
	i.t.Helper()
	const maxWaits = 10
	waits := 0
	return i.pruneWatching(o, func(r *run, p Progress) {
		if p.Waiting == waitingForLock {
			waits++
		}
		if waits == maxWaits {
			expire(r)
		}
	})
}
