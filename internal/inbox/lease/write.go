package lease

import (
	"crypto/rand"
	"slices"
)

// Write stores one lease row.
type Write struct {
	// ID is the row's new message id.
	ID string
	// Replaces is the message id of the row to update. If empty, a row is inserted.
	Replaces string
}

// Publish returns the writes that store a claim.
func (s Set) Publish(c Claim) []Write {
	var stored, wanted []row
	for _, transport := range slices.Compact(slices.Sorted(slices.Values(c.Transports))) {
		rows, next := s.claimRows(c, transport)
		stored = append(stored, rows...)
		wanted = append(wanted, next)
	}
	if c.Standalone {
		rows, next := s.manifestRows(c)
		stored = append(stored, rows...)
		wanted = append(wanted, next...)
	}
	return s.writes(c.ID, stored, wanted)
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
