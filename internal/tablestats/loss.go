package tablestats

import (
	"slices"
	"time"
)

// Cause is how proofs were lost, as far as PostgreSQL's catalogue and statistics show it. It
// explains a loss but never decides whether there is one.
type Cause string

// Causes of a loss.
const (
	CauseDropped  Cause = "TableDropped"  // the table is gone
	CauseReplaced Cause = "TableReplaced" // another table has its name: dropped and made again, or swapped
	CauseEmptied  Cause = "FilesReplaced" // the table has new files, as after TRUNCATE
	CauseDeleted  Cause = "RowsDeleted"   // others deleted rows
	CauseUnknown  Cause = "Unknown"       // the statistics started again, as after a failover or a restore
)

// Loss describes proofs that are missing although their messages can still come back.
type Loss struct {
	// ID identifies this loss.
	ID string
	// FoundAt is when it was found, by the database's clock.
	FoundAt time.Time
	// From and To are bounds: the messages whose proofs are missing were handled between them.
	// Not every message between them lost its proof.
	From, To time.Time
	// Cause of it.
	Cause Cause
	// Acknowledged says that a person has dealt with it. It stays so when the field that named it names another one.
	Acknowledged bool
}

// Until is the last moment at which a message without its proof can come back. window is how long
// after its handling a message can come back.
func (l *Loss) Until(window time.Duration) time.Time { return l.To.Add(window) }

// newLoss rounds to whole seconds, because the status keeps only those.
func newLoss(foundAt, from, to time.Time, cause Cause) *Loss {
	return &Loss{
		ID: lossID(foundAt), FoundAt: foundAt.Truncate(time.Second),
		From: from.Truncate(time.Second), To: to.Add(time.Second - 1).Truncate(time.Second), Cause: cause,
	}
}

// lossID contains the time at which the loss was found, so nobody can acknowledge a loss in
// advance.
func lossID(foundAt time.Time) string { return foundAt.UTC().Format("lost-20060102-150405") }

// losses returns the known loss of proofs after this look; nil: none.
func losses(history *History, since interval, look Sample) *Loss {
	open := history.Lost
	if open != nil && look.Window != nil && !look.Clock.Before(open.Until(*look.Window)) {
		open = nil
	}
	if open != nil && open.ID == look.Acknowledged {
		known := *open
		known.Acknowledged = true
		open = &known
	}
	found, complete := missed(history, since, look)
	switch {
	case open != nil && open.Cause == CauseDropped && found == nil && complete:
		return nil // the table is back with its records
	case open != nil && open.Cause == CauseDropped:
		known := *open
		known.Cause = CauseReplaced
		return &known // the loss of these records was reported when the table was gone
	case found == nil:
		return open
	case open != nil && !open.Acknowledged:
		found.From, found.To = earlier(open.From, found.From), later(open.To, found.To)
	}
	return found
}

// missed searches the records of the last look in this one. complete is true when at least one
// record had to be there.
func missed(history *History, since interval, look Sample) (found *Loss, complete bool) {
	var due []Checked
	for _, record := range look.Check.Checked {
		if mustBePresent(history, look, record) {
			due = append(due, record)
		}
	}
	isGone := func(record Checked) bool { return !record.Present }
	first := slices.IndexFunc(due, isGone)
	if first < 0 {
		return nil, len(due) > 0
	}
	last := first
	for i := range due {
		if isGone(due[i]) {
			last = i
		}
	}
	from, to := oldestProtected(history, look), look.Clock
	if goneByTime(due, due[first:last+1]) {
		if first > 0 {
			from = due[first-1].Handled
		}
		if last+1 < len(due) {
			to = due[last+1].Handled
		}
	}
	return newLoss(look.Clock, from, to, causeOf(history, since, look)), true
}

// goneByTime says whether all records of a time span are missing, whatever their transport. Then
// the present records before and after the span are bounds of the loss. If only some records of the
// span are missing, the loss may cover the whole protected time.
func goneByTime(due, span []Checked) bool {
	transports, lost := map[string]bool{}, map[string]bool{}
	for _, record := range due {
		transports[record.Transport] = true
	}
	for _, record := range span {
		if record.Present {
			return false
		}
		lost[record.Transport] = true
	}
	return len(transports) == 1 || len(lost) > 1
}

// mustBePresent says whether the record must still be there: nobody may delete it yet, and no
// failover can have lost it.
func mustBePresent(history *History, look Sample, record Checked) bool {
	if look.Clock.Sub(record.Handled)+clockSlack >= min(look.Protected, history.Protected) {
		return false
	}
	if pruned(look.Cutoffs, record.Handled, record.Transport) {
		return false
	}
	// A promoted replica may lack the newest records. It lacks the work of their handlers too, so
	// it is right to handle their messages again.
	otherServer := !sameInstant(history.Last.ServerStart, look.ServerStart)
	return !otherServer || history.Last.Clock.Sub(record.Handled) >= youngCanary
}

// oldestProtected is the earliest handling time of a message whose proof must be there.
func oldestProtected(history *History, look Sample) time.Time {
	first := look.Clock.Add(-look.Protected)
	if history.Oldest != nil {
		return later(first, *history.Oldest)
	}
	return first
}

func causeOf(history *History, since interval, look Sample) Cause {
	switch {
	case history.Last.Table != look.Table:
		return CauseReplaced
	case since.known && since.deleted > look.Pruned-history.Pruned:
		return CauseDeleted
	case history.Last.Files != look.Files && sameInstant(history.Last.ServerStart, look.ServerStart):
		return CauseEmptied
	default:
		return CauseUnknown
	}
}

// Held says whether the table had proofs at the last look that must still be there now. newest is
// the time of its newest record at that look; nil: not known.
func (h *History) Held(newest *time.Time, now time.Time, protected time.Duration) bool {
	if newest != nil {
		return now.Sub(*newest) < protected
	}
	return h.Last.Live > h.Last.Leases && now.Sub(h.Last.Clock) < protected
}

// TableGone adds to the history that the table itself is gone. The canaries of the last look are
// kept: if the table comes back with them, nothing is lost.
func (h *History) TableGone(now time.Time, protected time.Duration) *History {
	if h.Lost != nil && h.Lost.Cause == CauseDropped {
		return h
	}
	next := *h
	from := now.Add(-protected)
	if h.Oldest != nil {
		from = later(from, *h.Oldest)
	}
	if h.Lost != nil {
		from = earlier(from, h.Lost.From)
	}
	next.Lost = newLoss(now, from, now, CauseDropped)
	return &next
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
