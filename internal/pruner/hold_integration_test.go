//go:build integration

package pruner

import (
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestPrune_SecondSnapshotDeletes(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	o.Renewal.Rule.SnapshotSpacing = time.Hour
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonHeld, 0)
	must.Equal(t, time.Until(report.HoldUntil).Round(time.Minute), time.Hour, "the hold")

	backdate.Inbox(t, i.url, 50*time.Minute)
	i.expect(i.prune(o), ResultDone, ReasonHeld, 0)
	backdate.Inbox(t, i.url, 11*time.Minute)
	i.expect(i.prune(o), ResultDone, ReasonCompleted, 999)
	must.Equal(t, i.leaseRow().Snapshots, true, "the scans are snapshots")
}

func TestPrune_ThirdMarkDeletes(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	spacing := o.Renewal.Rule.Spacing()
	for _, left := range []time.Duration{2 * spacing, spacing} {
		report := i.prune(o)
		i.expect(report, ResultDone, ReasonHeld, 0)
		must.Equal(t, time.Until(report.HoldUntil).Round(time.Hour), left, "the hold")
		must.Contain(t, report.Message, "on hold until a run after "+instant(report.HoldUntil))

		backdate.Inbox(t, i.url, spacing-time.Hour)
		i.expect(i.prune(o), ResultDone, ReasonHeld, 0)
		backdate.Inbox(t, i.url, time.Hour+time.Minute)
	}
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonCompleted, 999)
	must.Equal(t, report.HoldUntil, time.Time{})
	must.Equal(t, report.Cutoff.After(i.leaseRow().Cutoff()), false, "the cutoff is after the first mark")
}

func TestPrune_MentionsHoldOnlyIfItWithholdsExpiredRecord(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		record    string
		markedAgo time.Duration // 0 means a first run
		mentioned bool
	}{
		"first run, young record":     {"'orders', 'x', now() - interval '6 days'", 0, false},
		"first run, other transport":  {"'foreign', 'x', now() - interval '8 days'", 0, false},
		"first run, expired record":   {"'orders', 'x', now() - interval '8 days'", 0, true},
		"record before the old marks": {"'orders', 'x', now() - interval '30 days'", 10 * day, false},
		"record after the old marks":  {"'orders', 'x', now() - interval '8 days'", 10 * day, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i, o := newApplication(t)
			i.exec("TRUNCATE messenger_inbox; INSERT INTO messenger_inbox VALUES (" + test.record + ")")
			if test.markedAgo > 0 {
				i.markedAgo(o, test.markedAgo)
			}
			report := i.prune(o)
			must.Equal(t, report.Result, ResultDone)
			must.Equal(t, strings.Contains(report.Message, "on hold"), test.mentioned, report.Message)
			must.Equal(t, !report.HoldUntil.IsZero(), test.mentioned, "holdUntil is set")
		})
	}
}

func TestPrune_FindsWithheldRecordInAnyCoveredTransport(t *testing.T) {
	t.Parallel()
	i, o := newApplication(t)
	o.Transports = []string{"mails", "orders", "reports"}
	i.exec(`TRUNCATE messenger_inbox; INSERT INTO messenger_inbox VALUES
		('mails', 'young', now()), ('reports', 'young', now()),
		('orders', 'expired', now() - interval '15 days'), ('orders', 'young', now()), ('orders', 'infinite', '-infinity')`)
	report := i.prune(o)
	i.expect(report, ResultDone, ReasonHeld, 0)
	must.Equal(t, report.LastingHold, true, report.Message)
}

func TestPrune_ReportsLastingHold(t *testing.T) {
	t.Parallel()
	firstRun := func(*inbox, Options) {}
	lockedOut := func(i *inbox, o Options) {
		i.markedAgo(o, time.Minute)
		i.exec("SELECT pg_advisory_lock($1::int, 'messenger_inbox'::regclass::oid::int)", lockClass)
	}
	for name, test := range map[string]struct {
		prepare func(*inbox, Options)
		age     time.Duration // of the only record, which expires after a week
		lasting bool
		cause   string
	}{
		"first run":                {firstRun, 15 * day, true, "this wait starts with the first scan"},
		"first run, recent expiry": {firstRun, 13 * day, false, "on hold"},
		"awaiting a mark":          {func(i *inbox, o Options) { i.prune(o) }, 15 * day, false, "on hold"},
		"marks start again": {func(i *inbox, o Options) {
			i.markedAgo(o, time.Minute)
			i.exec("CREATE TABLE parked (LIKE messenger_messages INCLUDING ALL)")
		}, 15 * day, true, "a change of the window or of the queue tables"},
		"failed scan": {
			func(i *inbox, _ Options) { i.exec("DROP TABLE messenger_messages") }, 15 * day, true, "until a scan of the queues is complete",
		},
		"keep of another row": {func(i *inbox, o Options) {
			i.markedAgo(o, time.Minute)
			i.storeKeep(3 * week)
		}, 15 * day, true, "another manifest"},
		"locked out":                {lockedOut, 15 * day, true, "pg_locks"},
		"locked out, recent expiry": {lockedOut, 13 * day, false, "another run is pruning"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i, o := newApplication(t)
			i.exec("TRUNCATE messenger_inbox")
			i.exec("INSERT INTO messenger_inbox VALUES ('orders', 'x', now() - $1::interval)", test.age)
			test.prepare(i, o)
			report := i.prune(o)
			must.Equal(t, report.LastingHold, test.lasting, report.Message)
			must.Contain(t, strings.ToLower(report.Message), test.cause)
			must.Equal(t, i.count(), 1, "records")
		})
	}
}

func TestPrune_ReportsLateScan(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		maxPause, pause time.Duration
		missed, paused  bool
	}{
		"in time":         {4 * day, 3 * day, false, false},
		"missed deadline": {4 * day, 5 * day, true, false},
		"long pause":      {300 * day, 5 * day, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i, o := newApplication(t)
			o.Renewal.Rule.MaxPause = test.maxPause
			i.markedAgo(o, test.pause)
			previous := i.leaseRow().Written
			scan := i.prune(o).Scan
			must.Equal(t, scan.MissedDeadline.Equal(previous.Add(test.maxPause)), test.missed, "the deadline is reported")
			must.Equal(t, scan.PausedSince.Equal(previous), test.paused, "the pause is reported")
			must.Equal(t, time.Since(scan.StartedAt).Round(time.Hour), 0, "age of the scan")
		})
	}
}
