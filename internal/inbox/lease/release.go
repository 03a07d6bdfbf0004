package lease

import (
	"errors"
	"slices"
	"time"
)

// abandonedAfter is the age at which a row has missed its refresh.
const abandonedAfter = refreshInterval + time.Hour

var (
	// ErrNoLease reports that the table has no row of a lease.
	ErrNoLease = errors.New("no such lease")
	// ErrRefreshed reports that a lease cannot be released, because its resource still writes it.
	ErrRefreshed = errors.New("the lease is still being refreshed")
	// ErrOwn reports that a lease cannot be released, because it belongs to the manifest that asks.
	ErrOwn = errors.New("the lease is the manifest's own")
)

// Abandoned describes the rows of a lease that are no longer refreshed.
type Abandoned struct {
	// ID is the lease id.
	ID string
	// Refreshed is when the newest of these rows was written, and Expires is when the last one expires.
	Refreshed, Expires time.Time
	// Partial is true if the resource still refreshes the rows of other transports.
	Partial bool

	rowIDs []string
}

// fresh reports whether a row was written within abandonedAfter.
func (s Set) fresh(r row) bool { return s.recent(r.written) }

func (s Set) recent(written time.Time) bool { return s.Now.Sub(written) <= abandonedAfter }

// staleRows returns the rows that may be released: all rows of a lease that nothing writes any more,
// and the claims of transports that a live resource no longer covers. A lease that only runs
// write, as during an outage of its manager, is live as a whole.
func (s Set) staleRows() (stale []row) {
	live := map[string]bool{}      // by lease id: some row is fresh
	published := map[string]bool{} // by lease id: some claim is fresh
	for _, r := range s.rows {
		if !s.fresh(r) {
			continue
		}
		live[r.lease] = true
		if r.kind == kindClaim {
			published[r.lease] = true
		}
	}
	for _, r := range s.unparsable {
		if s.recent(r.written) { // A newer version writes the lease.
			live[r.lease] = true
		}
	}
	for _, r := range s.rows {
		droppedTransport := published[r.lease] && r.kind == kindClaim && !s.fresh(r)
		if !live[r.lease] || droppedTransport {
			stale = append(stale, r)
		}
	}
	return stale
}

// abandoned returns the stale rows of a lease, or nil if it has none.
func (s Set) abandoned(id string) *Abandoned {
	a := &Abandoned{ID: id}
	for _, r := range s.staleRows() {
		if r.lease != id {
			continue
		}
		a.rowIDs = append(a.rowIDs, r.id())
		if r.written.After(a.Refreshed) {
			a.Refreshed = r.written
		}
		if r.kind == kindClaim && r.expires().After(a.Expires) {
			a.Expires = r.expires()
		}
	}
	if len(a.rowIDs) == 0 {
		return nil
	}
	a.Partial = len(a.rowIDs) < s.countRows(id)
	return a
}

func (s Set) countRows(id string) (n int) {
	for _, r := range s.rows {
		if r.lease == id {
			n++
		}
	}
	return n
}

// Abandoned returns another resource's lease whose stale rows block or delay the deletion, or nil.
func (s Set) Abandoned(d Deletion) *Abandoned {
	stale := slices.DeleteFunc(s.staleRows(), func(r row) bool { return r.lease == d.ID })
	switch v := s.evaluate(d, stale); {
	case v.Blocking != nil:
		return s.abandoned(v.Blocking.ID)
	case v.HeldBy != "" && v.SafeCutoff.Before(s.Now.Add(-d.Retention)):
		return s.abandoned(v.HeldBy)
	default:
		return nil
	}
}

// Release returns the message ids of the lease's rows that are no longer refreshed. If refreshed is not
// zero, no such row may be newer. It may return ErrNoLease or ErrRefreshed.
func (s Set) Release(id string, refreshed time.Time) (rowIDs []string, err error) {
	if s.countRows(id) == 0 {
		return nil, ErrNoLease
	}
	a := s.abandoned(id)
	if a == nil {
		return nil, ErrRefreshed
	}
	writtenSince := !refreshed.IsZero() && a.Refreshed.After(refreshed)
	if writtenSince {
		return nil, ErrRefreshed
	}
	return a.rowIDs, nil
}

// Removal lists the rows of a lease that a person may remove.
type Removal struct {
	// Unparsable are the message ids of the unparsable rows that are no longer refreshed.
	Unparsable []string
	// RecentUnparsable counts the other unparsable rows, which stay.
	RecentUnparsable int
	// Released are the message ids of the readable rows that are no longer refreshed.
	Released []string
	// Partial reports that readable rows stay.
	Partial bool
}

// Removal is like Release, but includes unparsable rows. own reports that the lease belongs to the
// manifest that asks: its messages can still be redelivered, however long its runs have paused. Removal
// returns ErrNoLease, ErrOwn or ErrRefreshed only for a lease without unparsable rows.
func (s Set) Removal(id string, own bool) (Removal, error) {
	var removal Removal
	for _, r := range s.unparsable {
		switch {
		case r.lease != id:
		case s.recent(r.written):
			removal.RecentUnparsable++
		default:
			removal.Unparsable = append(removal.Unparsable, r.id)
		}
	}
	readable := s.countRows(id)
	hasUnparsable := len(removal.Unparsable) > 0 || removal.RecentUnparsable > 0
	if !hasUnparsable {
		if own && readable > 0 {
			return Removal{Partial: true}, ErrOwn
		}
		stale, err := s.Release(id, time.Time{})
		return Removal{Released: stale, Partial: len(stale) < readable}, err
	}

	// The person may only want to end a rollback, so only a lease that is abandoned as a whole is released too.
	if a := s.abandoned(id); !own && a != nil && !a.Partial {
		removal.Released = a.rowIDs
	}
	removal.Partial = len(removal.Released) < readable
	return removal, nil
}
