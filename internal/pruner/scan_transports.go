package pruner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/lease"
)

// withTransportsSQL defines "transports", the distinct transport names followed by a NULL, with one
// index lookup per name. It descends because the deleted entries are at the low end of each name.
const withTransportsSQL = `WITH RECURSIVE transports AS (
		(SELECT {transport} FROM {table} ORDER BY {transport} DESC LIMIT 1)
		UNION ALL
		SELECT (SELECT r.{transport} FROM {table} r WHERE r.{transport} < t.{transport} ORDER BY 1 DESC LIMIT 1)
		FROM transports t WHERE t.{transport} IS NOT NULL)`

const listTransportsSQL = withTransportsSQL + `
	SELECT array_agg({transport}::text) FROM transports WHERE {transport} IS NOT NULL AND ` + lease.IsRecord

// transportScanner runs one timeScanner per transport, because Symfony's index orders the records
// by time only within a transport.
type transportScanner struct {
	scanners []*timeScanner // for the transports that have expired records
}

func newTransportScanner(ctx context.Context, d *deleter, cutoff time.Time) (*transportScanner, error) {
	transports := d.table.covered
	if transports == nil {
		if err := d.session.read(ctx, &transports, d.table.sql(listTransportsSQL)); err != nil {
			return nil, fmt.Errorf("list the transports in %s: %w", d.table.name, err)
		}
	}
	s := &transportScanner{}
	for _, transport := range transports {
		next, err := newTimeScanner(ctx, d, &transport, cutoff)
		if err != nil {
			return nil, err
		}
		if !next.finished() {
			s.scanners = append(s.scanners, next)
		}
	}
	// Start with the oldest backlog, so that runs that reach their time limit starve no transport.
	slices.SortStableFunc(s.scanners, func(a, b *timeScanner) int { return cmp.Compare(b.total, a.total) })
	return s, nil
}

// current returns the first unfinished scanner, or nil.
func (s *transportScanner) current() *timeScanner {
	for _, t := range s.scanners {
		if !t.finished() {
			return t
		}
	}
	return nil
}

func (s *transportScanner) finished() bool { return s.current() == nil }

func (s *transportScanner) step(ctx context.Context, size int) (int64, error) {
	return s.current().step(ctx, size)
}

func (s *transportScanner) skip(ctx context.Context, size int) error {
	return s.current().skip(ctx, size)
}

func (s *transportScanner) requeueSkipped() bool {
	for _, t := range s.scanners {
		t.requeueSkipped()
	}
	return !s.finished()
}

// fraction weights all transports equally, because their record counts are unknown.
func (s *transportScanner) fraction() float64 {
	if len(s.scanners) == 0 {
		return 1
	}
	done := 0.0
	for _, t := range s.scanners {
		done += t.fraction()
	}
	return done / float64(len(s.scanners))
}

func (s *transportScanner) rescanCost(deleted int64) int64 { return deleted }
