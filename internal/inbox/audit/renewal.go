package audit

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
)

const (
	// recentScan is the longest time since a scan for which renewal counts as on time. It allows a pause
	// over a weekend, and is when the alert InboxRenewalDue fires.
	recentScan = 72 * time.Hour
	// renewedAge is the greatest age that a renewed record has at the end of a scan.
	renewedAge = redelivery.MaxThreshold + queuescan.Timeout
)

// findRunSources returns the sources that a run would scan, under the names that it would give them.
// A lease row has only a digest of these names.
func (a *auditor) findRunSources(ctx context.Context, declared []queuescan.Target) ([]string, error) {
	var selection queuescan.Selection
	if a.options.Selection != nil {
		selection = a.options.Selection(a.schema)
	}
	found, err := queuescan.FindTables(ctx, a.conn, a.schema, "", selection.Named)
	if err != nil {
		return nil, err
	}
	sources := without(found.ToScan(selection.Work), selection.Skip)
	for _, target := range declared {
		target.InboxSchema = a.schema
		sources = append(sources, sourceNames(ctx, target)...)
	}
	return sources, nil
}

// sourceNames returns the name of a target's table or stream, which only a scan resolves. The scan stops at
// the first message. If it fails there is no name, and the full scan reports the error.
func sourceNames(ctx context.Context, target queuescan.Target) (names []string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	read, err := queuescan.ScanDetails(ctx, []queuescan.Target{target}, func(m queuescan.Message) error {
		names = append(names, m.Source.String())
		cancel() // Otherwise the driver would receive the rest of the table.
		return ctx.Err()
	})
	if missing, ok := errors.AsType[*queuescan.UnreadError](err); ok {
		return missing.Sources
	}
	for _, source := range read {
		names = append(names, source.String())
	}
	return names
}

// scans describes what runs have recently scanned.
type scans struct {
	// sources are those that a run would scan.
	sources []string
	// series is the lease row of exactly these sources. It is zero unless their last scan is recent.
	series lease.Row
	// last is the last scan of any sources. It is zero unless it is recent.
	last time.Time
}

func (a *auditor) recentScans(leases lease.Set) scans {
	isRecent := func(scan time.Time) bool { return leases.Now.Sub(scan) < min(recentScan, a.options.Retention/2) }
	s := scans{sources: a.runSources}
	if row := leases.LastRow(lease.Digest(a.runSources...)); isRecent(row.Written) {
		s.series = row
	}
	if last := leases.LastScan(); isRecent(last) {
		s.last = last
	}
	return s
}

func (s scans) includes(source queuesource.Source) bool {
	return slices.Contains(s.sources, source.String())
}

// since returns the time from which runs have scanned a source without a break, or zero.
func (s scans) since(source queuesource.Source) time.Time {
	if !s.includes(source) {
		return time.Time{}
	}
	return s.series.Since
}

// lastRenewal returns the recent scan that keeps the record of a message in a source, or zero.
func (a *auditor) lastRenewal(s scans, source queuesource.Source, handled time.Time) time.Time {
	isExpired := a.report.Time.Sub(handled) >= a.options.Retention
	if isExpired || !s.includes(source) {
		return time.Time{}
	}
	if !s.series.Written.IsZero() {
		return s.series.Written
	}
	// Runs may also scan a queue that the audit does not know, so that no digest matches. They scan the tables
	// of the inbox's schema unless the manifest excludes one, whose records then grow old.
	inInboxSchema := source.InInboxDatabase() && strings.HasPrefix(source.Name, a.schema+".")
	if inInboxSchema && s.last.Sub(handled) <= renewedAge {
		return s.last
	}
	return time.Time{}
}
