package tablestats

import (
	"slices"
	"time"
)

// Cutoff is the time before which a run of the operator may have deleted the records of its
// transports. It never deletes those of others.
type Cutoff struct {
	Before     time.Time
	Transports []string
}

// pruned says whether a run may have deleted a record of this time and transport.
func pruned(runs []Cutoff, handled time.Time, transport string) bool {
	return slices.ContainsFunc(runs, func(run Cutoff) bool {
		return handled.Before(run.Before) && slices.Contains(run.Transports, transport)
	})
}
