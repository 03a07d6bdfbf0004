package lease

import (
	"cmp"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// storedScan is the scan state of a lease.
type storedScan struct {
	rows    []row
	state   redelivery.ScanState
	scope   string
	sources []string // sorted results of row.source
	// intact is true if the rows are exactly those of one write. After a restore, they may be those of several.
	intact bool
}

// storedScan merges the scan states of a lease. No write is trusted over another for being newer. The
// result has the deadline of the earliest scan, because restored records were last renewed by it.
func (s Set) storedScan(id string) storedScan {
	rows := s.rowsOf(id, kindScan, kindSeen, kindGap, kindSource, kindComplete)
	slices.SortFunc(rows, func(a, b row) int { return cmp.Compare(a.index, b.index) }) // orders the gaps
	first := s.earliestScan(id)
	stored := storedScan{
		rows:   rows,
		state:  redelivery.ScanState{LastScan: first.last, SafeCutoff: first.cutoff, HoldUntil: first.hold},
		scope:  first.scope,
		intact: first.count > 0 && first.count == len(rows),
	}
	state := &stored.state
	for _, r := range rows {
		// Sources and unreadable or ignored messages count from every write.
		state.LastUnreadable = redelivery.Later(state.LastUnreadable, r.unreadable)
		state.LastIgnored = redelivery.Later(state.LastIgnored, r.ignored)
		if r.kind == kindSource {
			stored.sources = append(stored.sources, r.source())
		}
		// The inputs of the deadline count only from the write of the earliest scan.
		switch {
		case r.suffix != first.suffix:
			stored.intact = false
		case r.kind == kindSeen:
			state.LastLate = r.late
		case r.kind == kindGap:
			state.Gaps = append(state.Gaps, redelivery.Gap{Start: r.start, End: r.end, Length: r.length})
		}
	}
	slices.Sort(stored.sources)
	return stored
}

// earliestScan returns the lease's scan row with the earliest start, or the zero row.
func (s Set) earliestScan(id string) (first row) {
	for _, r := range s.rowsOf(id, kindScan) {
		if r.last.IsZero() { // The window was unbounded.
			continue
		}
		if first.last.IsZero() || r.last.Before(first.last) {
			first = r
		}
	}
	return first
}

// stateIf returns the scan state. Unless that is intact and current, it has no safe cutoff, and the next
// scan starts a hold.
func (stored storedScan) stateIf(current bool) redelivery.ScanState {
	state := stored.state
	if stored.intact && current {
		return state
	}
	state.SafeCutoff = time.Time{}
	state.HoldUntil = time.Time{}
	state.Restart = !state.LastScan.IsZero()
	return state
}

// ScanState returns the queue scan state that is stored in the lease. If the scans were made for another
// scope (see Claim.Scope), or the state exists twice, the result has Restart set and no safe cutoff.
func (s Set) ScanState(id, scope string) redelivery.ScanState {
	stored := s.storedScan(id)
	return stored.stateIf(stored.scope == scopeDigest(scope))
}

// LastScans returns the start of the last scan of each unexpired lease that claims or has scanned
// queues, by lease id. The time is zero if the lease has stored no scan.
func (s Set) LastScans() map[string]time.Time {
	scans := map[string]time.Time{}
	for _, r := range s.rows {
		if _, known := scans[r.lease]; known || s.expired(r) {
			continue
		}
		claimsQueues := r.kind == kindClaim && r.scope != ""
		if claimsQueues || r.kind == kindScan {
			scans[r.lease] = s.earliestScan(r.lease).last
		}
	}
	return scans
}

// Scanned reports whether the last scan of the lease read a source. It is false
// while the scan state exists twice.
func (s Set) Scanned(id string, source dsn.Source) bool {
	stored := s.storedScan(id)
	return stored.intact && slices.Contains(stored.sources, sourceRow(source).source())
}

// AdvanceScan returns the writes that replace the lease's scan state with the result of advance. If the
// scope or the scanned sources have changed, advance receives a state with Restart set.
func (s Set) AdvanceScan(
	id, scope string, sources []dsn.Source,
	advance func(state redelivery.ScanState, now time.Time) redelivery.ScanState,
	complete Completeness,
) []Write {
	var rows []row
	var names []string
	for _, source := range slices.Compact(slices.SortedFunc(slices.Values(sources), dsn.Source.Compare)) {
		r := sourceRow(source)
		rows = append(rows, r)
		names = append(names, r.source())
	}
	slices.Sort(names)
	stored := s.storedScan(id)
	sameQueues := stored.scope == scopeDigest(scope) && slices.Equal(stored.sources, names)
	state := advance(stored.stateIf(sameQueues), s.Now)
	rows = append(rows, s.completeRows(id, sources, state, complete)...)

	// Round in the direction that keeps records longer: the ends of holds and gaps up, the others down.
	const up = time.Second - 1
	seen := row{kind: kindSeen, unreadable: state.LastUnreadable, ignored: state.LastIgnored, late: state.LastLate}
	if seen != (row{kind: kindSeen}) {
		rows = append(rows, seen)
	}
	for i, gap := range state.Gaps {
		rows = append(rows, row{kind: kindGap, index: i + 1, start: gap.Start, end: gap.End.Add(up), length: roundUp(gap.Length)})
	}
	return s.writes(id, stored.rows, append(rows, row{
		kind: kindScan, scope: scopeDigest(scope), count: len(rows) + 1,
		last: state.LastScan, cutoff: state.SafeCutoff, hold: state.HoldUntil.Add(up),
	}))
}

// sourceRow returns the row of a source. RowName turns a source outside the inbox's database into a digest.
func sourceRow(source dsn.Source) row {
	if !source.InInboxDatabase() {
		return row{kind: kindSource, elsewhere: RowName(source.String())}
	}
	return row{kind: kindSource, table: RowName(source.String())}
}

func (r row) source() string { return r.table + r.elsewhere }
