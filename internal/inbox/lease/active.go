package lease

import (
	"slices"
	"time"
)

// OtherWriterActive reports whether the writer of another unexpired lease may have deleted records since
// the given time: its lease was written since then, or in the last 25 hours. An inactive writer's lease
// still limits deletion; see [Set.Evaluate].
func (s Set) OtherWriterActive(ownID string, since time.Time) bool {
	since = since.Truncate(time.Second) // the precision of a row's time
	active := map[string]bool{}
	for _, r := range s.rows {
		if s.fresh(r) || !r.written.Before(since) {
			active[r.lease] = true
		}
	}
	others := s.Evaluate(Deletion{ID: ownID}).Others
	return slices.ContainsFunc(others, func(l Lease) bool { return active[l.ID] })
}
