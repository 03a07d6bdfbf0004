package lease

import (
	"crypto/rand"
	"slices"
	"time"
)

// Write stores one lease row.
type Write struct {
	// ID is the row's new message id.
	ID string
	// Replaces is the message id of the row to update. If empty, a row is inserted.
	Replaces string
}

// Publish returns the writes that store a claim. If the claim drops a mistaken retention, the writes
// also restart the hold, whose end may stem from the same mistake.
func (s Set) Publish(c Claim) []Write {
	var stored, wanted []row
	for _, transport := range slices.Compact(slices.Sorted(slices.Values(c.Transports))) {
		rows, next := s.claimRows(c, transport)
		stored = append(stored, rows...)
		wanted = append(wanted, next)
	}
	restartsHold := c.DropPrevious || s.holdExceedsNewRetention(c.ID, stored, wanted)
	if c.Standalone {
		rows, next := s.manifestRows(c)
		stored = append(stored, rows...)
		wanted = append(wanted, next...)
	}
	writes := s.writes(c.ID, stored, wanted)
	if restartsHold {
		writes = append(writes, s.restartHold(c.ID)...)
	}
	return writes
}

// holdExceedsNewRetention reports whether the wanted claims lower the retention below the time that is
// left of the hold. A retention that ends by itself has outlasted its hold, so this happens only if a
// person has acknowledged that retention as a mistake.
func (s Set) holdExceedsNewRetention(id string, stored, wanted []row) bool {
	longest := func(claims []row) (retention time.Duration) {
		for _, r := range claims {
			retention = max(retention, r.retention)
		}
		return retention
	}
	lowered := longest(wanted) < longest(stored)
	return lowered && s.storedScan(id).state.HoldUntil.Sub(s.Now) > longest(wanted)
}

// restartHold returns the writes that rewrite the lease's scan state without its scope. The state then
// has no safe cutoff, and the next scan starts a new hold. The deadline of that scan stays the same.
func (s Set) restartHold(id string) []Write {
	stored := s.storedScan(id)
	if !stored.intact { // The next scan starts a hold anyway.
		return nil
	}
	wanted := slices.Clone(stored.rows)
	for i := range wanted {
		wanted[i].scope = ""
	}
	return s.writes(id, stored.rows, wanted)
}

// manifestRows returns the stored rows that remember a manifest's scope, and the rows that replace them.
// A scope that the claim replaces gets a row of kindReplaced, and a scope that returns loses that row.
func (s Set) manifestRows(c Claim) (stored, wanted []row) {
	scope := scopeDigest(c.Scope)
	wanted = []row{{kind: kindManifest, scope: scope}}
	for _, r := range s.rowsOf(c.ID, kindManifest, kindReplaced) {
		if r.kind == kindReplaced {
			if r.scope == scope {
				stored = append(stored, r)
			}
			continue
		}
		stored = append(stored, r)
		replaced := row{kind: kindReplaced, scope: r.scope}
		if r.scope != scope && !slices.Contains(wanted, replaced) {
			wanted = append(wanted, replaced)
		}
	}
	return stored, wanted
}

// writes replaces stored rows of a lease with the wanted ones, which share a new suffix. It inserts a
// row only if the lease has no unused one, and marks the remaining stored rows as unused.
func (s Set) writes(id string, stored, wanted []row) []Write {
	reusable := slices.Concat(stored, s.rowsOf(id, kindUnused))
	suffix := newSuffix()
	writes := make([]Write, max(len(stored), len(wanted)))
	for i := range writes {
		r := row{kind: kindUnused, suffix: newSuffix()}
		if i < len(wanted) {
			r = wanted[i]
			r.suffix = suffix
		}
		r.lease = id
		writes[i].ID = r.id()
		if i < len(reusable) {
			writes[i].Replaces = reusable[i].id()
		}
	}
	return writes
}

func newSuffix() string { return rand.Text()[:12] }

// Stored reports whether the set has the row of a write, with a recent time.
func (s Set) Stored(w Write) bool {
	return slices.ContainsFunc(s.rows, func(r row) bool { return r.id() == w.ID && s.Now.Sub(r.written) < refreshInterval })
}
