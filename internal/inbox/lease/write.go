package lease

import (
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// Write stores one lease row.
type Write struct {
	// ID is the row's new message id.
	ID string
	// Replaces is the message id of the row to update. If empty, a row is inserted.
	Replaces string
}

// Publish returns the writes that store a claim.
func (s Set) Publish(c Claim) []Write { return s.writes(s.rowsFor(c)) }

// AdvanceScan returns the writes that replace the lease's scan state with the result of advance. The
// state starts from zero if the scope or the scanned sources have changed.
func (s Set) AdvanceScan(
	id, scope string, sources []string, advance func(state redelivery.ScanState, now time.Time) redelivery.ScanState,
) []Write {
	var state redelivery.ScanState
	scanned := scanRows(id, scope, sources, state)[0]
	if stored, _ := s.find(scanned); stored.value == scanned.value {
		state = s.ScanState(id, scope)
	}
	return s.writes(s.clearUnused(id, scanRows(id, scope, sources, advance(state, s.Now))))
}

func (s Set) writes(rows []row) []Write {
	writes := make([]Write, len(rows))
	for i, r := range rows {
		writes[i].ID = r.id()
		if stored, found := s.find(r); found {
			writes[i].Replaces = stored.id()
		}
	}
	return writes
}

// Stored reports whether the set has the row of a write, with a recent time.
func (s Set) Stored(w Write) bool {
	return slices.ContainsFunc(s.rows, func(r row) bool { return r.id() == w.ID && s.Now.Sub(r.written) < refreshInterval })
}
